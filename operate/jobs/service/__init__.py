"""The trainer service: it remembers jobs, gives them their turn, and hands out the files of their runs."""
