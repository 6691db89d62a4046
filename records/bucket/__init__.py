"""Runs in an S3 bucket. A training works in a folder on its machine; `upload` and `download` connect the two."""
