"""Gets Spider and BIRD from their publishers, or from archives that the user has."""
