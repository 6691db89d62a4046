# Model-written. designs.py describes the format.
name: waste_weighbridge
tables:
  weighbridge:
    ticketNo: code WT
    weighedAt: datetime
    haulier: company Binmasters | Clearaway | Eco Haul
    wasteType: one General | Cardboard | Glass | Metal | Wood | Rubble | Garden | Plastic
    disposalRoute: one recycled | landfill | incinerated | composted
    netTonnes: real 0.2 24
    gateFee: real 15 2600
    landfillTax: real 0 900
    contaminated: flag
    permitNo: code? PM
questions: |
  tonnage by waste type => SELECT wasteType, sum(netTonnes) FROM weighbridge GROUP BY wasteType
  How many tonnes went to landfill in 2023? => SELECT sum(netTonnes) FROM weighbridge WHERE disposalRoute = 'landfill' AND strftime('%Y', weighedAt) = '2023'
  What's our recycling rate by weight? => SELECT 100.0 * sum(CASE WHEN disposalRoute = 'recycled' THEN netTonnes ELSE 0 END) / sum(netTonnes) FROM weighbridge
  Which haulier pays us the most in gate fees? => SELECT haulier FROM weighbridge GROUP BY haulier ORDER BY sum(gateFee) DESC LIMIT 1
  how many loads were contaminated => SELECT count(*) FROM weighbridge WHERE contaminated = 1
  tickets missing a permit number => SELECT ticketNo FROM weighbridge WHERE permitNo IS NULL
  How much did we take at the gate last month? => SELECT sum(gateFee) FROM weighbridge WHERE strftime('%Y-%m', weighedAt) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  What does an average load of rubble weigh? => SELECT avg(netTonnes) FROM weighbridge WHERE wasteType = 'Rubble'
  landfill tax by year => SELECT strftime('%Y', weighedAt), sum(landfillTax) FROM weighbridge GROUP BY 1
  Who brought in ticket WT1456 and what did it weigh? => SELECT haulier, netTonnes FROM weighbridge WHERE ticketNo = 'WT1456'
  How many trips did Clearaway make in 2025? => SELECT count(*) FROM weighbridge WHERE haulier = 'Clearaway' AND strftime('%Y', weighedAt) = '2025'
  loads per disposal route => SELECT disposalRoute, count(*) FROM weighbridge GROUP BY disposalRoute
  Which ticket has the greatest net weight? => SELECT ticketNo FROM weighbridge ORDER BY netTonnes DESC LIMIT 1
  How many hauliers tip glass here? => SELECT count(DISTINCT haulier) FROM weighbridge WHERE wasteType = 'Glass'
  garden waste tonnes, April to September 2024 => SELECT sum(netTonnes) FROM weighbridge WHERE wasteType = 'Garden' AND strftime('%Y-%m', weighedAt) BETWEEN '2024-04' AND '2024-09'
  What percentage of cardboard loads are contaminated? => SELECT 100.0 * sum(CASE WHEN contaminated = 1 THEN 1 ELSE 0 END) / count(*) FROM weighbridge WHERE wasteType = 'Cardboard'
  gate fee income overall => SELECT sum(gateFee) FROM weighbridge
  Which five hauliers bring the most contaminated loads? => SELECT haulier FROM weighbridge WHERE contaminated = 1 GROUP BY haulier ORDER BY count(*) DESC LIMIT 5
  When was Binmasters last on site? => SELECT max(weighedAt) FROM weighbridge WHERE haulier = 'Binmasters'
  Give me the tonnes received each month of 2022. => SELECT strftime('%Y-%m', weighedAt), sum(netTonnes) FROM weighbridge WHERE strftime('%Y', weighedAt) = '2022' GROUP BY 1
  avg gate fee for each material => SELECT wasteType, avg(gateFee) FROM weighbridge GROUP BY wasteType
  How many lorries crossed the weighbridge on 9 June 2026? => SELECT count(*) FROM weighbridge WHERE date(weighedAt) = '2026-06-09'
  How much plastic has been incinerated? => SELECT sum(netTonnes) FROM weighbridge WHERE wasteType = 'Plastic' AND disposalRoute = 'incinerated'
  hauliers with more than 250 tonnes in total => SELECT haulier FROM weighbridge GROUP BY haulier HAVING sum(netTonnes) > 250
  What was the percentage increase in tonnage from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', weighedAt) = '2025' THEN netTonnes ELSE 0 END) / sum(CASE WHEN strftime('%Y', weighedAt) = '2024' THEN netTonnes ELSE 0 END) - 100 FROM weighbridge
  number of loads between 5 and 10 tonnes => SELECT count(*) FROM weighbridge WHERE netTonnes BETWEEN 5 AND 10
  What kind of waste did we get least of by weight in 2021? => SELECT wasteType FROM weighbridge WHERE strftime('%Y', weighedAt) = '2021' GROUP BY wasteType ORDER BY sum(netTonnes) LIMIT 1
  Which hauliers have tipped without a permit number? => SELECT DISTINCT haulier FROM weighbridge WHERE permitNo IS NULL
  metal tonnage so far this year => SELECT sum(netTonnes) FROM weighbridge WHERE wasteType = 'Metal' AND strftime('%Y', weighedAt) = strftime('%Y', 'now')
  What's the highest gate fee Eco Haul was charged? => SELECT max(gateFee) FROM weighbridge WHERE haulier = 'Eco Haul'
  Show landfill tax for each haulier. => SELECT haulier, sum(landfillTax) FROM weighbridge GROUP BY haulier
  busiest month by number of loads => SELECT strftime('%Y-%m', weighedAt) FROM weighbridge GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How much tax did we collect in March 2023? => SELECT sum(landfillTax) FROM weighbridge WHERE strftime('%Y-%m', weighedAt) = '2023-03'
  How many clean, uncontaminated wood loads came in? => SELECT count(*) FROM weighbridge WHERE contaminated = 0 AND wasteType = 'Wood'
  composted tonnes in the last 9 months => SELECT sum(netTonnes) FROM weighbridge WHERE disposalRoute = 'composted' AND weighedAt >= date('now', '-9 months')
  Where does most of the general waste end up, by tonnage? => SELECT disposalRoute FROM weighbridge WHERE wasteType = 'General' GROUP BY disposalRoute ORDER BY sum(netTonnes) DESC LIMIT 1
  loads by hour of day => SELECT strftime('%H', weighedAt), count(*) FROM weighbridge GROUP BY 1
  How many tonnes did not go to landfill? => SELECT sum(netTonnes) FROM weighbridge WHERE disposalRoute != 'landfill'
  What have gate fees come to since 2022? => SELECT sum(gateFee) FROM weighbridge WHERE strftime('%Y', weighedAt) >= '2022'
  recycled tonnes per material => SELECT wasteType, sum(netTonnes) FROM weighbridge WHERE disposalRoute = 'recycled' GROUP BY wasteType
---
name: waste_bin_rounds
tables:
  rounds:
    id: key
    round_name: each High Street | Industrial Park | Seafront | Market | Uptown | Retail Park | Villages | Campus | Docks
    weekday: one Mon | Tue | Wed | Thu | Fri
  businesses:
    id: key
    round_id: ref rounds
    name: company Luigi Pizzeria | Corner Pharmacy
    kind: one restaurant | office | shop | hotel
    monthly_fee: real 30 600
    phone: phone?
    contract_start: date
  loaders:
    id: key
    name: person Gary Nash | Tina Holm
    employment: one permanent | agency
  collections:
    id: key
    business_id: ref businesses
    loader_id: ref loaders
    collected_on: date
    stream: one food | mixed recycling | glass | refuse
    bins: int 1 8
    kg: real 5 700
    excess_charge: real 0 45
    result: one emptied | missed | blocked
questions: |
  missed collections by round => SELECT round_name, count(*) FROM rounds AND collections WHERE result = 'missed' GROUP BY round_name
  How many kilos of food waste did we collect in 2025? => SELECT sum(kg) FROM collections WHERE stream = 'food' AND strftime('%Y', collected_on) = '2025'
  Which customer throws away the most by weight? => SELECT name FROM businesses AND collections GROUP BY name ORDER BY sum(kg) DESC LIMIT 1
  What do the monthly fees add up to? => SELECT sum(monthly_fee) FROM businesses
  how many restaurants do we serve => SELECT count(*) FROM businesses WHERE kind = 'restaurant'
  What day is Luigi Pizzeria's round? => SELECT weekday FROM rounds AND businesses WHERE name = 'Luigi Pizzeria'
  % of pickups missed => SELECT 100.0 * sum(CASE WHEN result = 'missed' THEN 1 ELSE 0 END) / count(*) FROM collections
  How many bins did Gary Nash handle last year? => SELECT sum(bins) FROM collections AND loaders WHERE name = 'Gary Nash' AND strftime('%Y', collected_on) = strftime('%Y', 'now', '-1 year')
  Which businesses have never had a collection? => SELECT name FROM businesses WHERE id NOT IN (SELECT business_id FROM collections)
  weight per stream => SELECT stream, sum(kg) FROM collections GROUP BY stream
  Show excess charges by month this year. => SELECT strftime('%Y-%m', collected_on), sum(excess_charge) FROM collections WHERE strftime('%Y', collected_on) = strftime('%Y', 'now') GROUP BY 1
  Who pays the highest monthly fee? => SELECT name FROM businesses ORDER BY monthly_fee DESC LIMIT 1
  average kg per glass pickup at hotels => SELECT avg(kg) FROM collections AND businesses WHERE stream = 'glass' AND kind = 'hotel'
  How many contracts started in 2022? => SELECT count(*) FROM businesses WHERE strftime('%Y', contract_start) = '2022'
  When did we last collect from Corner Pharmacy? => SELECT max(collected_on) FROM collections AND businesses WHERE name = 'Corner Pharmacy'
  agency staff count => SELECT count(*) FROM loaders WHERE employment = 'agency'
  What's the average monthly fee for each kind of business? => SELECT kind, avg(monthly_fee) FROM businesses GROUP BY kind
  Which loader misses the most collections? => SELECT name FROM loaders AND collections WHERE result = 'missed' GROUP BY name ORDER BY count(*) DESC LIMIT 1
  blocked pickups in November 2024 => SELECT count(*) FROM collections WHERE result = 'blocked' AND strftime('%Y-%m', collected_on) = '2024-11'
  Which shops have no phone number on file? => SELECT name FROM businesses WHERE kind = 'shop' AND phone IS NULL
  How much of the total weight is mixed recycling, in percent? => SELECT 100.0 * sum(CASE WHEN stream = 'mixed recycling' THEN kg ELSE 0 END) / sum(kg) FROM collections
  customers on the Seafront round => SELECT name FROM businesses AND rounds WHERE round_name = 'Seafront'
  What weight did the Docks round collect in Q1 2025? => SELECT sum(kg) FROM collections AND rounds WHERE round_name = 'Docks' AND strftime('%Y-%m', collected_on) BETWEEN '2025-01' AND '2025-03'
  How many collections are done on Friday rounds? => SELECT count(*) FROM collections AND rounds WHERE weekday = 'Fri'
  top 3 rounds by excess charges in 2021 => SELECT round_name FROM rounds AND collections WHERE strftime('%Y', collected_on) = '2021' GROUP BY round_name ORDER BY sum(excess_charge) DESC LIMIT 3
  How many bins does each loader have in total? => SELECT name, sum(bins) FROM loaders AND collections GROUP BY name
  annual number of collections => SELECT strftime('%Y', collected_on), count(*) FROM collections GROUP BY 1
  What have offices paid in excess charges? => SELECT sum(excess_charge) FROM collections AND businesses WHERE kind = 'office'
  Which businesses were missed in the last 21 days? => SELECT DISTINCT name FROM businesses AND collections WHERE result = 'missed' AND collected_on >= date('now', '-21 days')
  How many different businesses has Tina Holm collected from? => SELECT count(DISTINCT business_id) FROM collections AND loaders WHERE name = 'Tina Holm'
  Which month was heaviest for refuse? => SELECT strftime('%Y-%m', collected_on) FROM collections WHERE stream = 'refuse' GROUP BY 1 ORDER BY sum(kg) DESC LIMIT 1
  lowest monthly fee a hotel pays => SELECT min(monthly_fee) FROM businesses WHERE kind = 'hotel'
  How many more kilos did we lift in 2023 than in 2021? => SELECT sum(CASE WHEN strftime('%Y', collected_on) = '2023' THEN kg ELSE 0 END) - sum(CASE WHEN strftime('%Y', collected_on) = '2021' THEN kg ELSE 0 END) FROM collections
  businesses per round => SELECT round_name, count(*) FROM rounds AND businesses GROUP BY round_name
  Who is our longest-standing customer? => SELECT name FROM businesses ORDER BY contract_start LIMIT 1
  What's the average number of bins at a collection? => SELECT avg(bins) FROM collections
  excess charges before June 2023 => SELECT sum(excess_charge) FROM collections WHERE strftime('%Y-%m', collected_on) < '2023-06'
  Which loaders have been to Luigi Pizzeria? => SELECT DISTINCT loaders.name FROM loaders AND businesses WHERE businesses.name = 'Luigi Pizzeria'
  What type of business produces the most food waste by weight? => SELECT kind FROM businesses AND collections WHERE stream = 'food' GROUP BY kind ORDER BY sum(kg) DESC LIMIT 1
  How many collections did agency workers do in 2026? => SELECT count(*) FROM collections AND loaders WHERE employment = 'agency' AND strftime('%Y', collected_on) = '2026'
---
name: printing_job_tracker
tables:
  jobsheet:
    Job No: code J
    Order Date: date
    Dispatch Date: later? Order Date
    Client Name: company Rose Theatre | Bright Dental | Summit Realty
    Item: one Flyers | Business Cards | Posters | Brochures | Banners | Menus | Stickers | Calendars | Letterheads | Postcards
    Paper Finish: one Gloss | Matte | Silk | Uncoated
    Qty: int 50 5000
    Unit Price: real 0.05 3.5
    Rush Job: one Yes | No
    Proof Status: one approved | awaiting | rejected
questions: |
  total sales => SELECT sum(Qty * `Unit Price`) FROM jobsheet
  How many flyers did we print in 2022? => SELECT sum(Qty) FROM jobsheet WHERE Item = 'Flyers' AND strftime('%Y', `Order Date`) = '2022'
  Which product brings in the most money? => SELECT Item FROM jobsheet GROUP BY Item ORDER BY sum(Qty * `Unit Price`) DESC LIMIT 1
  jobs not dispatched yet => SELECT `Job No` FROM jobsheet WHERE `Dispatch Date` IS NULL
  What proportion of orders are rush jobs? => SELECT 100.0 * sum(CASE WHEN `Rush Job` = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM jobsheet
  revenue by finish => SELECT `Paper Finish`, sum(Qty * `Unit Price`) FROM jobsheet GROUP BY `Paper Finish`
  How much did Rose Theatre spend with us in 2024? => SELECT sum(Qty * `Unit Price`) FROM jobsheet WHERE `Client Name` = 'Rose Theatre' AND strftime('%Y', `Order Date`) = '2024'
  how many proofs are awaiting approval => SELECT count(*) FROM jobsheet WHERE `Proof Status` = 'awaiting'
  What's our average turnaround in days on rush jobs? => SELECT avg(julianday(`Dispatch Date`) - julianday(`Order Date`)) FROM jobsheet WHERE `Rush Job` = 'Yes'
  avg unit price of posters => SELECT avg(`Unit Price`) FROM jobsheet WHERE Item = 'Posters'
  Who are our 10 best clients by revenue? => SELECT `Client Name` FROM jobsheet GROUP BY `Client Name` ORDER BY sum(Qty * `Unit Price`) DESC LIMIT 10
  monthly turnover last year => SELECT strftime('%Y-%m', `Order Date`), sum(Qty * `Unit Price`) FROM jobsheet WHERE strftime('%Y', `Order Date`) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  What has Bright Dental ordered from us? => SELECT DISTINCT Item FROM jobsheet WHERE `Client Name` = 'Bright Dental'
  How many jobs were shipped in May 2026? => SELECT count(*) FROM jobsheet WHERE strftime('%Y-%m', `Dispatch Date`) = '2026-05'
  number of clients => SELECT count(DISTINCT `Client Name`) FROM jobsheet
  How many copies have we printed of each item? => SELECT Item, sum(Qty) FROM jobsheet GROUP BY Item
  Which job had the longest print run? => SELECT `Job No` FROM jobsheet ORDER BY Qty DESC LIMIT 1
  calendar sales Q4 2025 => SELECT sum(Qty * `Unit Price`) FROM jobsheet WHERE Item = 'Calendars' AND strftime('%Y-%m', `Order Date`) BETWEEN '2025-10' AND '2025-12'
  What share of revenue do brochures make up? => SELECT 100.0 * sum(CASE WHEN Item = 'Brochures' THEN Qty * `Unit Price` ELSE 0 END) / sum(Qty * `Unit Price`) FROM jobsheet
  When did Summit Realty last order? => SELECT max(`Order Date`) FROM jobsheet WHERE `Client Name` = 'Summit Realty'
  How many orders were for glossy business cards? => SELECT count(*) FROM jobsheet WHERE `Paper Finish` = 'Gloss' AND Item = 'Business Cards'
  average order value => SELECT avg(Qty * `Unit Price`) FROM jobsheet
  What was our strongest year for sales? => SELECT strftime('%Y', `Order Date`) FROM jobsheet GROUP BY 1 ORDER BY sum(Qty * `Unit Price`) DESC LIMIT 1
  rejected proofs per client => SELECT `Client Name`, count(*) FROM jobsheet WHERE `Proof Status` = 'rejected' GROUP BY `Client Name`
  What's the proof status of J1733? => SELECT `Proof Status` FROM jobsheet WHERE `Job No` = 'J1733'
  orders in the past 7 days => SELECT count(*) FROM jobsheet WHERE `Order Date` >= date('now', '-7 days')
  What was the best seller by quantity in 2021? => SELECT Item FROM jobsheet WHERE strftime('%Y', `Order Date`) = '2021' GROUP BY Item ORDER BY sum(Qty) DESC LIMIT 1
  How many rush jobs have no dispatch date? => SELECT count(*) FROM jobsheet WHERE `Rush Job` = 'Yes' AND `Dispatch Date` IS NULL
  sales growth % from 2022 to 2023 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Order Date`) = '2023' THEN Qty * `Unit Price` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Order Date`) = '2022' THEN Qty * `Unit Price` ELSE 0 END) - 100 FROM jobsheet
  What's the smallest quantity of menus anyone ordered? => SELECT min(Qty) FROM jobsheet WHERE Item = 'Menus'
  Which finish is chosen least often? => SELECT `Paper Finish` FROM jobsheet GROUP BY `Paper Finish` ORDER BY count(*) LIMIT 1
  How much have we made this month? => SELECT sum(Qty * `Unit Price`) FROM jobsheet WHERE strftime('%Y-%m', `Order Date`) = strftime('%Y-%m', 'now')
  average run length in copies by item => SELECT Item, avg(Qty) FROM jobsheet GROUP BY Item
  How many jobs were for at least 4000 copies? => SELECT count(*) FROM jobsheet WHERE Qty >= 4000
  banner orders per year => SELECT strftime('%Y', `Order Date`), count(*) FROM jobsheet WHERE Item = 'Banners' GROUP BY 1
  What's the value of all matte sticker jobs? => SELECT sum(Qty * `Unit Price`) FROM jobsheet WHERE `Paper Finish` = 'Matte' AND Item = 'Stickers'
  How many clients ordered in 2023? => SELECT count(DISTINCT `Client Name`) FROM jobsheet WHERE strftime('%Y', `Order Date`) = '2023'
  client with the most rush orders => SELECT `Client Name` FROM jobsheet WHERE `Rush Job` = 'Yes' GROUP BY `Client Name` ORDER BY count(*) DESC LIMIT 1
  What were sales between March 10 and March 31, 2025? => SELECT sum(Qty * `Unit Price`) FROM jobsheet WHERE date(`Order Date`) BETWEEN '2025-03-10' AND '2025-03-31'
  hi, can you count jobs by proof status => SELECT `Proof Status`, count(*) FROM jobsheet GROUP BY `Proof Status`
---
name: printing_book_works
tables:
  publishers:
    pub_id: key
    pub_name: company Owl Books | Redwood Press
    country: one UK | Ireland | Netherlands | Sweden
    email: email?
  orders:
    order_id: key
    pub_id: ref publishers
    order_ref: code PR-
    placed_at: date
    shipped_at: later? placed_at
    priority: one normal | urgent
    shipping_cost: real 20 600
  formats:
    format_id: key
    format_name: each Paperback | Hardback | Magazine | Catalogue | Board Book | Atlas | Workbook | Diary | Comic | Manual
    binding: one glued | sewn | stapled | spiral
    setup_fee: real 40 500
  order_lines:
    line_id: key
    order_id: ref orders
    format_id: ref formats
    copies: int 100 8000
    price_each: real 0.6 9
    page_count: int 16 720
    full_colour: flag
  paper_stock:
    paper_id: key
    paper_name: each Bond 80 | Cream 70 | Art 130 | Art 170 | Kraft 120 | Newsprint | Card 300 | Bible 40 | Recycled 90
    reams_on_hand: int 0 500
    reorder_point: int 100 300
    ream_cost: real 3 40
questions: |
  revenue per publisher => SELECT pub_name, sum(copies * price_each) FROM publishers AND order_lines GROUP BY pub_name
  What was our turnover in 2025? => SELECT sum(copies * price_each) FROM order_lines AND orders WHERE strftime('%Y', placed_at) = '2025'
  Which papers are under their reorder point? => SELECT paper_name FROM paper_stock WHERE reams_on_hand < reorder_point
  How many hardbacks have we printed? => SELECT sum(copies) FROM order_lines AND formats WHERE format_name = 'Hardback'
  top format by copies => SELECT format_name FROM formats AND order_lines GROUP BY format_name ORDER BY sum(copies) DESC LIMIT 1
  How many urgent orders came in this year? => SELECT count(*) FROM orders WHERE priority = 'urgent' AND strftime('%Y', placed_at) = strftime('%Y', 'now')
  What is our paper stock worth? => SELECT sum(reams_on_hand * ream_cost) FROM paper_stock
  unshipped orders => SELECT order_ref FROM orders WHERE shipped_at IS NULL
  How many orders do we get from each country? => SELECT country, count(*) FROM publishers AND orders GROUP BY country
  What percentage of copies are printed in full colour? => SELECT 100.0 * sum(CASE WHEN full_colour = 1 THEN copies ELSE 0 END) / sum(copies) FROM order_lines
  sales by month => SELECT strftime('%Y-%m', placed_at), sum(copies * price_each) FROM orders AND order_lines GROUP BY 1
  How do I email Owl Books? => SELECT email FROM publishers WHERE pub_name = 'Owl Books'
  Which three publishers spent the most in 2024? => SELECT pub_name FROM publishers AND orders AND order_lines WHERE strftime('%Y', placed_at) = '2024' GROUP BY pub_name ORDER BY sum(copies * price_each) DESC LIMIT 3
  average page count of a paperback => SELECT avg(page_count) FROM order_lines AND formats WHERE format_name = 'Paperback'
  How many days does it take us to ship an order on average? => SELECT avg(julianday(shipped_at) - julianday(placed_at)) FROM orders
  how many irish publishers => SELECT count(*) FROM publishers WHERE country = 'Ireland'
  Which formats has no one ever ordered? => SELECT format_name FROM formats WHERE format_id NOT IN (SELECT format_id FROM order_lines)
  shipping costs in 2021 => SELECT sum(shipping_cost) FROM orders WHERE strftime('%Y', placed_at) = '2021'
  Break down copies by binding. => SELECT binding, sum(copies) FROM formats AND order_lines GROUP BY binding
  How many copies did Redwood Press order last year? => SELECT sum(copies) FROM order_lines AND publishers AND orders WHERE pub_name = 'Redwood Press' AND strftime('%Y', placed_at) = strftime('%Y', 'now', '-1 year')
  most expensive paper => SELECT paper_name FROM paper_stock ORDER BY ream_cost DESC LIMIT 1
  What share of orders are urgent? => SELECT 100.0 * sum(CASE WHEN priority = 'urgent' THEN 1 ELSE 0 END) / count(*) FROM orders
  How much did magazines bring in during the first half of 2023? => SELECT sum(copies * price_each) FROM order_lines AND formats AND orders WHERE format_name = 'Magazine' AND strftime('%Y-%m', placed_at) BETWEEN '2023-01' AND '2023-06'
  publishers with fewer than 8 orders => SELECT pub_name FROM publishers AND orders GROUP BY pub_name HAVING count(*) < 8
  When was Owl Books' first order placed? => SELECT min(placed_at) FROM orders AND publishers WHERE pub_name = 'Owl Books'
  What's the value of order PR-1021? => SELECT sum(copies * price_each) FROM order_lines AND orders WHERE order_ref = 'PR-1021'
  avg price per copy for each format => SELECT format_name, avg(price_each) FROM formats AND order_lines GROUP BY format_name
  In which month of 2022 were the most orders placed? => SELECT strftime('%Y-%m', placed_at) FROM orders WHERE strftime('%Y', placed_at) = '2022' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many different publishers have placed an urgent order? => SELECT count(DISTINCT pub_id) FROM orders WHERE priority = 'urgent'
  orders shipped July 2024 => SELECT count(*) FROM orders WHERE strftime('%Y-%m', shipped_at) = '2024-07'
  Which country is our smallest market by revenue? => SELECT country FROM publishers AND order_lines GROUP BY country ORDER BY sum(copies * price_each) LIMIT 1
  How many order lines have more than 500 pages? => SELECT count(*) FROM order_lines WHERE page_count > 500
  copies printed per year => SELECT strftime('%Y', placed_at), sum(copies) FROM orders AND order_lines GROUP BY 1
  What does shipping to Sweden cost on average? => SELECT avg(shipping_cost) FROM orders AND publishers WHERE country = 'Sweden'
  revenue in the last 90 days => SELECT sum(copies * price_each) FROM order_lines AND orders WHERE placed_at >= date('now', '-90 days')
  By what percent did the number of orders rise from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', placed_at) = '2025' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', placed_at) = '2024' THEN 1 ELSE 0 END) - 100 FROM orders
  Which format has the lowest setup fee, and what is it? => SELECT format_name, setup_fee FROM formats ORDER BY setup_fee LIMIT 1
  shipping spend by priority => SELECT priority, sum(shipping_cost) FROM orders GROUP BY priority
  How many orders has Redwood Press placed? => SELECT count(*) FROM orders AND publishers WHERE pub_name = 'Redwood Press'
  Which order was worth the most? => SELECT order_ref FROM orders AND order_lines GROUP BY order_ref ORDER BY sum(copies * price_each) DESC LIMIT 1
---
name: energy_ev_charging
tables:
  cdr_export:
    session_ref: code CS
    created_at: datetime
    site: one Airport P2 | City Mall | Harbour Lot | Motorway North | Stadium | Town Hall | Tech Park | Zoo | Hospital
    connector: one CCS | CHAdeMO | Type2
    user_email: email?
    kwh: real 2 85
    dur_mins: int 8 420
    paid_eur: real 1 62
    grid_cost_eur: real 0.5 24
    is_member: flag
    end_state: one OK | FAULT | ABORTED
questions: |
  How much energy have we delivered? => SELECT sum(kwh) FROM cdr_export
  income by location => SELECT site, sum(paid_eur) FROM cdr_export GROUP BY site
  How many charging sessions were there in 2026? => SELECT count(*) FROM cdr_export WHERE strftime('%Y', created_at) = '2026'
  Which site has the most faults? => SELECT site FROM cdr_export WHERE end_state = 'FAULT' GROUP BY site ORDER BY count(*) DESC LIMIT 1
  average session length on CCS => SELECT avg(dur_mins) FROM cdr_export WHERE connector = 'CCS'
  What percentage of sessions are by members? => SELECT 100.0 * sum(CASE WHEN is_member = 1 THEN 1 ELSE 0 END) / count(*) FROM cdr_export
  How many sessions have no user email? => SELECT count(*) FROM cdr_export WHERE user_email IS NULL
  What did the stadium earn in 2023? => SELECT sum(paid_eur) FROM cdr_export WHERE site = 'Stadium' AND strftime('%Y', created_at) = '2023'
  kWh sold each month of 2025 => SELECT strftime('%Y-%m', created_at), sum(kwh) FROM cdr_export WHERE strftime('%Y', created_at) = '2025' GROUP BY 1
  How much was paid for session CS1500? => SELECT paid_eur FROM cdr_export WHERE session_ref = 'CS1500'
  What did grid power cost us last year? => SELECT sum(grid_cost_eur) FROM cdr_export WHERE strftime('%Y', created_at) = strftime('%Y', 'now', '-1 year')
  sessions per connector type => SELECT connector, count(*) FROM cdr_export GROUP BY connector
  Which session lasted the longest? => SELECT session_ref FROM cdr_export ORDER BY dur_mins DESC LIMIT 1
  how many charges were aborted at the zoo => SELECT count(*) FROM cdr_export WHERE end_state = 'ABORTED' AND site = 'Zoo'
  What do non-members pay on average? => SELECT avg(paid_eur) FROM cdr_export WHERE is_member = 0
  revenue for april 2022 => SELECT sum(paid_eur) FROM cdr_export WHERE strftime('%Y-%m', created_at) = '2022-04'
  How many sites do we operate? => SELECT count(DISTINCT site) FROM cdr_export
  What were the top two sites by kWh in 2024? => SELECT site FROM cdr_export WHERE strftime('%Y', created_at) = '2024' GROUP BY site ORDER BY sum(kwh) DESC LIMIT 2
  City Mall's share of takings => SELECT 100.0 * sum(CASE WHEN site = 'City Mall' THEN paid_eur ELSE 0 END) / sum(paid_eur) FROM cdr_export
  When was the most recent fault at Town Hall? => SELECT max(created_at) FROM cdr_export WHERE end_state = 'FAULT' AND site = 'Town Hall'
  Show the average energy per session at each site. => SELECT site, avg(kwh) FROM cdr_export GROUP BY site
  sessions where the grid cost was more than the customer paid => SELECT session_ref FROM cdr_export WHERE grid_cost_eur > paid_eur
  How many faults have we had in the last 5 weeks? => SELECT count(*) FROM cdr_export WHERE end_state = 'FAULT' AND created_at >= date('now', '-35 days')
  revenue trend by year => SELECT strftime('%Y', created_at), sum(paid_eur) FROM cdr_export GROUP BY 1
  What's the most energy drawn in one Type2 session? => SELECT max(kwh) FROM cdr_export WHERE connector = 'Type2'
  How much did we take on weekends in 2025? => SELECT sum(paid_eur) FROM cdr_export WHERE strftime('%w', created_at) IN ('0', '6') AND strftime('%Y', created_at) = '2025'
  quietest site => SELECT site FROM cdr_export GROUP BY site ORDER BY count(*) LIMIT 1
  List member sessions that lack an email. => SELECT session_ref FROM cdr_export WHERE is_member = 1 AND user_email IS NULL
  How many kWh did members charge in the last quarter of 2021? => SELECT sum(kwh) FROM cdr_export WHERE is_member = 1 AND strftime('%Y-%m', created_at) BETWEEN '2021-10' AND '2021-12'
  number of sessions longer than 300 mins => SELECT count(*) FROM cdr_export WHERE dur_mins > 300
  How much extra revenue did 2024 bring compared to 2022? => SELECT sum(CASE WHEN strftime('%Y', created_at) = '2024' THEN paid_eur ELSE 0 END) - sum(CASE WHEN strftime('%Y', created_at) = '2022' THEN paid_eur ELSE 0 END) FROM cdr_export
  fault rate per connector => SELECT connector, 100.0 * sum(CASE WHEN end_state = 'FAULT' THEN 1 ELSE 0 END) / count(*) FROM cdr_export GROUP BY connector
  Which month saw the most energy delivered? => SELECT strftime('%Y-%m', created_at) FROM cdr_export GROUP BY 1 ORDER BY sum(kwh) DESC LIMIT 1
  What's our margin in total, paid minus grid cost? => SELECT sum(paid_eur - grid_cost_eur) FROM cdr_export
  Which sites have brought in over 3200 euros? => SELECT site FROM cdr_export GROUP BY site HAVING sum(paid_eur) > 3200
  takings on 1 June 2026 => SELECT sum(paid_eur) FROM cdr_export WHERE date(created_at) = '2026-06-01'
  Which plug type makes the most money? => SELECT connector FROM cdr_export GROUP BY connector ORDER BY sum(paid_eur) DESC LIMIT 1
  How many sessions ended OK? => SELECT count(*) FROM cdr_export WHERE end_state = 'OK'
  Total charging minutes by site, please. => SELECT site, sum(dur_mins) FROM cdr_export GROUP BY site
  tech park sessions in January this year => SELECT count(*) FROM cdr_export WHERE site = 'Tech Park' AND strftime('%Y-%m', created_at) = strftime('%Y-01', 'now')
---
name: dealer_showroom
tables:
  Advisor:
    Id: key
    FullName: person Chloe Park | Victor Lang
    Showroom: one Downtown | Airport Road | Westfield
    HireDate: date
  Prospect:
    Id: key
    AdvisorId: ref Advisor
    FullName: person Ruth Adler | Kofi Mensah
    Gender: one Female | Male
    LeadSource: one Website | Referral | Walk-in | Radio
    Phone: phone?
  CarModel:
    Id: key
    ModelName: each Aria | Breeze | Comet | Drift | Echo | Falcon | Glide | Horizon | Ion | Jet | Koda
    Powertrain: one Petrol | Hybrid | Electric
    ListPrice: real 18000 72000
  Sale:
    Id: key
    ProspectId: ref Prospect
    CarModelId: ref CarModel
    SignedDate: date
    HandoverDate: later? SignedDate
    NetPrice: real 16000 70000
    Commission: real 150 1800
    Funding: one cash | loan | lease
    ExtendedWarranty: flag
  TestDrive:
    Id: key
    ProspectId: ref Prospect
    DriveDate: date
    Minutes: int 15 90
    Attendance: one Attended | No Show | Rescheduled
questions: |
  best selling model by units => SELECT ModelName FROM CarModel AND Sale GROUP BY ModelName ORDER BY count(*) DESC LIMIT 1
  What was our revenue in 2022? => SELECT sum(NetPrice) FROM Sale WHERE strftime('%Y', SignedDate) = '2022'
  How much commission has each advisor earned? => SELECT Advisor.FullName, sum(Commission) FROM Advisor AND Sale GROUP BY Advisor.FullName
  how many electric cars have we sold => SELECT count(*) FROM Sale AND CarModel WHERE Powertrain = 'Electric'
  What's the list price of the Falcon? => SELECT ListPrice FROM CarModel WHERE ModelName = 'Falcon'
  test drives last month => SELECT count(*) FROM TestDrive WHERE strftime('%Y-%m', DriveDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which prospects never bought a car? => SELECT FullName FROM Prospect WHERE Id NOT IN (SELECT ProspectId FROM Sale)
  What percent of deals include an extended warranty? => SELECT 100.0 * sum(CASE WHEN ExtendedWarranty = 1 THEN 1 ELSE 0 END) / count(*) FROM Sale
  turnover per showroom => SELECT Showroom, sum(NetPrice) FROM Advisor AND Sale GROUP BY Showroom
  How many cars did advisor Chloe Park sell in 2025? => SELECT count(*) FROM Sale AND Advisor WHERE FullName = 'Chloe Park' AND strftime('%Y', SignedDate) = '2025'
  average price paid by women => SELECT avg(NetPrice) FROM Sale AND Prospect WHERE Gender = 'Female'
  How many sold cars are still waiting for a handover date? => SELECT count(*) FROM Sale WHERE HandoverDate IS NULL
  Which lead source generates the most revenue? => SELECT LeadSource FROM Prospect AND Sale GROUP BY LeadSource ORDER BY sum(NetPrice) DESC LIMIT 1
  How long do customers wait from signing to handover, on average? => SELECT avg(julianday(HandoverDate) - julianday(SignedDate)) FROM Sale
  number of sales by funding type => SELECT Funding, count(*) FROM Sale GROUP BY Funding
  Who is Ruth Adler's advisor? => SELECT Advisor.FullName FROM Advisor AND Prospect WHERE Prospect.FullName = 'Ruth Adler'
  commission paid in Q2 2026 => SELECT sum(Commission) FROM Sale WHERE strftime('%Y-%m', SignedDate) BETWEEN '2026-04' AND '2026-06'
  How many test drives were no-shows? => SELECT count(*) FROM TestDrive WHERE Attendance = 'No Show'
  Show the number of leases signed each year. => SELECT strftime('%Y', SignedDate), count(*) FROM Sale WHERE Funding = 'lease' GROUP BY 1
  top 3 advisors by revenue this year => SELECT FullName FROM Advisor AND Sale WHERE strftime('%Y', SignedDate) = strftime('%Y', 'now') GROUP BY FullName ORDER BY sum(NetPrice) DESC LIMIT 3
  What share of our turnover comes from hybrids? => SELECT 100.0 * sum(CASE WHEN Powertrain = 'Hybrid' THEN NetPrice ELSE 0 END) / sum(NetPrice) FROM CarModel AND Sale
  When was Kofi Mensah's last test drive? => SELECT max(DriveDate) FROM TestDrive AND Prospect WHERE FullName = 'Kofi Mensah'
  highest commission on a cash deal => SELECT max(Commission) FROM Sale WHERE Funding = 'cash'
  How many leads did each source give us? => SELECT LeadSource, count(*) FROM Prospect GROUP BY LeadSource
  What did the Comet bring in during 2023? => SELECT sum(NetPrice) FROM Sale AND CarModel WHERE ModelName = 'Comet' AND strftime('%Y', SignedDate) = '2023'
  our cheapest model => SELECT ModelName FROM CarModel ORDER BY ListPrice LIMIT 1
  How many advisors work Downtown? => SELECT count(*) FROM Advisor WHERE Showroom = 'Downtown'
  Which month had the most test drives? => SELECT strftime('%Y-%m', DriveDate) FROM TestDrive GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  cars handed over in February 2024 => SELECT count(*) FROM Sale WHERE strftime('%Y-%m', HandoverDate) = '2024-02'
  How long is the average test drive? => SELECT avg(Minutes) FROM TestDrive
  Who has booked the most test drives, and how many? => SELECT FullName, count(*) FROM Prospect AND TestDrive GROUP BY FullName ORDER BY count(*) DESC LIMIT 1
  advisors hired since 2024 => SELECT FullName FROM Advisor WHERE strftime('%Y', HireDate) >= '2024'
  What's the percentage growth in cars sold between 2021 and 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', SignedDate) = '2025' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', SignedDate) = '2021' THEN 1 ELSE 0 END) - 100 FROM Sale
  avg selling price per model => SELECT ModelName, avg(NetPrice) FROM CarModel AND Sale GROUP BY ModelName
  How much commission has advisor Victor Lang made on loans? => SELECT sum(Commission) FROM Sale AND Advisor WHERE FullName = 'Victor Lang' AND Funding = 'loan'
  monthly revenue 2021 => SELECT strftime('%Y-%m', SignedDate), sum(NetPrice) FROM Sale WHERE strftime('%Y', SignedDate) = '2021' GROUP BY 1
  How many different models have men bought? => SELECT count(DISTINCT CarModelId) FROM Sale AND Prospect WHERE Gender = 'Male'
  Which customer paid the highest price for a single car? => SELECT FullName FROM Prospect AND Sale ORDER BY NetPrice DESC LIMIT 1
  How many deals did Westfield sign in the past 4 months? => SELECT count(*) FROM Sale AND Advisor WHERE Showroom = 'Westfield' AND SignedDate >= date('now', '-4 months')
  total revenue from referrals => SELECT sum(NetPrice) FROM Sale AND Prospect WHERE LeadSource = 'Referral'
