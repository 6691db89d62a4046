# quorum dsl coverage. Defaults of single settings: conf/schema/dsl.py.
questions: ???
databases: ???
