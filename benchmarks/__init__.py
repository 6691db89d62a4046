"""Official scores of policies, hosted models and prediction files on Spider and BIRD."""

import conf  # noqa: F401 - it hides the packages that would break transformers
