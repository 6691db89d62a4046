# quorum data semantic. Defaults of single settings: conf/schema/dialogs.py.
db: ???
output: ???
