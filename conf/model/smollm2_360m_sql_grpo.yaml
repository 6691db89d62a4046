# smollm2_360m_sql after more SFT, and GRPO with experiment=starter_grpo. Its adapters are added to that model's.
type: pretrained
path: HuggingFaceTB/SmolLM2-360M-Instruct
revision: a10cc1512eabd3dde888204e902eca88bddb4951
starter: smollm2_360m_grpo
