"""WikiTableQuestions in its published layout: questions about single tables, with answers and no gold queries."""
