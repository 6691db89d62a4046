"""Commands for trained policies and running jobs: submit, jobs, watch, ask, export, serve, replay."""
