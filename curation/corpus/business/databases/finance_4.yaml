# Model-written. designs.py describes the format.
name: hr_staff_roster
tables:
  roster:
    Employee ID: code E-
    First Name: first Paula | Derek | Mina
    Last Name: last Hines | Cobb | Farah
    Gender: one F | M
    Team: one Accounts | Customer Care | IT | Production | Sales | Shipping
    Job Title: one Clerk | Supervisor | Operator | Manager | Technician | Trainee | Planner | Buyer | Packer
    Office: one Chicago | Atlanta | Phoenix | Seattle
    Start Date: date
    Date of Birth: birth
    Annual Salary: int 26000 125000
    PTO Days Left: int 0 28
    Status: one Active | On Leave | Resigned | Dismissed
    Work Phone: phone?
questions: |
  How many active employees do we have? => SELECT count(*) FROM roster WHERE Status = 'Active'
  average salary by team => SELECT Team, avg(`Annual Salary`) FROM roster GROUP BY Team
  Who earns the most? => SELECT `First Name`, `Last Name` FROM roster ORDER BY `Annual Salary` DESC LIMIT 1
  new hires in 2025, how many => SELECT count(*) FROM roster WHERE strftime('%Y', `Start Date`) = '2025'
  What percentage of our staff are women? => SELECT 100.0 * sum(CASE WHEN Gender = 'F' THEN 1 ELSE 0 END) / count(*) FROM roster
  Which office is Paula Hines in? => SELECT Office FROM roster WHERE `First Name` = 'Paula' AND `Last Name` = 'Hines'
  total wage bill for Seattle => SELECT sum(`Annual Salary`) FROM roster WHERE Office = 'Seattle'
  Who started last month? => SELECT `First Name`, `Last Name` FROM roster WHERE strftime('%Y-%m', `Start Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  headcount per office => SELECT Office, count(*) FROM roster GROUP BY Office
  Which team has had the most resignations? => SELECT Team FROM roster WHERE Status = 'Resigned' GROUP BY Team ORDER BY count(*) DESC LIMIT 1
  people without a work phone => SELECT `First Name`, `Last Name` FROM roster WHERE `Work Phone` IS NULL
  How many people did we take on each year? => SELECT strftime('%Y', `Start Date`), count(*) FROM roster GROUP BY 1
  What does a supervisor make on average? => SELECT avg(`Annual Salary`) FROM roster WHERE `Job Title` = 'Supervisor'
  how many staff earn over 100k => SELECT count(*) FROM roster WHERE `Annual Salary` > 100000
  Who joined us first? => SELECT `First Name`, `Last Name` FROM roster ORDER BY `Start Date` LIMIT 1
  How many employees were born after 1999? => SELECT count(*) FROM roster WHERE strftime('%Y', `Date of Birth`) > '1999'
  unused vacation days by team => SELECT Team, sum(`PTO Days Left`) FROM roster GROUP BY Team
  Who in IT is on leave? => SELECT `First Name`, `Last Name` FROM roster WHERE Team = 'IT' AND Status = 'On Leave'
  What's the average pay of people hired in 2021? => SELECT avg(`Annual Salary`) FROM roster WHERE strftime('%Y', `Start Date`) = '2021'
  best paid job title on average => SELECT `Job Title` FROM roster GROUP BY `Job Title` ORDER BY avg(`Annual Salary`) DESC LIMIT 1
  Which month did we hire the most people? => SELECT strftime('%Y-%m', `Start Date`) FROM roster GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many male managers are there? => SELECT count(*) FROM roster WHERE Gender = 'M' AND `Job Title` = 'Manager'
  sales team share of total salaries => SELECT 100.0 * sum(CASE WHEN Team = 'Sales' THEN `Annual Salary` ELSE 0 END) / sum(`Annual Salary`) FROM roster
  When is Derek Cobb's date of birth? => SELECT `Date of Birth` FROM roster WHERE `First Name` = 'Derek' AND `Last Name` = 'Cobb'
  starters in Q1 2024 by office => SELECT Office, count(*) FROM roster WHERE strftime('%Y-%m', `Start Date`) BETWEEN '2024-01' AND '2024-03' GROUP BY Office
  What is the lowest salary in production? => SELECT min(`Annual Salary`) FROM roster WHERE Team = 'Production'
  Compare the average salary of men and women. => SELECT Gender, avg(`Annual Salary`) FROM roster GROUP BY Gender
  the 5 lowest paid people and their salaries => SELECT `First Name`, `Last Name`, `Annual Salary` FROM roster ORDER BY `Annual Salary` LIMIT 5
  When did we last hire someone in Phoenix? => SELECT max(`Start Date`) FROM roster WHERE Office = 'Phoenix'
  How many different job titles exist? => SELECT count(DISTINCT `Job Title`) FROM roster
  hiring growth from 2022 to 2023 in percent => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Start Date`) = '2023' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Start Date`) = '2022' THEN 1 ELSE 0 END) - 100 FROM roster
  How many Atlanta employees have no phone listed? => SELECT count(*) FROM roster WHERE Office = 'Atlanta' AND `Work Phone` IS NULL
  trainees who started this year => SELECT `First Name`, `Last Name` FROM roster WHERE `Job Title` = 'Trainee' AND strftime('%Y', `Start Date`) = strftime('%Y', 'now')
  How much PTO do active staff have left on average? => SELECT avg(`PTO Days Left`) FROM roster WHERE Status = 'Active'
  Show hires per month for 2022. => SELECT strftime('%Y-%m', `Start Date`), count(*) FROM roster WHERE strftime('%Y', `Start Date`) = '2022' GROUP BY 1
  smallest office by number of people => SELECT Office FROM roster GROUP BY Office ORDER BY count(*) LIMIT 1
  How many of the people who started in October 2023 have quit? => SELECT count(*) FROM roster WHERE Status = 'Resigned' AND strftime('%Y-%m', `Start Date`) = '2023-10'
  What do we spend on salaries in all? => SELECT sum(`Annual Salary`) FROM roster
  highest salary for each job title => SELECT `Job Title`, max(`Annual Salary`) FROM roster GROUP BY `Job Title`
  Who started on or after 1 June 2026? => SELECT `First Name`, `Last Name` FROM roster WHERE date(`Start Date`) >= '2026-06-01'
---
name: loans_mortgage_pipeline
tables:
  pipeline:
    app_no: code MA-
    applicant: person Neil Drury | Asha Menon
    broker: one Keyline | HomeFirst | Brickwise | Nestor | Direct
    prop_type: one house | flat | bungalow
    app_dt: date
    decision_dt: later? app_dt
    loan_amt: int 60000 400000
    prop_value: int 410000 900000
    rate_pct: real 1.5 7
    arr_fee: int 0 2000
    first_time_buyer: flag
    result: one APPROVED | DECLINED | WITHDRAWN | IN_REVIEW
questions: |
  approval rate => SELECT 100.0 * sum(CASE WHEN result = 'APPROVED' THEN 1 ELSE 0 END) / count(*) FROM pipeline
  How many mortgage applications did we receive in 2026? => SELECT count(*) FROM pipeline WHERE strftime('%Y', app_dt) = '2026'
  What's the average loan amount? => SELECT avg(loan_amt) FROM pipeline
  approved lending by broker => SELECT broker, sum(loan_amt) FROM pipeline WHERE result = 'APPROVED' GROUP BY broker
  Which broker sends us the most applications? => SELECT broker FROM pipeline GROUP BY broker ORDER BY count(*) DESC LIMIT 1
  How many first-time buyers were turned down? => SELECT count(*) FROM pipeline WHERE first_time_buyer = 1 AND result = 'DECLINED'
  average wait for a decision in days => SELECT avg(julianday(decision_dt) - julianday(app_dt)) FROM pipeline
  Which applications have no decision date? => SELECT app_no FROM pipeline WHERE decision_dt IS NULL
  average interest rate by application year => SELECT strftime('%Y', app_dt), avg(rate_pct) FROM pipeline GROUP BY 1
  Who applied for the largest mortgage? => SELECT applicant FROM pipeline ORDER BY loan_amt DESC LIMIT 1
  total arrangement fees on approved cases => SELECT sum(arr_fee) FROM pipeline WHERE result = 'APPROVED'
  What rate is on MA-1250? => SELECT rate_pct FROM pipeline WHERE app_no = 'MA-1250'
  How much was applied for in February 2024? => SELECT sum(loan_amt) FROM pipeline WHERE strftime('%Y-%m', app_dt) = '2024-02'
  mean property value per property type => SELECT prop_type, avg(prop_value) FROM pipeline GROUP BY prop_type
  How many cases are under review? => SELECT count(*) FROM pipeline WHERE result = 'IN_REVIEW'
  What was the quietest year for applications? => SELECT strftime('%Y', app_dt) FROM pipeline GROUP BY 1 ORDER BY count(*) LIMIT 1
  What share of the requested money is for flats? => SELECT 100.0 * sum(CASE WHEN prop_type = 'flat' THEN loan_amt ELSE 0 END) / sum(loan_amt) FROM pipeline
  decisions made last month, count => SELECT count(*) FROM pipeline WHERE strftime('%Y-%m', decision_dt) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which broker has the lowest average rate? => SELECT broker FROM pipeline GROUP BY broker ORDER BY avg(rate_pct) LIMIT 1
  When did Neil Drury first apply? => SELECT min(app_dt) FROM pipeline WHERE applicant = 'Neil Drury'
  value of the most expensive bungalow => SELECT max(prop_value) FROM pipeline WHERE prop_type = 'bungalow'
  Break the applications down by result. => SELECT result, count(*) FROM pipeline GROUP BY result
  applicants asking for more than 390000 => SELECT DISTINCT applicant FROM pipeline WHERE loan_amt > 390000
  How many applications did Keyline submit in the third quarter of 2025? => SELECT count(*) FROM pipeline WHERE broker = 'Keyline' AND strftime('%Y-%m', app_dt) BETWEEN '2025-07' AND '2025-09'
  how many unique applicants => SELECT count(DISTINCT applicant) FROM pipeline
  Show the amount applied for month by month this year. => SELECT strftime('%Y-%m', app_dt), sum(loan_amt) FROM pipeline WHERE strftime('%Y', app_dt) = strftime('%Y', 'now') GROUP BY 1
  What do first time buyers borrow on average for a house? => SELECT avg(loan_amt) FROM pipeline WHERE first_time_buyer = 1 AND prop_type = 'house'
  top 2 brokers by fees 2023 => SELECT broker FROM pipeline WHERE strftime('%Y', app_dt) = '2023' GROUP BY broker ORDER BY sum(arr_fee) DESC LIMIT 2
  How much did the amount applied for rise between 2021 and 2024, in pounds? => SELECT sum(CASE WHEN strftime('%Y', app_dt) = '2024' THEN loan_amt ELSE 0 END) - sum(CASE WHEN strftime('%Y', app_dt) = '2021' THEN loan_amt ELSE 0 END) FROM pipeline
  withdrawals per broker => SELECT broker, count(*) FROM pipeline WHERE result = 'WITHDRAWN' GROUP BY broker
  How many HomeFirst cases are missing a decision date? => SELECT count(*) FROM pipeline WHERE broker = 'HomeFirst' AND decision_dt IS NULL
  Who applied in the last 10 days? => SELECT DISTINCT applicant FROM pipeline WHERE app_dt >= date('now', '-10 days')
  How many loans have a rate above 6 percent? => SELECT count(*) FROM pipeline WHERE rate_pct > 6
  3 applications with the highest property value => SELECT app_no FROM pipeline ORDER BY prop_value DESC LIMIT 3
  What was the lowest rate on applications made in 2022? => SELECT min(rate_pct) FROM pipeline WHERE strftime('%Y', app_dt) = '2022'
  Which brokers has Asha Menon gone through? => SELECT DISTINCT broker FROM pipeline WHERE applicant = 'Asha Menon'
  For each broker, what percentage of applications is declined? => SELECT broker, 100.0 * sum(CASE WHEN result = 'DECLINED' THEN 1 ELSE 0 END) / count(*) FROM pipeline GROUP BY broker
  declines decided before 2023, how many => SELECT count(*) FROM pipeline WHERE result = 'DECLINED' AND strftime('%Y', decision_dt) < '2023'
  What's the total loan value we've declined? => SELECT sum(loan_amt) FROM pipeline WHERE result = 'DECLINED'
  most common property type => SELECT prop_type FROM pipeline GROUP BY prop_type ORDER BY count(*) DESC LIMIT 1
---
name: grants_foundation
tables:
  organizations:
    org_id: key
    org_name: company Open Doors Trust | River Keepers
    region: one Africa | Asia | Europe | Latin America
    contact_email: email?
    staff_size: int 2 300
  programs:
    program_id: key
    program_name: each Literacy | Maternal Health | Clean Energy | Youth Sports | Arts Access | Food Security | Digital Skills | Housing | Wildlife
  grants:
    grant_id: key
    grant_code: code GR-
    org_id: ref organizations
    program_id: ref programs
    amount_requested: int 60000 200000
    amount_awarded: int 5000 60000
    awarded_on: date
    phase: one active | completed | suspended
  installments:
    grant_id: ref grants
    sent_on: date
    paid: real 500 15000
  progress_reports:
    grant_id: ref grants
    due_date: date
    received_date: later? due_date
    people_reached: int 10 5000
questions: |
  How much have we awarded in grants? => SELECT sum(amount_awarded) FROM grants
  funding awarded by program => SELECT program_name, sum(amount_awarded) FROM programs AND grants GROUP BY program_name
  How many grants did we make in 2021? => SELECT count(*) FROM grants WHERE strftime('%Y', awarded_on) = '2021'
  Which grantee has been awarded the most money? => SELECT org_name FROM organizations AND grants GROUP BY org_name ORDER BY sum(amount_awarded) DESC LIMIT 1
  What did we pay out in installments last year? => SELECT sum(paid) FROM installments WHERE strftime('%Y', sent_on) = strftime('%Y', 'now', '-1 year')
  suspended grants => SELECT grant_code FROM grants WHERE phase = 'suspended'
  How many people has the literacy program reached? => SELECT sum(people_reached) FROM progress_reports AND programs WHERE program_name = 'Literacy'
  organizations that never got a grant => SELECT org_name FROM organizations WHERE org_id NOT IN (SELECT org_id FROM grants)
  What percent of awarded money goes to Africa? => SELECT 100.0 * sum(CASE WHEN region = 'Africa' THEN amount_awarded ELSE 0 END) / sum(amount_awarded) FROM organizations AND grants
  average request size => SELECT avg(amount_requested) FROM grants
  Show the installments paid per year. => SELECT strftime('%Y', sent_on), sum(paid) FROM installments GROUP BY 1
  How many reports have we not received? => SELECT count(*) FROM progress_reports WHERE received_date IS NULL
  How do I email River Keepers? => SELECT contact_email FROM organizations WHERE org_name = 'River Keepers'
  number of grants in each region => SELECT region, count(*) FROM organizations AND grants GROUP BY region
  How much has been sent to Open Doors Trust since 2023? => SELECT sum(paid) FROM installments AND organizations WHERE org_name = 'Open Doors Trust' AND strftime('%Y', sent_on) >= '2023'
  Which three programs reach the most people? => SELECT program_name FROM programs AND progress_reports GROUP BY program_name ORDER BY sum(people_reached) DESC LIMIT 3
  On average how many days after the due date do reports arrive? => SELECT avg(julianday(received_date) - julianday(due_date)) FROM progress_reports
  active housing grants, count => SELECT count(*) FROM grants AND programs WHERE phase = 'active' AND program_name = 'Housing'
  Which grant got the biggest award? => SELECT grant_code FROM grants ORDER BY amount_awarded DESC LIMIT 1
  reports due in March 2026, how many => SELECT count(*) FROM progress_reports WHERE strftime('%Y-%m', due_date) = '2026-03'
  How much has been paid on GR-1088? => SELECT sum(paid) FROM installments AND grants WHERE grant_code = 'GR-1088'
  share of grants completed => SELECT 100.0 * sum(CASE WHEN phase = 'completed' THEN 1 ELSE 0 END) / count(*) FROM grants
  In which year did we award the most money? => SELECT strftime('%Y', awarded_on) FROM grants GROUP BY 1 ORDER BY sum(amount_awarded) DESC LIMIT 1
  How many organizations have fewer than 50 staff? => SELECT count(*) FROM organizations WHERE staff_size < 50
  requested and awarded totals per phase => SELECT phase, sum(amount_requested), sum(amount_awarded) FROM grants GROUP BY phase
  When did we first fund River Keepers with a grant? => SELECT min(awarded_on) FROM grants AND organizations WHERE org_name = 'River Keepers'
  Who do we fund under Wildlife? => SELECT DISTINCT org_name FROM organizations AND programs WHERE program_name = 'Wildlife'
  awards in Q2 2022, total => SELECT sum(amount_awarded) FROM grants WHERE strftime('%Y-%m', awarded_on) BETWEEN '2022-04' AND '2022-06'
  What's the average award in Asia? => SELECT avg(amount_awarded) FROM grants AND organizations WHERE region = 'Asia'
  program with the fewest grants => SELECT program_name FROM programs AND grants GROUP BY program_name ORDER BY count(*) LIMIT 1
  What was the percentage growth in money awarded from 2023 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', awarded_on) = '2025' THEN amount_awarded ELSE 0 END) / sum(CASE WHEN strftime('%Y', awarded_on) = '2023' THEN amount_awarded ELSE 0 END) - 100 FROM grants
  How much have we paid each organization? => SELECT org_name, sum(paid) FROM organizations AND installments GROUP BY org_name
  How many different organizations won a grant in 2024? => SELECT count(DISTINCT org_id) FROM grants WHERE strftime('%Y', awarded_on) = '2024'
  smallest installment amount => SELECT min(paid) FROM installments
  grants awarded per month last year => SELECT strftime('%Y-%m', awarded_on), count(*) FROM grants WHERE strftime('%Y', awarded_on) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Which European grantee has the most staff? => SELECT org_name FROM organizations WHERE region = 'Europe' ORDER BY staff_size DESC LIMIT 1
  How many installments went out in the last 2 months? => SELECT count(*) FROM installments WHERE sent_on >= date('now', '-2 months')
  people reached by region => SELECT region, sum(people_reached) FROM organizations AND progress_reports GROUP BY region
  How many awards were at least 50000? => SELECT count(*) FROM grants WHERE amount_awarded >= 50000
  What did Clean Energy award in 2026? => SELECT sum(amount_awarded) FROM grants AND programs WHERE program_name = 'Clean Energy' AND strftime('%Y', awarded_on) = '2026'
---
name: accounting_practice
tables:
  client:
    cl_id: key
    cl_name: company Baxter Joinery | Lotus Cafe
    entity: one sole trader | partnership | limited company | charity
    vat_registered: flag
    tax_ref: code? UTR-
    client_since: date
  accountant:
    acc_id: key
    acc_name: each Fay Irwin | Rob Chand | Lin Zhao | Max Ober | Nia Price | Ted Olsen | Ava Kerr | Joe Banda | Sal Ricci
    qualified: one yes | no
  service:
    svc_id: key
    svc_name: each Tax Return | Annual Accounts | Audit | Bookkeeping | VAT Return | Payroll Run | Company Setup | Valuation | Tax Advice | Forecasting
    list_price: int 90 4000
  job:
    job_no: code J-
    cl_id: ref client
    acc_id: ref accountant
    svc_id: ref service
    booked_dt: date
    filed_dt: later? booked_dt
    hrs_spent: real 1 45
    charge: real 90 5200
    pay_status: one Paid | Owing | Waived
questions: |
  fees by service => SELECT svc_name, sum(charge) FROM service AND job GROUP BY svc_name
  How much are we owed? => SELECT sum(charge) FROM job WHERE pay_status = 'Owing'
  Which accountant brings in the most? => SELECT acc_name FROM accountant AND job GROUP BY acc_name ORDER BY sum(charge) DESC LIMIT 1
  How many tax returns did we file in January 2026? => SELECT count(*) FROM job AND service WHERE svc_name = 'Tax Return' AND strftime('%Y-%m', filed_dt) = '2026-01'
  Who owes us the most, and how much? => SELECT cl_name, sum(charge) FROM client AND job WHERE pay_status = 'Owing' GROUP BY cl_name ORDER BY sum(charge) DESC LIMIT 1
  jobs not filed yet => SELECT job_no FROM job WHERE filed_dt IS NULL
  What's the list price of an audit? => SELECT list_price FROM service WHERE svc_name = 'Audit'
  turnover from jobs booked in 2023 => SELECT sum(charge) FROM job WHERE strftime('%Y', booked_dt) = '2023'
  How many of our clients are VAT registered? => SELECT count(*) FROM client WHERE vat_registered = 1
  How many hours does bookkeeping take on average? => SELECT avg(hrs_spent) FROM job AND service WHERE svc_name = 'Bookkeeping'
  clients by entity type => SELECT entity, count(*) FROM client GROUP BY entity
  What percentage of our charges did we waive, by value? => SELECT 100.0 * sum(CASE WHEN pay_status = 'Waived' THEN charge ELSE 0 END) / sum(charge) FROM job
  Which services has nobody ever ordered? => SELECT svc_name FROM service WHERE svc_id NOT IN (SELECT svc_id FROM job)
  new clients each year => SELECT strftime('%Y', client_since), count(*) FROM client GROUP BY 1
  What is the average turnaround from booking to filing for Lin Zhao? => SELECT avg(julianday(filed_dt) - julianday(booked_dt)) FROM job AND accountant WHERE acc_name = 'Lin Zhao'
  What have we charged Lotus Cafe in total? => SELECT sum(charge) FROM job AND client WHERE cl_name = 'Lotus Cafe'
  most requested service => SELECT svc_name FROM service AND job GROUP BY svc_name ORDER BY count(*) DESC LIMIT 1
  How many jobs were booked in the last 8 weeks? => SELECT count(*) FROM job WHERE booked_dt >= date('now', '-56 days')
  hours worked per accountant => SELECT acc_name, sum(hrs_spent) FROM accountant AND job GROUP BY acc_name
  Which of our accountants aren't qualified? => SELECT acc_name FROM accountant WHERE qualified = 'no'
  How many jobs have we done for charities? => SELECT count(*) FROM job AND client WHERE entity = 'charity'
  busiest month for bookings in 2024 => SELECT strftime('%Y-%m', booked_dt) FROM job WHERE strftime('%Y', booked_dt) = '2024' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  When did we last file something for Baxter Joinery? => SELECT max(filed_dt) FROM job AND client WHERE cl_name = 'Baxter Joinery'
  What proportion of jobs have been paid? => SELECT 100.0 * sum(CASE WHEN pay_status = 'Paid' THEN 1 ELSE 0 END) / count(*) FROM job
  longest-standing client => SELECT cl_name FROM client ORDER BY client_since LIMIT 1
  What's our average fee for each kind of entity? => SELECT entity, avg(charge) FROM client AND job GROUP BY entity
  Fay Irwin's fees on jobs booked this year => SELECT sum(charge) FROM job AND accountant WHERE acc_name = 'Fay Irwin' AND strftime('%Y', booked_dt) = strftime('%Y', 'now')
  How many different clients has Rob Chand looked after? => SELECT count(DISTINCT cl_id) FROM job AND accountant WHERE acc_name = 'Rob Chand'
  Which job took the most hours? => SELECT job_no FROM job ORDER BY hrs_spent DESC LIMIT 1
  monthly revenue by booking date => SELECT strftime('%Y-%m', booked_dt), sum(charge) FROM job GROUP BY 1
  How many more jobs did we book in 2023 than the year before? => SELECT sum(CASE WHEN strftime('%Y', booked_dt) = '2023' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', booked_dt) = '2022' THEN 1 ELSE 0 END) FROM job
  highest fee for a valuation => SELECT max(charge) FROM job AND service WHERE svc_name = 'Valuation'
  Which clients came on board in 2022? => SELECT cl_name FROM client WHERE strftime('%Y', client_since) = '2022'
  How much do sole traders owe? => SELECT sum(charge) FROM job AND client WHERE entity = 'sole trader' AND pay_status = 'Owing'
  filings between April and September 2021, how many => SELECT count(*) FROM job WHERE strftime('%Y-%m', filed_dt) BETWEEN '2021-04' AND '2021-09'
  Count the jobs by payment status => SELECT pay_status, count(*) FROM job GROUP BY pay_status
  Who were our top 4 clients by fees on jobs booked in 2025? => SELECT cl_name FROM client AND job WHERE strftime('%Y', booked_dt) = '2025' GROUP BY cl_name ORDER BY sum(charge) DESC LIMIT 4
  how many jobs ran over 40 hours => SELECT count(*) FROM job WHERE hrs_spent > 40
  What services does Lotus Cafe use? => SELECT DISTINCT svc_name FROM service AND client WHERE cl_name = 'Lotus Cafe'
  What got filed on 28 May 2026? => SELECT job_no FROM job WHERE date(filed_dt) = '2026-05-28'
---
name: budgets_school_district
tables:
  schools:
    id: key
    school: each Lincoln | Maple Grove | Roosevelt | Cedar Hill | Jefferson | Oak Ridge | Franklin | Sunnyside | Kennedy | Westfield
    level: one elementary | middle | high
    enrollment: int 150 1800
    principal: person Gail Norris
  funds:
    id: key
    fund_name: each General Fund | Title One | Athletics | Library | Technology | Special Education | Cafeteria | Transport | Music
    restricted: flag
  allocations:
    school_id: ref schools
    approved_on: date
    allocated: int 2000 50000
    origin: one state | federal | local
  expenditures:
    voucher: code V-
    school_id: ref schools
    fund_id: ref funds
    spent_on: date
    item: one Textbooks | Laptops | Uniforms | Repairs | Field Trips | Furniture | Lab Kits | Cleaning | Instruments
    qty: int 1 60
    unit_cost: real 4 600
    signed_by: one? Treasurer | Superintendent | Board
questions: |
  How much has the district spent? => SELECT sum(qty * unit_cost) FROM expenditures
  spend per school => SELECT school, sum(qty * unit_cost) FROM schools AND expenditures GROUP BY school
  How much money was allocated in 2025? => SELECT sum(allocated) FROM allocations WHERE strftime('%Y', approved_on) = '2025'
  Which school got the largest total allocation? => SELECT school FROM schools AND allocations GROUP BY school ORDER BY sum(allocated) DESC LIMIT 1
  How many laptops did we buy in 2023? => SELECT sum(qty) FROM expenditures WHERE item = 'Laptops' AND strftime('%Y', spent_on) = '2023'
  vouchers nobody signed => SELECT voucher FROM expenditures WHERE signed_by IS NULL
  Who is the principal of Roosevelt? => SELECT principal FROM schools WHERE school = 'Roosevelt'
  What percent of the allocated money is federal? => SELECT 100.0 * sum(CASE WHEN origin = 'federal' THEN allocated ELSE 0 END) / sum(allocated) FROM allocations
  athletics fund spending by year => SELECT strftime('%Y', spent_on), sum(qty * unit_cost) FROM expenditures AND funds WHERE fund_name = 'Athletics' GROUP BY 1
  How many students are there across all schools? => SELECT sum(enrollment) FROM schools
  top 5 items by cost => SELECT item FROM expenditures GROUP BY item ORDER BY sum(qty * unit_cost) DESC LIMIT 5
  What did Lincoln spend on textbooks? => SELECT sum(qty * unit_cost) FROM expenditures AND schools WHERE school = 'Lincoln' AND item = 'Textbooks'
  number of high schools => SELECT count(*) FROM schools WHERE level = 'high'
  What were our expenses in September 2022? => SELECT sum(qty * unit_cost) FROM expenditures WHERE strftime('%Y-%m', spent_on) = '2022-09'
  allocations by school level, total => SELECT level, sum(allocated) FROM schools AND allocations GROUP BY level
  Which funds have never been used? => SELECT fund_name FROM funds WHERE id NOT IN (SELECT fund_id FROM expenditures)
  What's the average unit cost of uniforms? => SELECT avg(unit_cost) FROM expenditures WHERE item = 'Uniforms'
  Which fund did we draw the most from last year? => SELECT fund_name FROM funds AND expenditures WHERE strftime('%Y', spent_on) = strftime('%Y', 'now', '-1 year') GROUP BY fund_name ORDER BY sum(qty * unit_cost) DESC LIMIT 1
  How many purchases did the board sign? => SELECT count(*) FROM expenditures WHERE signed_by = 'Board'
  restricted funds' share of spending => SELECT 100.0 * sum(CASE WHEN restricted = 1 THEN qty * unit_cost ELSE 0 END) / sum(qty * unit_cost) FROM funds AND expenditures
  When was Kennedy's most recent allocation approved? => SELECT max(approved_on) FROM allocations AND schools WHERE school = 'Kennedy'
  schools with over 1000 pupils => SELECT school FROM schools WHERE enrollment > 1000
  Show monthly spending for this year. => SELECT strftime('%Y-%m', spent_on), sum(qty * unit_cost) FROM expenditures WHERE strftime('%Y', spent_on) = strftime('%Y', 'now') GROUP BY 1
  How many purchases were charged to each fund? => SELECT fund_name, count(*) FROM funds AND expenditures GROUP BY fund_name
  our smallest school => SELECT school FROM schools ORDER BY enrollment LIMIT 1
  How much state money did Maple Grove get in 2024? => SELECT sum(allocated) FROM allocations AND schools WHERE origin = 'state' AND school = 'Maple Grove' AND strftime('%Y', approved_on) = '2024'
  By what percent did spending change from 2021 to 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', spent_on) = '2022' THEN qty * unit_cost ELSE 0 END) / sum(CASE WHEN strftime('%Y', spent_on) = '2021' THEN qty * unit_cost ELSE 0 END) - 100 FROM expenditures
  How many schools have bought instruments? => SELECT count(DISTINCT school_id) FROM expenditures WHERE item = 'Instruments'
  average allocation by origin => SELECT origin, avg(allocated) FROM allocations GROUP BY origin
  Which voucher has the highest total cost? => SELECT voucher FROM expenditures ORDER BY qty * unit_cost DESC LIMIT 1
  repairs bill for the last 18 months => SELECT sum(qty * unit_cost) FROM expenditures WHERE item = 'Repairs' AND spent_on >= date('now', '-18 months')
  How much did Franklin take from the library fund? => SELECT sum(qty * unit_cost) FROM expenditures AND schools AND funds WHERE school = 'Franklin' AND fund_name = 'Library'
  Which month had the highest allocations? => SELECT strftime('%Y-%m', approved_on) FROM allocations GROUP BY 1 ORDER BY sum(allocated) DESC LIMIT 1
  quantity bought of each item => SELECT item, sum(qty) FROM expenditures GROUP BY item
  How many allocations were approved in the first half of 2026? => SELECT count(*) FROM allocations WHERE strftime('%Y-%m', approved_on) BETWEEN '2026-01' AND '2026-06'
  Which school spends least on field trips? => SELECT school FROM schools AND expenditures WHERE item = 'Field Trips' GROUP BY school ORDER BY sum(qty * unit_cost) LIMIT 1
  biggest local allocation amount => SELECT max(allocated) FROM allocations WHERE origin = 'local'
  How many vouchers has Sunnyside put through? => SELECT count(*) FROM expenditures AND schools WHERE school = 'Sunnyside'
  What did Cedar Hill buy last month? => SELECT DISTINCT item FROM expenditures AND schools WHERE school = 'Cedar Hill' AND strftime('%Y-%m', spent_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  furniture costs before 2024 => SELECT sum(qty * unit_cost) FROM expenditures WHERE item = 'Furniture' AND strftime('%Y', spent_on) < '2024'
---
name: accounting_back_office
tables:
  Subsidiary:
    SubsidiaryId: key
    SubsidiaryName: each Nordic | Iberia | Benelux | Alpine | Baltic | Adriatic | Atlantic | Pacific | Andes
    Currency: one EUR | USD | GBP
    RegistrationNo: code REG-
    Controller: person
    IsDormant: flag
  Customer:
    CustomerId: key
    CustomerName: company Trident Marine | Elmore Hotels
    SubsidiaryId: ref Subsidiary
    Segment: one Enterprise | Midmarket | Small Business
    CreditLimit: int 5000 200000
    TermsDays: int 7 90
    BillingEmail: email?
    OnboardedOn: date
  SalesRep:
    SalesRepId: key
    RepName: person Gina Holt | Piet Smit
    Territory: one North | South | Central
    Quota: int 100000 900000
    RepPhone: phone
  SalesInvoice:
    SalesInvoiceId: key
    InvoiceNumber: code AR-
    CustomerId: ref Customer
    SalesRepId: ref SalesRep
    InvoiceDate: date
    DueDate: later InvoiceDate
    InvoiceTotal: real 300 40000
    SalesTax: real 20 4000
    InvoiceStatus: one Draft | Sent | Paid | Overdue
  Receipt:
    ReceiptId: key
    SalesInvoiceId: ref SalesInvoice
    ReceivedOn: date
    ReceivedAmount: real 100 15000
    ReceiptMethod: one wire | card | check
    BankRef: code? BK-
  CreditNote:
    CreditNoteId: key
    SalesInvoiceId: ref SalesInvoice
    CreditedOn: date
    CreditAmount: real 20 2500
    CreditReason: one damaged | pricing_error | returned | goodwill
    CreditMemo: text?
  Reminder:
    ReminderId: key
    SalesInvoiceId: ref SalesInvoice
    SentAt: datetime
    ReminderLevel: int 1 3
    SentVia: one email | letter | phone
    LateFee: real 0 80
  Vendor:
    VendorId: key
    VendorName: company Apex Freight | Solent Paper
    SubsidiaryId: ref Subsidiary
    VendorCountry: one Germany | China | Italy | Poland | USA
    TaxId: code? TIN-
    VendorPhone: phone
    IsPreferred: flag
  GlAccount:
    GlAccountId: key
    AccountName: each Freight | Raw Materials | Electricity | Consulting | Packaging | Telephone | Cleaning | Licences | Marketing | Security
    AccountCode: code GL-
    AccountClass: one Direct | Overhead
    IsDeductible: flag
  VendorBill:
    VendorBillId: key
    BillNumber: code AP-
    VendorId: ref Vendor
    GlAccountId: ref GlAccount
    BillDate: date
    ApprovedOn: later? BillDate
    BillAmount: real 80 25000
    IsDisputed: flag
  VendorPayment:
    VendorPaymentId: key
    VendorBillId: ref VendorBill
    PaidOn: date
    PaidAmount: real 50 12000
    DiscountTaken: real 0 200
    PaymentBatch: code RUN-
  FixedAsset:
    FixedAssetId: key
    AssetTag: code FA-
    SubsidiaryId: ref Subsidiary
    AssetKind: one Vehicle | Machinery | Computer | Building
    AcquiredOn: date
    PurchaseCost: real 900 250000
    BookValue: real 100 90000
    LifeYears: int 3 30
  BankAccount:
    BankAccountId: key
    SubsidiaryId: ref Subsidiary
    BankName: one ING | Santander | HSBC | Nordea
    Iban: code IB-
    Balance: real 0 400000
    OverdraftLimit: int 0 50000
  TaxFiling:
    TaxFilingId: key
    SubsidiaryId: ref Subsidiary
    TaxType: one VAT | Corporate | Payroll
    FiledOn: date
    TaxDue: real 500 70000
    Penalty: real? 20 900
    WasLate: flag
  app_users:
    login: code u
    display_name: person
    app_role: one admin | editor | viewer
    last_login: datetime?
    is_locked: flag
    failed_logins: int 0 5
    locale: one en | de | fr
  audit_log:
    logged_at: datetime
    entity: text
    entity_ref: code E-
    audit_action: one insert | update | delete
    source_host: code host
    duration_ms: int 1 900
    remark: text?
  import_jobs:
    file_name: code batch
    started_at: datetime
    finished_on: later started_at
    rows_read: int 10 9000
    rows_rejected: int 0 40
    size_mb: real 0 80
    job_state: one done | failed
    error_text: text?
  mail_queue:
    recipient: email
    subject_line: text
    queued_at: datetime
    delivered_at: later? queued_at
    attempts: int 1 4
    template_code: code T-
    was_opened: flag
    bounce_reason: text?
  app_settings:
    setting_key: code opt
    setting_value: text
    changed_on: date
questions: |
  revenue by subsidiary => SELECT SubsidiaryName, sum(InvoiceTotal) FROM Subsidiary AND SalesInvoice GROUP BY SubsidiaryName
  What were our sales in 2024? => SELECT sum(InvoiceTotal) FROM SalesInvoice WHERE strftime('%Y', InvoiceDate) = '2024'
  Which supplier has billed us the most? => SELECT VendorName FROM Vendor AND VendorBill GROUP BY VendorName ORDER BY sum(BillAmount) DESC LIMIT 1
  How much cash do we have in the bank? => SELECT sum(Balance) FROM BankAccount
  How much did we pay suppliers last month? => SELECT sum(PaidAmount) FROM VendorPayment WHERE strftime('%Y-%m', PaidOn) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  credit note totals by reason => SELECT CreditReason, sum(CreditAmount) FROM CreditNote GROUP BY CreditReason
  How many vendor bills are disputed? => SELECT count(*) FROM VendorBill WHERE IsDisputed = 1
  top 5 reps by sales this year => SELECT RepName FROM SalesRep AND SalesInvoice WHERE strftime('%Y', InvoiceDate) = strftime('%Y', 'now') GROUP BY RepName ORDER BY sum(InvoiceTotal) DESC LIMIT 5
  Which vendors are missing a tax ID? => SELECT VendorName FROM Vendor WHERE TaxId IS NULL
  What's the book value of our vehicles? => SELECT sum(BookValue) FROM FixedAsset WHERE AssetKind = 'Vehicle'
  electricity bills in 2022, total => SELECT sum(BillAmount) FROM VendorBill AND GlAccount WHERE AccountName = 'Electricity' AND strftime('%Y', BillDate) = '2022'
  What percentage of tax filings were late? => SELECT 100.0 * sum(CASE WHEN WasLate = 1 THEN 1 ELSE 0 END) / count(*) FROM TaxFiling
  Which customer has had the most reminders? => SELECT CustomerName FROM Customer AND Reminder GROUP BY CustomerName ORDER BY count(*) DESC LIMIT 1
  money received from customers by month, 2025 => SELECT strftime('%Y-%m', ReceivedOn), sum(ReceivedAmount) FROM Receipt WHERE strftime('%Y', ReceivedOn) = '2025' GROUP BY 1
  What credit limit does Trident Marine have? => SELECT CreditLimit FROM Customer WHERE CustomerName = 'Trident Marine'
  How many days does it take to approve a vendor bill, on average? => SELECT avg(julianday(ApprovedOn) - julianday(BillDate)) FROM VendorBill
  average invoice per customer segment => SELECT Segment, avg(InvoiceTotal) FROM Customer AND SalesInvoice GROUP BY Segment
  How much have we paid Apex Freight? => SELECT sum(PaidAmount) FROM VendorPayment AND Vendor WHERE VendorName = 'Apex Freight'
  How many draft invoices does Gina Holt have? => SELECT count(*) FROM SalesInvoice AND SalesRep WHERE InvoiceStatus = 'Draft' AND RepName = 'Gina Holt'
  VAT due on filings made in Q4 2023 => SELECT sum(TaxDue) FROM TaxFiling WHERE TaxType = 'VAT' AND strftime('%Y-%m', FiledOn) BETWEEN '2023-10' AND '2023-12'
  bills we have made no payment on => SELECT BillNumber FROM VendorBill WHERE VendorBillId NOT IN (SELECT VendorBillId FROM VendorPayment)
  Which asset cost the most to buy? => SELECT AssetTag FROM FixedAsset ORDER BY PurchaseCost DESC LIMIT 1
  Show tax penalties for each year. => SELECT strftime('%Y', FiledOn), sum(Penalty) FROM TaxFiling GROUP BY 1
  How many suppliers do we have in China? => SELECT count(*) FROM Vendor WHERE VendorCountry = 'China'
  What share of sales comes from enterprise customers? => SELECT 100.0 * sum(CASE WHEN Segment = 'Enterprise' THEN InvoiceTotal ELSE 0 END) / sum(InvoiceTotal) FROM Customer AND SalesInvoice
  When did we last send Elmore Hotels a reminder? => SELECT max(SentAt) FROM Reminder AND Customer WHERE CustomerName = 'Elmore Hotels'
  balance per bank => SELECT BankName, sum(Balance) FROM BankAccount GROUP BY BankName
  How many computers did we acquire in 2021? => SELECT count(*) FROM FixedAsset WHERE AssetKind = 'Computer' AND strftime('%Y', AcquiredOn) = '2021'
  Which customers have an invoice marked overdue? => SELECT DISTINCT CustomerName FROM Customer AND SalesInvoice WHERE InvoiceStatus = 'Overdue'
  How much higher were supplier bills in 2025 than 2024? => SELECT sum(CASE WHEN strftime('%Y', BillDate) = '2025' THEN BillAmount ELSE 0 END) - sum(CASE WHEN strftime('%Y', BillDate) = '2024' THEN BillAmount ELSE 0 END) FROM VendorBill
  3 biggest GL accounts by billed amount => SELECT AccountName FROM GlAccount AND VendorBill GROUP BY AccountName ORDER BY sum(BillAmount) DESC LIMIT 3
  What's the average discount we take from preferred vendors? => SELECT avg(DiscountTaken) FROM VendorPayment AND Vendor WHERE IsPreferred = 1
  late fees charged in the last 120 days => SELECT sum(LateFee) FROM Reminder WHERE SentAt >= date('now', '-120 days')
  Which was our best sales month? => SELECT strftime('%Y-%m', InvoiceDate) FROM SalesInvoice GROUP BY 1 ORDER BY sum(InvoiceTotal) DESC LIMIT 1
  How many fixed assets does each subsidiary own? => SELECT SubsidiaryName, count(*) FROM Subsidiary AND FixedAsset GROUP BY SubsidiaryName
  number of reminders sent by letter => SELECT count(*) FROM Reminder WHERE SentVia = 'letter'
  How much did we credit for damaged goods in August 2025? => SELECT sum(CreditAmount) FROM CreditNote WHERE CreditReason = 'damaged' AND strftime('%Y-%m', CreditedOn) = '2025-08'
  rep with the lowest quota => SELECT RepName FROM SalesRep ORDER BY Quota LIMIT 1
  What is the total overhead we've been billed? => SELECT sum(BillAmount) FROM VendorBill AND GlAccount WHERE AccountClass = 'Overhead'
  southern territory sales after 2023 => SELECT sum(InvoiceTotal) FROM SalesInvoice AND SalesRep WHERE Territory = 'South' AND strftime('%Y', InvoiceDate) > '2023'
