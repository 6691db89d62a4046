# `Source` in sources.py explains the keys.

country_club:
  half: dev
  credit: Alisdair Owens, PostgreSQL Exercises
  licence: CC BY-SA 3.0 (questions), BSD 2-Clause (the rest)
  repository: AlisdairO/pgexercises
  commit: c226557fd393c6c977d4ec398caa5a4cec2089c4
  data: [database/clubdata.sql]
  questions: [questions/aggregates, questions/basic, questions/joins]
  sha256: ed47897dcb399fcb1cc36efadac3fd33f9f4b3bad30ad213b2f743b13df9a472
  layout: fields
  dialect: postgres
  kept: 40
  left_out:
    repeated: [42]
    does_not_run: [13]
  on_sqlite: [18, 21]
  ordered: [3, 4, 5, 6, 8, 9, 10, 14, 15, 16, 18, 19, 21, 22, 31, 37, 38, 39]
  asked:
    11: [0]
    17: [0]
    25: [1]
    27: [1]

crypto_trading:
  half: test
  credit: Danny Ma, SQL Masterclass
  licence: none stated
  repository: DataWithDanny/sql-masterclass
  commit: bb87f9be59a9fd828e75a8984e29537f10f12ec5
  data: [data/members.csv, data/prices.csv, data/transactions.csv]
  questions: [course-content/step2.md, course-content/step3.md, course-content/step4.md,
    course-content/step5.md]
  sha256: ea634bc5c911c0b67514abd949d24168ee0bf9603b4f64043472fcd279592ea4
  layout: markdown
  dialect: postgres
  kept: 25
  left_out:
    open_answer: [1, 9, 14, 16, 17, 26, 32]
    needs_context: [21]
    wrong_query: [27, 31, 36, 37]
  ordered: [2, 5, 28, 29, 30]
  asked:
    29: [0]

acme_insurance:
  half: dev
  credit: data.world, Chat with your Data benchmark
  licence: Apache-2.0
  repository: datadotworld/cwd-benchmark-data
  commit: 0b75eb62eaf7ea315a863cd7611ebc908149f7e0
  data: [ACME_Insurance/data/Agreement_Party_Role.csv, ACME_Insurance/data/Catastrophe.csv,
    ACME_Insurance/data/Claim.csv, ACME_Insurance/data/Claim_Amount.csv, ACME_Insurance/data/Claim_Coverage.csv,
    ACME_Insurance/data/Expense_Payment.csv, ACME_Insurance/data/Expense_Reserve.csv, ACME_Insurance/data/Loss_Payment.csv,
    ACME_Insurance/data/Loss_Reserve.csv, ACME_Insurance/data/Policy.csv, ACME_Insurance/data/Policy_Amount.csv,
    ACME_Insurance/data/Policy_Coverage_Detail.csv, ACME_Insurance/data/Premium.csv]
  questions: [ACME_Insurance/investigation/acme-benchmark.ttl]
  sha256: 1373c402eba2a0aa6332389b91c9bb72fd91ae89bfad93e4b70d3b11aa339e56
  layout: turtle
  dialect: duckdb
  kept: 42
  left_out:
    does_not_run: [5, 39]
  asked:
    6: [0, 2, 3]
    42: [0, 1, 3]

employees:
  half: dev
  credit: the authors of the Wikibook SQL Exercises, and XD-DENG
  licence: CC BY-SA 3.0
  repository: XD-DENG/SQL-exercise
  commit: dd1783404333938638ed6079c89484cbafbe62b1
  data: [SQL_exercise_02/2_build_schema.sql]
  questions: [SQL_exercise_02/2_questions_and_solution.sql]
  sha256: 61fa1ca35f5d9a7b254f79e3457fd44a05d72f199c68f63212559a78e54d74c5
  layout: numbered_comments
  dialect: mysql
  kept: 15
  left_out:
    no_request: [16, 17, 18, 19, 20, 21]
  asked:
    13: [1]

warehouses:
  half: test
  credit: the authors of the Wikibook SQL Exercises, and XD-DENG
  licence: CC BY-SA 3.0
  repository: XD-DENG/SQL-exercise
  commit: dd1783404333938638ed6079c89484cbafbe62b1
  data: [SQL_exercise_03/3_build_schema.sql]
  questions: [SQL_exercise_03/3_questions_and_solutions.sql]
  sha256: ff8a4761795c94a7787aac5ebc7f6dfa8f66ba37e10290444cca69838e56c5ca
  layout: numbered_comments
  dialect: mysql
  kept: 9
  left_out:
    no_request: [11, 12, 13, 14, 15, 16, 17, 18]
    needs_context: [6]

providers:
  half: test
  credit: the authors of the Wikibook SQL Exercises, and XD-DENG
  licence: CC BY-SA 3.0
  repository: XD-DENG/SQL-exercise
  commit: dd1783404333938638ed6079c89484cbafbe62b1
  data: [SQL_exercise_05/5_build_schema.sql]
  questions: [SQL_exercise_05/5_questions_and_solutions.sql]
  sha256: 2628ad64992757d209d3afd33583c969281e064957ac16140607884cb2f68d21
  layout: numbered_comments
  dialect: mysql
  kept: 5
  left_out:
    no_request: [7, 8, 9, 10]
    does_not_run: [6]

parch_and_posey:
  half: test
  credit: Udacity and Mode, SQL for Data Analysis (data, questions); ptyadana (queries)
  licence: none stated
  repository: ptyadana/SQL-for-Data-Analysis-Parch-and-Posey
  commit: 0c3452e216ae27d855018492cd3bd38f7548a583
  data: [CSV Data]
  questions: [01.Basic SQL.sql, 02.SQL Join.sql, 03.SQL Aggregrations.sql]
  sha256: a12e2b7d6a0cb1ac695a88c2172430c7bf811c9195bb7137587bf37d75e74ce7
  layout: block_comments
  dialect: postgres
  kept: 44
  left_out:
    no_request: [51, 64, 65, 78, 79, 80, 87]
    needs_context: [47, 49, 86, 89]
    repeated: [18]
    wrong_query: [21, 23, 26, 28, 32, 67, 68, 69, 77, 85, 88]
    open_answer: [2, 9, 10, 12, 13, 15, 16, 22, 66]
    does_not_run: [24, 81, 82]
    size: [1, 4, 7, 8, 20, 29, 36, 40, 44, 83]
  on_sqlite: [60, 61, 70, 71, 72, 73, 74, 75]
  ordered: [37, 38]
  asked:
    14: [1]
    30: [1, 2, 3]
    37: [1, 2, 3]
    38: [1, 2, 3]
    56: [1]
    57: [1]
    70: [0]
    71: [0]
    72: [0]
    73: [0]
    74: [0]
    75: [0]
    76: [0]

restaurant_orders:
  half: test
  credit: shrunga92, after an exercise of Maven Analytics
  licence: none stated
  repository: shrunga92/Restaurant_Order_Analysis_SQL
  commit: 062263cb4aef738bc91864c0861356dc147a4c31
  data: [create_restaurant_db.sql]
  questions: [Restaurant_sql_analysis.sql]
  sha256: 4ca50e138b6cf154f22cb65bdb8c56548f00d86b8e578e94accc4ecd83282505
  layout: line_comments
  dialect: postgres
  kept: 7
  left_out:
    no_request: [19]
    needs_context: [9, 10, 11]
    wrong_query: [1, 2, 4, 12, 15, 17]
    size: [8, 14]
  asked:
    5: [1]

dannys_diner:
  half: dev
  credit: Danny Ma, 8 Week SQL Challenge (data, questions); iweld (queries, some rewordings)
  licence: none stated
  repository: iweld/8-Week-SQL-Challenge
  commit: fefe2731502c8ce68de3ae99c2b5d47df517010e
  data: [Case Study 1 - Danny's Diner/schema_sql.sql]
  questions: [Case Study 1 - Danny's Diner/sql_query.sql]
  sha256: 74f2c7ff07163ec2c3ee61d616e71c2a0b5940071da9063d4d813a0c78fa310d
  layout: numbered_comments
  dialect: postgres
  kept: 8
  left_out:
    open_answer: [3]
    wrong_query: [9]
  asked:
    5: [0, 1]

data_bank:
  half: dev
  credit: Danny Ma, 8 Week SQL Challenge (data, questions); iweld (queries, some rewordings)
  licence: none stated
  repository: iweld/8-Week-SQL-Challenge
  commit: fefe2731502c8ce68de3ae99c2b5d47df517010e
  data: [Case Study 4 - Data Bank/schema_sql.sql]
  questions: [Case Study 4 - Data Bank/sql_query.sql]
  sha256: 65924f460544a3ab764ac312e33d55cd6432120760b73b0b9e6e4c4b582488c9
  layout: numbered_comments
  dialect: postgres
  kept: 3
  left_out:
    open_answer: [1, 4, 7]
    needs_context: [5]
    does_not_run: [8, 9, 10]

clique_bait:
  half: dev
  credit: Danny Ma, 8 Week SQL Challenge (data, questions); iweld (queries, some rewordings)
  licence: none stated
  repository: iweld/8-Week-SQL-Challenge
  commit: fefe2731502c8ce68de3ae99c2b5d47df517010e
  data: [Case Study 6 - Clique Bait/sql_schema.sql]
  questions: [Case Study 6 - Clique Bait/sql_query.sql]
  sha256: 0d3a6f056b2f433e5f6a2f0428ed45ca766b65a513230513148eb188623bc1a6
  layout: numbered_comments
  dialect: postgres
  kept: 8
  left_out:
    wrong_query: [8]
    does_not_run: [10, 11, 12, 13, 14]
  asked:
    4: [1, 2]
    7: [1, 2]

balanced_tree:
  half: test
  credit: Danny Ma, 8 Week SQL Challenge (data, questions); iweld (queries, some rewordings)
  licence: none stated
  repository: iweld/8-Week-SQL-Challenge
  commit: fefe2731502c8ce68de3ae99c2b5d47df517010e
  data: [Case Study 7 - Balanced Tree/sql_schema.sql]
  questions: [Case Study 7 - Balanced Tree/sql_query.sql]
  sha256: 227a1f569622bacbd9507e02ba89156ace473f68393a9f07a97f3455d5ae3f28
  layout: numbered_comments
  dialect: postgres
  kept: 15
  left_out:
    open_answer: [9, 12, 14, 16, 18, 19, 20]
  asked:
    15: [1, 2]
    17: [1, 2]
    21: [0, 2]
    22: [0, 1, 2]
