"""The service's page: the team's jobs, their curves laid over each other, and their logs, reports and models."""
