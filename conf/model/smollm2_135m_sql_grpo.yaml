# smollm2_135m_sql_v2 after more SFT, and GRPO with experiment=starter_grpo. Its adapters are added to that model's.
type: pretrained
path: HuggingFaceTB/SmolLM2-135M-Instruct
revision: 12fd25f77366fa6b3b4b768ec3050bf629380bac
starter: smollm2_135m_grpo
