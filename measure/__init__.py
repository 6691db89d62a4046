"""Measures Quorum itself: throughput, recovery from faults, scaling, ablation, data sizes, and the speed of rewards."""
