"""The user's own reward functions (reward.functions), which have the signature of TRL's.

Each runs in a process of its own, which only a command that scores with it starts. No other process imports the code.
"""
