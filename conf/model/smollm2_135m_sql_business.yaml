# smollm2_135m_sql_grpo after SFT and GRPO on everyday business questions. Its adapters are added to that model's, and
# are for prompt=typed.
type: pretrained
path: HuggingFaceTB/SmolLM2-135M-Instruct
revision: 12fd25f77366fa6b3b4b768ec3050bf629380bac
starter: smollm2_135m_business
