# Model-written. designs.py describes the format.
name: pharmacy_stock_sheet
tables:
  inventory:
    Batch No: code B-
    Drug Name: one Amoxicillin | Ibuprofen | Paracetamol | Metformin | Omeprazole | Cetirizine | Insulin | Warfarin | Aspirin | Salbutamol | Sertraline
    Form: one Tablet | Capsule | Syrup | Injection | Cream
    Supplier: one Medline | Phoenix | Alliance | Sigma
    Qty: int 0 500
    Reorder Level: int 10 60
    Unit Cost: real 0.5 40
    Received Date: date
    Expiry Date: later Received Date
    Controlled: one Yes | No
    Shelf: one? A | B | C | Fridge
questions: |
  What is our stock worth? => SELECT sum(Qty * `Unit Cost`) FROM inventory
  batches below reorder level => SELECT `Batch No` FROM inventory WHERE Qty < `Reorder Level`
  How many batches have expired? => SELECT count(*) FROM inventory WHERE `Expiry Date` < date('now')
  How many units of ibuprofen do we have? => SELECT sum(Qty) FROM inventory WHERE `Drug Name` = 'Ibuprofen'
  stock value by supplier => SELECT Supplier, sum(Qty * `Unit Cost`) FROM inventory GROUP BY Supplier
  Which medicine do we hold the most units of? => SELECT `Drug Name` FROM inventory GROUP BY `Drug Name` ORDER BY sum(Qty) DESC LIMIT 1
  How many batches came in during 2022? => SELECT count(*) FROM inventory WHERE strftime('%Y', `Received Date`) = '2022'
  Which batches expire in July 2026? => SELECT `Batch No` FROM inventory WHERE strftime('%Y-%m', `Expiry Date`) = '2026-07'
  average unit cost of syrups => SELECT avg(`Unit Cost`) FROM inventory WHERE Form = 'Syrup'
  What percentage of batches are controlled drugs? => SELECT 100.0 * sum(CASE WHEN Controlled = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM inventory
  How many batches have no shelf assigned? => SELECT count(*) FROM inventory WHERE Shelf IS NULL
  units received per month last year => SELECT strftime('%Y-%m', `Received Date`), sum(Qty) FROM inventory WHERE strftime('%Y', `Received Date`) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Who supplies our insulin? => SELECT DISTINCT Supplier FROM inventory WHERE `Drug Name` = 'Insulin'
  how many different medicines => SELECT count(DISTINCT `Drug Name`) FROM inventory
  When did we last get a delivery from Phoenix? => SELECT max(`Received Date`) FROM inventory WHERE Supplier = 'Phoenix'
  Which vendor is cheapest on average per unit? => SELECT Supplier FROM inventory GROUP BY Supplier ORDER BY avg(`Unit Cost`) LIMIT 1
  quantity by form => SELECT Form, sum(Qty) FROM inventory GROUP BY Form
  What is the value of the stock we received from Sigma in 2024? => SELECT sum(Qty * `Unit Cost`) FROM inventory WHERE Supplier = 'Sigma' AND strftime('%Y', `Received Date`) = '2024'
  How many batches are kept in the fridge? => SELECT count(*) FROM inventory WHERE Shelf = 'Fridge'
  average days from receipt to expiry => SELECT avg(julianday(`Expiry Date`) - julianday(`Received Date`)) FROM inventory
  Which batch has the highest unit cost? => SELECT `Batch No` FROM inventory ORDER BY `Unit Cost` DESC LIMIT 1
  What share of all units came from Medline? => SELECT 100.0 * sum(CASE WHEN Supplier = 'Medline' THEN Qty ELSE 0 END) / sum(Qty) FROM inventory
  When does batch B-1200 expire? => SELECT `Expiry Date` FROM inventory WHERE `Batch No` = 'B-1200'
  top 5 drugs by stock value => SELECT `Drug Name` FROM inventory GROUP BY `Drug Name` ORDER BY sum(Qty * `Unit Cost`) DESC LIMIT 5
  How many units arrived in the last 7 days? => SELECT sum(Qty) FROM inventory WHERE `Received Date` >= date('now', '-7 days')
  Count the batches on each shelf. => SELECT Shelf, count(*) FROM inventory GROUP BY Shelf
  What's the most we've paid per unit for warfarin tablets? => SELECT max(`Unit Cost`) FROM inventory WHERE `Drug Name` = 'Warfarin' AND Form = 'Tablet'
  batches received by year => SELECT strftime('%Y', `Received Date`), count(*) FROM inventory GROUP BY 1
  How many batches are out of stock? => SELECT count(*) FROM inventory WHERE Qty = 0
  Which supplier delivered the most batches in 2021? => SELECT Supplier FROM inventory WHERE strftime('%Y', `Received Date`) = '2021' GROUP BY Supplier ORDER BY count(*) DESC LIMIT 1
  controlled batches with the shelf left empty => SELECT `Batch No` FROM inventory WHERE Controlled = 'Yes' AND Shelf IS NULL
  How many units expired in the second half of 2023? => SELECT sum(Qty) FROM inventory WHERE strftime('%Y-%m', `Expiry Date`) BETWEEN '2023-07' AND '2023-12'
  total units => SELECT sum(Qty) FROM inventory
  What is the average unit cost of each drug? => SELECT `Drug Name`, avg(`Unit Cost`) FROM inventory GROUP BY `Drug Name`
  Which drugs were delivered on 2026-06-10? => SELECT DISTINCT `Drug Name` FROM inventory WHERE date(`Received Date`) = '2026-06-10'
  How many batches of cream are from Alliance? => SELECT count(*) FROM inventory WHERE Form = 'Cream' AND Supplier = 'Alliance'
  In which month did we receive the most units? => SELECT strftime('%Y-%m', `Received Date`) FROM inventory GROUP BY 1 ORDER BY sum(Qty) DESC LIMIT 1
  3 largest batches by quantity => SELECT `Batch No` FROM inventory ORDER BY Qty DESC LIMIT 3
  How many aspirin batches were received before March 2025? => SELECT count(*) FROM inventory WHERE `Drug Name` = 'Aspirin' AND strftime('%Y-%m', `Received Date`) < '2025-03'
  number of expired batches per supplier => SELECT Supplier, count(*) FROM inventory WHERE `Expiry Date` < date('now') GROUP BY Supplier
---
name: estate_agent_completions
tables:
  pipeline:
    Property Ref: code P-
    Agent: one Fiona | Grant | Imran | Lucy | Theo
    Town: one Bath | Bristol | Frome | Wells | Yeovil | Taunton | Exeter | Swindon | Stroud | Salisbury
    Property Type: one Flat | Terraced | Detached | Bungalow | Cottage
    Bedrooms: int 1 6
    Listed On: date
    Sold On: later? Listed On
    Asking Price: int 120000 900000
    Sale Price: int 110000 880000
    Commission: real 1500 14000
    Viewings: int 0 30
    Buyer Type: one? First-time | Investor | Mover
questions: |
  commission by agent => SELECT Agent, sum(Commission) FROM pipeline GROUP BY Agent
  How many properties did we sell in 2024? => SELECT count(*) FROM pipeline WHERE strftime('%Y', `Sold On`) = '2024'
  What does a bungalow sell for on average? => SELECT avg(`Sale Price`) FROM pipeline WHERE `Property Type` = 'Bungalow'
  average days on the market => SELECT avg(julianday(`Sold On`) - julianday(`Listed On`)) FROM pipeline
  Which town has the highest average asking price? => SELECT Town FROM pipeline GROUP BY Town ORDER BY avg(`Asking Price`) DESC LIMIT 1
  How many homes have no sold date yet? => SELECT count(*) FROM pipeline WHERE `Sold On` IS NULL
  new listings per month in 2025 => SELECT strftime('%Y-%m', `Listed On`), count(*) FROM pipeline WHERE strftime('%Y', `Listed On`) = '2025' GROUP BY 1
  How many went for more than the asking price? => SELECT count(*) FROM pipeline WHERE `Sale Price` > `Asking Price`
  What percentage of our properties are flats? => SELECT 100.0 * sum(CASE WHEN `Property Type` = 'Flat' THEN 1 ELSE 0 END) / count(*) FROM pipeline
  Who is handling P-1077? => SELECT Agent FROM pipeline WHERE `Property Ref` = 'P-1077'
  How much commission did Lucy make on homes sold last year? => SELECT sum(Commission) FROM pipeline WHERE Agent = 'Lucy' AND strftime('%Y', `Sold On`) = strftime('%Y', 'now', '-1 year')
  highest sale price in Bath => SELECT max(`Sale Price`) FROM pipeline WHERE Town = 'Bath'
  Which property had the most viewings? => SELECT `Property Ref` FROM pipeline ORDER BY Viewings DESC LIMIT 1
  average sale price by number of bedrooms => SELECT Bedrooms, avg(`Sale Price`) FROM pipeline GROUP BY Bedrooms
  How many 3 bed properties do we have in Exeter? => SELECT count(*) FROM pipeline WHERE Bedrooms = 3 AND Town = 'Exeter'
  Who sold the most properties in 2022? => SELECT Agent FROM pipeline WHERE strftime('%Y', `Sold On`) = '2022' GROUP BY Agent ORDER BY count(*) DESC LIMIT 1
  total value of sales in Q2 2023 => SELECT sum(`Sale Price`) FROM pipeline WHERE strftime('%Y-%m', `Sold On`) BETWEEN '2023-04' AND '2023-06'
  How much commission have we earned overall? => SELECT sum(Commission) FROM pipeline
  List the cottages with an asking price under 200000. => SELECT `Property Ref` FROM pipeline WHERE `Property Type` = 'Cottage' AND `Asking Price` < 200000
  What share of the commission is down to Grant? => SELECT 100.0 * sum(CASE WHEN Agent = 'Grant' THEN Commission ELSE 0 END) / sum(Commission) FROM pipeline
  properties per town => SELECT Town, count(*) FROM pipeline GROUP BY Town
  What did we list in the past 10 days? => SELECT `Property Ref` FROM pipeline WHERE `Listed On` >= date('now', '-10 days')
  When was Theo's most recent sale? => SELECT max(`Sold On`) FROM pipeline WHERE Agent = 'Theo'
  listings that never had a viewing => SELECT `Property Ref` FROM pipeline WHERE Viewings = 0
  How many towns do we cover? => SELECT count(DISTINCT Town) FROM pipeline
  What was the percent change in the number of listings between 2023 and 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Listed On`) = '2024' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Listed On`) = '2023' THEN 1 ELSE 0 END) - 100 FROM pipeline
  top 4 towns by commission => SELECT Town FROM pipeline GROUP BY Town ORDER BY sum(Commission) DESC LIMIT 4
  How many viewings has Imran done in total? => SELECT sum(Viewings) FROM pipeline WHERE Agent = 'Imran'
  What was the average asking price of homes listed in 2021? => SELECT avg(`Asking Price`) FROM pipeline WHERE strftime('%Y', `Listed On`) = '2021'
  How many viewings does each type of property get on average? => SELECT `Property Type`, avg(Viewings) FROM pipeline GROUP BY `Property Type`
  sales to investors since 2025, count => SELECT count(*) FROM pipeline WHERE `Buyer Type` = 'Investor' AND strftime('%Y', `Sold On`) >= '2025'
  Which is the cheapest detached house by asking price? => SELECT `Property Ref` FROM pipeline WHERE `Property Type` = 'Detached' ORDER BY `Asking Price` LIMIT 1
  Show the average asking price by year listed. => SELECT strftime('%Y', `Listed On`), avg(`Asking Price`) FROM pipeline GROUP BY 1
  how many were bought by first time buyers => SELECT count(*) FROM pipeline WHERE `Buyer Type` = 'First-time'
  How many homes sold in April this year? => SELECT count(*) FROM pipeline WHERE strftime('%Y-%m', `Sold On`) = strftime('%Y-04', 'now')
  days to sell per agent, on average => SELECT Agent, avg(julianday(`Sold On`) - julianday(`Listed On`)) FROM pipeline GROUP BY Agent
  What do investors buy most often? => SELECT `Property Type` FROM pipeline WHERE `Buyer Type` = 'Investor' GROUP BY `Property Type` ORDER BY count(*) DESC LIMIT 1
  smallest commission => SELECT min(Commission) FROM pipeline
  Which month of 2026 had the most new listings? => SELECT strftime('%Y-%m', `Listed On`) FROM pipeline WHERE strftime('%Y', `Listed On`) = '2026' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  Split Fiona's commission by property type. => SELECT `Property Type`, sum(Commission) FROM pipeline WHERE Agent = 'Fiona' GROUP BY `Property Type`
---
name: cleaning_rota
tables:
  job_log:
    jobId: key
    cleanDate: date
    clientName: company Oakwood Dental | Bright Offices | Hotel Marina
    cleaner: one Rosa | Agnes | Tariq | Bea | Milo | Joy
    cleanType: one regular | deep | windows | carpet | end_of_tenancy
    hoursWorked: int 1 9
    amountBilled: real 40 520
    suppliesCost: real 2 45
    complaint: flag
    paidDate: later? cleanDate
questions: |
  How much have we billed in total? => SELECT sum(amountBilled) FROM job_log
  hours by cleaner last month => SELECT cleaner, sum(hoursWorked) FROM job_log WHERE strftime('%Y-%m', cleanDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY cleaner
  Who gets the most complaints? => SELECT cleaner FROM job_log WHERE complaint = 1 GROUP BY cleaner ORDER BY count(*) DESC LIMIT 1
  How many deep cleans did we do in 2021? => SELECT count(*) FROM job_log WHERE cleanType = 'deep' AND strftime('%Y', cleanDate) = '2021'
  how much is still unpaid => SELECT sum(amountBilled) FROM job_log WHERE paidDate IS NULL
  complaint rate => SELECT 100.0 * sum(CASE WHEN complaint = 1 THEN 1 ELSE 0 END) / count(*) FROM job_log
  How many days do clients take to pay us on average? => SELECT avg(julianday(paidDate) - julianday(cleanDate)) FROM job_log
  Who are our five biggest clients by revenue? => SELECT clientName FROM job_log GROUP BY clientName ORDER BY sum(amountBilled) DESC LIMIT 5
  income per type of clean => SELECT cleanType, sum(amountBilled) FROM job_log GROUP BY cleanType
  What did we spend on supplies in 2025? => SELECT sum(suppliesCost) FROM job_log WHERE strftime('%Y', cleanDate) = '2025'
  Which cleaners have been to Hotel Marina? => SELECT DISTINCT cleaner FROM job_log WHERE clientName = 'Hotel Marina'
  number of clients => SELECT count(DISTINCT clientName) FROM job_log
  How long does an end of tenancy clean usually take, on average? => SELECT avg(hoursWorked) FROM job_log WHERE cleanType = 'end_of_tenancy'
  revenue trend by month => SELECT strftime('%Y-%m', cleanDate), sum(amountBilled) FROM job_log GROUP BY 1
  When did we last clean for Oakwood Dental? => SELECT max(cleanDate) FROM job_log WHERE clientName = 'Oakwood Dental'
  How many carpet jobs has Tariq done? => SELECT count(*) FROM job_log WHERE cleanType = 'carpet' AND cleaner = 'Tariq'
  Which client owes us the most? => SELECT clientName FROM job_log WHERE paidDate IS NULL GROUP BY clientName ORDER BY sum(amountBilled) DESC LIMIT 1
  money paid to us in October 2024 => SELECT sum(amountBilled) FROM job_log WHERE strftime('%Y-%m', paidDate) = '2024-10'
  What part of our revenue, in percent, is window cleaning? => SELECT 100.0 * sum(CASE WHEN cleanType = 'windows' THEN amountBilled ELSE 0 END) / sum(amountBilled) FROM job_log
  How many jobs has each member of staff done? => SELECT cleaner, count(*) FROM job_log GROUP BY cleaner
  What's left of our billings after the cost of supplies? => SELECT sum(amountBilled - suppliesCost) FROM job_log
  complaints per year => SELECT strftime('%Y', cleanDate), count(*) FROM job_log WHERE complaint = 1 GROUP BY 1
  How many hours did Rosa put in between June and August 2022? => SELECT sum(hoursWorked) FROM job_log WHERE cleaner = 'Rosa' AND strftime('%Y-%m', cleanDate) BETWEEN '2022-06' AND '2022-08'
  clients who complained more than 5 times => SELECT clientName FROM job_log WHERE complaint = 1 GROUP BY clientName HAVING count(*) > 5
  Which job used the most expensive supplies? => SELECT jobId FROM job_log ORDER BY suppliesCost DESC LIMIT 1
  How many cleans have we done this year? => SELECT count(*) FROM job_log WHERE strftime('%Y', cleanDate) = strftime('%Y', 'now')
  largest bill for Bright Offices => SELECT max(amountBilled) FROM job_log WHERE clientName = 'Bright Offices'
  What is the difference in revenue between 2025 and 2024? => SELECT sum(CASE WHEN strftime('%Y', cleanDate) = '2025' THEN amountBilled ELSE 0 END) - sum(CASE WHEN strftime('%Y', cleanDate) = '2024' THEN amountBilled ELSE 0 END) FROM job_log
  How many jobs were shorter than 3 hours? => SELECT count(*) FROM job_log WHERE hoursWorked < 3
  Who was working on 16 June 2026? => SELECT DISTINCT cleaner FROM job_log WHERE date(cleanDate) = '2026-06-16'
  avg supplies cost per clean type => SELECT cleanType, avg(suppliesCost) FROM job_log GROUP BY cleanType
  Which cleaner worked the fewest hours in 2023? => SELECT cleaner FROM job_log WHERE strftime('%Y', cleanDate) = '2023' GROUP BY cleaner ORDER BY sum(hoursWorked) LIMIT 1
  Which of Milo's jobs have not been paid? => SELECT jobId FROM job_log WHERE cleaner = 'Milo' AND paidDate IS NULL
  What was our worst month for income in 2024? => SELECT strftime('%Y-%m', cleanDate) FROM job_log WHERE strftime('%Y', cleanDate) = '2024' GROUP BY 1 ORDER BY sum(amountBilled) LIMIT 1
  total hours => SELECT sum(hoursWorked) FROM job_log
  hi, can you show billings by client => SELECT clientName, sum(amountBilled) FROM job_log GROUP BY clientName
  How many customers has Agnes cleaned for? => SELECT count(DISTINCT clientName) FROM job_log WHERE cleaner = 'Agnes'
  takings over the last 3 months => SELECT sum(amountBilled) FROM job_log WHERE cleanDate >= date('now', '-3 months')
  Which kind of clean has the highest average bill, and what is it? => SELECT cleanType, avg(amountBilled) FROM job_log GROUP BY cleanType ORDER BY avg(amountBilled) DESC LIMIT 1
  What do we get on average for a regular clean by Joy? => SELECT avg(amountBilled) FROM job_log WHERE cleanType = 'regular' AND cleaner = 'Joy'
---
name: optician_shop
tables:
  patient:
    pat_no: key
    full_name: person Vera Stone | Ali Demir
    sex: one F | M
    dob: birth
    email: email?
    city: one Leeds | York | Hull | Bradford
  eye_test:
    test_id: key
    pat_no: ref patient
    test_dt: date
    optometrist: one Hughes | Kaur | Novak
    test_fee: real 20 60
    outcome: one no change | new prescription | referred
  frame:
    frame_id: key
    model: each Aviator | Wayfarer | Oxford | Milano | Sprint | Clubmaster | Nova | Retro | Slimline | Panto
    brand: one Ray-Ban | Oakley | Gucci | Own Label
    list_price: real 50 350
    stock_qty: int 0 40
  sale:
    sale_id: key
    pat_no: ref patient
    frame_id: ref frame
    order_dt: date
    collected_dt: later? order_dt
    lens_type: one single vision | varifocal | bifocal
    net_amt: real 80 700
    vat_amt: real 10 120
questions: |
  net sales by brand => SELECT brand, sum(net_amt) FROM frame AND sale GROUP BY brand
  How many eye tests did we do in 2022? => SELECT count(*) FROM eye_test WHERE strftime('%Y', test_dt) = '2022'
  Which frame do we sell most often? => SELECT model FROM frame AND sale GROUP BY model ORDER BY count(*) DESC LIMIT 1
  How many of our patients are women? => SELECT count(*) FROM patient WHERE sex = 'F'
  orders not collected yet, how many => SELECT count(*) FROM sale WHERE collected_dt IS NULL
  How much VAT did we charge in the first quarter of 2026? => SELECT sum(vat_amt) FROM sale WHERE strftime('%Y-%m', order_dt) BETWEEN '2026-01' AND '2026-03'
  referral rate => SELECT 100.0 * sum(CASE WHEN outcome = 'referred' THEN 1 ELSE 0 END) / count(*) FROM eye_test
  When was Vera Stone's last eye exam? => SELECT max(test_dt) FROM eye_test AND patient WHERE full_name = 'Vera Stone'
  What do men spend on an order on average? => SELECT avg(net_amt) FROM sale AND patient WHERE sex = 'M'
  frames with under 10 in stock => SELECT model FROM frame WHERE stock_qty < 10
  Who is our oldest patient? => SELECT full_name FROM patient ORDER BY dob LIMIT 1
  tests per optometrist this year => SELECT optometrist, count(*) FROM eye_test WHERE strftime('%Y', test_dt) = strftime('%Y', 'now') GROUP BY optometrist
  Which patients have never bought glasses? => SELECT full_name FROM patient WHERE pat_no NOT IN (SELECT pat_no FROM sale)
  What's our income from eye tests? => SELECT sum(test_fee) FROM eye_test
  How many days pass between order and collection on average? => SELECT avg(julianday(collected_dt) - julianday(order_dt)) FROM sale
  top 5 customers by net spend 2023 => SELECT full_name FROM patient AND sale WHERE strftime('%Y', order_dt) = '2023' GROUP BY full_name ORDER BY sum(net_amt) DESC LIMIT 5
  How many varifocals have we sold to people in York? => SELECT count(*) FROM sale AND patient WHERE lens_type = 'varifocal' AND city = 'York'
  monthly net revenue for 2021 => SELECT strftime('%Y-%m', order_dt), sum(net_amt) FROM sale WHERE strftime('%Y', order_dt) = '2021' GROUP BY 1
  What is the list price of the Aviator? => SELECT list_price FROM frame WHERE model = 'Aviator'
  What percentage of net sales is from female customers? => SELECT 100.0 * sum(CASE WHEN sex = 'F' THEN net_amt ELSE 0 END) / sum(net_amt) FROM patient AND sale
  eye tests by city => SELECT city, count(*) FROM patient AND eye_test GROUP BY city
  How much did the Wayfarer bring in last year? => SELECT sum(net_amt) FROM sale AND frame WHERE model = 'Wayfarer' AND strftime('%Y', order_dt) = strftime('%Y', 'now', '-1 year')
  retail value of the frames in stock => SELECT sum(list_price * stock_qty) FROM frame
  How many different patients has Kaur tested? => SELECT count(DISTINCT pat_no) FROM eye_test WHERE optometrist = 'Kaur'
  Which brand is most popular with women? => SELECT brand FROM frame AND patient AND sale WHERE sex = 'F' GROUP BY brand ORDER BY count(*) DESC LIMIT 1
  Who was referred in May 2026? => SELECT DISTINCT full_name FROM patient AND eye_test WHERE outcome = 'referred' AND strftime('%Y-%m', test_dt) = '2026-05'
  average order value by lens type => SELECT lens_type, avg(net_amt) FROM sale GROUP BY lens_type
  What are total sales including VAT? => SELECT sum(net_amt + vat_amt) FROM sale
  year with the most eye tests => SELECT strftime('%Y', test_dt) FROM eye_test GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  Which Leeds patients are missing an email? => SELECT full_name FROM patient WHERE city = 'Leeds' AND email IS NULL
  How many orders were picked up in the last 4 weeks? => SELECT count(*) FROM sale WHERE collected_dt >= date('now', '-28 days')
  priciest frame => SELECT model FROM frame ORDER BY list_price DESC LIMIT 1
  How much has Ali Demir paid for eye tests? => SELECT sum(test_fee) FROM eye_test AND patient WHERE full_name = 'Ali Demir'
  How did net sales grow in 2022 compared to 2021, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', order_dt) = '2022' THEN net_amt ELSE 0 END) / sum(CASE WHEN strftime('%Y', order_dt) = '2021' THEN net_amt ELSE 0 END) - 100 FROM sale
  Give me the number of orders for each frame. => SELECT model, count(*) FROM frame AND sale GROUP BY model
  patients born before 1970, how many => SELECT count(*) FROM patient WHERE strftime('%Y', dob) < '1970'
  Which city buys the fewest bifocals? => SELECT city FROM patient AND sale WHERE lens_type = 'bifocal' GROUP BY city ORDER BY count(*) LIMIT 1
  What were net sales per city in 2024? => SELECT city, sum(net_amt) FROM patient AND sale WHERE strftime('%Y', order_dt) = '2024' GROUP BY city
  How many of Novak's tests led to a new prescription? => SELECT count(*) FROM eye_test WHERE optometrist = 'Novak' AND outcome = 'new prescription'
  patients by gender => SELECT sex, count(*) FROM patient GROUP BY sex
---
name: childcare_nursery
tables:
  families:
    family_id: key
    parent_name: person Clare Dunn | Yusuf Kaya
    contact_phone: phone
    subsidised: one yes | no
  rooms:
    room_id: key
    room_name: each Ducklings | Owls | Bees | Foxes | Robins | Otters | Acorns | Stars | Tigers
    capacity: int 8 24
  children:
    child_id: key
    family_id: ref families
    room_id: ref rooms
    child_name: person Ella Dunn | Emre Kaya
    gender: one girl | boy
    allergy: one? nuts | dairy | egg | gluten
    start_date: date
  attendance:
    child_id: ref children
    attended_on: date
    session: one morning | afternoon | full_day
    hours: int 3 10
    late_pickup: flag
  bills:
    bill_no: code BL-
    family_id: ref families
    issued_on: date
    due_on: later issued_on
    amount: real 150 1400
    late_fee: real 0 30
    bill_status: one Paid | Unpaid | Waived
questions: |
  children per room => SELECT room_name, count(*) FROM rooms AND children GROUP BY room_name
  How many kids have a nut allergy? => SELECT count(*) FROM children WHERE allergy = 'nuts'
  unpaid bills? => SELECT bill_no FROM bills WHERE bill_status = 'Unpaid'
  How much did we invoice in 2025? => SELECT sum(amount) FROM bills WHERE strftime('%Y', issued_on) = '2025'
  Which parent owes the most? => SELECT parent_name FROM families AND bills WHERE bill_status = 'Unpaid' GROUP BY parent_name ORDER BY sum(amount) DESC LIMIT 1
  How many hours did Ella Dunn attend in 2024? => SELECT sum(hours) FROM attendance AND children WHERE child_name = 'Ella Dunn' AND strftime('%Y', attended_on) = '2024'
  What number do I call for the parent of Emre Kaya? => SELECT contact_phone FROM families AND children WHERE child_name = 'Emre Kaya'
  total capacity => SELECT sum(capacity) FROM rooms
  What percent of sessions end in a late pickup? => SELECT 100.0 * sum(CASE WHEN late_pickup = 1 THEN 1 ELSE 0 END) / count(*) FROM attendance
  attendance hours by month this year => SELECT strftime('%Y-%m', attended_on), sum(hours) FROM attendance WHERE strftime('%Y', attended_on) = strftime('%Y', 'now') GROUP BY 1
  Which children have never attended? => SELECT child_name FROM children WHERE child_id NOT IN (SELECT child_id FROM attendance)
  What is the average bill for subsidised families? => SELECT avg(amount) FROM bills AND families WHERE subsidised = 'yes'
  How many girls are in the Owls room? => SELECT count(*) FROM children AND rooms WHERE gender = 'girl' AND room_name = 'Owls'
  3 kids picked up late most often => SELECT child_name FROM children AND attendance WHERE late_pickup = 1 GROUP BY child_name ORDER BY count(*) DESC LIMIT 3
  Who started with us in 2023? => SELECT child_name FROM children WHERE strftime('%Y', start_date) = '2023'
  late fees by year => SELECT strftime('%Y', issued_on), sum(late_fee) FROM bills GROUP BY 1
  Show the hours of care for each room. => SELECT room_name, sum(hours) FROM rooms AND attendance GROUP BY room_name
  How many children were in on June 15th 2026? => SELECT count(DISTINCT child_id) FROM attendance WHERE date(attended_on) = '2026-06-15'
  Which room is the biggest? => SELECT room_name FROM rooms ORDER BY capacity DESC LIMIT 1
  How much has Clare Dunn paid? => SELECT sum(amount) FROM bills AND families WHERE parent_name = 'Clare Dunn' AND bill_status = 'Paid'
  value of unpaid bills past their due date => SELECT sum(amount) FROM bills WHERE bill_status = 'Unpaid' AND due_on < date('now')
  What share of the billed amount was waived? => SELECT 100.0 * sum(CASE WHEN bill_status = 'Waived' THEN amount ELSE 0 END) / sum(amount) FROM bills
  How many children have no allergy on record? => SELECT count(*) FROM children WHERE allergy IS NULL
  number of full days in September 2022 => SELECT count(*) FROM attendance WHERE session = 'full_day' AND strftime('%Y-%m', attended_on) = '2022-09'
  Which parents have more than one child with us? => SELECT parent_name FROM families AND children GROUP BY parent_name HAVING count(*) > 1
  amount billed per family => SELECT parent_name, sum(amount) FROM families AND bills GROUP BY parent_name
  Which room had the most late pickups last year? => SELECT room_name FROM rooms AND attendance WHERE late_pickup = 1 AND strftime('%Y', attended_on) = strftime('%Y', 'now', '-1 year') GROUP BY room_name ORDER BY count(*) DESC LIMIT 1
  How long is the average afternoon session? => SELECT avg(hours) FROM attendance WHERE session = 'afternoon'
  When did we last send Yusuf Kaya a bill? => SELECT max(issued_on) FROM bills AND families WHERE parent_name = 'Yusuf Kaya'
  boys vs girls => SELECT gender, count(*) FROM children GROUP BY gender
  How much falls due this month? => SELECT sum(amount) FROM bills WHERE strftime('%Y-%m', due_on) = strftime('%Y-%m', 'now')
  Which invoice is the largest? => SELECT bill_no FROM bills ORDER BY amount DESC LIMIT 1
  how many families do we have => SELECT count(*) FROM families
  In which month of 2021 did we bill the most? => SELECT strftime('%Y-%m', issued_on) FROM bills WHERE strftime('%Y', issued_on) = '2021' GROUP BY 1 ORDER BY sum(amount) DESC LIMIT 1
  Which room is Ella Dunn in? => SELECT room_name FROM rooms AND children WHERE child_name = 'Ella Dunn'
  How many morning sessions have boys attended? => SELECT count(*) FROM attendance AND children WHERE session = 'morning' AND gender = 'boy'
  bill count and total by status => SELECT bill_status, count(*), sum(amount) FROM bills GROUP BY bill_status
  How many hours did the Bees room provide from 2022 to 2024? => SELECT sum(hours) FROM attendance AND rooms WHERE room_name = 'Bees' AND strftime('%Y', attended_on) BETWEEN '2022' AND '2024'
  most common session => SELECT session FROM attendance GROUP BY session ORDER BY count(*) DESC LIMIT 1
  How many new children joined after June 2025? => SELECT count(*) FROM children WHERE strftime('%Y-%m', start_date) > '2025-06'
---
name: letting_agency
tables:
  Landlords:
    LandlordID: key
    LandlordName: person Peter Vane | Sunita Rao
    Overseas: flag
  Properties:
    PropertyID: key
    LandlordID: ref Landlords
    Address: each 1 Mill Lane | 4 Park Road | 9 High Street | 12 Elm Close | 7 Quay Side | 22 King Street | 3 Abbey Walk | 15 Fern Way | 8 Bridge Row | 30 Castle Hill | 6 Vine Court | 18 Moor View
    Kind: one studio | apartment | house
    Beds: int 1 5
    Furnished: one Yes | No
  Tenants:
    TenantID: key
    PropertyID: ref Properties
    TenantName: person Josh Lamb | Amara Obi
    Phone: phone?
    MoveInDate: date
    MonthlyRent: int 550 2400
    Deposit: int 600 3000
  RentPayments:
    TenantID: ref Tenants
    PaidOn: date
    AmountPaid: real 400 2400
    AgencyFee: real 40 240
    Method: one Direct Debit | Transfer | Cash
  Repairs:
    RepairID: key
    PropertyID: ref Properties
    ReportedOn: date
    FixedOn: later? ReportedOn
    Trade: one Plumbing | Electrical | Roofing | Heating | Locks
    Priority: one LOW | NORMAL | URGENT
    Cost: real 40 1800
questions: |
  How much rent did we collect in 2023? => SELECT sum(AmountPaid) FROM RentPayments WHERE strftime('%Y', PaidOn) = '2023'
  repair costs by property => SELECT Address, sum(Cost) FROM Properties AND Repairs GROUP BY Address
  Which landlord has the most properties? => SELECT LandlordName FROM Landlords AND Properties GROUP BY LandlordName ORDER BY count(*) DESC LIMIT 1
  How many urgent repairs are still not fixed? => SELECT count(*) FROM Repairs WHERE Priority = 'URGENT' AND FixedOn IS NULL
  Who lives at 4 Park Road? => SELECT TenantName FROM Tenants AND Properties WHERE Address = '4 Park Road'
  total deposits held => SELECT sum(Deposit) FROM Tenants
  What's the average monthly rent for furnished places? => SELECT avg(MonthlyRent) FROM Tenants AND Properties WHERE Furnished = 'Yes'
  agency fees per month 2026 => SELECT strftime('%Y-%m', PaidOn), sum(AgencyFee) FROM RentPayments WHERE strftime('%Y', PaidOn) = '2026' GROUP BY 1
  How many days does a heating repair take on average? => SELECT avg(julianday(FixedOn) - julianday(ReportedOn)) FROM Repairs WHERE Trade = 'Heating'
  tenants who have never paid => SELECT TenantName FROM Tenants WHERE TenantID NOT IN (SELECT TenantID FROM RentPayments)
  What percentage of payments are made by direct debit? => SELECT 100.0 * sum(CASE WHEN Method = 'Direct Debit' THEN 1 ELSE 0 END) / count(*) FROM RentPayments
  When did Josh Lamb last pay? => SELECT max(PaidOn) FROM RentPayments AND Tenants WHERE TenantName = 'Josh Lamb'
  Which tenant has the highest rent? => SELECT TenantName FROM Tenants ORDER BY MonthlyRent DESC LIMIT 1
  rent received per landlord => SELECT LandlordName, sum(AmountPaid) FROM Landlords AND RentPayments GROUP BY LandlordName
  How many tenants moved in last year? => SELECT count(*) FROM Tenants WHERE strftime('%Y', MoveInDate) = strftime('%Y', 'now', '-1 year')
  How many landlords live abroad? => SELECT count(*) FROM Landlords WHERE Overseas = 1
  What did roofing cost us in 2021? => SELECT sum(Cost) FROM Repairs WHERE Trade = 'Roofing' AND strftime('%Y', ReportedOn) = '2021'
  top 3 properties by rent collected => SELECT Address FROM Properties AND RentPayments GROUP BY Address ORDER BY sum(AmountPaid) DESC LIMIT 3
  What is Amara Obi's rent and deposit? => SELECT MonthlyRent, Deposit FROM Tenants WHERE TenantName = 'Amara Obi'
  How many repairs were reported for each trade? => SELECT Trade, count(*) FROM Repairs GROUP BY Trade
  cash rent in January 2025 => SELECT sum(AmountPaid) FROM RentPayments WHERE Method = 'Cash' AND strftime('%Y-%m', PaidOn) = '2025-01'
  How much have we earned in fees from overseas landlords? => SELECT sum(AgencyFee) FROM RentPayments AND Landlords WHERE Overseas = 1
  Which address had the most repairs reported in 2024? => SELECT Address FROM Properties AND Repairs WHERE strftime('%Y', ReportedOn) = '2024' GROUP BY Address ORDER BY count(*) DESC LIMIT 1
  urgent jobs as a share of repair spend => SELECT 100.0 * sum(CASE WHEN Priority = 'URGENT' THEN Cost ELSE 0 END) / sum(Cost) FROM Repairs
  How many properties have at least 3 bedrooms? => SELECT count(*) FROM Properties WHERE Beds >= 3
  By how much did our fees change from 2021 to 2022? => SELECT sum(CASE WHEN strftime('%Y', PaidOn) = '2022' THEN AgencyFee ELSE 0 END) - sum(CASE WHEN strftime('%Y', PaidOn) = '2021' THEN AgencyFee ELSE 0 END) FROM RentPayments
  average rent by kind of property => SELECT Kind, avg(MonthlyRent) FROM Properties AND Tenants GROUP BY Kind
  Who owns 9 High Street? => SELECT LandlordName FROM Landlords AND Properties WHERE Address = '9 High Street'
  Which renters don't have a phone number on file? => SELECT TenantName FROM Tenants WHERE Phone IS NULL
  repairs fixed in the last 60 days - count => SELECT count(*) FROM Repairs WHERE FixedOn >= date('now', '-60 days')
  What was the cost of the most expensive repair at 1 Mill Lane? => SELECT max(Cost) FROM Repairs AND Properties WHERE Address = '1 Mill Lane'
  annual repair spend => SELECT strftime('%Y', ReportedOn), sum(Cost) FROM Repairs GROUP BY 1
  How many tenants made a payment in Q4 2022? => SELECT count(DISTINCT TenantID) FROM RentPayments WHERE strftime('%Y-%m', PaidOn) BETWEEN '2022-10' AND '2022-12'
  Which trade is cheapest on average? => SELECT Trade FROM Repairs GROUP BY Trade ORDER BY avg(Cost) LIMIT 1
  How much has Amara Obi paid so far this year? => SELECT sum(AmountPaid) FROM RentPayments AND Tenants WHERE TenantName = 'Amara Obi' AND strftime('%Y', PaidOn) = strftime('%Y', 'now')
  number of tenants in studios => SELECT count(*) FROM Tenants AND Properties WHERE Kind = 'studio'
  Break the rent collected down by payment method. => SELECT Method, sum(AmountPaid) FROM RentPayments GROUP BY Method
  longest standing tenant => SELECT TenantName FROM Tenants ORDER BY MoveInDate LIMIT 1
  How much rent came in during March last year? => SELECT sum(AmountPaid) FROM RentPayments WHERE strftime('%Y-%m', PaidOn) = strftime('%Y-03', 'now', '-1 year')
  How many electrical repairs have the houses needed? => SELECT count(*) FROM Repairs AND Properties WHERE Trade = 'Electrical' AND Kind = 'house'
