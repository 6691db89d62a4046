# Our own wording of FINER-SQL's messages, with the schema as CREATE TABLE statements.
schema_format: ddl
template: finer
