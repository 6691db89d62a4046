"""Makes data: data sets of questions, and more instances of databases."""

import conf  # noqa: F401 - it hides the packages that would break transformers
