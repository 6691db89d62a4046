# Qwen3.5-9B. Three of four layers have linear attention, which needs learner.packing=padded (docs/models.md).
type: pretrained
path: Qwen/Qwen3.5-9B
