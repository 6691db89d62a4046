# quorum data wtq. Defaults of single settings: conf/schema/questions.py.
data:
  root: ???
output: ???
