# The default of TRL's GRPOTrainer: token-level normalisation, the same clip on both sides, and no KL term.
loss: {type: dapo}
