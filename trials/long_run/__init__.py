"""Whether a training stays whole, and keeps its size and speed, over all steps of the reference job."""
