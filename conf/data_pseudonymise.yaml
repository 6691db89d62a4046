# quorum data pseudonymise. Defaults of single settings: conf/schema/pseudonyms.py.
input: ???
output: ???
key: ???
