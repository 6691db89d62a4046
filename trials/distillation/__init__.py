"""On-policy distillation on Spider, beside SFT on the teacher's answers (docs/distillation.md)."""
