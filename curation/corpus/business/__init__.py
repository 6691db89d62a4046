"""Made-up business databases with questions as people type them. All of them are model-written."""
