"""Makes rows for supervised fine-tuning from the right answers of a teacher."""
