# SmolLM2-135M-Instruct with smaller adapters from Spider alone. They come with Quorum too, and are for prompt=short
# (docs/one_database.md).
type: pretrained
path: HuggingFaceTB/SmolLM2-135M-Instruct
revision: 12fd25f77366fa6b3b4b768ec3050bf629380bac
starter: smollm2_135m
