# SmolLM3-3B from the Hugging Face hub, which can reason. Its licence, Apache-2.0, allows commercial use.
type: pretrained
path: HuggingFaceTB/SmolLM3-3B
