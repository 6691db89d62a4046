"""Commands for trained policies and running jobs: submit, jobs, watch, ask, export, serve, replay."""

import conf  # noqa: F401 - it hides the packages that would break transformers
