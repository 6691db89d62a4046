# SmolLM2-360M-Instruct with the adapters that come with Quorum, from the data of smollm2_135m_sql_v2. They are for
# prompt=more_names (docs/one_database.md).
type: pretrained
path: HuggingFaceTB/SmolLM2-360M-Instruct
revision: a10cc1512eabd3dde888204e902eca88bddb4951
starter: smollm2_360m
