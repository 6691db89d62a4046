# The demo with few questions, for a pretrained model. Checking all would take it minutes.
type: demo
sft_size: 200
train_size: 600
