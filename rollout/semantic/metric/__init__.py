"""The metric language: queries in the terms of a semantic model, without FROM and JOIN (docs/metric_language.md)."""
