# 30 candidates for each validation question, and value-aware voting.
n: 30
selection: value_aware
