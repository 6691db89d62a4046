# SmolLM2-360M-Instruct from the Hugging Face hub, which a CPU can still train.
type: pretrained
path: HuggingFaceTB/SmolLM2-360M-Instruct
