# For small tables: each column with an example, and then the cells that the question names.
defaults: [spaced]
example_values: 1
linking: cells
