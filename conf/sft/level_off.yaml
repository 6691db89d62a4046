# For a pretrained model and your own questions: until validation accuracy levels off. The epochs are an upper limit.
enabled: true
epochs: 30.0
batch_size: 16
packing: shared_prefix
learning_rate: 3.0e-4
frozen: [embeddings, mlp]
frozen_layers: 8
max_tokens: 1536
answers: plain
search_minutes: 4.0
every: 20
most_checkpoints: 60
evaluate: true
patience: 3
# All seeds of GRPO start from one stage.
seed: 0
