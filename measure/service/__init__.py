"""Measures the trainer service with real Ray, on hosts that are namespaces of this machine. It needs root."""
