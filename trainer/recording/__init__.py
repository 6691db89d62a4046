"""What a run writes about itself: its records, its last lines, and their copy in a bucket."""
