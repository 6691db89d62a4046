# FINER-SQL: a KL coefficient of 0.04, and the defaults of the TRL release with which it was trained.
loss: {type: dapo}
kl: {coefficient: 0.04, estimator: k3}
importance: {cap: 2.0}
