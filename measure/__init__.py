"""Measures Quorum itself: throughput, recovery from faults, scaling, ablation, data sizes, and the speed of rewards."""

import conf  # noqa: F401 - it hides the packages that would break transformers
