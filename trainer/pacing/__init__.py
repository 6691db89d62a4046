"""How a run divides its minutes between the stages, and when it ends before its last step."""
