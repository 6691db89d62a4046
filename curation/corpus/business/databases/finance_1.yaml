# Model-written. designs.py describes the format.
name: invoicing_register
tables:
  register:
    Invoice No: code INV-
    Client: company Norwood Print | Bexley Foods | Tandem Labs
    Invoice Date: date
    Due Date: later Invoice Date
    Status: one Paid | Unpaid | Disputed | Void
    Service: one Design | Hosting | Support | Training | Development
    Region: one North | South | East | West
    Account Manager: one Nina Roth | Sam Okoro | Lea Varga | Ian Boyd
    Amount (USD): real 120 9000
    Tax: real 10 900
    PO Number: code? PO-
questions: |
  How much have we invoiced altogether? => SELECT sum(`Amount (USD)`) FROM register
  unpaid invoices? => SELECT `Invoice No` FROM register WHERE Status = 'Unpaid'
  revenue by region => SELECT Region, sum(`Amount (USD)`) FROM register GROUP BY Region
  What did we bill in 2023? => SELECT sum(`Amount (USD)`) FROM register WHERE strftime('%Y', `Invoice Date`) = '2023'
  Who are our five biggest clients by sales? => SELECT Client FROM register GROUP BY Client ORDER BY sum(`Amount (USD)`) DESC LIMIT 5
  how many invoices are in dispute => SELECT count(*) FROM register WHERE Status = 'Disputed'
  tax charged in Q1 2025 => SELECT sum(Tax) FROM register WHERE strftime('%Y-%m', `Invoice Date`) BETWEEN '2025-01' AND '2025-03'
  What's the average invoice for hosting? => SELECT avg(`Amount (USD)`) FROM register WHERE Service = 'Hosting'
  Show monthly turnover for 2024. => SELECT strftime('%Y-%m', `Invoice Date`), sum(`Amount (USD)`) FROM register WHERE strftime('%Y', `Invoice Date`) = '2024' GROUP BY 1
  Which invoices have no PO number? => SELECT `Invoice No` FROM register WHERE `PO Number` IS NULL
  what percentage of invoices were voided => SELECT 100.0 * sum(CASE WHEN Status = 'Void' THEN 1 ELSE 0 END) / count(*) FROM register
  total unpaid for Bexley Foods => SELECT sum(`Amount (USD)`) FROM register WHERE Status = 'Unpaid' AND Client = 'Bexley Foods'
  Which account manager brought in the most last year? => SELECT `Account Manager` FROM register WHERE strftime('%Y', `Invoice Date`) = strftime('%Y', 'now', '-1 year') GROUP BY `Account Manager` ORDER BY sum(`Amount (USD)`) DESC LIMIT 1
  invoice count per status => SELECT Status, count(*) FROM register GROUP BY Status
  When is INV-1042 due? => SELECT `Due Date` FROM register WHERE `Invoice No` = 'INV-1042'
  How many different customers do we have? => SELECT count(DISTINCT Client) FROM register
  How many invoices did we send out last month? => SELECT count(*) FROM register WHERE strftime('%Y-%m', `Invoice Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  which invoice is the largest => SELECT `Invoice No` FROM register ORDER BY `Amount (USD)` DESC LIMIT 1
  By what percent did sales grow from 2022 to 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Invoice Date`) = '2023' THEN `Amount (USD)` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Invoice Date`) = '2022' THEN `Amount (USD)` ELSE 0 END) - 100 FROM register
  Break down our income by service, please. => SELECT Service, sum(`Amount (USD)`) FROM register GROUP BY Service
  value of unpaid invoices that are past due => SELECT sum(`Amount (USD)`) FROM register WHERE Status = 'Unpaid' AND `Due Date` < date('now')
  When did we last invoice Tandem Labs? => SELECT max(`Invoice Date`) FROM register WHERE Client = 'Tandem Labs'
  smallest invoice amount in the west => SELECT min(`Amount (USD)`) FROM register WHERE Region = 'West'
  How many invoices are over $5,000? => SELECT count(*) FROM register WHERE `Amount (USD)` > 5000
  What share of our revenue comes from training? => SELECT 100.0 * sum(CASE WHEN Service = 'Training' THEN `Amount (USD)` ELSE 0 END) / sum(`Amount (USD)`) FROM register
  best month ever for sales => SELECT strftime('%Y-%m', `Invoice Date`) FROM register GROUP BY 1 ORDER BY sum(`Amount (USD)`) DESC LIMIT 1
  Give me the average invoice size for each account manager => SELECT `Account Manager`, avg(`Amount (USD)`) FROM register GROUP BY `Account Manager`
  Which service earns us the least? => SELECT Service FROM register GROUP BY Service ORDER BY sum(`Amount (USD)`) LIMIT 1
  invoices falling due in July 2026 => SELECT `Invoice No` FROM register WHERE strftime('%Y-%m', `Due Date`) = '2026-07'
  how much has Sam Okoro sold in the north => SELECT sum(`Amount (USD)`) FROM register WHERE `Account Manager` = 'Sam Okoro' AND Region = 'North'
  Clients with more than 12 invoices => SELECT Client FROM register GROUP BY Client HAVING count(*) > 12
  top 3 clients by revenue 2021 => SELECT Client FROM register WHERE strftime('%Y', `Invoice Date`) = '2021' GROUP BY Client ORDER BY sum(`Amount (USD)`) DESC LIMIT 3
  Which customer has the most disputes, and how many? => SELECT Client, count(*) FROM register WHERE Status = 'Disputed' GROUP BY Client ORDER BY count(*) DESC LIMIT 1
  On average, how many days are there between the invoice date and the due date? => SELECT avg(julianday(`Due Date`) - julianday(`Invoice Date`)) FROM register
  number of invoices missing a purchase order => SELECT count(*) FROM register WHERE `PO Number` IS NULL
  sales ytd => SELECT sum(`Amount (USD)`) FROM register WHERE strftime('%Y', `Invoice Date`) = strftime('%Y', 'now')
  How much tax did we charge in each region? => SELECT Region, sum(Tax) FROM register GROUP BY Region
  How many support invoices have been paid? => SELECT count(*) FROM register WHERE Service = 'Support' AND Status = 'Paid'
  yearly revenue from design work => SELECT strftime('%Y', `Invoice Date`), sum(`Amount (USD)`) FROM register WHERE Service = 'Design' GROUP BY 1
  Which regions have invoiced more than a million? => SELECT Region FROM register GROUP BY Region HAVING sum(`Amount (USD)`) > 1000000
---
name: expenses_card_export
tables:
  card_export:
    Date: date
    Cardholder: person Maya Stern | Owen Pike | Rosa Lund
    Department: one Sales | Marketing | Engineering | Finance | Operations
    Merchant: one Uber | Delta | Hilton | Staples | Amazon | Starbucks | Shell | Adobe | Marriott | Zoom | FedEx
    Expense Type: one Travel | Meals | Lodging | Software | Office Supplies | Fuel
    Cost: real 4 1400
    Receipt Attached: one Yes | No
    Approved By: one? Grace Tan | Paul Weiss | Dina Amar
    Memo: text?
questions: |
  total spend => SELECT sum(Cost) FROM card_export
  How much did we spend on meals in 2022? => SELECT sum(Cost) FROM card_export WHERE `Expense Type` = 'Meals' AND strftime('%Y', Date) = '2022'
  spending per department => SELECT Department, sum(Cost) FROM card_export GROUP BY Department
  Who is the biggest spender? => SELECT Cardholder FROM card_export GROUP BY Cardholder ORDER BY sum(Cost) DESC LIMIT 1
  How many expenses don't have a receipt? => SELECT count(*) FROM card_export WHERE `Receipt Attached` = 'No'
  what have we paid uber so far => SELECT sum(Cost) FROM card_export WHERE Merchant = 'Uber'
  travel costs by month => SELECT strftime('%Y-%m', Date), sum(Cost) FROM card_export WHERE `Expense Type` = 'Travel' GROUP BY 1
  What did Marketing spend in March 2025? => SELECT sum(Cost) FROM card_export WHERE Department = 'Marketing' AND strftime('%Y-%m', Date) = '2025-03'
  top 5 vendors by spend => SELECT Merchant FROM card_export GROUP BY Merchant ORDER BY sum(Cost) DESC LIMIT 5
  What is the total of the expenses with no approver? => SELECT sum(Cost) FROM card_export WHERE `Approved By` IS NULL
  What does an average meal cost us? => SELECT avg(Cost) FROM card_export WHERE `Expense Type` = 'Meals'
  number of transactions in the past 30 days => SELECT count(*) FROM card_export WHERE Date >= date('now', '-30 days')
  What portion of our spending goes on software? => SELECT 100.0 * sum(CASE WHEN `Expense Type` = 'Software' THEN Cost ELSE 0 END) / sum(Cost) FROM card_export
  Where has Owen Pike used his card? => SELECT DISTINCT Merchant FROM card_export WHERE Cardholder = 'Owen Pike'
  How many charges are there of each type? => SELECT `Expense Type`, count(*) FROM card_export GROUP BY `Expense Type`
  Which year did we spend the most? => SELECT strftime('%Y', Date) FROM card_export GROUP BY 1 ORDER BY sum(Cost) DESC LIMIT 1
  highest single charge amount at Hilton => SELECT max(Cost) FROM card_export WHERE Merchant = 'Hilton'
  How many people in engineering have used a card? => SELECT count(DISTINCT Cardholder) FROM card_export WHERE Department = 'Engineering'
  expenses by category this year => SELECT `Expense Type`, sum(Cost) FROM card_export WHERE strftime('%Y', Date) = strftime('%Y', 'now') GROUP BY `Expense Type`
  How much more did we spend in 2025 than in 2024? => SELECT sum(CASE WHEN strftime('%Y', Date) = '2025' THEN Cost ELSE 0 END) - sum(CASE WHEN strftime('%Y', Date) = '2024' THEN Cost ELSE 0 END) FROM card_export
  Which merchant do we use most often? => SELECT Merchant FROM card_export GROUP BY Merchant ORDER BY count(*) DESC LIMIT 1
  % of expenses with a receipt => SELECT 100.0 * sum(CASE WHEN `Receipt Attached` = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM card_export
  Who made the single most expensive purchase? => SELECT Cardholder FROM card_export ORDER BY Cost DESC LIMIT 1
  How much was spent on 12 May 2026? => SELECT sum(Cost) FROM card_export WHERE date(Date) = '2026-05-12'
  How many expenses did Grace Tan sign off? => SELECT count(*) FROM card_export WHERE `Approved By` = 'Grace Tan'
  avg expense per department => SELECT Department, avg(Cost) FROM card_export GROUP BY Department
  fuel spend since 2024 => SELECT sum(Cost) FROM card_export WHERE `Expense Type` = 'Fuel' AND strftime('%Y', Date) >= '2024'
  List the staff who have a charge above 1300 without a receipt. => SELECT DISTINCT Cardholder FROM card_export WHERE Cost > 1300 AND `Receipt Attached` = 'No'
  How much goes on the cards at weekends? => SELECT sum(Cost) FROM card_export WHERE strftime('%w', Date) IN ('0', '6')
  sales team lodging total => SELECT sum(Cost) FROM card_export WHERE Department = 'Sales' AND `Expense Type` = 'Lodging'
  Which department spent least in the second half of 2023? => SELECT Department FROM card_export WHERE strftime('%Y-%m', Date) BETWEEN '2023-07' AND '2023-12' GROUP BY Department ORDER BY sum(Cost) LIMIT 1
  how many lines have a blank memo => SELECT count(*) FROM card_export WHERE Memo IS NULL
  Can you split Maya Stern's spending by merchant? => SELECT Merchant, sum(Cost) FROM card_export WHERE Cardholder = 'Maya Stern' GROUP BY Merchant
  date of our first Adobe charge => SELECT min(Date) FROM card_export WHERE Merchant = 'Adobe'
  three departments with the highest travel spend, with amounts => SELECT Department, sum(Cost) FROM card_export WHERE `Expense Type` = 'Travel' GROUP BY Department ORDER BY sum(Cost) DESC LIMIT 3
  How many rows are in this sheet? => SELECT count(*) FROM card_export
  Amazon purchases in 2021, how many? => SELECT count(*) FROM card_export WHERE Merchant = 'Amazon' AND strftime('%Y', Date) = '2021'
  What have we spent on everything except travel? => SELECT sum(Cost) FROM card_export WHERE `Expense Type` != 'Travel'
  count of charges under 25 dollars => SELECT count(*) FROM card_export WHERE Cost < 25
  What has Finance spent this month? => SELECT sum(Cost) FROM card_export WHERE Department = 'Finance' AND strftime('%Y-%m', Date) = strftime('%Y-%m', 'now')
---
name: payroll_journal
tables:
  pay_journal:
    slip_no: code PS-
    emp_name: person Clara Voss | Ben Adler | Yusuf Kaya
    dept: one Warehouse | Office | Drivers | Retail | Kitchen
    contract: one full_time | part_time | temp
    pay_date: date
    reg_hours: int 40 180
    ot_hours: int 0 30
    gross_pay: real 2500 6500
    tax_withheld: real 200 1300
    net_pay: real 1200 2500
    bonus: real? 50 900
    pay_method: one transfer | cheque | cash
questions: |
  What was our gross payroll in 2024? => SELECT sum(gross_pay) FROM pay_journal WHERE strftime('%Y', pay_date) = '2024'
  overtime hours by department => SELECT dept, sum(ot_hours) FROM pay_journal GROUP BY dept
  Who has worked the most overtime? => SELECT emp_name FROM pay_journal GROUP BY emp_name ORDER BY sum(ot_hours) DESC LIMIT 1
  average take-home pay => SELECT avg(net_pay) FROM pay_journal
  How much tax did we withhold last year? => SELECT sum(tax_withheld) FROM pay_journal WHERE strftime('%Y', pay_date) = strftime('%Y', 'now', '-1 year')
  How many employees got paid in April 2026? => SELECT count(DISTINCT emp_name) FROM pay_journal WHERE strftime('%Y-%m', pay_date) = '2026-04'
  total bonuses for drivers => SELECT sum(bonus) FROM pay_journal WHERE dept = 'Drivers'
  How many payslips were paid in cash? => SELECT count(*) FROM pay_journal WHERE pay_method = 'cash'
  gross wages year by year => SELECT strftime('%Y', pay_date), sum(gross_pay) FROM pay_journal GROUP BY 1
  What has Clara Voss earned before tax in total? => SELECT sum(gross_pay) FROM pay_journal WHERE emp_name = 'Clara Voss'
  payslips with no bonus entered => SELECT slip_no FROM pay_journal WHERE bonus IS NULL
  What percent of gross pay goes to temps? => SELECT 100.0 * sum(CASE WHEN contract = 'temp' THEN gross_pay ELSE 0 END) / sum(gross_pay) FROM pay_journal
  top 10 earners by gross 2025 => SELECT emp_name FROM pay_journal WHERE strftime('%Y', pay_date) = '2025' GROUP BY emp_name ORDER BY sum(gross_pay) DESC LIMIT 10
  Show the average gross pay for each type of contract. => SELECT contract, avg(gross_pay) FROM pay_journal GROUP BY contract
  when was ben adler last paid => SELECT max(pay_date) FROM pay_journal WHERE emp_name = 'Ben Adler'
  What's the biggest bonus we ever gave? => SELECT max(bonus) FROM pay_journal
  Who got the largest single bonus? => SELECT emp_name FROM pay_journal ORDER BY bonus DESC LIMIT 1
  How many part-timers have we paid? => SELECT count(DISTINCT emp_name) FROM pay_journal WHERE contract = 'part_time'
  net pay Q3 2022 => SELECT sum(net_pay) FROM pay_journal WHERE strftime('%Y-%m', pay_date) BETWEEN '2022-07' AND '2022-09'
  In which month of 2023 was overtime highest? => SELECT strftime('%Y-%m', pay_date) FROM pay_journal WHERE strftime('%Y', pay_date) = '2023' GROUP BY 1 ORDER BY sum(ot_hours) DESC LIMIT 1
  number of payslips per payment method => SELECT pay_method, count(*) FROM pay_journal GROUP BY pay_method
  Which staff have had more than 28 hours of overtime on one payslip? => SELECT DISTINCT emp_name FROM pay_journal WHERE ot_hours > 28
  How many regular hours did the kitchen work before 2023? => SELECT sum(reg_hours) FROM pay_journal WHERE dept = 'Kitchen' AND strftime('%Y', pay_date) < '2023'
  department with the lowest average net pay => SELECT dept FROM pay_journal GROUP BY dept ORDER BY avg(net_pay) LIMIT 1
  What fraction of payslips go out by cheque, in percent? => SELECT 100.0 * sum(CASE WHEN pay_method = 'cheque' THEN 1 ELSE 0 END) / count(*) FROM pay_journal
  gross and net on PS-1210 => SELECT gross_pay, net_pay FROM pay_journal WHERE slip_no = 'PS-1210'
  gross payroll growth 2025 vs 2024 in % => SELECT 100.0 * sum(CASE WHEN strftime('%Y', pay_date) = '2025' THEN gross_pay ELSE 0 END) / sum(CASE WHEN strftime('%Y', pay_date) = '2024' THEN gross_pay ELSE 0 END) - 100 FROM pay_journal
  I need the tax withheld per employee. => SELECT emp_name, sum(tax_withheld) FROM pay_journal GROUP BY emp_name
  lowest gross pay for full time warehouse staff => SELECT min(gross_pay) FROM pay_journal WHERE contract = 'full_time' AND dept = 'Warehouse'
  How many payslips have zero overtime? => SELECT count(*) FROM pay_journal WHERE ot_hours = 0
  bonuses paid over the last 6 months => SELECT sum(bonus) FROM pay_journal WHERE pay_date >= date('now', '-6 months')
  Which department gets the most in bonuses and how much? => SELECT dept, sum(bonus) FROM pay_journal GROUP BY dept ORDER BY sum(bonus) DESC LIMIT 1
  Show net pay per month this year. => SELECT strftime('%Y-%m', pay_date), sum(net_pay) FROM pay_journal WHERE strftime('%Y', pay_date) = strftime('%Y', 'now') GROUP BY 1
  How many of the retail payslips have an empty bonus? => SELECT count(*) FROM pay_journal WHERE dept = 'Retail' AND bonus IS NULL
  headcount by dept => SELECT dept, count(DISTINCT emp_name) FROM pay_journal GROUP BY dept
  total hours worked, regular plus overtime => SELECT sum(reg_hours + ot_hours) FROM pay_journal
  Who was paid between 1 and 15 December 2025? => SELECT DISTINCT emp_name FROM pay_journal WHERE date(pay_date) BETWEEN '2025-12-01' AND '2025-12-15'
  how many payslips did we issue in 2021 => SELECT count(*) FROM pay_journal WHERE strftime('%Y', pay_date) = '2021'
  Count the office payslips with gross above 6000. => SELECT count(*) FROM pay_journal WHERE dept = 'Office' AND gross_pay > 6000
  Which 3 temps put in the most regular hours? => SELECT emp_name FROM pay_journal WHERE contract = 'temp' GROUP BY emp_name ORDER BY sum(reg_hours) DESC LIMIT 3
---
name: receivables_wholesaler
tables:
  customers:
    customer_id: key
    name: company Hollis Hardware | Pinewood Stores | Marlow Retail
    country: one UK | Ireland | France | Germany | Spain
    credit_limit: int 2000 50000
    email: email?
    on_hold: flag
  invoices:
    invoice_id: key
    invoice_no: code SI-
    customer_id: ref customers
    issued_on: date
    due_on: later issued_on
    status: one open | paid | written_off
  products:
    product_id: key
    title: each Copy Paper | Toner | Stapler | Desk Lamp | Whiteboard | Shredder | Binder | Envelopes | Label Printer | Office Chair
    category: one Stationery | Furniture | Electronics
  invoice_lines:
    invoice_id: ref invoices
    product_id: ref products
    quantity: int 1 40
    unit_price: real 3 220
  payments:
    invoice_id: ref invoices
    received_on: date
    amount: real 40 3000
    method: one bank transfer | card | direct debit | cheque
questions: |
  What is our total revenue? => SELECT sum(quantity * unit_price) FROM invoice_lines
  sales by country => SELECT country, sum(quantity * unit_price) FROM customers AND invoice_lines GROUP BY country
  How much money did we receive in 2025? => SELECT sum(amount) FROM payments WHERE strftime('%Y', received_on) = '2025'
  Which customers are on hold? => SELECT name FROM customers WHERE on_hold = 1
  top 5 customers by amount invoiced => SELECT name FROM customers AND invoice_lines GROUP BY name ORDER BY sum(quantity * unit_price) DESC LIMIT 5
  How many open invoices are past their due date? => SELECT count(*) FROM invoices WHERE status = 'open' AND due_on < date('now')
  What did we invoice in 2022? => SELECT sum(quantity * unit_price) FROM invoice_lines AND invoices WHERE strftime('%Y', issued_on) = '2022'
  best seller by units => SELECT title FROM products AND invoice_lines GROUP BY title ORDER BY sum(quantity) DESC LIMIT 1
  Are there customers we have never invoiced? List them. => SELECT name FROM customers WHERE customer_id NOT IN (SELECT customer_id FROM invoices)
  How much has Hollis Hardware paid us? => SELECT sum(amount) FROM payments AND customers WHERE name = 'Hollis Hardware'
  cash collected per month => SELECT strftime('%Y-%m', received_on), sum(amount) FROM payments GROUP BY 1
  write-off rate of our invoices => SELECT 100.0 * sum(CASE WHEN status = 'written_off' THEN 1 ELSE 0 END) / count(*) FROM invoices
  How many invoices does each customer have? => SELECT name, count(*) FROM customers AND invoices GROUP BY name
  average card payment => SELECT avg(amount) FROM payments WHERE method = 'card'
  How many shredders did we sell last year? => SELECT sum(quantity) FROM invoice_lines AND products AND invoices WHERE title = 'Shredder' AND strftime('%Y', issued_on) = strftime('%Y', 'now', '-1 year')
  Who has the highest credit limit? => SELECT name FROM customers ORDER BY credit_limit DESC LIMIT 1
  email for Marlow Retail => SELECT email FROM customers WHERE name = 'Marlow Retail'
  What's the value of the invoices we wrote off? => SELECT sum(quantity * unit_price) FROM invoice_lines AND invoices WHERE status = 'written_off'
  invoices issued in October 2024, count => SELECT count(*) FROM invoices WHERE strftime('%Y-%m', issued_on) = '2024-10'
  Give me money received by payment method. => SELECT method, sum(amount) FROM payments GROUP BY method
  How many clients do we have in Ireland? => SELECT count(*) FROM customers WHERE country = 'Ireland'
  Which product brought in the most in the first quarter of 2026? => SELECT title FROM products AND invoices AND invoice_lines WHERE strftime('%Y-%m', issued_on) BETWEEN '2026-01' AND '2026-03' GROUP BY title ORDER BY sum(quantity * unit_price) DESC LIMIT 1
  invoices with no payment against them => SELECT invoice_no FROM invoices WHERE invoice_id NOT IN (SELECT invoice_id FROM payments)
  When did Pinewood Stores last pay us? => SELECT max(received_on) FROM payments AND customers WHERE name = 'Pinewood Stores'
  What percentage of turnover is furniture? => SELECT 100.0 * sum(CASE WHEN category = 'Furniture' THEN quantity * unit_price ELSE 0 END) / sum(quantity * unit_price) FROM products AND invoice_lines
  annual sales => SELECT strftime('%Y', issued_on), sum(quantity * unit_price) FROM invoices AND invoice_lines GROUP BY 1
  How many invoices went to French customers? => SELECT count(*) FROM invoices AND customers WHERE country = 'France'
  what came in by direct debit in the last 14 days => SELECT sum(amount) FROM payments WHERE method = 'direct debit' AND received_on >= date('now', '-14 days')
  Which client has the most open invoices? => SELECT name FROM customers AND invoices WHERE status = 'open' GROUP BY name ORDER BY count(*) DESC LIMIT 1
  units sold per category => SELECT category, sum(quantity) FROM products AND invoice_lines GROUP BY category
  What is the total of invoice SI-1077? => SELECT sum(quantity * unit_price) FROM invoice_lines AND invoices WHERE invoice_no = 'SI-1077'
  How many different customers did we bill in 2021? => SELECT count(DISTINCT customer_id) FROM invoices WHERE strftime('%Y', issued_on) = '2021'
  average credit limit by country => SELECT country, avg(credit_limit) FROM customers GROUP BY country
  Which month did we collect the most money? => SELECT strftime('%Y-%m', received_on) FROM payments GROUP BY 1 ORDER BY sum(amount) DESC LIMIT 1
  change in payments received from 2023 to 2024, in money => SELECT sum(CASE WHEN strftime('%Y', received_on) = '2024' THEN amount ELSE 0 END) - sum(CASE WHEN strftime('%Y', received_on) = '2023' THEN amount ELSE 0 END) FROM payments
  How many cheques over 2000 have we had? => SELECT count(*) FROM payments WHERE method = 'cheque' AND amount > 2000
  Which customers have bought a whiteboard? => SELECT DISTINCT name FROM customers AND products WHERE title = 'Whiteboard'
  german sales since March 2025 => SELECT sum(quantity * unit_price) FROM invoice_lines AND customers AND invoices WHERE country = 'Germany' AND strftime('%Y-%m', issued_on) >= '2025-03'
  The three weakest products by revenue, please => SELECT title FROM products AND invoice_lines GROUP BY title ORDER BY sum(quantity * unit_price) LIMIT 3
  What is the highest price we've charged for toner? => SELECT max(unit_price) FROM invoice_lines AND products WHERE title = 'Toner'
---
name: expenses_reimbursement
tables:
  Office:
    OfficeId: key
    City: each Leeds | Bristol | Glasgow | Cardiff | London | Belfast | York | Derby | Oxford
  Employee:
    EmployeeId: key
    FirstName: first Hana | Victor
    LastName: last Sato | Reyes
    OfficeId: ref Office
    Grade: one Junior | Senior | Manager | Director
    Phone: phone?
  Category:
    CategoryId: key
    CategoryName: each Taxi | Hotel | Flights | Rail | Parking | Mileage | Client Dinner | Books | Conference | Postage
  Claim:
    ClaimId: key
    EmployeeId: ref Employee
    CategoryId: ref Category
    SubmittedDate: date
    ReimbursedDate: later? SubmittedDate
    Amount: real 5 950
    Vat: real 0 150
    Status: one APPROVED | REJECTED | PENDING
    IsBillable: flag
questions: |
  how much has been claimed in total => SELECT sum(Amount) FROM Claim
  Which employee claims the most money? => SELECT FirstName, LastName FROM Employee AND Claim GROUP BY FirstName, LastName ORDER BY sum(Amount) DESC LIMIT 1
  expenses by office => SELECT City, sum(Amount) FROM Office AND Claim GROUP BY City
  How many claims are still pending? => SELECT count(*) FROM Claim WHERE Status = 'PENDING'
  hotel spend 2023 => SELECT sum(Amount) FROM Claim AND Category WHERE CategoryName = 'Hotel' AND strftime('%Y', SubmittedDate) = '2023'
  How many days does it take us to reimburse a claim, on average? => SELECT avg(julianday(ReimbursedDate) - julianday(SubmittedDate)) FROM Claim
  rejection rate => SELECT 100.0 * sum(CASE WHEN Status = 'REJECTED' THEN 1 ELSE 0 END) / count(*) FROM Claim
  Who has never put in a claim? => SELECT FirstName, LastName FROM Employee WHERE EmployeeId NOT IN (SELECT EmployeeId FROM Claim)
  What's Hana Sato's phone number? => SELECT Phone FROM Employee WHERE FirstName = 'Hana' AND LastName = 'Sato'
  How much did we reimburse in February 2026? => SELECT sum(Amount) FROM Claim WHERE strftime('%Y-%m', ReimbursedDate) = '2026-02'
  average claim by grade => SELECT Grade, avg(Amount) FROM Employee AND Claim GROUP BY Grade
  What are the top three expense categories by amount? => SELECT CategoryName FROM Category AND Claim GROUP BY CategoryName ORDER BY sum(Amount) DESC LIMIT 3
  VAT on claims submitted last month => SELECT sum(Vat) FROM Claim WHERE strftime('%Y-%m', SubmittedDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many staff work in Leeds? => SELECT count(*) FROM Employee AND Office WHERE City = 'Leeds'
  approved claims that haven't been reimbursed yet => SELECT ClaimId FROM Claim WHERE Status = 'APPROVED' AND ReimbursedDate IS NULL
  How many claims were submitted each year? => SELECT strftime('%Y', SubmittedDate), count(*) FROM Claim GROUP BY 1
  What did directors claim for flights? => SELECT sum(Amount) FROM Claim AND Employee AND Category WHERE Grade = 'Director' AND CategoryName = 'Flights'
  billable share of the amount claimed => SELECT 100.0 * sum(CASE WHEN IsBillable = 1 THEN Amount ELSE 0 END) / sum(Amount) FROM Claim
  Which office filed the most claims in 2024? => SELECT City FROM Office AND Claim WHERE strftime('%Y', SubmittedDate) = '2024' GROUP BY City ORDER BY count(*) DESC LIMIT 1
  Show the total amount for each status. => SELECT Status, sum(Amount) FROM Claim GROUP BY Status
  how much has Victor Reyes claimed this year => SELECT sum(Amount) FROM Claim AND Employee WHERE FirstName = 'Victor' AND LastName = 'Reyes' AND strftime('%Y', SubmittedDate) = strftime('%Y', 'now')
  highest taxi fare claimed => SELECT max(Amount) FROM Claim AND Category WHERE CategoryName = 'Taxi'
  Who submitted the biggest single claim, and for how much? => SELECT FirstName, LastName, Amount FROM Employee AND Claim ORDER BY Amount DESC LIMIT 1
  number of rejections after 2024 => SELECT count(*) FROM Claim WHERE Status = 'REJECTED' AND strftime('%Y', SubmittedDate) > '2024'
  List the managers in the Glasgow office. => SELECT FirstName, LastName FROM Employee AND Office WHERE Grade = 'Manager' AND City = 'Glasgow'
  claims count per category => SELECT CategoryName, count(*) FROM Category AND Claim GROUP BY CategoryName
  What was the busiest month for claims? => SELECT strftime('%Y-%m', SubmittedDate) FROM Claim GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  What is the average non-billable claim? => SELECT avg(Amount) FROM Claim WHERE IsBillable = 0
  How many different employees have had a claim rejected? => SELECT count(DISTINCT EmployeeId) FROM Claim WHERE Status = 'REJECTED'
  London expenses January to April 2025 => SELECT sum(Amount) FROM Claim AND Office WHERE City = 'London' AND strftime('%Y-%m', SubmittedDate) BETWEEN '2025-01' AND '2025-04'
  When was the oldest pending claim submitted? => SELECT min(SubmittedDate) FROM Claim WHERE Status = 'PENDING'
  staff with over 30 claims => SELECT FirstName, LastName FROM Employee AND Claim GROUP BY FirstName, LastName HAVING count(*) > 30
  Which category gets rejected most often? => SELECT CategoryName FROM Category AND Claim WHERE Status = 'REJECTED' GROUP BY CategoryName ORDER BY count(*) DESC LIMIT 1
  By what percentage did the number of claims rise from 2021 to 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', SubmittedDate) = '2022' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', SubmittedDate) = '2021' THEN 1 ELSE 0 END) - 100 FROM Claim
  employees per grade => SELECT Grade, count(*) FROM Employee GROUP BY Grade
  What's the total awaiting approval? => SELECT sum(Amount) FROM Claim WHERE Status = 'PENDING'
  rail costs month by month for 2025 => SELECT strftime('%Y-%m', SubmittedDate), sum(Amount) FROM Claim AND Category WHERE CategoryName = 'Rail' AND strftime('%Y', SubmittedDate) = '2025' GROUP BY 1
  How many parking claims are above 500? => SELECT count(*) FROM Claim AND Category WHERE CategoryName = 'Parking' AND Amount > 500
  how many claims came in on 3 June 2026 => SELECT count(*) FROM Claim WHERE date(SubmittedDate) = '2026-06-03'
  office with the smallest average claim => SELECT City FROM Office AND Claim GROUP BY City ORDER BY avg(Amount) LIMIT 1
---
name: recruiting_agency
tables:
  clients:
    id: key
    company_name: company Vantage Bank | Redfern Media
    industry: one Finance | Media | Healthcare | Logistics | Tech
  recruiters:
    id: key
    recruiter_name: each Amy Cole | Raj Nair | Tess Berg | Omar Said | Jill Hart | Ken Mori | Eva Novak | Leo Grant | Zoe Marsh
  vacancies:
    id: key
    client_id: ref clients
    job_title: one Accountant | Data Analyst | Nurse | Developer | Receptionist | Buyer | Project Manager | Paralegal | Driver
    salary: int 22000 95000
    posted_at: date
    closed_at: later? posted_at
    remote: flag
  candidates:
    id: key
    full_name: person Iris Kwan | Mark Dolan
    source: one LinkedIn | Referral | Job Board | Website
    years_experience: int 0 25
    phone: phone?
  applications:
    id: key
    vacancy_id: ref vacancies
    candidate_id: ref candidates
    recruiter_id: ref recruiters
    applied_at: datetime
    stage: one screening | interview | offer | hired | rejected | withdrawn
  placements:
    application_id: ref applications
    start_date: date
    fee: real 2500 18000
questions: |
  How much have we earned in placement fees? => SELECT sum(fee) FROM placements
  applications by stage => SELECT stage, count(*) FROM applications GROUP BY stage
  Which recruiter has billed the most? => SELECT recruiter_name FROM recruiters AND placements GROUP BY recruiter_name ORDER BY sum(fee) DESC LIMIT 1
  How many jobs were posted in 2022? => SELECT count(*) FROM vacancies WHERE strftime('%Y', posted_at) = '2022'
  average salary for developers => SELECT avg(salary) FROM vacancies WHERE job_title = 'Developer'
  How long does a vacancy stay open on average, in days? => SELECT avg(julianday(closed_at) - julianday(posted_at)) FROM vacancies
  candidates who never applied for anything => SELECT full_name FROM candidates WHERE id NOT IN (SELECT candidate_id FROM applications)
  What percent of applications end in a hire? => SELECT 100.0 * sum(CASE WHEN stage = 'hired' THEN 1 ELSE 0 END) / count(*) FROM applications
  fee income by industry => SELECT industry, sum(fee) FROM clients AND placements GROUP BY industry
  How many applications came in over the last 7 days? => SELECT count(*) FROM applications WHERE applied_at >= date('now', '-7 days')
  How can I phone Iris Kwan? => SELECT phone FROM candidates WHERE full_name = 'Iris Kwan'
  Which source gives us the most hires? => SELECT source FROM candidates AND applications WHERE stage = 'hired' GROUP BY source ORDER BY count(*) DESC LIMIT 1
  placements per month in 2025 => SELECT strftime('%Y-%m', start_date), count(*) FROM placements WHERE strftime('%Y', start_date) = '2025' GROUP BY 1
  How many remote roles pay more than 60k? => SELECT count(*) FROM vacancies WHERE remote = 1 AND salary > 60000
  What did we make from Vantage Bank last year? => SELECT sum(fee) FROM placements AND clients WHERE company_name = 'Vantage Bank' AND strftime('%Y', start_date) = strftime('%Y', 'now', '-1 year')
  top 5 clients by number of vacancies => SELECT company_name FROM clients AND vacancies GROUP BY company_name ORDER BY count(*) DESC LIMIT 5
  How many vacancies have no closing date? => SELECT count(*) FROM vacancies WHERE closed_at IS NULL
  How many applications has each recruiter handled? => SELECT recruiter_name, count(*) FROM recruiters AND applications GROUP BY recruiter_name
  our most experienced candidate => SELECT full_name FROM candidates ORDER BY years_experience DESC LIMIT 1
  Which was our best year for fees? => SELECT strftime('%Y', start_date) FROM placements GROUP BY 1 ORDER BY sum(fee) DESC LIMIT 1
  withdrawals in Q4 2024 => SELECT count(*) FROM applications WHERE stage = 'withdrawn' AND strftime('%Y-%m', applied_at) BETWEEN '2024-10' AND '2024-12'
  What's the average fee when we place a nurse? => SELECT avg(fee) FROM placements AND vacancies WHERE job_title = 'Nurse'
  What jobs has Mark Dolan applied for? => SELECT DISTINCT job_title FROM vacancies AND candidates WHERE full_name = 'Mark Dolan'
  how many candidates were referrals => SELECT count(*) FROM candidates WHERE source = 'Referral'
  Show the average salary offered by each client. => SELECT company_name, avg(salary) FROM clients AND vacancies GROUP BY company_name
  Raj Nair fees 2023 => SELECT sum(fee) FROM placements AND recruiters WHERE recruiter_name = 'Raj Nair' AND strftime('%Y', start_date) = '2023'
  What share of the jobs are remote? => SELECT 100.0 * sum(CASE WHEN remote = 1 THEN 1 ELSE 0 END) / count(*) FROM vacancies
  When did Redfern Media first post a job? => SELECT min(posted_at) FROM vacancies AND clients WHERE company_name = 'Redfern Media'
  Which job title attracts the fewest applications? => SELECT job_title FROM vacancies AND applications GROUP BY job_title ORDER BY count(*) LIMIT 1
  highest salary among healthcare clients' vacancies => SELECT max(salary) FROM vacancies AND clients WHERE industry = 'Healthcare'
  How many people applied on 9 June 2026? => SELECT count(DISTINCT candidate_id) FROM applications WHERE date(applied_at) = '2026-06-09'
  Who is at the offer stage? => SELECT DISTINCT full_name FROM candidates AND applications WHERE stage = 'offer'
  vacancies posted per year => SELECT strftime('%Y', posted_at), count(*) FROM vacancies GROUP BY 1
  How many placements have we made with tech companies? => SELECT count(*) FROM placements AND clients WHERE industry = 'Tech'
  average years of experience by source => SELECT source, avg(years_experience) FROM candidates GROUP BY source
  How many more applications did we get in 2025 than in 2021? => SELECT sum(CASE WHEN strftime('%Y', applied_at) = '2025' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', applied_at) = '2021' THEN 1 ELSE 0 END) FROM applications
  top 2 recruiters by placements this year => SELECT recruiter_name FROM recruiters AND placements WHERE strftime('%Y', start_date) = strftime('%Y', 'now') GROUP BY recruiter_name ORDER BY count(*) DESC LIMIT 2
  What's the lowest fee we have charged? => SELECT min(fee) FROM placements
  How many of Amy Cole's applications are at interview? => SELECT count(*) FROM applications AND recruiters WHERE recruiter_name = 'Amy Cole' AND stage = 'interview'
  revenue for March this year => SELECT sum(fee) FROM placements WHERE strftime('%Y-%m', start_date) = strftime('%Y-03', 'now')
