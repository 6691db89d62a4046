# quorum bench hosts. Defaults of single settings: conf/schema/measure.py.
output: ???
questions: ???
