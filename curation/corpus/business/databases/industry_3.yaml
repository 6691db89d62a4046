# Model-written. designs.py describes the format.
name: construction_contractor
tables:
  client:
    id: key
    client_name: company Oakfield Homes | Metro Council
    sector: one public | private | charity
    contact_person: person Nina Shaw
    contact_email: email?
    client_since: date
  project:
    id: key
    client_id: ref client
    title: each Canal Bridge | Elm School | Harbour Flats | City Library | Mill Offices | North Clinic | Park Pavilion | Quay Hotel | Ring Road | Sports Hall | Town Market | West Depot
    city: one Leeds | York | Sheffield | Bradford
    contract_value: real 200000 9000000
    budget: real 150000 8000000
    start_date: date
    stage: one tender | on_site | snagging | finished
  worker:
    id: key
    worker_name: person Liam Burke | Eva Sandor
    trade: one bricklayer | carpenter | electrician | labourer | plumber
    day_rate: real 110 340
    phone: phone
    hire_date: date
    first_aider: flag
  timesheet:
    id: key
    worker_id: ref worker
    project_id: ref project
    work_date: date
    hours: real 2 10
    overtime_hours: real 0 4
    signed_off: flag
  certificate:
    id: key
    worker_id: ref worker
    course: one scaffolding | asbestos | forklift | working at height
    passed_on: date
    course_fee: real 80 900
    score: int 60 100
  vendor:
    id: key
    vendor_name: company Stone Direct | Timberline
    vendor_phone: phone?
    payment_days: int 14 90
    approved: flag
    region: one local | national | overseas
  material:
    id: key
    material_name: each Cement | Rebar | Bricks | Plywood | Sand | Gravel | Insulation | Plasterboard | Roof Tiles | Copper Pipe
    uom: one tonne | pallet | sheet | metre
    stock_qty: int 0 400
    min_qty: int 50 200
    hazardous: flag
  purchase:
    id: key
    po_number: code PO-
    project_id: ref project
    vendor_id: ref vendor
    material_id: ref material
    ordered_on: date
    received_on: later? ordered_on
    quantity: int 1 200
    unit_cost: real 4 260
  invoice:
    id: key
    project_id: ref project
    invoice_ref: code SI-
    invoice_date: date
    paid_date: later? invoice_date
    net_amount: real 4000 220000
    retention: real 100 9000
    disputed: flag
  incident:
    id: key
    project_id: ref project
    occurred_at: datetime
    incident_type: one fall | cut | near_miss | struck | burn
    severity: one Minor | Serious
    days_lost: int 0 20
    reportable: flag
  variation:
    id: key
    project_id: ref project
    requested_on: date
    extra_cost: real 500 60000
    delay_days: int 0 30
    decision: one Accepted | Rejected | Pending
  snag:
    id: key
    project_id: ref project
    found_on: date
    cleared_on: later? found_on
    area: one roof | kitchen | stairs | facade | basement
    priority: one low | medium | high
    notes: text?
  plant_hire:
    id: key
    project_id: ref project
    machine: one crane | excavator | telehandler | roller
    hired_from: date
    weeks: int 1 16
    hire_charge: real 300 24000
    with_operator: flag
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
  hours worked per project => SELECT title, sum(hours) FROM project AND timesheet GROUP BY title
  How much did we bill in 2023? => SELECT sum(net_amount) FROM invoice WHERE strftime('%Y', invoice_date) = '2023'
  Which project has the biggest contract? => SELECT title FROM project ORDER BY contract_value DESC LIMIT 1
  how many electricians do we employ => SELECT count(*) FROM worker WHERE trade = 'electrician'
  What have we spent on cement? => SELECT sum(quantity * unit_cost) FROM purchase AND material WHERE material_name = 'Cement'
  near misses this year => SELECT count(*) FROM incident WHERE incident_type = 'near_miss' AND strftime('%Y', occurred_at) = strftime('%Y', 'now')
  Who are our top 5 suppliers by spend? => SELECT vendor_name FROM vendor AND purchase GROUP BY vendor_name ORDER BY sum(quantity * unit_cost) DESC LIMIT 5
  Which materials are below their minimum stock? => SELECT material_name FROM material WHERE stock_qty < min_qty
  What's the total of invoices that haven't been paid? => SELECT sum(net_amount) FROM invoice WHERE paid_date IS NULL
  overtime by trade => SELECT trade, sum(overtime_hours) FROM worker AND timesheet GROUP BY trade
  What percentage of variations get accepted? => SELECT 100.0 * sum(CASE WHEN decision = 'Accepted' THEN 1 ELSE 0 END) / count(*) FROM variation
  How many hours did Liam Burke put in during 2025? => SELECT sum(hours) FROM timesheet AND worker WHERE worker_name = 'Liam Burke' AND strftime('%Y', work_date) = '2025'
  average days to get an invoice paid => SELECT avg(julianday(paid_date) - julianday(invoice_date)) FROM invoice
  Who is our contact at Oakfield Homes? => SELECT contact_person FROM client WHERE client_name = 'Oakfield Homes'
  How many high priority snags were found on Elm School? => SELECT count(*) FROM snag AND project WHERE priority = 'high' AND title = 'Elm School'
  crane hire costs in 2021 => SELECT sum(hire_charge) FROM plant_hire WHERE machine = 'crane' AND strftime('%Y', hired_from) = '2021'
  Which project has had the most serious incidents? => SELECT title FROM project AND incident WHERE severity = 'Serious' GROUP BY title ORDER BY count(*) DESC LIMIT 1
  Show material spend by month for 2024. => SELECT strftime('%Y-%m', ordered_on), sum(quantity * unit_cost) FROM purchase WHERE strftime('%Y', ordered_on) = '2024' GROUP BY 1
  vendors we've never ordered from => SELECT vendor_name FROM vendor WHERE id NOT IN (SELECT vendor_id FROM purchase)
  What is a carpenter's average day rate? => SELECT avg(day_rate) FROM worker WHERE trade = 'carpenter'
  How much have we invoiced each client? => SELECT client_name, sum(net_amount) FROM client AND invoice GROUP BY client_name
  When was the last incident at Canal Bridge? => SELECT max(occurred_at) FROM incident AND project WHERE title = 'Canal Bridge'
  how many timesheets are not signed off => SELECT count(*) FROM timesheet WHERE signed_off = 0
  What portion of the invoiced amount is in dispute? => SELECT 100.0 * sum(CASE WHEN disputed = 1 THEN net_amount ELSE 0 END) / sum(net_amount) FROM invoice
  days lost to accidents by year => SELECT strftime('%Y', occurred_at), sum(days_lost) FROM incident GROUP BY 1
  Who did the most overtime last month? => SELECT worker_name FROM worker AND timesheet WHERE strftime('%Y-%m', work_date) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY worker_name ORDER BY sum(overtime_hours) DESC LIMIT 1
  How many different people have worked on the Quay Hotel? => SELECT count(DISTINCT worker_id) FROM timesheet AND project WHERE title = 'Quay Hotel'
  course fees in the first half of 2022 => SELECT sum(course_fee) FROM certificate WHERE strftime('%Y-%m', passed_on) BETWEEN '2022-01' AND '2022-06'
  What would the pending variations cost in total? => SELECT sum(extra_cost) FROM variation WHERE decision = 'Pending'
  snags per area => SELECT area, count(*) FROM snag GROUP BY area
  How many orders did we place with Timberline since 2025? => SELECT count(*) FROM purchase AND vendor WHERE vendor_name = 'Timberline' AND strftime('%Y', ordered_on) >= '2025'
  Which machine have we hired for the most weeks? => SELECT machine FROM plant_hire GROUP BY machine ORDER BY sum(weeks) DESC LIMIT 1
  billing growth 2021 to 2022, percent => SELECT 100.0 * sum(CASE WHEN strftime('%Y', invoice_date) = '2022' THEN net_amount ELSE 0 END) / sum(CASE WHEN strftime('%Y', invoice_date) = '2021' THEN net_amount ELSE 0 END) - 100 FROM invoice
  How much retention is there on public sector jobs? => SELECT sum(retention) FROM invoice AND client WHERE sector = 'public'
  How many snags did we clear in April 2026? => SELECT count(*) FROM snag WHERE strftime('%Y-%m', cleared_on) = '2026-04'
  total budget by city => SELECT city, sum(budget) FROM project GROUP BY city
  What material did Ring Road spend the most on? => SELECT material_name FROM material AND purchase AND project WHERE title = 'Ring Road' GROUP BY material_name ORDER BY sum(quantity * unit_cost) DESC LIMIT 1
  In which month did we invoice the most? => SELECT strftime('%Y-%m', invoice_date) FROM invoice GROUP BY 1 ORDER BY sum(net_amount) DESC LIMIT 1
  best score on the forklift course => SELECT max(score) FROM certificate WHERE course = 'forklift'
  Which workers passed the asbestos course in the last 6 months? => SELECT DISTINCT worker_name FROM worker AND certificate WHERE course = 'asbestos' AND passed_on >= date('now', '-6 months')
---
name: construction_cost_ledger
tables:
  ledger:
    Bill Ref: code BL-
    Bill Date: date
    Due Date: later Bill Date
    Job Site: one Maple Street | Lakeview | Cedar Court | Union Square | Pine Ridge | Fairway | Old Mill | Bayfront | Summit
    Subcontractor: company Ace Roofing | Volt Electric | Delta Concrete
    Cost Category: one Labor | Materials | Equipment | Permits | Disposal
    Estimated Cost: real 300 40000
    Actual Cost: real 300 44000
    Approved By: one? Grace | Martin | Yusuf
    Payment Status: one Paid | Unpaid | On Hold
questions: |
  unpaid bills? => SELECT `Bill Ref` FROM ledger WHERE `Payment Status` = 'Unpaid'
  How much have we spent on Lakeview? => SELECT sum(`Actual Cost`) FROM ledger WHERE `Job Site` = 'Lakeview'
  spend by category 2025 => SELECT `Cost Category`, sum(`Actual Cost`) FROM ledger WHERE strftime('%Y', `Bill Date`) = '2025' GROUP BY `Cost Category`
  Which sub has billed us the most money? => SELECT Subcontractor FROM ledger GROUP BY Subcontractor ORDER BY sum(`Actual Cost`) DESC LIMIT 1
  How many bills came in over estimate? => SELECT count(*) FROM ledger WHERE `Actual Cost` > `Estimated Cost`
  What's our unpaid balance with Ace Roofing? => SELECT sum(`Actual Cost`) FROM ledger WHERE `Payment Status` = 'Unpaid' AND Subcontractor = 'Ace Roofing'
  estimated vs actual cost per site => SELECT `Job Site`, sum(`Estimated Cost`), sum(`Actual Cost`) FROM ledger GROUP BY `Job Site`
  How many bills has nobody approved? => SELECT count(*) FROM ledger WHERE `Approved By` IS NULL
  What percent of our costs is labor? => SELECT 100.0 * sum(CASE WHEN `Cost Category` = 'Labor' THEN `Actual Cost` ELSE 0 END) / sum(`Actual Cost`) FROM ledger
  amount falling due this month => SELECT sum(`Actual Cost`) FROM ledger WHERE strftime('%Y-%m', `Due Date`) = strftime('%Y-%m', 'now')
  When is BL-1888 due? => SELECT `Due Date` FROM ledger WHERE `Bill Ref` = 'BL-1888'
  What were our expenses in 2022? => SELECT sum(`Actual Cost`) FROM ledger WHERE strftime('%Y', `Bill Date`) = '2022'
  average permit cost => SELECT avg(`Actual Cost`) FROM ledger WHERE `Cost Category` = 'Permits'
  Who has approved the most unpaid bills? => SELECT `Approved By` FROM ledger WHERE `Payment Status` = 'Unpaid' GROUP BY `Approved By` ORDER BY count(*) DESC LIMIT 1
  How many subcontractors have worked at Cedar Court? => SELECT count(DISTINCT Subcontractor) FROM ledger WHERE `Job Site` = 'Cedar Court'
  monthly materials spend => SELECT strftime('%Y-%m', `Bill Date`), sum(`Actual Cost`) FROM ledger WHERE `Cost Category` = 'Materials' GROUP BY 1
  What's the total of unpaid bills that are overdue? => SELECT sum(`Actual Cost`) FROM ledger WHERE `Payment Status` = 'Unpaid' AND `Due Date` < date('now')
  our 3 largest bills and their amounts => SELECT `Bill Ref`, `Actual Cost` FROM ledger ORDER BY `Actual Cost` DESC LIMIT 3
  How many bills did Volt Electric send last year? => SELECT count(*) FROM ledger WHERE Subcontractor = 'Volt Electric' AND strftime('%Y', `Bill Date`) = strftime('%Y', 'now', '-1 year')
  Please count the bills under each payment status. => SELECT `Payment Status`, count(*) FROM ledger GROUP BY `Payment Status`
  equipment costs October 2024 => SELECT sum(`Actual Cost`) FROM ledger WHERE `Cost Category` = 'Equipment' AND strftime('%Y-%m', `Bill Date`) = '2024-10'
  How many days do we get between bill date and due date on average? => SELECT avg(julianday(`Due Date`) - julianday(`Bill Date`)) FROM ledger
  What do all the estimates add up to? => SELECT sum(`Estimated Cost`) FROM ledger
  most expensive site in 2021 => SELECT `Job Site` FROM ledger WHERE strftime('%Y', `Bill Date`) = '2021' GROUP BY `Job Site` ORDER BY sum(`Actual Cost`) DESC LIMIT 1
  What fraction of bills are on hold, in percent? => SELECT 100.0 * sum(CASE WHEN `Payment Status` = 'On Hold' THEN 1 ELSE 0 END) / count(*) FROM ledger
  Which sites has Delta Concrete worked on? => SELECT DISTINCT `Job Site` FROM ledger WHERE Subcontractor = 'Delta Concrete'
  How much did Pine Ridge cost us in Q2 2023? => SELECT sum(`Actual Cost`) FROM ledger WHERE `Job Site` = 'Pine Ridge' AND strftime('%Y-%m', `Bill Date`) BETWEEN '2023-04' AND '2023-06'
  number of bills over 30000 approved by grace => SELECT count(*) FROM ledger WHERE `Actual Cost` > 30000 AND `Approved By` = 'Grace'
  Which year was the most expensive? => SELECT strftime('%Y', `Bill Date`) FROM ledger GROUP BY 1 ORDER BY sum(`Actual Cost`) DESC LIMIT 1
  avg bill per subcontractor => SELECT Subcontractor, avg(`Actual Cost`) FROM ledger GROUP BY Subcontractor
  List paid bills that have no approver. => SELECT `Bill Ref` FROM ledger WHERE `Payment Status` = 'Paid' AND `Approved By` IS NULL
  When did the first bill for Bayfront come in? => SELECT min(`Bill Date`) FROM ledger WHERE `Job Site` = 'Bayfront'
  costs over the last 8 weeks => SELECT sum(`Actual Cost`) FROM ledger WHERE `Bill Date` >= date('now', '-56 days')
  What was the smallest disposal bill amount at Summit? => SELECT min(`Actual Cost`) FROM ledger WHERE `Cost Category` = 'Disposal' AND `Job Site` = 'Summit'
  How much more did we spend in 2025 than in 2021? => SELECT sum(CASE WHEN strftime('%Y', `Bill Date`) = '2025' THEN `Actual Cost` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Bill Date`) = '2021' THEN `Actual Cost` ELSE 0 END) FROM ledger
  How much has each approver signed off? => SELECT `Approved By`, sum(`Actual Cost`) FROM ledger GROUP BY `Approved By`
  site with the fewest bills => SELECT `Job Site` FROM ledger GROUP BY `Job Site` ORDER BY count(*) LIMIT 1
  How many bills are dated before July 2022? => SELECT count(*) FROM ledger WHERE strftime('%Y-%m', `Bill Date`) < '2022-07'
  how many entries does the ledger have => SELECT count(*) FROM ledger
  number of bills per year => SELECT strftime('%Y', `Bill Date`), count(*) FROM ledger GROUP BY 1
---
name: farm_harvest_book
tables:
  pickings:
    Harvest Date: date
    Field Name: one Top Meadow | Long Acre | Brook Side | Church Piece | Far Bank | Home Close | Mill Hill | Sandy Lane | The Glebe
    Crop: one Strawberries | Apples | Potatoes | Carrots | Onions | Leeks | Pears | Asparagus | Pumpkins | Kale
    Organic: one yes | no
    Crew Leader: person Marek Sowa | Ana Lopes
    Yield (kg): int 50 6000
    Waste (kg): int 0 45
    Labour Hours: real 2 80
    Sale Value: real 80 9000
    Buyer: one? Supermarket | Farm Shop | Wholesaler | Juice Plant
questions: |
  yield by crop => SELECT Crop, sum(`Yield (kg)`) FROM pickings GROUP BY Crop
  How many kilos of apples did we pick in 2024? => SELECT sum(`Yield (kg)`) FROM pickings WHERE Crop = 'Apples' AND strftime('%Y', `Harvest Date`) = '2024'
  Which crop earns us the most? => SELECT Crop FROM pickings GROUP BY Crop ORDER BY sum(`Sale Value`) DESC LIMIT 1
  What's the farm's total income? => SELECT sum(`Sale Value`) FROM pickings
  harvests with no buyer, how many => SELECT count(*) FROM pickings WHERE Buyer IS NULL
  What share of our yield is organic? => SELECT 100.0 * sum(CASE WHEN Organic = 'yes' THEN `Yield (kg)` ELSE 0 END) / sum(`Yield (kg)`) FROM pickings
  What have we grown in Long Acre? => SELECT DISTINCT Crop FROM pickings WHERE `Field Name` = 'Long Acre'
  labour hours by month last year => SELECT strftime('%Y-%m', `Harvest Date`), sum(`Labour Hours`) FROM pickings WHERE strftime('%Y', `Harvest Date`) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  How many harvests has Marek Sowa led? => SELECT count(*) FROM pickings WHERE `Crew Leader` = 'Marek Sowa'
  most productive field by weight in 2023 => SELECT `Field Name` FROM pickings WHERE strftime('%Y', `Harvest Date`) = '2023' GROUP BY `Field Name` ORDER BY sum(`Yield (kg)`) DESC LIMIT 1
  What's the average waste on a strawberry harvest? => SELECT avg(`Waste (kg)`) FROM pickings WHERE Crop = 'Strawberries'
  How much did the supermarket pay us in 2021? => SELECT sum(`Sale Value`) FROM pickings WHERE Buyer = 'Supermarket' AND strftime('%Y', `Harvest Date`) = '2021'
  sales per buyer => SELECT Buyer, sum(`Sale Value`) FROM pickings GROUP BY Buyer
  When did we first cut asparagus in 2025? => SELECT min(`Harvest Date`) FROM pickings WHERE Crop = 'Asparagus' AND strftime('%Y', `Harvest Date`) = '2025'
  how many different crops do we grow => SELECT count(DISTINCT Crop) FROM pickings
  Which field gave the biggest single harvest by weight? => SELECT `Field Name` FROM pickings ORDER BY `Yield (kg)` DESC LIMIT 1
  potato yield each year => SELECT strftime('%Y', `Harvest Date`), sum(`Yield (kg)`) FROM pickings WHERE Crop = 'Potatoes' GROUP BY 1
  How many kg were wasted in June 2022? => SELECT sum(`Waste (kg)`) FROM pickings WHERE strftime('%Y-%m', `Harvest Date`) = '2022-06'
  How many labour hours went into organic carrots? => SELECT sum(`Labour Hours`) FROM pickings WHERE Organic = 'yes' AND Crop = 'Carrots'
  average yield per field => SELECT `Field Name`, avg(`Yield (kg)`) FROM pickings GROUP BY `Field Name`
  What percentage of harvests go to the farm shop? => SELECT 100.0 * sum(CASE WHEN Buyer = 'Farm Shop' THEN 1 ELSE 0 END) / count(*) FROM pickings
  By what percentage did total yield change between 2022 and 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Harvest Date`) = '2023' THEN `Yield (kg)` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Harvest Date`) = '2022' THEN `Yield (kg)` ELSE 0 END) - 100 FROM pickings
  top three crew leaders by kilos picked => SELECT `Crew Leader` FROM pickings GROUP BY `Crew Leader` ORDER BY sum(`Yield (kg)`) DESC LIMIT 3
  What did we harvest on 16 June 2026? => SELECT DISTINCT Crop FROM pickings WHERE date(`Harvest Date`) = '2026-06-16'
  count of non-organic harvests at Mill Hill => SELECT count(*) FROM pickings WHERE Organic = 'no' AND `Field Name` = 'Mill Hill'
  How much did pumpkins make from September to November 2025? => SELECT sum(`Sale Value`) FROM pickings WHERE Crop = 'Pumpkins' AND strftime('%Y-%m', `Harvest Date`) BETWEEN '2025-09' AND '2025-11'
  Which crops have averaged over 3000 kg a harvest? => SELECT Crop FROM pickings GROUP BY Crop HAVING avg(`Yield (kg)`) > 3000
  best month for sales => SELECT strftime('%Y-%m', `Harvest Date`) FROM pickings GROUP BY 1 ORDER BY sum(`Sale Value`) DESC LIMIT 1
  How many kilos of pears have no buyer listed? => SELECT sum(`Yield (kg)`) FROM pickings WHERE Crop = 'Pears' AND Buyer IS NULL
  Show organic against non-organic sales. => SELECT Organic, sum(`Sale Value`) FROM pickings GROUP BY Organic
  kilos picked in the past 3 weeks => SELECT sum(`Yield (kg)`) FROM pickings WHERE `Harvest Date` >= date('now', '-21 days')
  Which crop has the least waste overall? => SELECT Crop FROM pickings GROUP BY Crop ORDER BY sum(`Waste (kg)`) LIMIT 1
  What's the most we ever got for one onion harvest? => SELECT max(`Sale Value`) FROM pickings WHERE Crop = 'Onions'
  How many hours has Ana Lopes's crew worked this year? => SELECT sum(`Labour Hours`) FROM pickings WHERE `Crew Leader` = 'Ana Lopes' AND strftime('%Y', `Harvest Date`) = strftime('%Y', 'now')
  how many pickings came in under 500 kg => SELECT count(*) FROM pickings WHERE `Yield (kg)` < 500
  How many times has each field been harvested? => SELECT `Field Name`, count(*) FROM pickings GROUP BY `Field Name`
  wholesaler sales after 2024 => SELECT sum(`Sale Value`) FROM pickings WHERE Buyer = 'Wholesaler' AND strftime('%Y', `Harvest Date`) > '2024'
  Which crop is the most labour hungry, and how many hours in total? => SELECT Crop, sum(`Labour Hours`) FROM pickings GROUP BY Crop ORDER BY sum(`Labour Hours`) DESC LIMIT 1
  combined sales of leeks and kale => SELECT sum(`Sale Value`) FROM pickings WHERE Crop IN ('Leeks', 'Kale')
  What was the average sale value of a harvest in 2026? => SELECT avg(`Sale Value`) FROM pickings WHERE strftime('%Y', `Harvest Date`) = '2026'
---
name: farm_dairy_herd
tables:
  cows:
    cow_id: key
    ear_tag: code UK
    breed: one Holstein | Jersey | Ayrshire | Guernsey
    born_on: date
    weight_kg: int 380 780
    in_calf: flag
    barn: one North Barn | Old Barn | New Shed
  milkings:
    milking_id: key
    cow_id: ref cows
    milked_on: date
    session: one AM | PM
    litres: real 6 24
    fat_pct: real? 3 6
  vets:
    vet_id: key
    vet_name: person Fiona Reid | Karl Berg
    phone: phone
  treatments:
    treatment_id: key
    cow_id: ref cows
    vet_id: ref vets
    treated_on: date
    ailment: one mastitis | lameness | milk fever | ketosis | pneumonia
    charge: real 25 480
    antibiotics: flag
  feed_deliveries:
    delivery_id: key
    delivered_on: date
    feed_type: one silage | hay | concentrate | minerals
    tonnes: real 1 25
    price_per_tonne: real 40 420
questions: |
  How much milk did we get in 2022? => SELECT sum(litres) FROM milkings WHERE strftime('%Y', milked_on) = '2022'
  litres by breed => SELECT breed, sum(litres) FROM cows AND milkings GROUP BY breed
  Which cow gives the most milk? => SELECT ear_tag FROM cows AND milkings GROUP BY ear_tag ORDER BY sum(litres) DESC LIMIT 1
  herd size => SELECT count(*) FROM cows
  What were the vet bills last year? => SELECT sum(charge) FROM treatments WHERE strftime('%Y', treated_on) = strftime('%Y', 'now', '-1 year')
  How many Jerseys are in calf? => SELECT count(*) FROM cows WHERE breed = 'Jersey' AND in_calf = 1
  total feed bill => SELECT sum(tonnes * price_per_tonne) FROM feed_deliveries
  Which cows have never been treated? => SELECT ear_tag FROM cows WHERE cow_id NOT IN (SELECT cow_id FROM treatments)
  What's the average butterfat for Holsteins? => SELECT avg(fat_pct) FROM milkings AND cows WHERE breed = 'Holstein'
  mastitis cases per year => SELECT strftime('%Y', treated_on), count(*) FROM treatments WHERE ailment = 'mastitis' GROUP BY 1
  In what percent of treatments were antibiotics used? => SELECT 100.0 * sum(CASE WHEN antibiotics = 1 THEN 1 ELSE 0 END) / count(*) FROM treatments
  What number can I ring Fiona Reid on? => SELECT phone FROM vets WHERE vet_name = 'Fiona Reid'
  tonnes of hay delivered in 2024 => SELECT sum(tonnes) FROM feed_deliveries WHERE feed_type = 'hay' AND strftime('%Y', delivered_on) = '2024'
  Which vet has charged us the most? => SELECT vet_name FROM vets AND treatments GROUP BY vet_name ORDER BY sum(charge) DESC LIMIT 1
  How much do we spend on each kind of feed? => SELECT feed_type, sum(tonnes * price_per_tonne) FROM feed_deliveries GROUP BY feed_type
  When was UK1007 last seen by a vet? => SELECT max(treated_on) FROM treatments AND cows WHERE ear_tag = 'UK1007'
  milkings without a fat reading, count => SELECT count(*) FROM milkings WHERE fat_pct IS NULL
  Show milk production month by month for 2023. => SELECT strftime('%Y-%m', milked_on), sum(litres) FROM milkings WHERE strftime('%Y', milked_on) = '2023' GROUP BY 1
  heaviest cow => SELECT ear_tag FROM cows ORDER BY weight_kg DESC LIMIT 1
  How many different cows have had lameness? => SELECT count(DISTINCT cow_id) FROM treatments WHERE ailment = 'lameness'
  What's the average yield of a morning milking? => SELECT avg(litres) FROM milkings WHERE session = 'AM'
  treatments per barn => SELECT barn, count(*) FROM cows AND treatments GROUP BY barn
  How much did Karl Berg charge in the first quarter of 2026? => SELECT sum(charge) FROM treatments AND vets WHERE vet_name = 'Karl Berg' AND strftime('%Y-%m', treated_on) BETWEEN '2026-01' AND '2026-03'
  What percentage of the milk comes from the old barn? => SELECT 100.0 * sum(CASE WHEN barn = 'Old Barn' THEN litres ELSE 0 END) / sum(litres) FROM cows AND milkings
  cows born in 2021 => SELECT ear_tag FROM cows WHERE strftime('%Y', born_on) = '2021'
  What illness do we treat most often in Ayrshires? => SELECT ailment FROM treatments AND cows WHERE breed = 'Ayrshire' GROUP BY ailment ORDER BY count(*) DESC LIMIT 1
  litres this month => SELECT sum(litres) FROM milkings WHERE strftime('%Y-%m', milked_on) = strftime('%Y-%m', 'now')
  Which cows have been treated more than 30 times? => SELECT ear_tag FROM cows AND treatments GROUP BY ear_tag HAVING count(*) > 30
  How many more litres did we get in 2024 than in 2023? => SELECT sum(CASE WHEN strftime('%Y', milked_on) = '2024' THEN litres ELSE 0 END) - sum(CASE WHEN strftime('%Y', milked_on) = '2023' THEN litres ELSE 0 END) FROM milkings
  average charge by ailment => SELECT ailment, avg(charge) FROM treatments GROUP BY ailment
  What's the highest price per tonne we've paid for concentrate? => SELECT max(price_per_tonne) FROM feed_deliveries WHERE feed_type = 'concentrate'
  Which cows had antibiotics in the last 14 days? => SELECT DISTINCT ear_tag FROM cows AND treatments WHERE antibiotics = 1 AND treated_on >= date('now', '-14 days')
  breed with the highest average fat => SELECT breed FROM cows AND milkings GROUP BY breed ORDER BY avg(fat_pct) DESC LIMIT 1
  What did feed cost in February 2025? => SELECT sum(tonnes * price_per_tonne) FROM feed_deliveries WHERE strftime('%Y-%m', delivered_on) = '2025-02'
  How many Guernsey treatments has Fiona Reid done? => SELECT count(*) FROM treatments AND cows AND vets WHERE breed = 'Guernsey' AND vet_name = 'Fiona Reid'
  Which year did we have the lowest vet costs? => SELECT strftime('%Y', treated_on) FROM treatments GROUP BY 1 ORDER BY sum(charge) LIMIT 1
  how many animals of each breed => SELECT breed, count(*) FROM cows GROUP BY breed
  5 lowest yielding cows on average => SELECT ear_tag FROM cows AND milkings GROUP BY ear_tag ORDER BY avg(litres) LIMIT 5
  What has UK1015 cost us in vet fees? => SELECT sum(charge) FROM treatments AND cows WHERE ear_tag = 'UK1015'
  How many silage deliveries have there been since 1 November 2025? => SELECT count(*) FROM feed_deliveries WHERE feed_type = 'silage' AND date(delivered_on) >= '2025-11-01'
---
name: utility_power_billing
tables:
  tariffs:
    tariff_id: key
    tariff_name: each Basic | Saver | Green | Night Owl | Fixed 12 | Fixed 24 | Flex | Business Plus | Prepay
    rate_per_kwh: real 0.12 0.42
    renewable: flag
  account_holders:
    acct_id: key
    tariff_id: ref tariffs
    holder_name: person Olga Meyer | James Whit
    district: one Central | Lakeside | Hillcrest | Southport | Airfield
    premises: one residential | commercial | industrial
    smart_meter: flag
    email_addr: email?
    connected_on: date
  bills:
    bill_id: key
    acct_id: ref account_holders
    bill_date: date
    settled_date: later? bill_date
    kwh_used: int 80 5200
    amt_billed: real 25 1500
    reading_type: one actual | estimated
    bill_status: one Settled | Overdue | Disputed
  outages:
    outage_id: key
    acct_id: ref account_holders
    started_at: datetime
    duration_min: int 3 900
    cause: one storm | equipment | planned | digging
    compensation: real 0 150
questions: |
  consumption by district => SELECT district, sum(kwh_used) FROM account_holders AND bills GROUP BY district
  What did we bill altogether in 2021? => SELECT sum(amt_billed) FROM bills WHERE strftime('%Y', bill_date) = '2021'
  Who uses the most electricity? => SELECT holder_name FROM account_holders AND bills GROUP BY holder_name ORDER BY sum(kwh_used) DESC LIMIT 1
  how many customers have a smart meter => SELECT count(*) FROM account_holders WHERE smart_meter = 1
  total overdue amount => SELECT sum(amt_billed) FROM bills WHERE bill_status = 'Overdue'
  Which plan is Olga Meyer on? => SELECT tariff_name FROM tariffs AND account_holders WHERE holder_name = 'Olga Meyer'
  How many storm outages were there in 2023? => SELECT count(*) FROM outages WHERE cause = 'storm' AND strftime('%Y', started_at) = '2023'
  What percentage of bills are based on estimated readings? => SELECT 100.0 * sum(CASE WHEN reading_type = 'estimated' THEN 1 ELSE 0 END) / count(*) FROM bills
  revenue per tariff => SELECT tariff_name, sum(amt_billed) FROM tariffs AND bills GROUP BY tariff_name
  What's the average bill for residential premises? => SELECT avg(amt_billed) FROM bills AND account_holders WHERE premises = 'residential'
  Which customers have never had an outage? => SELECT holder_name FROM account_holders WHERE acct_id NOT IN (SELECT acct_id FROM outages)
  kwh per month, 2026 => SELECT strftime('%Y-%m', bill_date), sum(kwh_used) FROM bills WHERE strftime('%Y', bill_date) = '2026' GROUP BY 1
  cheapest tariff => SELECT tariff_name FROM tariffs ORDER BY rate_per_kwh LIMIT 1
  How much compensation did we pay out last month? => SELECT sum(compensation) FROM outages WHERE strftime('%Y-%m', started_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How long does an outage last on average, by cause? => SELECT cause, avg(duration_min) FROM outages GROUP BY cause
  How much power did James Whit use in 2024? => SELECT sum(kwh_used) FROM bills AND account_holders WHERE holder_name = 'James Whit' AND strftime('%Y', bill_date) = '2024'
  number of customers on the Saver tariff => SELECT count(*) FROM account_holders AND tariffs WHERE tariff_name = 'Saver'
  Which district suffers the most power cuts? => SELECT district FROM account_holders AND outages GROUP BY district ORDER BY count(*) DESC LIMIT 1
  How many days do people take to settle a bill on average? => SELECT avg(julianday(settled_date) - julianday(bill_date)) FROM bills
  how many accounts are missing an email => SELECT count(*) FROM account_holders WHERE email_addr IS NULL
  What share of the energy we sell is on renewable tariffs? => SELECT 100.0 * sum(CASE WHEN renewable = 1 THEN kwh_used ELSE 0 END) / sum(kwh_used) FROM tariffs AND bills
  new connections by year => SELECT strftime('%Y', connected_on), count(*) FROM account_holders GROUP BY 1
  How many bills were issued in January 2022? => SELECT count(*) FROM bills WHERE strftime('%Y-%m', bill_date) = '2022-01'
  longest outage in Lakeside, in minutes => SELECT max(duration_min) FROM outages AND account_holders WHERE district = 'Lakeside'
  Who has a disputed bill over 1400? => SELECT DISTINCT holder_name FROM account_holders AND bills WHERE bill_status = 'Disputed' AND amt_billed > 1400
  Which month had the highest consumption in 2025? => SELECT strftime('%Y-%m', bill_date) FROM bills WHERE strftime('%Y', bill_date) = '2025' GROUP BY 1 ORDER BY sum(kwh_used) DESC LIMIT 1
  top 10 debtors by overdue amount => SELECT holder_name FROM account_holders AND bills WHERE bill_status = 'Overdue' GROUP BY holder_name ORDER BY sum(amt_billed) DESC LIMIT 10
  How many distinct customers have disputed a bill? => SELECT count(DISTINCT acct_id) FROM bills WHERE bill_status = 'Disputed'
  industrial usage in the second half of 2023 => SELECT sum(kwh_used) FROM bills AND account_holders WHERE premises = 'industrial' AND strftime('%Y-%m', bill_date) BETWEEN '2023-07' AND '2023-12'
  When did the latest planned outage start? => SELECT max(started_at) FROM outages WHERE cause = 'planned'
  accounts by premises type => SELECT premises, count(*) FROM account_holders GROUP BY premises
  How fast did consumption grow in 2024 over 2023, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', bill_date) = '2024' THEN kwh_used ELSE 0 END) / sum(CASE WHEN strftime('%Y', bill_date) = '2023' THEN kwh_used ELSE 0 END) - 100 FROM bills
  How many kWh have we supplied in all? => SELECT sum(kwh_used) FROM bills
  outages between 2026-02-01 and 2026-02-14 => SELECT count(*) FROM outages WHERE date(started_at) BETWEEN '2026-02-01' AND '2026-02-14'
  Which tariff has the most customers, and how many? => SELECT tariff_name, count(*) FROM tariffs AND account_holders GROUP BY tariff_name ORDER BY count(*) DESC LIMIT 1
  How many outages ran for less than 30 minutes? => SELECT count(*) FROM outages WHERE duration_min < 30
  What has Hillcrest been billed year to date? => SELECT sum(amt_billed) FROM bills AND account_holders WHERE district = 'Hillcrest' AND strftime('%Y', bill_date) = strftime('%Y', 'now')
  avg rate of the renewable plans => SELECT avg(rate_per_kwh) FROM tariffs WHERE renewable = 1
  Break the billed amount down by status. => SELECT bill_status, sum(amt_billed) FROM bills GROUP BY bill_status
  minutes without power over the past 2 months => SELECT sum(duration_min) FROM outages WHERE started_at >= date('now', '-2 months')
---
name: freight_forwarder
tables:
  importer:
    importerId: key
    importerName: company Zenith Toys | Casa Tiles
    industry: one furniture | electronics | textiles | food | toys
    accountManager: one Bea | Colin | Dana | Emil
  carrier:
    carrierId: key
    carrierName: each Maersk | MSC | Hapag | Evergreen | Cosco | Lufthansa Cargo | DB Cargo | Yang Ming | Cargolux | Zim
    alliance: one? Ocean | Gemini | Premier
  shipment:
    shipmentId: key
    importerId: ref importer
    carrierId: ref carrier
    waybill: code WB
    mode: one SEA | AIR | RAIL
    originCountry: one China | India | Vietnam | Turkey | Brazil | Mexico
    departedOn: date
    arrivedOn: later? departedOn
    containers: int 1 12
    freightCharge: real 900 26000
    dutyPaid: real 0 7000
    customsHold: flag
  claim:
    claimId: key
    shipmentId: ref shipment
    filedOn: date
    reason: one water damage | theft | shortage | delay
    claimedAmount: real 100 15000
    claimState: one open | settled | refused
questions: |
  How many containers did we move in 2024? => SELECT sum(containers) FROM shipment WHERE strftime('%Y', departedOn) = '2024'
  freight revenue by mode => SELECT mode, sum(freightCharge) FROM shipment GROUP BY mode
  Which carrier do we use most? => SELECT carrierName FROM carrier AND shipment GROUP BY carrierName ORDER BY count(*) DESC LIMIT 1
  shipments that haven't arrived => SELECT waybill FROM shipment WHERE arrivedOn IS NULL
  How much duty has Zenith Toys paid? => SELECT sum(dutyPaid) FROM shipment AND importer WHERE importerName = 'Zenith Toys'
  What's the average transit time by sea from China? => SELECT avg(julianday(arrivedOn) - julianday(departedOn)) FROM shipment WHERE mode = 'SEA' AND originCountry = 'China'
  how many open claims => SELECT count(*) FROM claim WHERE claimState = 'open'
  How often do shipments get held at customs, as a percentage? => SELECT 100.0 * sum(CASE WHEN customsHold = 1 THEN 1 ELSE 0 END) / count(*) FROM shipment
  amount claimed per carrier => SELECT carrierName, sum(claimedAmount) FROM carrier AND claim GROUP BY carrierName
  Who manages the Casa Tiles account? => SELECT accountManager FROM importer WHERE importerName = 'Casa Tiles'
  Who were our four biggest clients by freight charges in 2025? => SELECT importerName FROM importer AND shipment WHERE strftime('%Y', departedOn) = '2025' GROUP BY importerName ORDER BY sum(freightCharge) DESC LIMIT 4
  arrivals last month => SELECT count(*) FROM shipment WHERE strftime('%Y-%m', arrivedOn) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  What's the average charge for air freight? => SELECT avg(freightCharge) FROM shipment WHERE mode = 'AIR'
  Is there any carrier we have never booked? Which? => SELECT carrierName FROM carrier WHERE carrierId NOT IN (SELECT carrierId FROM shipment)
  theft claims filed in 2022, total value => SELECT sum(claimedAmount) FROM claim WHERE reason = 'theft' AND strftime('%Y', filedOn) = '2022'
  How much revenue does each account manager look after? => SELECT accountManager, sum(freightCharge) FROM importer AND shipment GROUP BY accountManager
  How many shipments from India went with Maersk? => SELECT count(*) FROM shipment AND carrier WHERE originCountry = 'India' AND carrierName = 'Maersk'
  departures by month => SELECT strftime('%Y-%m', departedOn), count(*) FROM shipment GROUP BY 1
  Which waybill had the highest duty? => SELECT waybill FROM shipment ORDER BY dutyPaid DESC LIMIT 1
  What percent of the claimed money was refused? => SELECT 100.0 * sum(CASE WHEN claimState = 'refused' THEN claimedAmount ELSE 0 END) / sum(claimedAmount) FROM claim
  freight charges for Q3 2022 => SELECT sum(freightCharge) FROM shipment WHERE strftime('%Y-%m', departedOn) BETWEEN '2022-07' AND '2022-09'
  When did WB1150 arrive? => SELECT arrivedOn FROM shipment WHERE waybill = 'WB1150'
  how many importers use rail => SELECT count(DISTINCT importerId) FROM shipment WHERE mode = 'RAIL'
  What's the number one reason for claims? => SELECT reason FROM claim GROUP BY reason ORDER BY count(*) DESC LIMIT 1
  How many containers has Evergreen carried for us this year? => SELECT sum(containers) FROM shipment AND carrier WHERE carrierName = 'Evergreen' AND strftime('%Y', departedOn) = strftime('%Y', 'now')
  containers by industry => SELECT industry, sum(containers) FROM importer AND shipment GROUP BY industry
  Which year brought the most claims? => SELECT strftime('%Y', filedOn) FROM claim GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  largest water damage claim amount on a sea shipment => SELECT max(claimedAmount) FROM claim AND shipment WHERE reason = 'water damage' AND mode = 'SEA'
  How many claims have electronics importers made? => SELECT count(*) FROM claim AND importer WHERE industry = 'electronics'
  What was the change in container volume from 2021 to 2022? => SELECT sum(CASE WHEN strftime('%Y', departedOn) = '2022' THEN containers ELSE 0 END) - sum(CASE WHEN strftime('%Y', departedOn) = '2021' THEN containers ELSE 0 END) FROM shipment
  customs holds per country of origin => SELECT originCountry, count(*) FROM shipment WHERE customsHold = 1 GROUP BY originCountry
  When did our first shipment from Vietnam leave? => SELECT min(departedOn) FROM shipment WHERE originCountry = 'Vietnam'
  Which carrier is cheapest on average per shipment? => SELECT carrierName FROM carrier AND shipment GROUP BY carrierName ORDER BY avg(freightCharge) LIMIT 1
  total duty => SELECT sum(dutyPaid) FROM shipment
  How many claims came in during December last year? => SELECT count(*) FROM claim WHERE strftime('%Y-%m', filedOn) = strftime('%Y-12', 'now', '-1 year')
  yearly freight spend of Casa Tiles => SELECT strftime('%Y', departedOn), sum(freightCharge) FROM shipment AND importer WHERE importerName = 'Casa Tiles' GROUP BY 1
  What did Dana's clients pay in freight in 2023? => SELECT sum(freightCharge) FROM shipment AND importer WHERE accountManager = 'Dana' AND strftime('%Y', departedOn) = '2023'
  importer with the most refused claims => SELECT importerName FROM importer AND claim WHERE claimState = 'refused' GROUP BY importerName ORDER BY count(*) DESC LIMIT 1
  How much is tied up in open delay claims? => SELECT sum(claimedAmount) FROM claim WHERE claimState = 'open' AND reason = 'delay'
  How many shipments left Turkey in the last 120 days? => SELECT count(*) FROM shipment WHERE originCountry = 'Turkey' AND departedOn >= date('now', '-120 days')
