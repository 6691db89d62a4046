# quorum data grow. Defaults of single settings: conf/schema/questions.py.
database: ???
output: ???
