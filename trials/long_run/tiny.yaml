# The reference experiment for a tiny model on the demo databases. Its steps, groups, rewards, loss, arithmetic,
# evaluations and checkpoints stay. The demo's reasoning is short, so the rewards ask for less of it.
defaults:
  - experiment: finer_3b_spider
  - model: pretrained
  - data: demo
  - prompt: bare
  - cluster: local
data: {heldout_size: 100}
prompt: {thinking: true, example: false, max_tokens: 192}
rollout:
  sampling: {max_tokens: 96}
  engine: {dtype: float32, kv_cache_gib: 0.1}
reward:
  format: {min_reasoning_chars: 40}
  memory:
    min_words: 8
    embedder: {type: hashing}
logging:
  wandb: {mode: offline}
# The published update moves too few weights of this model to teach it, and the trial is about the trainer.
plan: {refuse: false}
