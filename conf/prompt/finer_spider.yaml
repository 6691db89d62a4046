# Our own wording of FINER-SQL's messages for Spider: like finer_bird, with Spider's rule on the order of aggregates.
schema_format: columns
template: finer
aggregate_rule: true
