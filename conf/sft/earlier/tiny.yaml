# The values of warmup=tiny (conf/moved.py), which do not depend on the kind of model.
enabled: true
steps: 400
learning_rate: 2.0e-3
max_tokens: 192
