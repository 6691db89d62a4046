"""What lets a run on much data start soon: a cache, a sample for the start, and a later check of the rest."""
