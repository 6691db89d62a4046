# Only the greedy answer to each validation question.
n: 0
