# GRPO as published (arXiv 2402.03300), with its KL coefficient of 0.04.
loss: {type: grpo}
kl: {coefficient: 0.04, estimator: k3}
