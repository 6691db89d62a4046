"""What a resumed run keeps from its earlier part, what it may change, and when it is refused."""
