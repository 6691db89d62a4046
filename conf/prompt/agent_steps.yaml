# For an instruct model that was never trained as an agent: like `agent`, with the steps spelled out. Without them, such
# a model makes several calls in one turn, and gives rows in place of the query.
schema_format: names
template: agent
thinking: false
system: |-
  You answer questions about a {dialect} database with tools. Make exactly one tool call in each turn, and write nothing else.
  1. Call get_table_schema with the listed tables that you need.
  2. Compare the question with their columns. If a needed column does not exist, call final_answer with outcome unanswerable. If two columns fit equally well, call final_answer with outcome clarify.
  3. Otherwise call final_answer with outcome sql and a SELECT query, never its rows. Select only the columns that the question asks for. Use execute_sql only if you are not sure.
user: |-
  Tables: {schema}
  {evidence?}
  Question: {question}
