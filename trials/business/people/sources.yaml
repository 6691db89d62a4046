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

car_showroom:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); baburam1997 (queries)
  licence: none stated
  repository: baburam1997/steeldata
  commit: 6457327d9293a3c4c08f8d02ed14bc24cccb4e8d
  data: [sql_challenges/Challenge-1/challenges_1.sql]
  questions: [sql_challenges/Challenge-1/solution.sql]
  sha256: c48b0e19e072a595d838ede7e3f9f7739d275329e6b62a1ad7135cd09f341336
  layout: comment_runs
  dialect: postgres
  kept: 7
  left_out:
    no_request: [2, 9, 11]
    open_answer: [1, 5, 7]
  on_sqlite: [3, 4]
  asked:
    3: [1, 4]
    4: [1, 4]
    8: [1]
    10: [1]
    12: [0, 1]
    13: [0, 1]

esports:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); MaxeR29 (queries)
  licence: Unlicense (queries), none stated (the rest)
  repository: MaxeR29/steeldata-SQL
  commit: 8db46e6f2f23049189cf7c08d3a21acd7dc6ac3e
  data: [Challenge2/DDL_+_DML.sql]
  questions: [Challenge2/Tasks_and_Answers.sql]
  sha256: e44d3685f5806adab606bb754ced5eee11bfdad2ba1d9fac707f1550723a5f68
  layout: numbered_blocks
  dialect: sqlite
  kept: 8
  left_out:
    wrong_query: [6, 7]
  asked:
    1: [0]
    2: [2]
    5: [1, 2]
    8: [1]
    9: [1, 2]
    10: [0, 2, 4]

customer_insights:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); MaxeR29 (queries)
  licence: Unlicense (queries), none stated (the rest)
  repository: MaxeR29/steeldata-SQL
  commit: 8db46e6f2f23049189cf7c08d3a21acd7dc6ac3e
  data: [Challenge3/DDL_+_DML.sql]
  questions: [Challenge3/Tasks_and_Answers.sql]
  sha256: 7c502c68d09213a7a8924c4777935a9c5faf9d5cfe62b5a61bd9d26fdbce1630
  layout: numbered_blocks
  dialect: sqlite
  kept: 9
  left_out:
    open_answer: [10]

big_bank:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); baburam1997 (queries)
  licence: none stated
  repository: baburam1997/steeldata
  commit: 6457327d9293a3c4c08f8d02ed14bc24cccb4e8d
  data: [sql_challenges/Challenge-4/challenge_4.sql]
  questions: [sql_challenges/Challenge-4/solutions.sql]
  sha256: d7ecfffa3335e02ee6b0fa326ecc9a0445378f7bb4d271871cc8c5ecc403c1f6
  layout: comment_runs
  dialect: postgres
  kept: 8
  left_out:
    open_answer: [7, 10]
  asked:
    5: [0]
    6: [0, 1]
    8: [0]
    9: [0, 1]

pubs:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); MaxeR29 (queries)
  licence: Unlicense (queries), none stated (the rest)
  repository: MaxeR29/steeldata-SQL
  commit: 8db46e6f2f23049189cf7c08d3a21acd7dc6ac3e
  data: [Challenge5/DDL_+_DML.sql]
  questions: [Challenge5/Tasks_and_Answers.sql]
  sha256: 4e0fd1f7228ac3fa78ab1ae32defb634f31f687283e7eb41422d803405cd2394
  layout: numbered_blocks
  dialect: sqlite
  kept: 6
  left_out:
    open_answer: [6, 8, 10, 11]
    wrong_query: [9]
  on_sqlite: [2, 4]
  asked:
    3: [0]
    4: [1, 2]

clinic:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); kiransuryaa (queries)
  licence: none stated
  repository: kiransuryaa/Steel_data_sql_Challenges
  commit: a2a631a20d96ca35a9bda0c643c284e9c42b3a89
  data: [challenge 7 -Healthcare_schema.sql]
  questions: [Challenge 7 - Healthcare_Analysis.sql]
  sha256: 44e27206b4a9affb99c7c289f0cc4acbb19756c71c109e4618ed6db7a891d840
  layout: numbered_comments
  dialect: mysql
  kept: 8
  left_out:
    repeated: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
    open_answer: [15, 19]
  on_sqlite: [12, 13, 14, 18]
  ordered: [14, 17, 20]
  asked:
    11: [1]
    12: [1, 2]
    13: [1]
    16: [2]
    18: [1, 2]
    20: [0, 2]

tiny_shop:
  half: more
  credit: Data in Motion (data, questions); keshavdewan (queries)
  licence: none stated
  repository: keshavdewan/SQL-Case-Study-Tiny-Shop-Sales
  commit: 3d89d6a690210f23ea94f19b94ee114f3fd8f52f
  data: [Creating Tables & Inserting Data.sql]
  questions: [solutions.sql]
  sha256: e07704c7e8b4dcd6f982512cc449a585b87967e40ba1731cd92d98b1dc6b0989
  layout: comment_runs
  dialect: postgres
  kept: 3
  left_out:
    wrong_query: [2, 4, 7]
    does_not_run: [5, 9]
    open_answer: [6, 10]
  asked:
    1: [1]
    3: [1, 2]

pizza_place:
  half: more
  credit: Maven Analytics (data); rachit-srh (queries), after a widely copied list of questions
  licence: none stated
  repository: rachit-srh/Pizza-Sales-Analysis
  commit: cf4518da7b72ce7ccf71c918e9d0b91487e64d7b
  data: [order_details.csv, orders.csv, pizza_types.csv, pizzas.csv]
  questions: [pizza_sales_queries_and_solutions.sql]
  sha256: e1da37cd81cf227ee12293cf87dcc4a0f61fa53f86c3954d7f9ecddd437bf086
  layout: numbered_comments
  dialect: postgres
  kept: 7
  left_out:
    open_answer: [5, 8, 9, 12, 13]
    does_not_run: [7]
  ordered: [10]
  asked:
    3: [0]
    4: [0]

book_store:
  half: more
  credit: ChauhanLaxmi, after a widely copied course project
  licence: none stated
  repository: ChauhanLaxmi/End-to-End-SQL-Portfolio-Project
  commit: c1a25f0b915e64d3fad5cf9e0cf7d71d99374c5d
  data: [Books.csv, Customers.csv, Orders.csv]
  questions: [Advanced_query_Solutions.sql]
  sha256: a5ca46db35b65631192947063c04f13717a6ab57f495b31f829ea2d228b20be2
  layout: comment_runs
  dialect: tsql
  kept: 14
  left_out:
    no_request: [1, 2]
    wrong_query: [9, 14]
    open_answer: [12, 17, 20, 22]
  ordered: [18]
  asked:
    16: [1]
    18: [1, 5]
    21: [1]

hospital:
  half: more
  credit: sql-practice.com (data, questions); mmutlane02 (queries)
  licence: none stated
  repository: mmutlane02/Practise-SQL-Queries
  commit: b2581ca36d02feb66eb4db7bbcfdebe1b3b1620e
  data: [admissions.csv, doctors.csv, patients.csv, province_names.csv]
  questions: ["SQL Answers [EASY].sql", "SQL Answers [Hard].sql", "SQL Answers [Medium].sql"]
  sha256: 3837ac6bd5ceb965e870b078ce900ef9999eb932b995aaddff036fc60cbdc280
  layout: numbered_comments
  dialect: mysql
  kept: 25
  left_out:
    no_request: [5]
    size: [1, 6, 7, 16, 18, 20, 27, 29, 32, 35, 44]
    wrong_query: [2, 4, 15, 17, 40, 42, 45]
    does_not_run: [25]
  on_sqlite: [8, 13, 34]
  ordered: [23, 31, 43]
  asked:
    30: [0, 2]
    37: [2]

salespeople:
  half: more
  credit: w3resource (data, questions); K14aNB (queries, some rewordings)
  licence: none stated
  repository: K14aNB/w3resource-sql
  commit: 3166a72c909ccbf993a9ca565183d6414fff61ad
  data: [data/customer.csv, data/emp_department.csv, data/emp_details.csv, data/item_mast.csv, data/orders.csv,
    data/salesman.csv]
  questions: [Scripts/aggregate_functions, Scripts/boolean_and_relational_operators,
    Scripts/querying_multiple_tables, Scripts/wildcard_and_special_operators]
  sha256: eeea65fa6baad1ec426cb4138cafecd9334e4c70d1bf5107d729dccf249de860
  layout: comment_runs
  dialect: tsql
  kept: 45
  left_out:
    open_answer: [14, 15, 25, 29, 32, 33, 35, 41, 63]
    wrong_query: [16, 38]
    does_not_run: [34, 52, 53, 54, 55, 56, 57, 58, 59]
  asked:
    39: [0, 1]
    40: [1, 2, 3]

clothing_campaigns:
  half: more
  credit: Matthew Steel, Steel Data SQL challenges (data, questions); baburam1997 (queries)
  licence: none stated
  repository: baburam1997/steeldata
  commit: 6457327d9293a3c4c08f8d02ed14bc24cccb4e8d
  data: [sql_challenges/Challenge-6/challenge_6.sql]
  questions: [sql_challenges/Challenge-6/solutions.sql]
  sha256: 60b3f06a6b53631ce9455d867b6421eb82075239b398ab47c7a4c8b7527504b9
  layout: comment_runs
  dialect: postgres
  kept: 3
  left_out:
    wrong_query: [1, 6, 8]
    open_answer: [3, 5, 9, 10]
  asked:
    4: [0]

pizza_runner:
  half: more
  credit: Danny Ma, 8 Week SQL Challenge (data, questions); Anish-shakya (queries)
  licence: none stated
  repository: Anish-shakya/SQL-Case-Studies
  commit: 67a637f6f7f92b1c814ba7c1cd4963b20679247e
  data: [CS2_Pizza_Runner/Database.sql]
  questions: [CS2_Pizza_Runner/ProblemSolution.sql]
  sha256: 212890deb1df5e76f9b2754fc790314fc1651d1c1d5c0f7dde0e1cdc5ac10224
  layout: comment_runs
  dialect: postgres
  kept: 3
  left_out:
    no_request: [7, 9]
    wrong_query: [3, 4, 6, 8, 10]
    open_answer: [5, 12]

monday_coffee:
  half: more
  credit: najirh, Monday Coffee (data); likitha1656 (questions, queries)
  licence: none stated
  repository: likitha1656/Monday-Coffee-Analysis_SQL
  commit: 99254a069bc553cdd5074b9520f0901fa871fe5c
  data: [city.csv, customers.csv, products.csv, sales.csv]
  questions: [monday_coffee_queries.sql]
  sha256: aa61f75c1edef2d2c5e5d314d8fc6f365b8a91605cc525e01fde0bc05d2c83fa
  layout: comment_runs
  dialect: mysql
  kept: 3
  left_out:
    no_request: [4, 7]
    open_answer: [3]
    wrong_query: [5]
