"""Answers questions with a model: samples candidates, executes them read-only, repairs those that fail, and votes."""
