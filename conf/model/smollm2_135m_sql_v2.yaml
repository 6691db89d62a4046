# SmolLM2-135M-Instruct with the adapters that come with Quorum, from Spider, BIRD and Spider-Syn. They are for
# prompt=more_names (docs/one_database.md).
type: pretrained
path: HuggingFaceTB/SmolLM2-135M-Instruct
revision: 12fd25f77366fa6b3b4b768ec3050bf629380bac
starter: smollm2_135m_v2
