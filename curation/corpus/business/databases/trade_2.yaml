# Model-written. designs.py describes the format.
name: trade_marketplace_payouts
tables:
  settlement_report:
    Order ID: code MP-
    Order Date: date
    Payout Date: later? Order Date
    Marketplace: one Amazon | eBay | Etsy | Walmart
    Listing: one Phone Case | Desk Lamp | Wall Clock | Mug | Tote Bag | Poster | Candle | Notebook | Keyring | Coaster Set
    Buyer State: one Texas | Ohio | Florida | Oregon | Nevada | Maine | Utah | Georgia | Iowa | Vermont
    Qty: int 1 6
    Gross Sales (USD): real 15 220
    Platform Fee: real 1 14
    Fulfilment: one FBM | FBA
    Buyer Rating: int? 1 5
questions: |
  How much have we paid in fees? => SELECT sum(`Platform Fee`) FROM settlement_report
  sales per marketplace => SELECT Marketplace, sum(`Gross Sales (USD)`) FROM settlement_report GROUP BY Marketplace
  What did we make on Etsy in 2022? => SELECT sum(`Gross Sales (USD)`) FROM settlement_report WHERE Marketplace = 'Etsy' AND strftime('%Y', `Order Date`) = '2022'
  orders that haven't been paid out => SELECT `Order ID` FROM settlement_report WHERE `Payout Date` IS NULL
  How many mugs did we sell? => SELECT sum(Qty) FROM settlement_report WHERE Listing = 'Mug'
  Which listing is rated best on average? => SELECT Listing FROM settlement_report GROUP BY Listing ORDER BY avg(`Buyer Rating`) DESC LIMIT 1
  avg days from order to payout => SELECT avg(julianday(`Payout Date`) - julianday(`Order Date`)) FROM settlement_report
  How many states have we sold to? => SELECT count(DISTINCT `Buyer State`) FROM settlement_report
  top 4 states by revenue => SELECT `Buyer State` FROM settlement_report GROUP BY `Buyer State` ORDER BY sum(`Gross Sales (USD)`) DESC LIMIT 4
  What percent of our turnover is Amazon? => SELECT 100.0 * sum(CASE WHEN Marketplace = 'Amazon' THEN `Gross Sales (USD)` ELSE 0 END) / sum(`Gross Sales (USD)`) FROM settlement_report
  fees by month 2023 => SELECT strftime('%Y-%m', `Order Date`), sum(`Platform Fee`) FROM settlement_report WHERE strftime('%Y', `Order Date`) = '2023' GROUP BY 1
  How many one-star ratings did we get? => SELECT count(*) FROM settlement_report WHERE `Buyer Rating` = 1
  year to date sales => SELECT sum(`Gross Sales (USD)`) FROM settlement_report WHERE strftime('%Y', `Order Date`) = strftime('%Y', 'now')
  When was order MP-1500 paid out? => SELECT `Payout Date` FROM settlement_report WHERE `Order ID` = 'MP-1500'
  What are our sales after subtracting the fees? => SELECT sum(`Gross Sales (USD)` - `Platform Fee`) FROM settlement_report
  How many units of each listing have gone out? => SELECT Listing, sum(Qty) FROM settlement_report GROUP BY Listing
  ebay order count November 2024 => SELECT count(*) FROM settlement_report WHERE Marketplace = 'eBay' AND strftime('%Y-%m', `Order Date`) = '2024-11'
  How many buyers left no rating on their order? => SELECT count(*) FROM settlement_report WHERE `Buyer Rating` IS NULL
  Which order was the most valuable? => SELECT `Order ID` FROM settlement_report ORDER BY `Gross Sales (USD)` DESC LIMIT 1
  average order value, FBA vs FBM => SELECT Fulfilment, avg(`Gross Sales (USD)`) FROM settlement_report GROUP BY Fulfilment
  How many orders were paid out in the last 60 days? => SELECT count(*) FROM settlement_report WHERE `Payout Date` >= date('now', '-60 days')
  When did we make our first Walmart sale? => SELECT min(`Order Date`) FROM settlement_report WHERE Marketplace = 'Walmart'
  share of orders going to Texas => SELECT 100.0 * sum(CASE WHEN `Buyer State` = 'Texas' THEN 1 ELSE 0 END) / count(*) FROM settlement_report
  Which platform charges the lowest fee on average? => SELECT Marketplace FROM settlement_report GROUP BY Marketplace ORDER BY avg(`Platform Fee`) LIMIT 1
  units sold third quarter of 2025 => SELECT sum(Qty) FROM settlement_report WHERE strftime('%Y-%m', `Order Date`) BETWEEN '2025-07' AND '2025-09'
  What's our average rating on Amazon? => SELECT avg(`Buyer Rating`) FROM settlement_report WHERE Marketplace = 'Amazon'
  Which product sold the most units in 2021? => SELECT Listing FROM settlement_report WHERE strftime('%Y', `Order Date`) = '2021' GROUP BY Listing ORDER BY sum(Qty) DESC LIMIT 1
  orders by state => SELECT `Buyer State`, count(*) FROM settlement_report GROUP BY `Buyer State`
  How many candle orders came from Ohio? => SELECT count(*) FROM settlement_report WHERE Listing = 'Candle' AND `Buyer State` = 'Ohio'
  I'd like to see annual gross sales. => SELECT strftime('%Y', `Order Date`), sum(`Gross Sales (USD)`) FROM settlement_report GROUP BY 1
  Which listings have more than 90 orders? => SELECT Listing FROM settlement_report GROUP BY Listing HAVING count(*) > 90
  highest fee charged on one order => SELECT max(`Platform Fee`) FROM settlement_report
  What were desk lamp sales in May last year? => SELECT sum(`Gross Sales (USD)`) FROM settlement_report WHERE Listing = 'Desk Lamp' AND strftime('%Y-%m', `Order Date`) = strftime('%Y-05', 'now', '-1 year')
  Which month had the most orders, and how many were there? => SELECT strftime('%Y-%m', `Order Date`), count(*) FROM settlement_report GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  how many orders didn't come through amazon => SELECT count(*) FROM settlement_report WHERE Marketplace != 'Amazon'
  What is the average rating for each platform? => SELECT Marketplace, avg(`Buyer Rating`) FROM settlement_report GROUP BY Marketplace
  change in fees from 2023 to 2024 in dollars => SELECT sum(CASE WHEN strftime('%Y', `Order Date`) = '2024' THEN `Platform Fee` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Order Date`) = '2023' THEN `Platform Fee` ELSE 0 END) FROM settlement_report
  How much have we sold since 10 January 2026? => SELECT sum(`Gross Sales (USD)`) FROM settlement_report WHERE date(`Order Date`) >= '2026-01-10'
  3 weakest listings by revenue => SELECT Listing FROM settlement_report GROUP BY Listing ORDER BY sum(`Gross Sales (USD)`) LIMIT 3
  How many orders did each marketplace send us in 2024? => SELECT Marketplace, count(*) FROM settlement_report WHERE strftime('%Y', `Order Date`) = '2024' GROUP BY Marketplace
---
name: trade_supplier_bills
tables:
  payables:
    Bill No: code B-
    Supplier Name: company Fresh Fields | Dairy Direct | Coastal Foods
    Department: one Produce | Bakery | Frozen | Deli | Drinks
    Invoice Date: date
    Due Date: later Invoice Date
    Amount: real 80 6000
    Tax: real 5 600
    Payment Status: one Paid | Unpaid | Disputed
    Approved By: one? Karen | Lloyd | Mina | Pavel
questions: |
  unpaid bills? => SELECT `Bill No` FROM payables WHERE `Payment Status` = 'Unpaid'
  How much is still unpaid to Dairy Direct? => SELECT sum(Amount) FROM payables WHERE `Payment Status` = 'Unpaid' AND `Supplier Name` = 'Dairy Direct'
  What were we billed in 2023? => SELECT sum(Amount) FROM payables WHERE strftime('%Y', `Invoice Date`) = '2023'
  spending by department => SELECT Department, sum(Amount) FROM payables GROUP BY Department
  How many unpaid invoices are past their due date? => SELECT count(*) FROM payables WHERE `Payment Status` = 'Unpaid' AND `Due Date` < date('now')
  Who is our biggest supplier by amount billed? => SELECT `Supplier Name` FROM payables GROUP BY `Supplier Name` ORDER BY sum(Amount) DESC LIMIT 1
  invoices nobody has approved => SELECT `Bill No` FROM payables WHERE `Approved By` IS NULL
  What percentage of bills are in dispute? => SELECT 100.0 * sum(CASE WHEN `Payment Status` = 'Disputed' THEN 1 ELSE 0 END) / count(*) FROM payables
  total due this month => SELECT sum(Amount) FROM payables WHERE strftime('%Y-%m', `Due Date`) = strftime('%Y-%m', 'now')
  How many bills did Lloyd sign off? => SELECT count(*) FROM payables WHERE `Approved By` = 'Lloyd'
  average invoice size => SELECT avg(Amount) FROM payables
  How much tax was on our bills in Q2 2022? => SELECT sum(Tax) FROM payables WHERE strftime('%Y-%m', `Invoice Date`) BETWEEN '2022-04' AND '2022-06'
  When is B-1234 due? => SELECT `Due Date` FROM payables WHERE `Bill No` = 'B-1234'
  Show the 5 largest invoices with their amounts. => SELECT `Bill No`, Amount FROM payables ORDER BY Amount DESC LIMIT 5
  bakery spend month by month => SELECT strftime('%Y-%m', `Invoice Date`), sum(Amount) FROM payables WHERE Department = 'Bakery' GROUP BY 1
  How many days do suppliers give us between invoice and due date on average? => SELECT avg(julianday(`Due Date`) - julianday(`Invoice Date`)) FROM payables
  bill count by payment status => SELECT `Payment Status`, count(*) FROM payables GROUP BY `Payment Status`
  How many vendors invoiced us in 2021? => SELECT count(DISTINCT `Supplier Name`) FROM payables WHERE strftime('%Y', `Invoice Date`) = '2021'
  Which supplier do we have the most disputes with? => SELECT `Supplier Name` FROM payables WHERE `Payment Status` = 'Disputed' GROUP BY `Supplier Name` ORDER BY count(*) DESC LIMIT 1
  date of the latest Fresh Fields invoice => SELECT max(`Invoice Date`) FROM payables WHERE `Supplier Name` = 'Fresh Fields'
  What's the total amount including tax? => SELECT sum(Amount + Tax) FROM payables
  How much do we owe each supplier in unpaid bills? => SELECT `Supplier Name`, sum(Amount) FROM payables WHERE `Payment Status` = 'Unpaid' GROUP BY `Supplier Name`
  frozen as a % of total spend => SELECT 100.0 * sum(CASE WHEN Department = 'Frozen' THEN Amount ELSE 0 END) / sum(Amount) FROM payables
  Which department spent the most last year? => SELECT Department FROM payables WHERE strftime('%Y', `Invoice Date`) = strftime('%Y', 'now', '-1 year') GROUP BY Department ORDER BY sum(Amount) DESC LIMIT 1
  how many invoices are between 1000 and 2000 => SELECT count(*) FROM payables WHERE Amount BETWEEN 1000 AND 2000
  How many bills did we get per year? => SELECT strftime('%Y', `Invoice Date`), count(*) FROM payables GROUP BY 1
  lowest amount Coastal Foods ever billed => SELECT min(Amount) FROM payables WHERE `Supplier Name` = 'Coastal Foods'
  Which bills fall due in July 2026? => SELECT `Bill No` FROM payables WHERE strftime('%Y-%m', `Due Date`) = '2026-07'
  What's the average bill in each department? => SELECT Department, avg(Amount) FROM payables GROUP BY Department
  What did drinks cost us over the past six months? => SELECT sum(Amount) FROM payables WHERE Department = 'Drinks' AND `Invoice Date` >= date('now', '-6 months')
  value of bills with no approver => SELECT sum(Amount) FROM payables WHERE `Approved By` IS NULL
  Which year was the most expensive? => SELECT strftime('%Y', `Invoice Date`) FROM payables GROUP BY 1 ORDER BY sum(Amount) DESC LIMIT 1
  How many suppliers does the deli buy from? => SELECT count(DISTINCT `Supplier Name`) FROM payables WHERE Department = 'Deli'
  top 5 vendors by spend in 2024 => SELECT `Supplier Name` FROM payables WHERE strftime('%Y', `Invoice Date`) = '2024' GROUP BY `Supplier Name` ORDER BY sum(Amount) DESC LIMIT 5
  How much has each approver signed off? => SELECT `Approved By`, sum(Amount) FROM payables GROUP BY `Approved By`
  By how many percent did our spending rise in 2025 compared with 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Invoice Date`) = '2025' THEN Amount ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Invoice Date`) = '2022' THEN Amount ELSE 0 END) - 100 FROM payables
  How much have we paid so far? => SELECT sum(Amount) FROM payables WHERE `Payment Status` = 'Paid'
  suppliers with a disputed bill over 5000 => SELECT DISTINCT `Supplier Name` FROM payables WHERE `Payment Status` = 'Disputed' AND Amount > 5000
  Which is the oldest unpaid invoice? => SELECT `Bill No` FROM payables WHERE `Payment Status` = 'Unpaid' ORDER BY `Invoice Date` LIMIT 1
  How many invoices are dated before June 2021? => SELECT count(*) FROM payables WHERE strftime('%Y-%m', `Invoice Date`) < '2021-06'
---
name: trade_boutique_daybook
tables:
  daybook:
    saleDate: date
    garment: one Dress | Blazer | Jeans | Scarf | Coat | Skirt | Cardigan | Shirt | Belt | Jumpsuit
    brand: one Noa | Vela | Marlow | Kite | Sable
    size: one XS | S | M | L | XL
    pieces: int 1 3
    priceEach: real 20 280
    assistant: one Bea | Carla | Dina | Eli | Fran
    shopperGender: one F | M
    shopperEmail: email?
    onClearance: flag
questions: |
  total takings => SELECT sum(pieces * priceEach) FROM daybook
  Which brand earns us the most? => SELECT brand FROM daybook GROUP BY brand ORDER BY sum(pieces * priceEach) DESC LIMIT 1
  How many dresses did we sell in 2024? => SELECT sum(pieces) FROM daybook WHERE garment = 'Dress' AND strftime('%Y', saleDate) = '2024'
  pieces sold by size => SELECT size, sum(pieces) FROM daybook GROUP BY size
  How much have women spent in the shop? => SELECT sum(pieces * priceEach) FROM daybook WHERE shopperGender = 'F'
  What percentage of purchases are made by men? => SELECT 100.0 * sum(CASE WHEN shopperGender = 'M' THEN 1 ELSE 0 END) / count(*) FROM daybook
  turnover by month => SELECT strftime('%Y-%m', saleDate), sum(pieces * priceEach) FROM daybook GROUP BY 1
  What do our coats go for on average? => SELECT avg(priceEach) FROM daybook WHERE garment = 'Coat'
  how many sales have no customer email => SELECT count(*) FROM daybook WHERE shopperEmail IS NULL
  Who sold the most pieces last month? => SELECT assistant FROM daybook WHERE strftime('%Y-%m', saleDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY assistant ORDER BY sum(pieces) DESC LIMIT 1
  clearance revenue January 2025 => SELECT sum(pieces * priceEach) FROM daybook WHERE onClearance = 1 AND strftime('%Y-%m', saleDate) = '2025-01'
  How many brands do we sell? => SELECT count(DISTINCT brand) FROM daybook
  What has each assistant brought in? => SELECT assistant, sum(pieces * priceEach) FROM daybook GROUP BY assistant
  most popular size for jeans by pieces => SELECT size FROM daybook WHERE garment = 'Jeans' GROUP BY size ORDER BY sum(pieces) DESC LIMIT 1
  When did we last sell a jumpsuit? => SELECT max(saleDate) FROM daybook WHERE garment = 'Jumpsuit'
  How many transactions did Carla handle? => SELECT count(*) FROM daybook WHERE assistant = 'Carla'
  How much did we make in 2021? => SELECT sum(pieces * priceEach) FROM daybook WHERE strftime('%Y', saleDate) = '2021'
  avg price per brand => SELECT brand, avg(priceEach) FROM daybook GROUP BY brand
  What share of income comes from clearance items? => SELECT 100.0 * sum(CASE WHEN onClearance = 1 THEN pieces * priceEach ELSE 0 END) / sum(pieces * priceEach) FROM daybook
  Which garments have we sold from Vela? => SELECT DISTINCT garment FROM daybook WHERE brand = 'Vela'
  pieces sold last 3 weeks => SELECT sum(pieces) FROM daybook WHERE saleDate >= date('now', '-21 days')
  What's the lowest price a Marlow blazer went for? => SELECT min(priceEach) FROM daybook WHERE brand = 'Marlow' AND garment = 'Blazer'
  Rank the top three garments by revenue for 2023. => SELECT garment FROM daybook WHERE strftime('%Y', saleDate) = '2023' GROUP BY garment ORDER BY sum(pieces * priceEach) DESC LIMIT 3
  number of purchases by gender => SELECT shopperGender, count(*) FROM daybook GROUP BY shopperGender
  Which month brought in the most money? => SELECT strftime('%Y-%m', saleDate) FROM daybook GROUP BY 1 ORDER BY sum(pieces * priceEach) DESC LIMIT 1
  How many purchases were of more than one piece? => SELECT count(*) FROM daybook WHERE pieces > 1
  emails of shoppers who bought a Sable coat => SELECT DISTINCT shopperEmail FROM daybook WHERE brand = 'Sable' AND garment = 'Coat'
  How many scarves do we sell per year? => SELECT strftime('%Y', saleDate), sum(pieces) FROM daybook WHERE garment = 'Scarf' GROUP BY 1
  Which assistant most often has no email on a sale? => SELECT assistant FROM daybook WHERE shopperEmail IS NULL GROUP BY assistant ORDER BY count(*) DESC LIMIT 1
  revenue by brand this year => SELECT brand, sum(pieces * priceEach) FROM daybook WHERE strftime('%Y', saleDate) = strftime('%Y', 'now') GROUP BY brand
  How many pieces in medium have gone? => SELECT sum(pieces) FROM daybook WHERE size = 'M'
  What did we take between March 1 and March 20, 2026? => SELECT sum(pieces * priceEach) FROM daybook WHERE date(saleDate) BETWEEN '2026-03-01' AND '2026-03-20'
  slowest selling garment in units => SELECT garment FROM daybook GROUP BY garment ORDER BY sum(pieces) LIMIT 1
  How many more pieces did we sell in 2023 than 2022? => SELECT sum(CASE WHEN strftime('%Y', saleDate) = '2023' THEN pieces ELSE 0 END) - sum(CASE WHEN strftime('%Y', saleDate) = '2022' THEN pieces ELSE 0 END) FROM daybook
  how many entries are in the daybook => SELECT count(*) FROM daybook
  Bea's takings in 2022 => SELECT sum(pieces * priceEach) FROM daybook WHERE assistant = 'Bea' AND strftime('%Y', saleDate) = '2022'
  For each garment, what's the highest price we got? => SELECT garment, max(priceEach) FROM daybook GROUP BY garment
  How many transactions were not on clearance? => SELECT count(*) FROM daybook WHERE onClearance = 0
  Which garment fetched the single highest price? => SELECT garment FROM daybook ORDER BY priceEach DESC LIMIT 1
  how much has Kite made us since 2024 => SELECT sum(pieces * priceEach) FROM daybook WHERE brand = 'Kite' AND strftime('%Y', saleDate) >= '2024'
---
name: trade_drinks_wholesale
tables:
  reps:
    rep_no: key
    rep_name: person Gary Holt | Tess Moran
    territory: one North | South | East | West
    annual_target: int 40000 150000
  accounts:
    acct_no: key
    acct_name: company Red Lion | Cafe Verde
    outlet_type: one pub | restaurant | hotel | club | off-licence
    rep_no: ref reps
    credit_limit: int 1000 20000
    on_hold: flag
    tel: phone?
  invoices:
    inv_no: key
    acct_no: ref accounts
    inv_dt: date
    due_dt: later inv_dt
    cases: int 2 120
    net_amt: real 60 4800
    vat_amt: real 12 900
    inv_status: one OPEN | PAID | VOID
  credit_notes:
    cn_ref: code CN
    inv_no: ref invoices
    issued_dt: date
    credit_amt: real 5 180
    cause: one breakage | short delivery | pricing error | out of date
questions: |
  net sales by territory => SELECT territory, sum(net_amt) FROM reps AND invoices GROUP BY territory
  How much did we invoice in 2022, net? => SELECT sum(net_amt) FROM invoices WHERE strftime('%Y', inv_dt) = '2022'
  Which salesperson has the highest turnover? => SELECT rep_name FROM reps AND invoices GROUP BY rep_name ORDER BY sum(net_amt) DESC LIMIT 1
  accounts on hold => SELECT acct_name FROM accounts WHERE on_hold = 1
  How many cases has the Red Lion bought? => SELECT sum(cases) FROM invoices AND accounts WHERE acct_name = 'Red Lion'
  How many open invoices are overdue? => SELECT count(*) FROM invoices WHERE inv_status = 'OPEN' AND due_dt < date('now')
  credits by cause, total value => SELECT cause, sum(credit_amt) FROM credit_notes GROUP BY cause
  Which customers have never been invoiced? => SELECT acct_name FROM accounts WHERE acct_no NOT IN (SELECT acct_no FROM invoices)
  Who looks after Cafe Verde? => SELECT rep_name FROM reps AND accounts WHERE acct_name = 'Cafe Verde'
  VAT for Q3 2024 => SELECT sum(vat_amt) FROM invoices WHERE strftime('%Y-%m', inv_dt) BETWEEN '2024-07' AND '2024-09'
  What share of our cases go to pubs? => SELECT 100.0 * sum(CASE WHEN outlet_type = 'pub' THEN cases ELSE 0 END) / sum(cases) FROM accounts AND invoices
  how many hotels do we supply => SELECT count(*) FROM accounts WHERE outlet_type = 'hotel'
  Show cases sold per month for last year. => SELECT strftime('%Y-%m', inv_dt), sum(cases) FROM invoices WHERE strftime('%Y', inv_dt) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  customer with the highest credit limit => SELECT acct_name FROM accounts ORDER BY credit_limit DESC LIMIT 1
  How much did we credit for breakages in 2025? => SELECT sum(credit_amt) FROM credit_notes WHERE cause = 'breakage' AND strftime('%Y', issued_dt) = '2025'
  What's the average net invoice for restaurants? => SELECT avg(net_amt) FROM invoices AND accounts WHERE outlet_type = 'restaurant'
  accounts per rep => SELECT rep_name, count(*) FROM reps AND accounts GROUP BY rep_name
  Which 5 clients owe us most on open invoices? => SELECT acct_name FROM accounts AND invoices WHERE inv_status = 'OPEN' GROUP BY acct_name ORDER BY sum(net_amt) DESC LIMIT 5
  How many accounts lack a phone number? => SELECT count(*) FROM accounts WHERE tel IS NULL
  Tess Moran sales this year => SELECT sum(net_amt) FROM invoices AND reps WHERE rep_name = 'Tess Moran' AND strftime('%Y', inv_dt) = strftime('%Y', 'now')
  what percentage of invoices got voided => SELECT 100.0 * sum(CASE WHEN inv_status = 'VOID' THEN 1 ELSE 0 END) / count(*) FROM invoices
  What do all the reps' targets add up to? => SELECT sum(annual_target) FROM reps
  When did we last invoice the Red Lion? => SELECT max(inv_dt) FROM invoices AND accounts WHERE acct_name = 'Red Lion'
  How many credit notes went out in the last 90 days? => SELECT count(*) FROM credit_notes WHERE issued_dt >= date('now', '-90 days')
  average credit limit by type of outlet => SELECT outlet_type, avg(credit_limit) FROM accounts GROUP BY outlet_type
  Which account has had the most credit notes? => SELECT acct_name FROM accounts AND credit_notes GROUP BY acct_name ORDER BY count(*) DESC LIMIT 1
  turnover year by year => SELECT strftime('%Y', inv_dt), sum(net_amt) FROM invoices GROUP BY 1
  How many customers bought from us in 2023? => SELECT count(DISTINCT acct_no) FROM invoices WHERE strftime('%Y', inv_dt) = '2023'
  most cases on a single invoice => SELECT max(cases) FROM invoices
  How many invoices has each type of outlet had? => SELECT outlet_type, count(*) FROM accounts AND invoices GROUP BY outlet_type
  How did case volume change from 2021 to 2022 in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', inv_dt) = '2022' THEN cases ELSE 0 END) / sum(CASE WHEN strftime('%Y', inv_dt) = '2021' THEN cases ELSE 0 END) - 100 FROM invoices
  how many reps cover the north => SELECT count(*) FROM reps WHERE territory = 'North'
  What's the total we have credited to Cafe Verde? => SELECT sum(credit_amt) FROM credit_notes AND accounts WHERE acct_name = 'Cafe Verde'
  best territory by sales 2026 => SELECT territory FROM reps AND invoices WHERE strftime('%Y', inv_dt) = '2026' GROUP BY territory ORDER BY sum(net_amt) DESC LIMIT 1
  Which invoices were due in August 2021? => SELECT inv_no FROM invoices WHERE strftime('%Y-%m', due_dt) = '2021-08'
  Count the credit notes for pricing errors. => SELECT count(*) FROM credit_notes WHERE cause = 'pricing error'
  In which month did we credit the most money? => SELECT strftime('%Y-%m', issued_dt) FROM credit_notes GROUP BY 1 ORDER BY sum(credit_amt) DESC LIMIT 1
  Gary Holt's target => SELECT annual_target FROM reps WHERE rep_name = 'Gary Holt'
  How many cases went to clubs after 2023? => SELECT sum(cases) FROM invoices AND accounts WHERE outlet_type = 'club' AND strftime('%Y', inv_dt) > '2023'
  reps with no accounts => SELECT rep_name FROM reps WHERE rep_no NOT IN (SELECT rep_no FROM accounts)
---
name: trade_warehouse_moves
tables:
  warehouses:
    id: key
    site: each Leeds | Bristol | Glasgow | Derby | Luton | Swindon | Hull | Exeter | Wigan
    capacity_pallets: int 500 9000
    bonded: flag
  articles:
    id: key
    description: each Pallet Wrap | Copy Paper | Floor Cleaner | Work Gloves | Bin Liners | Packing Tape | Hand Soap | Light Bulbs | Batteries | Cable Ties | Paper Cups | Labels
    abc_class: one A | B | C
    weight_kg: real 0.2 25
    on_hand: int 0 600
    min_stock: int 100 350
  operators:
    id: key
    name: person Jakub Nowak | Aisha Bello
    shift: one early | late | night
    licence_expiry: date?
  movements:
    id: key
    warehouse_id: ref warehouses
    article_id: ref articles
    operator_id: ref operators
    moved_at: datetime
    move_type: one receipt | pick | transfer | write_off
    units: int 1 200
    stock_value: real 5 2500
questions: |
  How many units were picked in 2025? => SELECT sum(units) FROM movements WHERE move_type = 'pick' AND strftime('%Y', moved_at) = '2025'
  busiest warehouse => SELECT site FROM warehouses AND movements GROUP BY site ORDER BY count(*) DESC LIMIT 1
  What's under its minimum stock? => SELECT description FROM articles WHERE on_hand < min_stock
  value written off per site => SELECT site, sum(stock_value) FROM warehouses AND movements WHERE move_type = 'write_off' GROUP BY site
  Whose licence has expired? => SELECT name FROM operators WHERE licence_expiry < date('now')
  How many people work nights? => SELECT count(*) FROM operators WHERE shift = 'night'
  total pallet capacity => SELECT sum(capacity_pallets) FROM warehouses
  Which articles have never moved? => SELECT description FROM articles WHERE id NOT IN (SELECT article_id FROM movements)
  top 5 pickers by units picked => SELECT name FROM operators AND movements WHERE move_type = 'pick' GROUP BY name ORDER BY sum(units) DESC LIMIT 5
  How many movements of each type are there? => SELECT move_type, count(*) FROM movements GROUP BY move_type
  How much copy paper did we receive in 2024, in units? => SELECT sum(units) FROM movements AND articles WHERE description = 'Copy Paper' AND move_type = 'receipt' AND strftime('%Y', moved_at) = '2024'
  heaviest item => SELECT description FROM articles ORDER BY weight_kg DESC LIMIT 1
  What percent of movements are transfers? => SELECT 100.0 * sum(CASE WHEN move_type = 'transfer' THEN 1 ELSE 0 END) / count(*) FROM movements
  monthly write-off value this year => SELECT strftime('%Y-%m', moved_at), sum(stock_value) FROM movements WHERE move_type = 'write_off' AND strftime('%Y', moved_at) = strftime('%Y', 'now') GROUP BY 1
  Which shift is Aisha Bello on? => SELECT shift FROM operators WHERE name = 'Aisha Bello'
  How many moves were logged on June 15th 2026? => SELECT count(*) FROM movements WHERE date(moved_at) = '2026-06-15'
  units handled by shift => SELECT shift, sum(units) FROM operators AND movements GROUP BY shift
  When was the last receipt at Bristol? => SELECT max(moved_at) FROM movements AND warehouses WHERE move_type = 'receipt' AND site = 'Bristol'
  What's the average number of units in a pick? => SELECT avg(units) FROM movements WHERE move_type = 'pick'
  How many different articles has Jakub Nowak handled? => SELECT count(DISTINCT article_id) FROM movements AND operators WHERE name = 'Jakub Nowak'
  staff with no licence expiry date on file => SELECT name FROM operators WHERE licence_expiry IS NULL
  Which item did we write off the most units of in 2022? => SELECT description FROM articles AND movements WHERE move_type = 'write_off' AND strftime('%Y', moved_at) = '2022' GROUP BY description ORDER BY sum(units) DESC LIMIT 1
  how many bonded warehouses => SELECT count(*) FROM warehouses WHERE bonded = 1
  Give me the number of movements per warehouse last month. => SELECT site, count(*) FROM warehouses AND movements WHERE strftime('%Y-%m', moved_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY site
  What does all the stock on hand weigh? => SELECT sum(on_hand * weight_kg) FROM articles
  Leeds share of all units moved => SELECT 100.0 * sum(CASE WHEN site = 'Leeds' THEN units ELSE 0 END) / sum(units) FROM warehouses AND movements
  How many units did we move each year? => SELECT strftime('%Y', moved_at), sum(units) FROM movements GROUP BY 1
  stock on hand by ABC class => SELECT abc_class, sum(on_hand) FROM articles GROUP BY abc_class
  What was the value of goods received in the first quarter of 2023? => SELECT sum(stock_value) FROM movements WHERE move_type = 'receipt' AND strftime('%Y-%m', moved_at) BETWEEN '2023-01' AND '2023-03'
  Which site has the smallest capacity? => SELECT site FROM warehouses ORDER BY capacity_pallets LIMIT 1
  how many picks at Glasgow => SELECT count(*) FROM movements AND warehouses WHERE move_type = 'pick' AND site = 'Glasgow'
  What's the largest value we ever wrote off in one go? => SELECT max(stock_value) FROM movements WHERE move_type = 'write_off'
  Which month saw the most picks? => SELECT strftime('%Y-%m', moved_at) FROM movements WHERE move_type = 'pick' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  number of transfers in 2021 => SELECT count(*) FROM movements WHERE move_type = 'transfer' AND strftime('%Y', moved_at) = '2021'
  What is the average movement value for each article? => SELECT description, avg(stock_value) FROM articles AND movements GROUP BY description
  Who has done fewer than 20 movements? => SELECT name FROM operators AND movements GROUP BY name HAVING count(*) < 20
  batteries in stock => SELECT on_hand FROM articles WHERE description = 'Batteries'
  How many units has the late shift handled in the past 45 days? => SELECT sum(units) FROM movements AND operators WHERE shift = 'late' AND moved_at >= date('now', '-45 days')
  How many movements happen at weekends? => SELECT count(*) FROM movements WHERE strftime('%w', moved_at) IN ('0', '6')
  Total value of work gloves moved through Derby? => SELECT sum(stock_value) FROM movements AND articles AND warehouses WHERE description = 'Work Gloves' AND site = 'Derby'
---
name: trade_grocery_chain
tables:
  regions:
    region_id: key
    region_name: each Highlands | Lowlands | Midlands | Coast | Valley | Capital | Lakes | Islands | Borders
    director: person Helen Marsh
    office_phone: phone
  stores:
    store_id: key
    store_name: each Market Square | Elm Park | Station Road | Harbourside | Kingsway | Mill Lane | Abbey Green | Westfield | Castle Hill | Parkgate | New Bridge | Oakwood
    region_id: ref regions
    format: one Express | Superstore | Hypermarket
    floor_sqm: int 200 8000
    parking_spaces: int 0 500
    has_pharmacy: flag
    monthly_rent: real 3000 60000
  employees:
    employee_id: key
    employee_name: person Dora Klein | Yusuf Demir
    store_id: ref stores
    job_title: one cashier | stocker | butcher | baker | supervisor
    gender: one F | M
    hire_date: date
    hourly_wage: real 11 26
    work_email: email?
  shifts:
    shift_id: key
    employee_id: ref employees
    shift_date: date
    hours_worked: int 3 10
    overtime_hours: int 0 3
    attendance: one on_time | late | left_early
  members:
    member_id: key
    member_name: person Paula Grant | Ivan Petrov
    tier: one Bronze | Silver | Gold
    joined_on: date
    birth_date: birth
    mobile: phone?
    points_balance: int 0 9000
    marketing_opt_in: flag
  receipts:
    receipt_id: key
    store_id: ref stores
    member_id: ref members
    purchased_at: datetime
    lane: one staffed | self_checkout | online
    payment_type: one cash | debit | credit
    bags: int 0 6
    points_earned: int 0 200
  receipt_lines:
    line_id: key
    receipt_id: ref receipts
    product_id: ref products
    qty: int 1 8
    line_total: real 1 60
    discount_amount: real 0 5
  products:
    product_id: key
    product_name: each Whole Milk | Sourdough | Bananas | Cheddar | Olive Oil | Coffee Beans | Eggs | Rice | Salmon | Yoghurt | Orange Juice | Pasta | Butter
    supplier_id: ref suppliers
    storage: one ambient | chilled | frozen
    shelf_price: real 1 14
    cost_price: real 0.3 6
    own_brand: flag
    shelf_life_days: int 2 400
    barcode: code 50100
  suppliers:
    supplier_id: key
    supplier_name: company Green Acre Farms | Polar Foods
    country: one UK | Ireland | Spain | Netherlands
    contact_email: email?
    payment_terms_days: int 14 90
    contract_end: date
    organic_certified: flag
  deliveries:
    delivery_id: key
    supplier_id: ref suppliers
    dispatched_on: date
    arrived_on: later? dispatched_on
    pallets: int 1 26
    delivery_cost: real 60 900
    result: one Accepted | Partial | Refused
  waste:
    waste_id: key
    product_id: ref products
    binned_on: date
    units_wasted: int 1 40
    loss_value: real 1 150
    waste_reason: one expired | damaged | recalled
  promotions:
    promo_id: key
    promo_code: code PR
    product_id: ref products
    starts_on: date
    ends_on: later starts_on
    percent_off: int 5 50
    mechanic: one multibuy | price cut | coupon
  complaints:
    complaint_id: key
    member_id: ref members
    raised_on: date
    resolved_on: later? raised_on
    topic: one queue | quality | pricing | staff | cleanliness
    goodwill_paid: real 0 40
  repairs:
    repair_id: key
    store_id: ref stores
    reported_on: date
    equipment: one freezer | till | door | oven | lighting
    repair_cost: real 40 3500
    urgent: flag
questions: |
  sales by store => SELECT store_name, sum(line_total) FROM stores AND receipt_lines GROUP BY store_name
  What was the chain's revenue in 2025? => SELECT sum(line_total) FROM receipt_lines AND receipts WHERE strftime('%Y', purchased_at) = '2025'
  Which region sells the most by value? => SELECT region_name FROM regions AND receipt_lines GROUP BY region_name ORDER BY sum(line_total) DESC LIMIT 1
  How many women work for us? => SELECT count(*) FROM employees WHERE gender = 'F'
  overtime last month => SELECT sum(overtime_hours) FROM shifts WHERE strftime('%Y-%m', shift_date) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How much money did we lose on expired goods? => SELECT sum(loss_value) FROM waste WHERE waste_reason = 'expired'
  What do we pay in rent each month across all shops? => SELECT sum(monthly_rent) FROM stores
  complaints per topic => SELECT topic, count(*) FROM complaints GROUP BY topic
  How many complaints are unresolved? => SELECT count(*) FROM complaints WHERE resolved_on IS NULL
  What percentage of receipts go through self checkout? => SELECT 100.0 * sum(CASE WHEN lane = 'self_checkout' THEN 1 ELSE 0 END) / count(*) FROM receipts
  top 3 products by units wasted => SELECT product_name FROM products AND waste GROUP BY product_name ORDER BY sum(units_wasted) DESC LIMIT 3
  How many points does Paula Grant have? => SELECT points_balance FROM members WHERE member_name = 'Paula Grant'
  What did freezer repairs cost in 2023? => SELECT sum(repair_cost) FROM repairs WHERE equipment = 'freezer' AND strftime('%Y', reported_on) = '2023'
  average wage by job => SELECT job_title, avg(hourly_wage) FROM employees GROUP BY job_title
  How many days does a delivery take from dispatch to arrival, on average? => SELECT avg(julianday(arrived_on) - julianday(dispatched_on)) FROM deliveries
  Which supplier has had the most deliveries refused? => SELECT supplier_name FROM suppliers AND deliveries WHERE result = 'Refused' GROUP BY supplier_name ORDER BY count(*) DESC LIMIT 1
  loyalty members who never bought anything => SELECT member_name FROM members WHERE member_id NOT IN (SELECT member_id FROM receipts)
  How many hours did Yusuf Demir work in 2024? => SELECT sum(hours_worked) FROM shifts AND employees WHERE employee_name = 'Yusuf Demir' AND strftime('%Y', shift_date) = '2024'
  waste value by month 2022 => SELECT strftime('%Y-%m', binned_on), sum(loss_value) FROM waste WHERE strftime('%Y', binned_on) = '2022' GROUP BY 1
  How much do gold members spend in total? => SELECT sum(line_total) FROM receipt_lines AND members WHERE tier = 'Gold'
  own brand share of sales => SELECT 100.0 * sum(CASE WHEN own_brand = 1 THEN line_total ELSE 0 END) / sum(line_total) FROM products AND receipt_lines
  Which is our largest store by floor area? => SELECT store_name FROM stores ORDER BY floor_sqm DESC LIMIT 1
  How many promotions started in September 2025? => SELECT count(*) FROM promotions WHERE strftime('%Y-%m', starts_on) = '2025-09'
  headcount per store => SELECT store_name, count(*) FROM stores AND employees GROUP BY store_name
  Who supplies our olive oil? => SELECT supplier_name FROM suppliers AND products WHERE product_name = 'Olive Oil'
  How many members joined each year? => SELECT strftime('%Y', joined_on), count(*) FROM members GROUP BY 1
  How many urgent repairs has Kingsway had? => SELECT count(*) FROM repairs AND stores WHERE urgent = 1 AND store_name = 'Kingsway'
  pallets from Polar Foods that arrived this year => SELECT sum(pallets) FROM deliveries AND suppliers WHERE supplier_name = 'Polar Foods' AND strftime('%Y', arrived_on) = strftime('%Y', 'now')
  What's the deepest percent off we've given on cheddar? => SELECT max(percent_off) FROM promotions AND products WHERE product_name = 'Cheddar'
  Who turned up late most often in 2026? => SELECT employee_name FROM employees AND shifts WHERE attendance = 'late' AND strftime('%Y', shift_date) = '2026' GROUP BY employee_name ORDER BY count(*) DESC LIMIT 1
  When did Ivan Petrov last shop with us? => SELECT max(purchased_at) FROM receipts AND members WHERE member_name = 'Ivan Petrov'
  stores with a pharmacy, how many => SELECT count(*) FROM stores WHERE has_pharmacy = 1
  How much goodwill did we pay on complaints raised in H1 2021? => SELECT sum(goodwill_paid) FROM complaints WHERE strftime('%Y-%m', raised_on) BETWEEN '2021-01' AND '2021-06'
  Break repair costs down by store format. => SELECT format, sum(repair_cost) FROM stores AND repairs GROUP BY format
  best month for sales => SELECT strftime('%Y-%m', purchased_at) FROM receipts AND receipt_lines GROUP BY 1 ORDER BY sum(line_total) DESC LIMIT 1
  How many different members have shopped at Elm Park? => SELECT count(DISTINCT member_id) FROM receipts AND stores WHERE store_name = 'Elm Park'
  suppliers whose contract has run out => SELECT supplier_name FROM suppliers WHERE contract_end < date('now')
  What's the average shelf price of chilled products? => SELECT avg(shelf_price) FROM products WHERE storage = 'chilled'
  By how much did repair spending differ in 2024 from 2023? => SELECT sum(CASE WHEN strftime('%Y', reported_on) = '2024' THEN repair_cost ELSE 0 END) - sum(CASE WHEN strftime('%Y', reported_on) = '2023' THEN repair_cost ELSE 0 END) FROM repairs
  bananas sold in the last 12 months => SELECT sum(qty) FROM receipt_lines AND products AND receipts WHERE product_name = 'Bananas' AND purchased_at >= date('now', '-12 months')
