# Model-written. designs.py describes the format.
name: garage_chain
tables:
  branches:
    branch_id: key
    branch_name: each Northgate | Riverside | Kingsway | Eastfield | Hilltop | Docklands | Parkside | Westend | Millbrook
    county: one Kent | Surrey | Essex
    bays: int 2 12
    monthly_rent: real 1500 9000
    opened_on: date
  mechanics:
    mechanic_id: key
    branch_id: ref branches
    mechanic_name: person Dave Kerr | Mia Novak
    grade: one apprentice | technician | master
    hourly_wage: real 11 34
    hired_on: date
    mobile: phone
    mot_tester: flag
  customers:
    customer_id: key
    customer_name: person Alice Ford | Ben Osei
    email: email?
    phone: phone
    town: one Ashford | Dover | Epsom | Harlow | Woking
    account_type: one private | business
    joined_on: date
    marketing_ok: flag
  vehicles:
    vehicle_id: key
    customer_id: ref customers
    reg_no: code RG
    make: one Toyota | BMW | Audi | Kia | Honda | Fiat
    model_year: int 2005 2025
    fuel: one petrol | diesel | electric
    mileage: int 3000 190000
    colour: one black | white | red | blue | silver
  jobs:
    job_id: key
    vehicle_id: ref vehicles
    mechanic_id: ref mechanics
    job_no: code JB-
    booked_on: date
    completed_on: later? booked_on
    job_type: one service | MOT | brakes | clutch | diagnostics | tyres
    labour_hours: real 0.5 12
    job_status: one open | waiting_parts | done | cancelled
  suppliers:
    supplier_id: key
    supplier_name: company Euro Spares | Motorline
    supplier_phone: phone
    country: one UK | Germany | Poland
    lead_days: int 1 20
    preferred: flag
  parts:
    part_id: key
    supplier_id: ref suppliers
    part_name: each Oil Filter | Brake Pad | Spark Plug | Wiper Blade | Battery | Timing Belt | Radiator | Alternator | Headlamp | Air Filter | Clutch Kit
    list_price: real 4 320
    in_stock: int 0 80
    reorder_level: int 10 40
    shelf: code S
  job_parts:
    line_id: key
    job_id: ref jobs
    part_id: ref parts
    qty: int 1 6
    unit_price: real 4 340
    oem: flag
  invoices:
    invoice_id: key
    job_id: ref jobs
    invoice_no: code INV-
    issued_on: date
    due_on: later issued_on
    invoice_total: real 50 2400
    vat: real 10 400
    invoice_status: one Paid | Unpaid | Void
  payments:
    payment_id: key
    invoice_id: ref invoices
    paid_on: date
    amount: real 20 1500
    method: one card | cash | transfer
    reference: code PY
  reviews:
    review_id: key
    job_id: ref jobs
    posted_on: date
    stars: int 1 5
    comment: text?
    source: one Google | Facebook | website
  tools:
    tool_id: key
    branch_id: ref branches
    asset_tag: code TL-
    tool_type: one lift | compressor | scanner | welder
    bought_on: date
    purchase_cost: real 200 9000
    last_checked: date?
  absences:
    absence_id: key
    mechanic_id: ref mechanics
    first_day: date
    days_off: int 1 14
    reason: one sick | holiday | training
    approved: flag
questions: |
  How much did we invoice in 2025? => SELECT sum(invoice_total) FROM invoices WHERE strftime('%Y', issued_on) = '2025'
  jobs per branch => SELECT branch_name, count(*) FROM branches AND jobs GROUP BY branch_name
  Which mechanic has logged the most labour hours? => SELECT mechanic_name FROM mechanics AND jobs GROUP BY mechanic_name ORDER BY sum(labour_hours) DESC LIMIT 1
  parts we need to reorder => SELECT part_name FROM parts WHERE in_stock < reorder_level
  How much are we owed on unpaid invoices? => SELECT sum(invoice_total) FROM invoices WHERE invoice_status = 'Unpaid'
  How many MOTs were booked last month? => SELECT count(*) FROM jobs WHERE job_type = 'MOT' AND strftime('%Y-%m', booked_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  avg stars by mechanic => SELECT mechanic_name, avg(stars) FROM mechanics AND reviews GROUP BY mechanic_name
  What's Alice Ford's phone number? => SELECT phone FROM customers WHERE customer_name = 'Alice Ford'
  how many jobs are waiting for parts => SELECT count(*) FROM jobs WHERE job_status = 'waiting_parts'
  card payments received in Q1 2024, total => SELECT sum(amount) FROM payments WHERE method = 'card' AND strftime('%Y-%m', paid_on) BETWEEN '2024-01' AND '2024-03'
  What are our three best selling parts by units? => SELECT part_name FROM parts AND job_parts GROUP BY part_name ORDER BY sum(qty) DESC LIMIT 3
  Which parts have never been used on a job? => SELECT part_name FROM parts WHERE part_id NOT IN (SELECT part_id FROM job_parts)
  How many sick days did staff take in 2022? => SELECT sum(days_off) FROM absences WHERE reason = 'sick' AND strftime('%Y', first_day) = '2022'
  percentage of five star reviews => SELECT 100.0 * sum(CASE WHEN stars = 5 THEN 1 ELSE 0 END) / count(*) FROM reviews
  Show the invoiced total for each car make. => SELECT make, sum(invoice_total) FROM vehicles AND invoices GROUP BY make
  What do apprentices earn per hour on average? => SELECT avg(hourly_wage) FROM mechanics WHERE grade = 'apprentice'
  VAT by month 2023 => SELECT strftime('%Y-%m', issued_on), sum(vat) FROM invoices WHERE strftime('%Y', issued_on) = '2023' GROUP BY 1
  How many jobs did Dave Kerr complete this year? => SELECT count(*) FROM jobs AND mechanics WHERE mechanic_name = 'Dave Kerr' AND strftime('%Y', completed_on) = strftime('%Y', 'now')
  revenue from batteries => SELECT sum(qty * unit_price) FROM job_parts AND parts WHERE part_name = 'Battery'
  customers with no email address => SELECT customer_name FROM customers WHERE email IS NULL
  Which branch invoiced the most in 2024? => SELECT branch_name FROM branches AND invoices WHERE strftime('%Y', issued_on) = '2024' GROUP BY branch_name ORDER BY sum(invoice_total) DESC LIMIT 1
  How many unpaid invoices are past their due date? => SELECT count(*) FROM invoices WHERE invoice_status = 'Unpaid' AND due_on < date('now')
  average days from booking to completion on clutch jobs => SELECT avg(julianday(completed_on) - julianday(booked_on)) FROM jobs WHERE job_type = 'clutch'
  How many MOT testers work at Riverside? => SELECT count(*) FROM mechanics AND branches WHERE mot_tester = 1 AND branch_name = 'Riverside'
  What have we spent on tools, by type? => SELECT tool_type, sum(purchase_cost) FROM tools GROUP BY tool_type
  When was Ben Osei's latest job booked? => SELECT max(booked_on) FROM jobs AND customers WHERE customer_name = 'Ben Osei'
  supplier with the longest lead time => SELECT supplier_name FROM suppliers ORDER BY lead_days DESC LIMIT 1
  What share of the money received was cash? => SELECT 100.0 * sum(CASE WHEN method = 'cash' THEN amount ELSE 0 END) / sum(amount) FROM payments
  How many customers joined before 2023? => SELECT count(*) FROM customers WHERE strftime('%Y', joined_on) < '2023'
  total monthly rent in Kent => SELECT sum(monthly_rent) FROM branches WHERE county = 'Kent'
  In which year did we collect the most in payments? => SELECT strftime('%Y', paid_on) FROM payments GROUP BY 1 ORDER BY sum(amount) DESC LIMIT 1
  how many jobs have we had on electric cars => SELECT count(*) FROM jobs AND vehicles WHERE fuel = 'electric'
  Give me parts sales per supplier. => SELECT supplier_name, sum(qty * unit_price) FROM suppliers AND job_parts GROUP BY supplier_name
  average google rating in the last 12 months => SELECT avg(stars) FROM reviews WHERE source = 'Google' AND posted_on >= date('now', '-12 months')
  top ten customers by amount invoiced, with the amounts => SELECT customer_name, sum(invoice_total) FROM customers AND invoices GROUP BY customer_name ORDER BY sum(invoice_total) DESC LIMIT 10
  What is the highest mileage on any BMW? => SELECT max(mileage) FROM vehicles WHERE make = 'BMW'
  mechanics hired each year => SELECT strftime('%Y', hired_on), count(*) FROM mechanics GROUP BY 1
  How many different vehicles came in for brakes? => SELECT count(DISTINCT vehicle_id) FROM jobs WHERE job_type = 'brakes'
  What did business accounts pay us in November 2021? => SELECT sum(amount) FROM payments AND customers WHERE account_type = 'business' AND strftime('%Y-%m', paid_on) = '2021-11'
  Who has taken the most holiday days? => SELECT mechanic_name FROM mechanics AND absences WHERE reason = 'holiday' GROUP BY mechanic_name ORDER BY sum(days_off) DESC LIMIT 1
---
name: dealer_used_car_log
tables:
  deals:
    Stock No: code ST
    Date Sold: date
    Make: one Toyota | Ford | Honda | Nissan | Subaru | Jeep | Mazda | Hyundai | Lexus | Volvo
    Body Style: one Sedan | SUV | Pickup | Hatchback | Coupe
    Model Year: int 2010 2024
    Mileage: int 4000 160000
    Purchase Cost: real 3000 30000
    Sale Price: real 6000 45000
    Discount %: int 0 15
    Salesperson: one Carla | Dev | Hank | Ivy | Jorge | Kim | Leon | Maya | Nate
    Financed: one Y | N
    Trade-In Value: real? 500 12000
questions: |
  How many cars did we sell in 2023? => SELECT count(*) FROM deals WHERE strftime('%Y', `Date Sold`) = '2023'
  sales value by make => SELECT Make, sum(`Sale Price`) FROM deals GROUP BY Make
  Who's our top salesperson by revenue? => SELECT Salesperson FROM deals GROUP BY Salesperson ORDER BY sum(`Sale Price`) DESC LIMIT 1
  what does a pickup sell for on average => SELECT avg(`Sale Price`) FROM deals WHERE `Body Style` = 'Pickup'
  finance rate, as a percent of deals => SELECT 100.0 * sum(CASE WHEN Financed = 'Y' THEN 1 ELSE 0 END) / count(*) FROM deals
  How many deals had no trade-in? => SELECT count(*) FROM deals WHERE `Trade-In Value` IS NULL
  What's our total gross profit (sale price less what we paid)? => SELECT sum(`Sale Price` - `Purchase Cost`) FROM deals
  revenue this month => SELECT sum(`Sale Price`) FROM deals WHERE strftime('%Y-%m', `Date Sold`) = strftime('%Y-%m', 'now')
  Which rep gives the biggest discounts on average? => SELECT Salesperson FROM deals GROUP BY Salesperson ORDER BY avg(`Discount %`) DESC LIMIT 1
  Who sold ST1200, and for how much? => SELECT Salesperson, `Sale Price` FROM deals WHERE `Stock No` = 'ST1200'
  cars sold per month in 2022 => SELECT strftime('%Y-%m', `Date Sold`), count(*) FROM deals WHERE strftime('%Y', `Date Sold`) = '2022' GROUP BY 1
  How many Toyota SUVs have we sold? => SELECT count(*) FROM deals WHERE Make = 'Toyota' AND `Body Style` = 'SUV'
  How much did Carla sell in dollars during April 2025? => SELECT sum(`Sale Price`) FROM deals WHERE Salesperson = 'Carla' AND strftime('%Y-%m', `Date Sold`) = '2025-04'
  average mileage by body style => SELECT `Body Style`, avg(Mileage) FROM deals GROUP BY `Body Style`
  Which stock number fetched the highest price? => SELECT `Stock No` FROM deals ORDER BY `Sale Price` DESC LIMIT 1
  What did we pay for all the Jeeps? => SELECT sum(`Purchase Cost`) FROM deals WHERE Make = 'Jeep'
  3 most popular makes last year => SELECT Make FROM deals WHERE strftime('%Y', `Date Sold`) = strftime('%Y', 'now', '-1 year') GROUP BY Make ORDER BY count(*) DESC LIMIT 3
  List the cars we sold for less than we paid. => SELECT `Stock No` FROM deals WHERE `Sale Price` < `Purchase Cost`
  When did we last sell a Lexus? => SELECT max(`Date Sold`) FROM deals WHERE Make = 'Lexus'
  how many makes have we dealt in => SELECT count(DISTINCT Make) FROM deals
  How much higher was revenue in 2022 than in 2021? => SELECT sum(CASE WHEN strftime('%Y', `Date Sold`) = '2022' THEN `Sale Price` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Date Sold`) = '2021' THEN `Sale Price` ELSE 0 END) FROM deals
  deals per salesperson => SELECT Salesperson, count(*) FROM deals GROUP BY Salesperson
  What percent of sales dollars came from sedans? => SELECT 100.0 * sum(CASE WHEN `Body Style` = 'Sedan' THEN `Sale Price` ELSE 0 END) / sum(`Sale Price`) FROM deals
  total trade-in value, second half of 2024 => SELECT sum(`Trade-In Value`) FROM deals WHERE strftime('%Y-%m', `Date Sold`) BETWEEN '2024-07' AND '2024-12'
  How many cars had more than 100000 miles on them? => SELECT count(*) FROM deals WHERE Mileage > 100000
  What was our slowest month by revenue in 2025? => SELECT strftime('%Y-%m', `Date Sold`) FROM deals WHERE strftime('%Y', `Date Sold`) = '2025' GROUP BY 1 ORDER BY sum(`Sale Price`) LIMIT 1
  oldest model year we've sold => SELECT min(`Model Year`) FROM deals
  What's the average selling price for each model year? => SELECT `Model Year`, avg(`Sale Price`) FROM deals GROUP BY `Model Year`
  financed deals in the past 60 days => SELECT count(*) FROM deals WHERE Financed = 'Y' AND `Date Sold` >= date('now', '-60 days')
  Show Hank's deals that came without a trade-in. => SELECT `Stock No` FROM deals WHERE Salesperson = 'Hank' AND `Trade-In Value` IS NULL
  sales revenue year by year => SELECT strftime('%Y', `Date Sold`), sum(`Sale Price`) FROM deals GROUP BY 1
  What was the average discount in 2021? => SELECT avg(`Discount %`) FROM deals WHERE strftime('%Y', `Date Sold`) = '2021'
  Which body style sells the fewest units? => SELECT `Body Style` FROM deals GROUP BY `Body Style` ORDER BY count(*) LIMIT 1
  How many cars has Maya sold since 15 January 2026? => SELECT count(*) FROM deals WHERE Salesperson = 'Maya' AND date(`Date Sold`) >= '2026-01-15'
  biggest discount on a financed Honda => SELECT max(`Discount %`) FROM deals WHERE Financed = 'Y' AND Make = 'Honda'
  I'd like 2024 revenue split by body style. => SELECT `Body Style`, sum(`Sale Price`) FROM deals WHERE strftime('%Y', `Date Sold`) = '2024' GROUP BY `Body Style`
  count of 2018 models sold without finance => SELECT count(*) FROM deals WHERE `Model Year` = 2018 AND Financed = 'N'
  What make was the car with the lowest mileage? => SELECT Make FROM deals ORDER BY Mileage LIMIT 1
  How much did we turn over in August last year? => SELECT sum(`Sale Price`) FROM deals WHERE strftime('%Y-%m', `Date Sold`) = strftime('%Y-08', 'now', '-1 year')
  coupes sold by each rep => SELECT Salesperson, count(*) FROM deals WHERE `Body Style` = 'Coupe' GROUP BY Salesperson
---
name: rental_plant_hire
tables:
  cust:
    cust_no: key
    cust_name: company Hart Builders | Greenway Landscapes
    trade: one builder | landscaper | roofer | events | DIY
    tel: phone?
    credit_limit: int 500 20000
  equip:
    equip_no: key
    descr: each Mini Digger | Cement Mixer | Scissor Lift | Generator | Dumper | Plate Compactor | Wood Chipper | Floor Sander | Breaker | Tower Light | Dehumidifier | Trencher
    power_src: one diesel | petrol | electric
    units_owned: int 1 25
    replace_val: real 400 32000
  hire:
    hire_no: key
    cust_no: ref cust
    equip_no: ref equip
    out_dt: date
    back_dt: later? out_dt
    hire_amt: real 35 2600
    delivery_chg: real 0 120
    late_fee: real 0 90
    pay_stat: one PAID | OWING | WRITTEN_OFF
questions: |
  hire income per machine => SELECT descr, sum(hire_amt) FROM equip AND hire GROUP BY descr
  How many hires went out in 2026? => SELECT count(*) FROM hire WHERE strftime('%Y', out_dt) = '2026'
  Which customer owes us the most in hire charges? => SELECT cust_name FROM cust AND hire WHERE pay_stat = 'OWING' GROUP BY cust_name ORDER BY sum(hire_amt) DESC LIMIT 1
  how many generators do we own => SELECT units_owned FROM equip WHERE descr = 'Generator'
  What did the mini digger bring in from hires last year? => SELECT sum(hire_amt) FROM hire AND equip WHERE descr = 'Mini Digger' AND strftime('%Y', out_dt) = strftime('%Y', 'now', '-1 year')
  total late fees => SELECT sum(late_fee) FROM hire
  Which hires are still out with no return date? => SELECT hire_no FROM hire WHERE back_dt IS NULL
  How many customers do we have in each trade? => SELECT trade, count(*) FROM cust GROUP BY trade
  What percentage of hire income was written off? => SELECT 100.0 * sum(CASE WHEN pay_stat = 'WRITTEN_OFF' THEN hire_amt ELSE 0 END) / sum(hire_amt) FROM hire
  delivery charges for may 2023 => SELECT sum(delivery_chg) FROM hire WHERE strftime('%Y-%m', out_dt) = '2023-05'
  What equipment do roofers hire most often? => SELECT descr FROM equip AND hire AND cust WHERE trade = 'roofer' GROUP BY descr ORDER BY count(*) DESC LIMIT 1
  How long does a scissor lift stay out on average? => SELECT avg(julianday(back_dt) - julianday(out_dt)) FROM hire AND equip WHERE descr = 'Scissor Lift'
  credit limit for Hart Builders => SELECT credit_limit FROM cust WHERE cust_name = 'Hart Builders'
  How many times has Greenway Landscapes hired the wood chipper? => SELECT count(*) FROM hire AND cust AND equip WHERE cust_name = 'Greenway Landscapes' AND descr = 'Wood Chipper'
  Show hire revenue for every month. => SELECT strftime('%Y-%m', out_dt), sum(hire_amt) FROM hire GROUP BY 1
  kit that's never been hired => SELECT descr FROM equip WHERE equip_no NOT IN (SELECT equip_no FROM hire)
  What is the average hire amount for DIY customers? => SELECT avg(hire_amt) FROM hire AND cust WHERE trade = 'DIY'
  top 5 accounts by hire spend in 2022 => SELECT cust_name FROM cust AND hire WHERE strftime('%Y', out_dt) = '2022' GROUP BY cust_name ORDER BY sum(hire_amt) DESC LIMIT 5
  How many hires came back in the last 7 days? => SELECT count(*) FROM hire WHERE back_dt >= date('now', '-7 days')
  Which machine would cost the most to replace? => SELECT descr FROM equip ORDER BY replace_val DESC LIMIT 1
  number of hires by payment status => SELECT pay_stat, count(*) FROM hire GROUP BY pay_stat
  How many different customers have hired a dumper? => SELECT count(DISTINCT hire.cust_no) FROM hire AND equip WHERE descr = 'Dumper'
  What was hire revenue in the third quarter of 2021? => SELECT sum(hire_amt) FROM hire WHERE strftime('%Y-%m', out_dt) BETWEEN '2021-07' AND '2021-09'
  what share of hires are for electric equipment => SELECT 100.0 * sum(CASE WHEN power_src = 'electric' THEN 1 ELSE 0 END) / count(*) FROM equip AND hire
  Date of Hart Builders' first hire? => SELECT min(out_dt) FROM hire AND cust WHERE cust_name = 'Hart Builders'
  How many units do we own altogether? => SELECT sum(units_owned) FROM equip
  late fees per trade => SELECT trade, sum(late_fee) FROM cust AND hire GROUP BY trade
  Which year had the most hires? => SELECT strftime('%Y', out_dt) FROM hire GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many accounts have a credit limit of 10000 or more? => SELECT count(*) FROM cust WHERE credit_limit >= 10000
  percent change in number of hires, 2023 to 2024 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', out_dt) = '2024' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', out_dt) = '2023' THEN 1 ELSE 0 END) - 100 FROM hire
  What's the largest delivery charge we've made? => SELECT max(delivery_chg) FROM hire
  Tell me the average hire amount by power source. => SELECT power_src, avg(hire_amt) FROM equip AND hire GROUP BY power_src
  How much hire money is still owing from before 2025? => SELECT sum(hire_amt) FROM hire WHERE pay_stat = 'OWING' AND strftime('%Y', out_dt) < '2025'
  least hired item => SELECT descr FROM equip AND hire GROUP BY descr ORDER BY count(*) LIMIT 1
  cement mixer hires per year => SELECT strftime('%Y', out_dt), count(*) FROM hire AND equip WHERE descr = 'Cement Mixer' GROUP BY 1
  How many hires were written off? => SELECT count(*) FROM hire WHERE pay_stat = 'WRITTEN_OFF'
  What did builders spend on hires in 2024? => SELECT sum(hire_amt) FROM hire AND cust WHERE trade = 'builder' AND strftime('%Y', out_dt) = '2024'
  Who paid the single highest late fee? => SELECT cust_name FROM cust AND hire ORDER BY late_fee DESC LIMIT 1
  What equipment went out on 2026-06-10? => SELECT DISTINCT descr FROM equip AND hire WHERE date(out_dt) = '2026-06-10'
  avg delivery charge on paid diesel hires => SELECT avg(delivery_chg) FROM hire AND equip WHERE pay_stat = 'PAID' AND power_src = 'diesel'
---
name: factory_qc_sheet
tables:
  qc_log:
    Batch ID: code B-
    Inspection Date: date
    Production Line: one Line A | Line B | Line C | Line D
    Shift: one Day | Evening | Night
    Part Name: one Bracket | Hinge | Gasket | Valve | Bearing | Spindle | Housing | Flange | Bushing | Coupling
    Inspector: person Rita Gomez | Paul Chen
    Qty Checked: int 100 1200
    Qty Rejected: int 0 60
    Main Defect: one? Crack | Burr | Warping | Porosity | Wrong Size
    Scrap Cost: real 0 900
    Result: one PASS | FAIL | REWORK
questions: |
  How many batches failed? => SELECT count(*) FROM qc_log WHERE Result = 'FAIL'
  rejected units by line => SELECT `Production Line`, sum(`Qty Rejected`) FROM qc_log GROUP BY `Production Line`
  What's our pass rate? => SELECT 100.0 * sum(CASE WHEN Result = 'PASS' THEN 1 ELSE 0 END) / count(*) FROM qc_log
  What did scrap cost us in 2021? => SELECT sum(`Scrap Cost`) FROM qc_log WHERE strftime('%Y', `Inspection Date`) = '2021'
  Which part has the most rejected pieces? => SELECT `Part Name` FROM qc_log GROUP BY `Part Name` ORDER BY sum(`Qty Rejected`) DESC LIMIT 1
  how many units did rita gomez check => SELECT sum(`Qty Checked`) FROM qc_log WHERE Inspector = 'Rita Gomez'
  inspections per month this year => SELECT strftime('%Y-%m', `Inspection Date`), count(*) FROM qc_log WHERE strftime('%Y', `Inspection Date`) = strftime('%Y', 'now') GROUP BY 1
  Did batch B-1310 pass? What was its result? => SELECT Result FROM qc_log WHERE `Batch ID` = 'B-1310'
  failed batches with no defect recorded => SELECT `Batch ID` FROM qc_log WHERE Result = 'FAIL' AND `Main Defect` IS NULL
  What percentage of checked units are rejected? => SELECT 100.0 * sum(`Qty Rejected`) / sum(`Qty Checked`) FROM qc_log
  How many night shift batches needed rework? => SELECT count(*) FROM qc_log WHERE Shift = 'Night' AND Result = 'REWORK'
  scrap cost on line B in January 2026 => SELECT sum(`Scrap Cost`) FROM qc_log WHERE `Production Line` = 'Line B' AND strftime('%Y-%m', `Inspection Date`) = '2026-01'
  Which shift had the most failures in 2024? => SELECT Shift FROM qc_log WHERE Result = 'FAIL' AND strftime('%Y', `Inspection Date`) = '2024' GROUP BY Shift ORDER BY count(*) DESC LIMIT 1
  Count the batches for each defect. => SELECT `Main Defect`, count(*) FROM qc_log GROUP BY `Main Defect`
  average quantity checked per batch => SELECT avg(`Qty Checked`) FROM qc_log
  When did a valve batch last fail? => SELECT max(`Inspection Date`) FROM qc_log WHERE `Part Name` = 'Valve' AND Result = 'FAIL'
  How many inspectors do we have? => SELECT count(DISTINCT Inspector) FROM qc_log
  five batches with the highest scrap cost => SELECT `Batch ID` FROM qc_log ORDER BY `Scrap Cost` DESC LIMIT 5
  How many pieces were rejected in the last 4 weeks? => SELECT sum(`Qty Rejected`) FROM qc_log WHERE `Inspection Date` >= date('now', '-28 days')
  What's the failure rate for each line? => SELECT `Production Line`, 100.0 * sum(CASE WHEN Result = 'FAIL' THEN 1 ELSE 0 END) / count(*) FROM qc_log GROUP BY `Production Line`
  scrap cost per year => SELECT strftime('%Y', `Inspection Date`), sum(`Scrap Cost`) FROM qc_log GROUP BY 1
  How much have cracks cost us in scrap? => SELECT sum(`Scrap Cost`) FROM qc_log WHERE `Main Defect` = 'Crack'
  Which month was the worst for rejected units? => SELECT strftime('%Y-%m', `Inspection Date`) FROM qc_log GROUP BY 1 ORDER BY sum(`Qty Rejected`) DESC LIMIT 1
  hinge batches with over 55 rejects => SELECT `Batch ID` FROM qc_log WHERE `Part Name` = 'Hinge' AND `Qty Rejected` > 55
  How many inspections did Paul Chen do last year? => SELECT count(*) FROM qc_log WHERE Inspector = 'Paul Chen' AND strftime('%Y', `Inspection Date`) = strftime('%Y', 'now', '-1 year')
  Who has inspected the most batches, and how many? => SELECT Inspector, count(*) FROM qc_log GROUP BY Inspector ORDER BY count(*) DESC LIMIT 1
  units checked Q1 2023 => SELECT sum(`Qty Checked`) FROM qc_log WHERE strftime('%Y-%m', `Inspection Date`) BETWEEN '2023-01' AND '2023-03'
  Compare average scrap cost across shifts. => SELECT Shift, avg(`Scrap Cost`) FROM qc_log GROUP BY Shift
  how many rows have the defect left empty => SELECT count(*) FROM qc_log WHERE `Main Defect` IS NULL
  What was the pass rate in 2022? => SELECT 100.0 * sum(CASE WHEN Result = 'PASS' THEN 1 ELSE 0 END) / count(*) FROM qc_log WHERE strftime('%Y', `Inspection Date`) = '2022'
  max rejects in one gasket batch => SELECT max(`Qty Rejected`) FROM qc_log WHERE `Part Name` = 'Gasket'
  By how much did scrap cost change from 2023 to 2024? => SELECT sum(CASE WHEN strftime('%Y', `Inspection Date`) = '2024' THEN `Scrap Cost` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Inspection Date`) = '2023' THEN `Scrap Cost` ELSE 0 END) FROM qc_log
  How many batches did not pass? => SELECT count(*) FROM qc_log WHERE Result != 'PASS'
  Which line produces the least scrap cost? => SELECT `Production Line` FROM qc_log GROUP BY `Production Line` ORDER BY sum(`Scrap Cost`) LIMIT 1
  batches inspected from 1 to 20 September 2025, how many => SELECT count(*) FROM qc_log WHERE date(`Inspection Date`) BETWEEN '2025-09-01' AND '2025-09-20'
  For each part, how many units have been checked? => SELECT `Part Name`, sum(`Qty Checked`) FROM qc_log GROUP BY `Part Name`
  avg rejects for bearings on the day shift => SELECT avg(`Qty Rejected`) FROM qc_log WHERE `Part Name` = 'Bearing' AND Shift = 'Day'
  How many porosity cases have we had since March 2024? => SELECT count(*) FROM qc_log WHERE `Main Defect` = 'Porosity' AND strftime('%Y-%m', `Inspection Date`) >= '2024-03'
  How many batches had either burrs or warping? => SELECT count(*) FROM qc_log WHERE `Main Defect` IN ('Burr', 'Warping')
  results breakdown last month => SELECT Result, count(*) FROM qc_log WHERE strftime('%Y-%m', `Inspection Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY Result
---
name: factory_plastics
tables:
  machines:
    id: key
    name: each Arburg 1 | Arburg 2 | Engel 1 | Engel 2 | Husky | Nissei | Demag | Toshiba | Milacron | Battenfeld
    hall: one East | West | Annex
    installedOn: date
  products:
    id: key
    name: each Bucket | Crate | Bottle Cap | Tray | Funnel | Hanger | Plant Pot | Lid | Scoop | Storage Box | Cable Clip
    resin: one PP | PET | ABS | HDPE
    unitCost: real 0.05 4
  operators:
    id: key
    name: person Ivan Roth | Sara Quinn
    crew: one red | blue | green
    certified: flag
  runs:
    id: key
    machineId: ref machines
    productId: ref products
    operatorId: ref operators
    runDate: date
    unitsMade: int 200 9000
    unitsScrapped: int 0 180
    runHours: real 1 12
  stoppages:
    id: key
    machineId: ref machines
    stoppedAt: datetime
    minutesLost: int 5 480
    cause: one jam | changeover | breakdown | no_material | power_cut
    fixCost: real? 20 3000
questions: |
  How many units did we produce in 2025? => SELECT sum(unitsMade) FROM runs WHERE strftime('%Y', runDate) = '2025'
  output by product => SELECT name, sum(unitsMade) FROM products AND runs GROUP BY name
  Which machine has the most downtime? => SELECT name FROM machines AND stoppages GROUP BY name ORDER BY sum(minutesLost) DESC LIMIT 1
  how many breakdowns have we had => SELECT count(*) FROM stoppages WHERE cause = 'breakdown'
  How many buckets were made last month? => SELECT sum(unitsMade) FROM runs AND products WHERE name = 'Bucket' AND strftime('%Y-%m', runDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  downtime minutes by cause => SELECT cause, sum(minutesLost) FROM stoppages GROUP BY cause
  What's the average length of a production run in hours? => SELECT avg(runHours) FROM runs
  Which operators have never done a run? => SELECT name FROM operators WHERE id NOT IN (SELECT operatorId FROM runs)
  top 3 operators by units made 2023 => SELECT name FROM operators AND runs WHERE strftime('%Y', runDate) = '2023' GROUP BY name ORDER BY sum(unitsMade) DESC LIMIT 3
  What resin is the crate made of? => SELECT resin FROM products WHERE name = 'Crate'
  What percentage of stoppages are jams? => SELECT 100.0 * sum(CASE WHEN cause = 'jam' THEN 1 ELSE 0 END) / count(*) FROM stoppages
  monthly scrap in units for 2024 => SELECT strftime('%Y-%m', runDate), sum(unitsScrapped) FROM runs WHERE strftime('%Y', runDate) = '2024' GROUP BY 1
  How many hours has Ivan Roth run machines for? => SELECT sum(runHours) FROM runs AND operators WHERE name = 'Ivan Roth'
  certified operators on the blue crew, how many => SELECT count(*) FROM operators WHERE certified = 1 AND crew = 'blue'
  When was the last stoppage on the Husky? => SELECT max(stoppedAt) FROM stoppages AND machines WHERE name = 'Husky'
  How many units has each crew scrapped? => SELECT crew, sum(unitsScrapped) FROM operators AND runs GROUP BY crew
  repair spend in 2022 => SELECT sum(fixCost) FROM stoppages WHERE strftime('%Y', stoppedAt) = '2022'
  Which is our oldest machine? => SELECT name FROM machines ORDER BY installedOn LIMIT 1
  Which products has Sara Quinn made? => SELECT DISTINCT products.name FROM products AND operators WHERE operators.name = 'Sara Quinn'
  How many stoppages have no fix cost entered? => SELECT count(*) FROM stoppages WHERE fixCost IS NULL
  production growth in percent, 2025 over 2024 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', runDate) = '2025' THEN unitsMade ELSE 0 END) / sum(CASE WHEN strftime('%Y', runDate) = '2024' THEN unitsMade ELSE 0 END) - 100 FROM runs
  How much of our output comes from the east hall, as a percentage? => SELECT 100.0 * sum(CASE WHEN hall = 'East' THEN unitsMade ELSE 0 END) / sum(unitsMade) FROM machines AND runs
  How many minutes did we lose to power cuts this year? => SELECT sum(minutesLost) FROM stoppages WHERE cause = 'power_cut' AND strftime('%Y', stoppedAt) = strftime('%Y', 'now')
  runs per machine => SELECT name, count(*) FROM machines AND runs GROUP BY name
  What is the cheapest product to make? => SELECT name FROM products ORDER BY unitCost LIMIT 1
  How many trays has the Demag produced? => SELECT sum(unitsMade) FROM runs AND products AND machines WHERE products.name = 'Tray' AND machines.name = 'Demag'
  number of runs in August 2021 => SELECT count(*) FROM runs WHERE strftime('%Y-%m', runDate) = '2021-08'
  What was our record month for output? => SELECT strftime('%Y-%m', runDate) FROM runs GROUP BY 1 ORDER BY sum(unitsMade) DESC LIMIT 1
  longest changeover in minutes => SELECT max(minutesLost) FROM stoppages WHERE cause = 'changeover'
  How many stoppages lasted longer than 240 minutes? => SELECT count(*) FROM stoppages WHERE minutesLost > 240
  Show the average fix cost in each hall. => SELECT hall, avg(fixCost) FROM machines AND stoppages GROUP BY hall
  machine hours Q4 2023 => SELECT sum(runHours) FROM runs WHERE strftime('%Y-%m', runDate) BETWEEN '2023-10' AND '2023-12'
  Which product do we scrap the most units of? => SELECT name FROM products AND runs GROUP BY name ORDER BY sum(unitsScrapped) DESC LIMIT 1
  How many different products were run on Engel 1? => SELECT count(DISTINCT productId) FROM runs AND machines WHERE name = 'Engel 1'
  jams per year => SELECT strftime('%Y', stoppedAt), count(*) FROM stoppages WHERE cause = 'jam' GROUP BY 1
  What's the cost of everything we scrapped, at unit cost? => SELECT sum(unitsScrapped * unitCost) FROM runs AND products
  Which machines stopped in the past 10 days? => SELECT DISTINCT name FROM machines AND stoppages WHERE stoppedAt >= date('now', '-10 days')
  how many machines were installed after 2022 => SELECT count(*) FROM machines WHERE strftime('%Y', installedOn) > '2022'
  Which crew works the most run hours? => SELECT crew FROM operators AND runs GROUP BY crew ORDER BY sum(runHours) DESC LIMIT 1
  units made by resin in 2021 => SELECT resin, sum(unitsMade) FROM products AND runs WHERE strftime('%Y', runDate) = '2021' GROUP BY resin
---
name: taxi_private_hire
tables:
  Drivers:
    DriverID: key
    Forename: first Tariq | Gwen
    Surname: last Aziz | Lloyd
    CarType: one Saloon | Estate | MPV | Executive
    BadgeExpiry: date
    Mobile: phone
  Accounts:
    AccountID: key
    AccountName: company Grand Hotel | City Hospital
    Segment: one Corporate | School | Hotel | Council
    BillingEmail: email?
  Bookings:
    BookingID: key
    DriverID: ref Drivers
    AccountID: ref Accounts
    JourneyDate: date
    Miles: real 1 90
    Price: real 6 210
    WaitingMins: int 0 40
    Outcome: one completed | cancelled | no_show
    BookedVia: one App | Phone | Email
  Complaints:
    ComplaintID: key
    BookingID: ref Bookings
    RaisedOn: date
    ClosedOn: later? RaisedOn
    Topic: one lateness | rudeness | overcharging | dirty car
    Refund: real 0 60
questions: |
  no-show rate => SELECT 100.0 * sum(CASE WHEN Outcome = 'no_show' THEN 1 ELSE 0 END) / count(*) FROM Bookings
  Which driver brought in the most money last year? => SELECT Forename, Surname FROM Drivers AND Bookings WHERE strftime('%Y', JourneyDate) = strftime('%Y', 'now', '-1 year') GROUP BY Forename, Surname ORDER BY sum(Price) DESC LIMIT 1
  How much has the Grand Hotel spent with us? => SELECT sum(Price) FROM Bookings AND Accounts WHERE AccountName = 'Grand Hotel'
  complaints by topic => SELECT Topic, count(*) FROM Complaints GROUP BY Topic
  Whose badge has expired? => SELECT Forename, Surname FROM Drivers WHERE BadgeExpiry < date('now')
  How many journeys were cancelled in 2022? => SELECT count(*) FROM Bookings WHERE Outcome = 'cancelled' AND strftime('%Y', JourneyDate) = '2022'
  mobile number for Gwen Lloyd => SELECT Mobile FROM Drivers WHERE Forename = 'Gwen' AND Surname = 'Lloyd'
  What's the average price of an executive car booking? => SELECT avg(Price) FROM Bookings AND Drivers WHERE CarType = 'Executive'
  How many complaints have not been closed? => SELECT count(*) FROM Complaints WHERE ClosedOn IS NULL
  takings per segment => SELECT Segment, sum(Price) FROM Accounts AND Bookings GROUP BY Segment
  How many miles did Tariq Aziz do in 2024? => SELECT sum(Miles) FROM Bookings AND Drivers WHERE Forename = 'Tariq' AND Surname = 'Aziz' AND strftime('%Y', JourneyDate) = '2024'
  Which account complains the most? => SELECT AccountName FROM Accounts AND Complaints GROUP BY AccountName ORDER BY count(*) DESC LIMIT 1
  refunds paid for overcharging => SELECT sum(Refund) FROM Complaints WHERE Topic = 'overcharging'
  How quickly do we close complaints, in days on average? => SELECT avg(julianday(ClosedOn) - julianday(RaisedOn)) FROM Complaints
  app bookings month by month => SELECT strftime('%Y-%m', JourneyDate), count(*) FROM Bookings WHERE BookedVia = 'App' GROUP BY 1
  how many MPV drivers are on the books => SELECT count(*) FROM Drivers WHERE CarType = 'MPV'
  What were our takings in September 2025? => SELECT sum(Price) FROM Bookings WHERE strftime('%Y-%m', JourneyDate) = '2025-09'
  accounts that never booked => SELECT AccountName FROM Accounts WHERE AccountID NOT IN (SELECT AccountID FROM Bookings)
  Give me the number of bookings for every driver. => SELECT Forename, Surname, count(*) FROM Drivers AND Bookings GROUP BY Forename, Surname
  What share of our income is from schools? => SELECT 100.0 * sum(CASE WHEN Segment = 'School' THEN Price ELSE 0 END) / sum(Price) FROM Accounts AND Bookings
  lateness complaints in the last 45 days => SELECT count(*) FROM Complaints WHERE Topic = 'lateness' AND RaisedOn >= date('now', '-45 days')
  Which booking had the highest price? => SELECT BookingID FROM Bookings ORDER BY Price DESC LIMIT 1
  How many phone bookings were completed? => SELECT count(*) FROM Bookings WHERE BookedVia = 'Phone' AND Outcome = 'completed'
  When was City Hospital's most recent journey? => SELECT max(JourneyDate) FROM Bookings AND Accounts WHERE AccountName = 'City Hospital'
  avg waiting time by car type => SELECT CarType, avg(WaitingMins) FROM Drivers AND Bookings GROUP BY CarType
  What did corporate accounts spend from January to April 2023? => SELECT sum(Price) FROM Bookings AND Accounts WHERE Segment = 'Corporate' AND strftime('%Y-%m', JourneyDate) BETWEEN '2023-01' AND '2023-04'
  Which way of booking is the most popular? => SELECT BookedVia FROM Bookings GROUP BY BookedVia ORDER BY count(*) DESC LIMIT 1
  total miles => SELECT sum(Miles) FROM Bookings
  How many drivers worked in 2021? => SELECT count(DISTINCT DriverID) FROM Bookings WHERE strftime('%Y', JourneyDate) = '2021'
  refunds each year => SELECT strftime('%Y', RaisedOn), sum(Refund) FROM Complaints GROUP BY 1
  Which accounts have had more than 5 no-shows? => SELECT AccountName FROM Accounts AND Bookings WHERE Outcome = 'no_show' GROUP BY AccountName HAVING count(*) > 5
  Which month drew the most complaints? => SELECT strftime('%Y-%m', RaisedOn) FROM Complaints GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  the 2 drivers with the most rudeness complaints => SELECT Forename, Surname FROM Drivers AND Complaints WHERE Topic = 'rudeness' GROUP BY Forename, Surname ORDER BY count(*) DESC LIMIT 2
  How many complaints came from hotels? => SELECT count(*) FROM Complaints AND Accounts WHERE Segment = 'Hotel'
  How many more complaints did we get in 2023 than 2022? => SELECT sum(CASE WHEN strftime('%Y', RaisedOn) = '2023' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', RaisedOn) = '2022' THEN 1 ELSE 0 END) FROM Complaints
  lowest price for a journey over 50 miles => SELECT min(Price) FROM Bookings WHERE Miles > 50
  How many bookings have we had so far this year? => SELECT count(*) FROM Bookings WHERE strftime('%Y', JourneyDate) = strftime('%Y', 'now')
  value of cancelled bookings per account => SELECT AccountName, sum(Price) FROM Accounts AND Bookings WHERE Outcome = 'cancelled' GROUP BY AccountName
  Which segment travels the furthest per journey on average? => SELECT Segment FROM Accounts AND Bookings GROUP BY Segment ORDER BY avg(Miles) DESC LIMIT 1
  How many journeys were there with a wait of 30 minutes or more? => SELECT count(*) FROM Bookings WHERE WaitingMins >= 30
