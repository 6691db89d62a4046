# The values of warmup=smoke (conf/moved.py), which do not depend on the kind of model.
enabled: true
steps: 20
batch_size: 8
