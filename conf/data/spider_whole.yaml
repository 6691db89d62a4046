# Spider with both of its training files, 8,659 questions: data.root=DIR.
type: spider
root: ???
train_file: [train_spider.json, train_others.json]
