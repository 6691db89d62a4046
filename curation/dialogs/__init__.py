"""Makes conversations from single questions."""
