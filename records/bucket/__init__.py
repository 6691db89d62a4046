"""Runs that are elsewhere: in an S3 bucket, or on the trainer service.

A training works in a folder on its machine, which `upload` and `download` connect with a bucket. `reading` makes copies
from both sources.
"""
