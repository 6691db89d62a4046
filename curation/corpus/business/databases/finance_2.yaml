# Model-written. designs.py describes the format.
name: banking_statement
tables:
  ledger:
    Posting Date: date
    Reference: code TX-
    Account: one Checking | Savings | Payroll
    Counterparty: company City Power | Oakline Rentals | Brightway Telecom
    Direction: one Deposit | Withdrawal
    Channel: one Wire | ACH | Check | Card | ATM
    Amount: real 10 12000
    Bank Fee: real 0 35
    Cost Center: one? Admin | Production | Shop | Logistics
    Reconciled: one Y | N
questions: |
  total deposits => SELECT sum(Amount) FROM ledger WHERE Direction = 'Deposit'
  How much money went out in 2024? => SELECT sum(Amount) FROM ledger WHERE Direction = 'Withdrawal' AND strftime('%Y', `Posting Date`) = '2024'
  How many transactions are not reconciled yet? => SELECT count(*) FROM ledger WHERE Reconciled = 'N'
  bank charges by year => SELECT strftime('%Y', `Posting Date`), sum(`Bank Fee`) FROM ledger GROUP BY 1
  Who do we pay the most money to? => SELECT Counterparty FROM ledger WHERE Direction = 'Withdrawal' GROUP BY Counterparty ORDER BY sum(Amount) DESC LIMIT 1
  number of transactions per account => SELECT Account, count(*) FROM ledger GROUP BY Account
  What's the average fee on a wire? => SELECT avg(`Bank Fee`) FROM ledger WHERE Channel = 'Wire'
  How much came in last month? => SELECT sum(Amount) FROM ledger WHERE Direction = 'Deposit' AND strftime('%Y-%m', `Posting Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  transactions without a cost center => SELECT Reference FROM ledger WHERE `Cost Center` IS NULL
  What percentage of the entries have been reconciled? => SELECT 100.0 * sum(CASE WHEN Reconciled = 'Y' THEN 1 ELSE 0 END) / count(*) FROM ledger
  Show me the 10 largest transactions. => SELECT Reference FROM ledger ORDER BY Amount DESC LIMIT 10
  what have we paid City Power => SELECT sum(Amount) FROM ledger WHERE Direction = 'Withdrawal' AND Counterparty = 'City Power'
  Outgoings by cost center => SELECT `Cost Center`, sum(Amount) FROM ledger WHERE Direction = 'Withdrawal' GROUP BY `Cost Center`
  How many ATM withdrawals were there in 2021? => SELECT count(*) FROM ledger WHERE Channel = 'ATM' AND Direction = 'Withdrawal' AND strftime('%Y', `Posting Date`) = '2021'
  amount and date of TX-1500 => SELECT Amount, `Posting Date` FROM ledger WHERE Reference = 'TX-1500'
  When was the most recent transaction on the savings account? => SELECT max(`Posting Date`) FROM ledger WHERE Account = 'Savings'
  Which channel costs us the most in fees? => SELECT Channel FROM ledger GROUP BY Channel ORDER BY sum(`Bank Fee`) DESC LIMIT 1
  monthly deposits last year => SELECT strftime('%Y-%m', `Posting Date`), sum(Amount) FROM ledger WHERE Direction = 'Deposit' AND strftime('%Y', `Posting Date`) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  How many distinct counterparties appear on the statement? => SELECT count(DISTINCT Counterparty) FROM ledger
  What is the largest amount withdrawn from checking? => SELECT max(Amount) FROM ledger WHERE Direction = 'Withdrawal' AND Account = 'Checking'
  fees for the first half of 2022 => SELECT sum(`Bank Fee`) FROM ledger WHERE strftime('%Y-%m', `Posting Date`) BETWEEN '2022-01' AND '2022-06'
  What is the average transaction size for each channel? => SELECT Channel, avg(Amount) FROM ledger GROUP BY Channel
  List the transactions posted on June 15, 2026. => SELECT Reference FROM ledger WHERE date(`Posting Date`) = '2026-06-15'
  How much of our bank fees, in percent, is on the payroll account? => SELECT 100.0 * sum(CASE WHEN Account = 'Payroll' THEN `Bank Fee` ELSE 0 END) / sum(`Bank Fee`) FROM ledger
  how many deposits of 10000 or more => SELECT count(*) FROM ledger WHERE Direction = 'Deposit' AND Amount >= 10000
  Which month had the fewest transactions in 2025? => SELECT strftime('%Y-%m', `Posting Date`) FROM ledger WHERE strftime('%Y', `Posting Date`) = '2025' GROUP BY 1 ORDER BY count(*) LIMIT 1
  money in and money out, totals by direction => SELECT Direction, sum(Amount) FROM ledger GROUP BY Direction
  Top 4 counterparties by deposits, with their totals => SELECT Counterparty, sum(Amount) FROM ledger WHERE Direction = 'Deposit' GROUP BY Counterparty ORDER BY sum(Amount) DESC LIMIT 4
  By how many percent did bank fees go up between 2023 and 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Posting Date`) = '2024' THEN `Bank Fee` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Posting Date`) = '2023' THEN `Bank Fee` ELSE 0 END) - 100 FROM ledger
  unreconciled checks => SELECT Reference FROM ledger WHERE Reconciled = 'N' AND Channel = 'Check'
  What has the bank charged us overall? => SELECT sum(`Bank Fee`) FROM ledger
  How much was withdrawn with no cost center assigned? => SELECT sum(Amount) FROM ledger WHERE Direction = 'Withdrawal' AND `Cost Center` IS NULL
  card transactions in the last 3 months, how many => SELECT count(*) FROM ledger WHERE Channel = 'Card' AND `Posting Date` >= date('now', '-3 months')
  Which account is the busiest? => SELECT Account FROM ledger GROUP BY Account ORDER BY count(*) DESC LIMIT 1
  How many transactions have we had with Oakline Rentals? => SELECT count(*) FROM ledger WHERE Counterparty = 'Oakline Rentals'
  average deposit in August 2023 => SELECT avg(Amount) FROM ledger WHERE Direction = 'Deposit' AND strftime('%Y-%m', `Posting Date`) = '2023-08'
  For each account, how many items are unreconciled? => SELECT Account, count(*) FROM ledger WHERE Reconciled = 'N' GROUP BY Account
  how many wires since 20 January 2026 => SELECT count(*) FROM ledger WHERE Channel = 'Wire' AND date(`Posting Date`) >= '2026-01-20'
  Which counterparty was on our smallest transaction? => SELECT Counterparty FROM ledger ORDER BY Amount LIMIT 1
  fees per account 2026 => SELECT Account, sum(`Bank Fee`) FROM ledger WHERE strftime('%Y', `Posting Date`) = '2026' GROUP BY Account
---
name: budgets_vs_actuals
tables:
  tracker:
    Line ID: code BL-
    Period Start: date
    Division: one Retail | Wholesale | Online | Head Office
    Cost Category: one Salaries | Rent | Advertising | Utilities | Insurance | Legal | Maintenance | Travel | IT | Training
    Budget Owner: person Helen Cho | Marc Petit
    Type: one Capex | Opex
    Budgeted: real 1000 40000
    Actual Spend: real 800 42000
    Forecast: real? 1000 41000
    Contingency %: int 0 15
questions: |
  What's our total budget for 2026? => SELECT sum(Budgeted) FROM tracker WHERE strftime('%Y', `Period Start`) = '2026'
  actuals by division => SELECT Division, sum(`Actual Spend`) FROM tracker GROUP BY Division
  How many lines are over budget? => SELECT count(*) FROM tracker WHERE `Actual Spend` > Budgeted
  Which category do we spend the most on? => SELECT `Cost Category` FROM tracker GROUP BY `Cost Category` ORDER BY sum(`Actual Spend`) DESC LIMIT 1
  budget vs actual for each cost category => SELECT `Cost Category`, sum(Budgeted), sum(`Actual Spend`) FROM tracker GROUP BY `Cost Category`
  How much did advertising actually cost in 2021? => SELECT sum(`Actual Spend`) FROM tracker WHERE `Cost Category` = 'Advertising' AND strftime('%Y', `Period Start`) = '2021'
  total capex budget => SELECT sum(Budgeted) FROM tracker WHERE Type = 'Capex'
  Which budget lines are missing a forecast? => SELECT `Line ID` FROM tracker WHERE Forecast IS NULL
  average contingency => SELECT avg(`Contingency %`) FROM tracker
  Show our spending by year. => SELECT strftime('%Y', `Period Start`), sum(`Actual Spend`) FROM tracker GROUP BY 1
  Who owns line BL-1033? => SELECT `Budget Owner` FROM tracker WHERE `Line ID` = 'BL-1033'
  What share of the spend is opex? => SELECT 100.0 * sum(CASE WHEN Type = 'Opex' THEN `Actual Spend` ELSE 0 END) / sum(`Actual Spend`) FROM tracker
  forecast for Q2 2026 => SELECT sum(Forecast) FROM tracker WHERE strftime('%Y-%m', `Period Start`) BETWEEN '2026-04' AND '2026-06'
  Which five owners control the largest budgets? => SELECT `Budget Owner` FROM tracker GROUP BY `Budget Owner` ORDER BY sum(Budgeted) DESC LIMIT 5
  How much has Helen Cho spent? => SELECT sum(`Actual Spend`) FROM tracker WHERE `Budget Owner` = 'Helen Cho'
  how many budget owners are there in the online division => SELECT count(DISTINCT `Budget Owner`) FROM tracker WHERE Division = 'Online'
  rent paid last year => SELECT sum(`Actual Spend`) FROM tracker WHERE `Cost Category` = 'Rent' AND strftime('%Y', `Period Start`) = strftime('%Y', 'now', '-1 year')
  What is budget minus actual for head office? => SELECT sum(Budgeted - `Actual Spend`) FROM tracker WHERE Division = 'Head Office'
  Which was our most expensive month? => SELECT strftime('%Y-%m', `Period Start`) FROM tracker GROUP BY 1 ORDER BY sum(`Actual Spend`) DESC LIMIT 1
  count of lines by type => SELECT Type, count(*) FROM tracker GROUP BY Type
  Which line has the biggest overspend? => SELECT `Line ID` FROM tracker ORDER BY `Actual Spend` - Budgeted DESC LIMIT 1
  How much bigger was the 2023 budget than the 2022 one? => SELECT sum(CASE WHEN strftime('%Y', `Period Start`) = '2023' THEN Budgeted ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Period Start`) = '2022' THEN Budgeted ELSE 0 END) FROM tracker
  legal lines with contingency above 12% => SELECT `Line ID` FROM tracker WHERE `Cost Category` = 'Legal' AND `Contingency %` > 12
  What did we plan to spend in November 2024? => SELECT sum(Budgeted) FROM tracker WHERE strftime('%Y-%m', `Period Start`) = '2024-11'
  What percent of lines came in under budget? => SELECT 100.0 * sum(CASE WHEN `Actual Spend` < Budgeted THEN 1 ELSE 0 END) / count(*) FROM tracker
  division with the smallest budget => SELECT Division FROM tracker GROUP BY Division ORDER BY sum(Budgeted) LIMIT 1
  Could you give me utilities spend per month since 2025? => SELECT strftime('%Y-%m', `Period Start`), sum(`Actual Spend`) FROM tracker WHERE `Cost Category` = 'Utilities' AND strftime('%Y', `Period Start`) >= '2025' GROUP BY 1
  What is the most we've budgeted on one IT line? => SELECT max(Budgeted) FROM tracker WHERE `Cost Category` = 'IT'
  How many retail lines have no contingency, i.e. 0%? => SELECT count(*) FROM tracker WHERE Division = 'Retail' AND `Contingency %` = 0
  forecast by owner => SELECT `Budget Owner`, sum(Forecast) FROM tracker GROUP BY `Budget Owner`
  What have we spent year to date? => SELECT sum(`Actual Spend`) FROM tracker WHERE strftime('%Y', `Period Start`) = strftime('%Y', 'now')
  earliest period in the sheet => SELECT min(`Period Start`) FROM tracker
  top 3 cost categories by spend in wholesale => SELECT `Cost Category` FROM tracker WHERE Division = 'Wholesale' GROUP BY `Cost Category` ORDER BY sum(`Actual Spend`) DESC LIMIT 3
  What categories is Marc Petit responsible for? => SELECT DISTINCT `Cost Category` FROM tracker WHERE `Budget Owner` = 'Marc Petit'
  salary costs from 2022 through 2024 => SELECT sum(`Actual Spend`) FROM tracker WHERE `Cost Category` = 'Salaries' AND strftime('%Y', `Period Start`) BETWEEN '2022' AND '2024'
  How many capex lines still have a blank forecast? => SELECT count(*) FROM tracker WHERE Type = 'Capex' AND Forecast IS NULL
  What's the mean contingency in each division? => SELECT Division, avg(`Contingency %`) FROM tracker GROUP BY Division
  how much have we spent on training and travel together => SELECT sum(`Actual Spend`) FROM tracker WHERE `Cost Category` IN ('Training', 'Travel')
  budget per division for this month => SELECT Division, sum(Budgeted) FROM tracker WHERE strftime('%Y-%m', `Period Start`) = strftime('%Y-%m', 'now') GROUP BY Division
  How many cost categories do we track? => SELECT count(DISTINCT `Cost Category`) FROM tracker
---
name: banking_credit_union
tables:
  branch:
    branch_no: key
    branch_name: each Riverside | Old Town | Hillcrest | Airport | Westgate | Lakeview | Midtown | Elm Park | Dockside
    state: one Ohio | Indiana | Michigan
  member:
    member_no: key
    member_name: person Joan Tully | Pete Ramos
    gender: one F | M
    dob: birth
    joined_dt: date
    tel: phone?
  account:
    acct_no: key
    member_no: ref member
    branch_no: ref branch
    acct_type: one checking | savings | money_market | youth
    opened_dt: date
    balance: real -800 60000
    int_rate: real 0 5
    frozen: flag
  txn:
    txn_id: key
    acct_no: ref account
    txn_ts: datetime
    txn_type: one deposit | withdrawal | transfer | fee
    channel: one teller | atm | mobile | online
    amt: real 5 4000
questions: |
  What is the combined balance of all accounts? => SELECT sum(balance) FROM account
  balances by branch => SELECT branch_name, sum(balance) FROM branch AND account GROUP BY branch_name
  How many members are women? => SELECT count(*) FROM member WHERE gender = 'F'
  How many accounts were opened in 2023? => SELECT count(*) FROM account WHERE strftime('%Y', opened_dt) = '2023'
  Who are our 10 richest members by total balance? => SELECT member_name FROM member AND account GROUP BY member_name ORDER BY sum(balance) DESC LIMIT 10
  accounts with a negative balance => SELECT acct_no FROM account WHERE balance < 0
  How much was deposited at Riverside in 2025? => SELECT sum(amt) FROM txn AND branch WHERE txn_type = 'deposit' AND branch_name = 'Riverside' AND strftime('%Y', txn_ts) = '2025'
  avg interest rate on savings => SELECT avg(int_rate) FROM account WHERE acct_type = 'savings'
  Which members don't have an account? => SELECT member_name FROM member WHERE member_no NOT IN (SELECT member_no FROM account)
  What percent of transactions are done on mobile? => SELECT 100.0 * sum(CASE WHEN channel = 'mobile' THEN 1 ELSE 0 END) / count(*) FROM txn
  new members per year => SELECT strftime('%Y', joined_dt), count(*) FROM member GROUP BY 1
  Which branch handles the most transactions? => SELECT branch_name FROM branch AND txn GROUP BY branch_name ORDER BY count(*) DESC LIMIT 1
  Joan Tully phone => SELECT tel FROM member WHERE member_name = 'Joan Tully'
  How much does Pete Ramos have with us? => SELECT sum(balance) FROM account AND member WHERE member_name = 'Pete Ramos'
  fee income last month => SELECT sum(amt) FROM txn WHERE txn_type = 'fee' AND strftime('%Y-%m', txn_ts) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many accounts of each type do we have? => SELECT acct_type, count(*) FROM account GROUP BY acct_type
  who is our oldest member => SELECT member_name FROM member ORDER BY dob LIMIT 1
  How many frozen accounts are there in Michigan? => SELECT count(*) FROM account AND branch WHERE frozen = 1 AND state = 'Michigan'
  What hour of the day is busiest at the ATMs? => SELECT strftime('%H', txn_ts) FROM txn WHERE channel = 'atm' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  average balance by gender => SELECT gender, avg(balance) FROM member AND account GROUP BY gender
  When was Joan Tully's latest transaction? => SELECT max(txn_ts) FROM txn AND member WHERE member_name = 'Joan Tully'
  How much was withdrawn between 4 May and 18 May 2026? => SELECT sum(amt) FROM txn WHERE txn_type = 'withdrawal' AND date(txn_ts) BETWEEN '2026-05-04' AND '2026-05-18'
  number of accounts that never had a transaction => SELECT count(*) FROM account WHERE acct_no NOT IN (SELECT acct_no FROM txn)
  What share of total balances is held in Ohio? => SELECT 100.0 * sum(CASE WHEN state = 'Ohio' THEN balance ELSE 0 END) / sum(balance) FROM branch AND account
  largest online transfer amount => SELECT max(amt) FROM txn WHERE channel = 'online' AND txn_type = 'transfer'
  Which branch opened the fewest accounts in 2024? => SELECT branch_name FROM branch AND account WHERE strftime('%Y', opened_dt) = '2024' GROUP BY branch_name ORDER BY count(*) LIMIT 1
  Break down the number of transactions by state. => SELECT state, count(*) FROM branch AND txn GROUP BY state
  members born before 1970 => SELECT member_name FROM member WHERE strftime('%Y', dob) < '1970'
  Show withdrawal totals for each month of 2022. => SELECT strftime('%Y-%m', txn_ts), sum(amt) FROM txn WHERE txn_type = 'withdrawal' AND strftime('%Y', txn_ts) = '2022' GROUP BY 1
  How many members hold a money market account? => SELECT count(DISTINCT member_no) FROM account WHERE acct_type = 'money_market'
  account with the highest balance => SELECT acct_no FROM account ORDER BY balance DESC LIMIT 1
  growth in the number of transactions, 2025 over 2024, percent => SELECT 100.0 * sum(CASE WHEN strftime('%Y', txn_ts) = '2025' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', txn_ts) = '2024' THEN 1 ELSE 0 END) - 100 FROM txn
  What's the average withdrawal from a youth account? => SELECT avg(amt) FROM txn AND account WHERE txn_type = 'withdrawal' AND acct_type = 'youth'
  Who has at least 15 accounts? => SELECT member_name FROM member AND account GROUP BY member_name HAVING count(*) >= 15
  teller transactions this year? just the number => SELECT count(*) FROM txn WHERE channel = 'teller' AND strftime('%Y', txn_ts) = strftime('%Y', 'now')
  Which member has paid the most in fees? => SELECT member_name FROM member AND txn WHERE txn_type = 'fee' GROUP BY member_name ORDER BY sum(amt) DESC LIMIT 1
  total amount moved per channel => SELECT channel, sum(amt) FROM txn GROUP BY channel
  Who joined in 2021? => SELECT member_name FROM member WHERE strftime('%Y', joined_dt) = '2021'
  How many transactions were made by men? => SELECT count(*) FROM txn AND member WHERE gender = 'M'
  How many accounts has Hillcrest opened in the past 12 months? => SELECT count(*) FROM account AND branch WHERE branch_name = 'Hillcrest' AND opened_dt >= date('now', '-12 months')
---
name: loans_lender
tables:
  borrowers:
    borrowerId: key
    fullName: person Dana Whitt | Carlos Mena
    creditScore: int 480 830
    annualIncome: int? 18000 160000
    employment: one Employed | Self-employed | Retired | Student
    email: email
  officers:
    officerId: key
    officerName: each Ruth Lane | Ali Demir | Kate Finn | Josh Wu | Mona Eid | Carl Ek | Bea Soto | Ned Shaw | Uma Rao
  loans:
    loanId: key
    loanRef: code LN-
    borrowerId: ref borrowers
    officerId: ref officers
    purpose: one Auto | Home Improvement | Education | Business | Debt Consolidation
    principal: int 1000 60000
    apr: real 3 24
    termMonths: int 12 60
    appliedOn: date
    fundedOn: later appliedOn
    loanStatus: one Current | Repaid | Delinquent | Defaulted
  repayments:
    loanId: ref loans
    paidOn: date
    amountPaid: real 60 1800
    interestPart: real 2 60
    daysLate: int 0 40
questions: |
  How much have we lent in total? => SELECT sum(principal) FROM loans
  default rate => SELECT 100.0 * sum(CASE WHEN loanStatus = 'Defaulted' THEN 1 ELSE 0 END) / count(*) FROM loans
  How many loans did we fund in 2024? => SELECT count(*) FROM loans WHERE strftime('%Y', fundedOn) = '2024'
  lending volume by loan officer => SELECT officerName, sum(principal) FROM officers AND loans GROUP BY officerName
  Which borrower has borrowed the most? => SELECT fullName FROM borrowers AND loans GROUP BY fullName ORDER BY sum(principal) DESC LIMIT 1
  What's the average APR on car loans? => SELECT avg(apr) FROM loans WHERE purpose = 'Auto'
  interest earned last year => SELECT sum(interestPart) FROM repayments WHERE strftime('%Y', paidOn) = strftime('%Y', 'now', '-1 year')
  Who is delinquent on a loan? => SELECT DISTINCT fullName FROM borrowers AND loans WHERE loanStatus = 'Delinquent'
  average days from application to funding => SELECT avg(julianday(fundedOn) - julianday(appliedOn)) FROM loans
  Which loans haven't had a single repayment? => SELECT loanRef FROM loans WHERE loanId NOT IN (SELECT loanId FROM repayments)
  How much has Dana Whitt paid back? => SELECT sum(amountPaid) FROM repayments AND borrowers WHERE fullName = 'Dana Whitt'
  repayments collected each month => SELECT strftime('%Y-%m', paidOn), sum(amountPaid) FROM repayments GROUP BY 1
  How many borrowers have a credit score below 600? => SELECT count(*) FROM borrowers WHERE creditScore < 600
  Which officer has the most defaults? => SELECT officerName FROM officers AND loans WHERE loanStatus = 'Defaulted' GROUP BY officerName ORDER BY count(*) DESC LIMIT 1
  What is the average loan size for each purpose? => SELECT purpose, avg(principal) FROM loans GROUP BY purpose
  applications in September 2025 => SELECT count(*) FROM loans WHERE strftime('%Y-%m', appliedOn) = '2025-09'
  what's Carlos Mena's credit score => SELECT creditScore FROM borrowers WHERE fullName = 'Carlos Mena'
  How much have we lent to retirees? => SELECT sum(principal) FROM loans AND borrowers WHERE employment = 'Retired'
  borrowers with no income on file => SELECT fullName FROM borrowers WHERE annualIncome IS NULL
  In which year did we pay out the most in loans? => SELECT strftime('%Y', fundedOn) FROM loans GROUP BY 1 ORDER BY sum(principal) DESC LIMIT 1
  How many payments were more than 30 days late? => SELECT count(*) FROM repayments WHERE daysLate > 30
  interest income by loan purpose => SELECT purpose, sum(interestPart) FROM loans AND repayments GROUP BY purpose
  What did Ruth Lane fund in Q3 2023? => SELECT sum(principal) FROM loans AND officers WHERE officerName = 'Ruth Lane' AND strftime('%Y-%m', fundedOn) BETWEEN '2023-07' AND '2023-09'
  5 loans with the highest rate => SELECT loanRef FROM loans ORDER BY apr DESC LIMIT 5
  What percentage of the money lent went to business loans? => SELECT 100.0 * sum(CASE WHEN purpose = 'Business' THEN principal ELSE 0 END) / sum(principal) FROM loans
  When was the last payment on LN-1120? => SELECT max(paidOn) FROM repayments AND loans WHERE loanRef = 'LN-1120'
  loans per status => SELECT loanStatus, count(*) FROM loans GROUP BY loanStatus
  How many loans have self-employed people repaid in full? => SELECT count(*) FROM loans AND borrowers WHERE employment = 'Self-employed' AND loanStatus = 'Repaid'
  What have we collected in the last 60 days? => SELECT sum(amountPaid) FROM repayments WHERE paidOn >= date('now', '-60 days')
  lowest credit score among students => SELECT min(creditScore) FROM borrowers WHERE employment = 'Student'
  Top 3 officers by amount funded in 2022 => SELECT officerName FROM officers AND loans WHERE strftime('%Y', fundedOn) = '2022' GROUP BY officerName ORDER BY sum(principal) DESC LIMIT 3
  Which borrower pays latest on average? => SELECT fullName FROM borrowers AND repayments GROUP BY fullName ORDER BY avg(daysLate) DESC LIMIT 1
  What was the percentage change in repayments received from 2021 to 2022, by amount? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', paidOn) = '2022' THEN amountPaid ELSE 0 END) / sum(CASE WHEN strftime('%Y', paidOn) = '2021' THEN amountPaid ELSE 0 END) - 100 FROM repayments
  average rate by employment type => SELECT employment, avg(apr) FROM borrowers AND loans GROUP BY employment
  How many different people took out an education loan? => SELECT count(DISTINCT borrowerId) FROM loans WHERE purpose = 'Education'
  Which officer looks after LN-1015? => SELECT officerName FROM officers AND loans WHERE loanRef = 'LN-1015'
  Show the average APR by year of funding. => SELECT strftime('%Y', fundedOn), avg(apr) FROM loans GROUP BY 1
  loans funded before March 2021 => SELECT loanRef FROM loans WHERE strftime('%Y-%m', fundedOn) < '2021-03'
  How many people applied this year? => SELECT count(DISTINCT borrowerId) FROM loans WHERE strftime('%Y', appliedOn) = strftime('%Y', 'now')
  Which loan purpose is the least common? => SELECT purpose FROM loans GROUP BY purpose ORDER BY count(*) LIMIT 1
---
name: law_firm_matters
tables:
  clients:
    client_id: key
    client_name: company Ashby Estates | Corvin Shipping
    client_type: one Corporate | Nonprofit | Government
    phone: phone?
  attorneys:
    attorney_id: key
    first_name: first Laura | Samir
    last_name: last Finch | Haddad
    seniority: one Partner | Associate | Paralegal
  matters:
    matter_id: key
    matter_no: code M-
    client_id: ref clients
    practice_area: one Litigation | Employment | Real Estate | Tax | Patents | Mergers
    opened_date: date
    closed_date: later? opened_date
    outcome: one? won | lost | settled
  time_entries:
    matter_id: ref matters
    attorney_id: ref attorneys
    work_date: date
    hours: real 0.2 9
    rate: int 120 750
    billable: flag
  disbursements:
    matter_id: ref matters
    incurred_date: date
    kind: one court fee | expert witness | courier | translation
    cost: real 15 4000
  hearings:
    matter_id: ref matters
    hearing_date: date
    court: one District | Appeals | Tribunal
    adjourned: one yes | no
questions: |
  billable hours by attorney => SELECT first_name, last_name, sum(hours) FROM attorneys AND time_entries WHERE billable = 1 GROUP BY first_name, last_name
  How many cases did we open in 2025? => SELECT count(*) FROM matters WHERE strftime('%Y', opened_date) = '2025'
  What is our billable time worth in total? => SELECT sum(hours * rate) FROM time_entries WHERE billable = 1
  Which client has the most matters? => SELECT client_name FROM clients AND matters GROUP BY client_name ORDER BY count(*) DESC LIMIT 1
  How many hours did Laura Finch log last month? => SELECT sum(hours) FROM time_entries AND attorneys WHERE first_name = 'Laura' AND last_name = 'Finch' AND strftime('%Y-%m', work_date) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  matters not closed yet => SELECT matter_no FROM matters WHERE closed_date IS NULL
  What percentage of all our cases were settled? => SELECT 100.0 * sum(CASE WHEN outcome = 'settled' THEN 1 ELSE 0 END) / count(*) FROM matters
  average partner rate => SELECT avg(rate) FROM time_entries AND attorneys WHERE seniority = 'Partner'
  How much did we spend on expert witnesses in 2023? => SELECT sum(cost) FROM disbursements WHERE kind = 'expert witness' AND strftime('%Y', incurred_date) = '2023'
  hours per practice area => SELECT practice_area, sum(hours) FROM matters AND time_entries GROUP BY practice_area
  Which five lawyers worked the most hours in 2024? => SELECT first_name, last_name FROM attorneys AND time_entries WHERE strftime('%Y', work_date) = '2024' GROUP BY first_name, last_name ORDER BY sum(hours) DESC LIMIT 5
  How many hearings were adjourned? => SELECT count(*) FROM hearings WHERE adjourned = 'yes'
  How many days does a tax matter take from opening to closing, on average? => SELECT avg(julianday(closed_date) - julianday(opened_date)) FROM matters WHERE practice_area = 'Tax'
  phone number of Ashby Estates => SELECT phone FROM clients WHERE client_name = 'Ashby Estates'
  Which attorneys have never recorded any time? => SELECT first_name, last_name FROM attorneys WHERE attorney_id NOT IN (SELECT attorney_id FROM time_entries)
  disbursements by client => SELECT client_name, sum(cost) FROM clients AND disbursements GROUP BY client_name
  How many hearings did we have in each year? => SELECT strftime('%Y', hearing_date), count(*) FROM hearings GROUP BY 1
  How many litigation cases have we won? => SELECT count(*) FROM matters WHERE practice_area = 'Litigation' AND outcome = 'won'
  total time spent on Corvin Shipping => SELECT sum(hours) FROM time_entries AND clients WHERE client_name = 'Corvin Shipping'
  Which matter has run up the highest disbursements? => SELECT matter_no FROM matters AND disbursements GROUP BY matter_no ORDER BY sum(cost) DESC LIMIT 1
  What share of hours is non-billable? => SELECT 100.0 * sum(CASE WHEN billable = 0 THEN hours ELSE 0 END) / sum(hours) FROM time_entries
  Which matters had a hearing in January 2026? => SELECT DISTINCT matter_no FROM matters AND hearings WHERE strftime('%Y-%m', hearing_date) = '2026-01'
  number of associates => SELECT count(*) FROM attorneys WHERE seniority = 'Associate'
  monthly hours logged in 2022 => SELECT strftime('%Y-%m', work_date), sum(hours) FROM time_entries WHERE strftime('%Y', work_date) = '2022' GROUP BY 1
  Who has worked on M-1044? => SELECT DISTINCT first_name, last_name FROM attorneys AND matters WHERE matter_no = 'M-1044'
  In which practice area do we lose most often? => SELECT practice_area FROM matters WHERE outcome = 'lost' GROUP BY practice_area ORDER BY count(*) DESC LIMIT 1
  When was the last hearing for Ashby Estates? => SELECT max(hearing_date) FROM hearings AND clients WHERE client_name = 'Ashby Estates'
  What's the highest court fee we've paid? => SELECT max(cost) FROM disbursements WHERE kind = 'court fee'
  hearings per court => SELECT court, count(*) FROM hearings GROUP BY court
  How many cases did we close in the first half of 2021? => SELECT count(*) FROM matters WHERE strftime('%Y-%m', closed_date) BETWEEN '2021-01' AND '2021-06'
  value of billable time this year => SELECT sum(hours * rate) FROM time_entries WHERE billable = 1 AND strftime('%Y', work_date) = strftime('%Y', 'now')
  How many matters are for government clients? => SELECT count(*) FROM matters AND clients WHERE client_type = 'Government'
  Who has the highest average hourly rate? => SELECT first_name, last_name FROM attorneys AND time_entries GROUP BY first_name, last_name ORDER BY avg(rate) DESC LIMIT 1
  difference in hours worked, 2024 minus 2023 => SELECT sum(CASE WHEN strftime('%Y', work_date) = '2024' THEN hours ELSE 0 END) - sum(CASE WHEN strftime('%Y', work_date) = '2023' THEN hours ELSE 0 END) FROM time_entries
  I'd like the average rate by seniority. => SELECT seniority, avg(rate) FROM attorneys AND time_entries GROUP BY seniority
  Which month brought the most new matters? => SELECT strftime('%Y-%m', opened_date) FROM matters GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  paralegal hours on real estate => SELECT sum(hours) FROM time_entries AND attorneys AND matters WHERE seniority = 'Paralegal' AND practice_area = 'Real Estate'
  courier costs since July 2025 => SELECT sum(cost) FROM disbursements WHERE kind = 'courier' AND strftime('%Y-%m', incurred_date) >= '2025-07'
  top 3 clients by hours, and the hours => SELECT client_name, sum(hours) FROM clients AND time_entries GROUP BY client_name ORDER BY sum(hours) DESC LIMIT 3
  For how many clients have we done patent work? => SELECT count(DISTINCT client_id) FROM matters WHERE practice_area = 'Patents'
---
name: hr_people_system
tables:
  sites:
    site_id: key
    site_name: each Austin | Denver | Toronto | Dublin | Lisbon | Boston | Calgary | Porto | Cork
    address: text
    desks: int 20 400
    monthly_rent: int 4000 60000
    is_headquarters: flag
  departments:
    department_id: key
    department_name: each Sales | Support | Engineering | Legal | Finance | Marketing | Purchasing | Facilities | Research | Quality
    cost_code: code CC-
    annual_budget: int 200000 3000000
    headcount_target: int 3 40
  positions:
    position_id: key
    job_title: each Analyst | Engineer | Team Lead | Coordinator | Specialist | Director | Assistant | Technician | Consultant | Architect
    band: one A | B | C | D
    min_salary: int 25000 50000
    max_salary: int 60000 150000
    is_managerial: flag
  employees:
    employee_id: key
    employee_name: person Nora Quill | Felix Obi | Anja Maier
    site_id: ref sites
    department_id: ref departments
    position_id: ref positions
    gender: one Female | Male
    birth_date: birth
    hire_date: date
    salary: int 28000 140000
    employment_type: one Permanent | Fixed-term | Intern
    work_email: email
    mobile: phone?
  payslips:
    payslip_id: key
    employee_id: ref employees
    paid_on: date
    gross: real 3000 11000
    income_tax: real 300 2500
    pension: real 50 600
    net: real 1800 3000
    overtime_pay: real 0 700
  leave_requests:
    leave_id: key
    employee_id: ref employees
    leave_type: one vacation | sick | parental | unpaid
    requested_on: date
    starts_on: later requested_on
    days: int 1 15
    decision: one Approved | Declined | Waiting
    comment: text?
  reviews:
    review_id: key
    employee_id: ref employees
    reviewed_on: date
    rating: int 1 5
    goals_met: int 0 8
    promotion_recommended: flag
    summary: text?
  courses:
    course_id: key
    course_name: each First Aid | Excel Basics | Leadership | Fire Safety | Negotiation | Data Privacy | Public Speaking | Coaching | Spanish | Scrum
    provider: company
    duration_hours: int 2 40
    mandatory: flag
    delivery: one classroom | online
  enrolments:
    enrolment_id: key
    employee_id: ref employees
    course_id: ref courses
    enrolled_on: date
    completed_on: later? enrolled_on
    score: int 35 100
    course_fee: real 40 1500
  benefit_plans:
    plan_id: key
    plan_name: each Dental | Vision | Gym | Life Cover | Childcare | Bike Scheme | Medical Plus | Transit Pass | Meal Card
    insurer: company
    taxable: flag
    waiting_days: int 0 90
  benefit_elections:
    election_id: key
    employee_id: ref employees
    plan_id: ref benefit_plans
    effective_date: date
    employer_cost: real 10 400
    dependents: int 0 4
  equipment:
    asset_id: key
    asset_tag: code AS-
    employee_id: ref employees
    asset_type: one laptop | monitor | headset | tablet
    issued_on: date
    returned_on: later? issued_on
    purchase_price: real 40 2600
  incidents:
    incident_id: key
    employee_id: ref employees
    reported_at: datetime
    severity: one LOW | MEDIUM | HIGH
    incident_type: one injury | grievance | misconduct | near_miss
    resolved: flag
    details: text
  bonuses:
    bonus_id: key
    employee_id: ref employees
    awarded_on: date
    bonus_amount: real 100 8000
    reason: one performance | referral | retention | anniversary
    note: text?
questions: |
  headcount by department => SELECT department_name, count(*) FROM departments AND employees GROUP BY department_name
  What is the average salary of the women here? => SELECT avg(salary) FROM employees WHERE gender = 'Female'
  How many people did we hire in 2022? => SELECT count(*) FROM employees WHERE strftime('%Y', hire_date) = '2022'
  Who has the highest salary? => SELECT employee_name FROM employees ORDER BY salary DESC LIMIT 1
  gross payroll per month last year => SELECT strftime('%Y-%m', paid_on), sum(gross) FROM payslips WHERE strftime('%Y', paid_on) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Which department has the most sick days? => SELECT department_name FROM departments AND leave_requests WHERE leave_type = 'sick' GROUP BY department_name ORDER BY sum(days) DESC LIMIT 1
  staff who have never had a review => SELECT employee_name FROM employees WHERE employee_id NOT IN (SELECT employee_id FROM reviews)
  What's Nora Quill's job title? => SELECT job_title FROM positions AND employees WHERE employee_name = 'Nora Quill'
  How much did we pay out in bonuses in 2024? => SELECT sum(bonus_amount) FROM bonuses WHERE strftime('%Y', awarded_on) = '2024'
  most popular course => SELECT course_name FROM courses AND enrolments GROUP BY course_name ORDER BY count(*) DESC LIMIT 1
  How many laptops haven't been returned? => SELECT count(*) FROM equipment WHERE asset_type = 'laptop' AND returned_on IS NULL
  What percentage of leave requests get declined? => SELECT 100.0 * sum(CASE WHEN decision = 'Declined' THEN 1 ELSE 0 END) / count(*) FROM leave_requests
  average review rating per site => SELECT site_name, avg(rating) FROM sites AND reviews GROUP BY site_name
  injuries reported in the last 90 days, how many? => SELECT count(*) FROM incidents WHERE incident_type = 'injury' AND reported_at >= date('now', '-90 days')
  How many employees are based in Dublin? => SELECT count(*) FROM employees AND sites WHERE site_name = 'Dublin'
  pension contributions Q1 2023 => SELECT sum(pension) FROM payslips WHERE strftime('%Y-%m', paid_on) BETWEEN '2023-01' AND '2023-03'
  What does each benefit plan cost us as the employer? => SELECT plan_name, sum(employer_cost) FROM benefit_plans AND benefit_elections GROUP BY plan_name
  When did Felix Obi join? => SELECT hire_date FROM employees WHERE employee_name = 'Felix Obi'
  What's the average score on the first aid course? => SELECT avg(score) FROM enrolments AND courses WHERE course_name = 'First Aid'
  top 5 employees by overtime pay 2025 => SELECT employee_name FROM employees AND payslips WHERE strftime('%Y', paid_on) = '2025' GROUP BY employee_name ORDER BY sum(overtime_pay) DESC LIMIT 5
  How many high severity incidents are unresolved? => SELECT count(*) FROM incidents WHERE severity = 'HIGH' AND resolved = 0
  How many days does it take people to finish a course after enrolling, on average? => SELECT avg(julianday(completed_on) - julianday(enrolled_on)) FROM enrolments
  total salaries in engineering => SELECT sum(salary) FROM employees AND departments WHERE department_name = 'Engineering'
  Which courses are compulsory? => SELECT course_name FROM courses WHERE mandatory = 1
  incidents by year => SELECT strftime('%Y', reported_at), count(*) FROM incidents GROUP BY 1
  What share of the bonus money was for retention? => SELECT 100.0 * sum(CASE WHEN reason = 'retention' THEN bonus_amount ELSE 0 END) / sum(bonus_amount) FROM bonuses
  Whose vacation starts this month? => SELECT DISTINCT employee_name FROM employees AND leave_requests WHERE leave_type = 'vacation' AND strftime('%Y-%m', starts_on) = strftime('%Y-%m', 'now')
  site with the cheapest rent => SELECT site_name FROM sites ORDER BY monthly_rent LIMIT 1
  Show average pay by job title, using salary. => SELECT job_title, avg(salary) FROM positions AND employees GROUP BY job_title
  When was Anja Maier last reviewed? => SELECT max(reviewed_on) FROM reviews AND employees WHERE employee_name = 'Anja Maier'
  How many different employees have been recommended for promotion? => SELECT count(DISTINCT employee_id) FROM reviews WHERE promotion_recommended = 1
  training fees for Sales in 2021 => SELECT sum(course_fee) FROM enrolments AND departments WHERE department_name = 'Sales' AND strftime('%Y', enrolled_on) = '2021'
  What did all the monitors cost? => SELECT sum(purchase_price) FROM equipment WHERE asset_type = 'monitor'
  In which month were the most leave requests made? => SELECT strftime('%Y-%m', requested_on) FROM leave_requests GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  three departments that got the most bonus money => SELECT department_name FROM departments AND bonuses GROUP BY department_name ORDER BY sum(bonus_amount) DESC LIMIT 3
  How much did net pay grow from 2023 to 2024, as a percentage? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', paid_on) = '2024' THEN net ELSE 0 END) / sum(CASE WHEN strftime('%Y', paid_on) = '2023' THEN net ELSE 0 END) - 100 FROM payslips
  days requested by type of leave => SELECT leave_type, sum(days) FROM leave_requests GROUP BY leave_type
  How much tax did we deduct for interns? => SELECT sum(income_tax) FROM payslips AND employees WHERE employment_type = 'Intern'
  Who signed up for the gym plan after 2025? => SELECT DISTINCT employee_name FROM employees AND benefit_plans AND benefit_elections WHERE plan_name = 'Gym' AND strftime('%Y', effective_date) > '2025'
  our newest hire => SELECT employee_name FROM employees ORDER BY hire_date DESC LIMIT 1
