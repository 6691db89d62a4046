# The values of warmup=none (conf/moved.py), which do not depend on the kind of model.
enabled: false
