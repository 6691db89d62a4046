# @package _global_
# one_database from the adapters that know more SQL, with the prompt that they were trained on. `quorum new` writes
# this one (docs/one_database.md).
defaults:
  - one_database
  - override /model: smollm2_135m_sql_v2
  - override /prompt: more_names
  - _self_
run: {name: one_database_v2}
