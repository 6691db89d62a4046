# @package _global_
# A model of about 0.5 B weights or more on one database: own_data_large, and the model answers together with retrieval
# of the known questions. `quorum new` chooses it.
defaults:
  - own_data_large
run: {name: one_database_large}
evaluation: {lookup: true}
