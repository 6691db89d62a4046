# quorum data spider. Defaults of single settings: conf/schema/spider_files.py.
data:
  root: ???
