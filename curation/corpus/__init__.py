"""The training questions of the starter adapters, from several sources and in one style."""
