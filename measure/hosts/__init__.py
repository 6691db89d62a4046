"""Several hosts on this machine that share no files, to run and break a cluster on them."""
