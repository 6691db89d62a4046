# WikiTableQuestions in its published layout: data.root=DIR.
type: wtq
root: ???
