"""Several jobs on one cluster of real Ray, whose hosts are namespaces of this machine."""
