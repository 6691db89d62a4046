# Our own wording of FINER-SQL's messages for BIRD, with the schema as a list of columns.
schema_format: columns
template: finer
