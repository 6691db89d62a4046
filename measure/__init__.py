"""Measures Quorum itself: throughput, recovery from faults, scaling, ablation, data sizes, and the speed of rewards."""

from conf.moved_modules import install

install()
