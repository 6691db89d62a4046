"""Copies questions, conversations and databases with pseudonyms in place of personal data."""
