# Model-written. designs.py describes the format.
name: bakery_wholesale_sheet
tables:
  daybook:
    Invoice No: code INV-
    Invoice Date: date
    Due Date: later Invoice Date
    Customer: company Corner Deli | Hotel Astoria | Bean There
    Product: one Sourdough | Baguette | Rye Loaf | Brioche | Focaccia | Ciabatta | Scone | Muffin | Pretzel | Doughnut
    Units: int 10 300
    Net Amount: real 15 700
    Discount %: int 0 20
    Route: one North | South | City | Coast
    Paid: one Y | N
    PO Number: code? PO
questions: |
  unpaid invoices? => SELECT `Invoice No` FROM daybook WHERE Paid = 'N'
  How much does Corner Deli still owe us? => SELECT sum(`Net Amount`) FROM daybook WHERE Customer = 'Corner Deli' AND Paid = 'N'
  sales 2021 => SELECT sum(`Net Amount`) FROM daybook WHERE strftime('%Y', `Invoice Date`) = '2021'
  Who are our top 10 clients by turnover? => SELECT Customer FROM daybook GROUP BY Customer ORDER BY sum(`Net Amount`) DESC LIMIT 10
  How many baguettes did we sell in 2025? => SELECT sum(Units) FROM daybook WHERE Product = 'Baguette' AND strftime('%Y', `Invoice Date`) = '2025'
  revenue by delivery route => SELECT Route, sum(`Net Amount`) FROM daybook GROUP BY Route
  What discount do we give on average? => SELECT avg(`Discount %`) FROM daybook
  How many unpaid invoices are overdue? => SELECT count(*) FROM daybook WHERE Paid = 'N' AND `Due Date` < date('now')
  invoices with no PO number => SELECT `Invoice No` FROM daybook WHERE `PO Number` IS NULL
  What percentage of invoices have been paid? => SELECT 100.0 * sum(CASE WHEN Paid = 'Y' THEN 1 ELSE 0 END) / count(*) FROM daybook
  Which product do we shift the most units of? => SELECT Product FROM daybook GROUP BY Product ORDER BY sum(Units) DESC LIMIT 1
  sourdough sales by month => SELECT strftime('%Y-%m', `Invoice Date`), sum(`Net Amount`) FROM daybook WHERE Product = 'Sourdough' GROUP BY 1
  How many customers do we supply on the coast route? => SELECT count(DISTINCT Customer) FROM daybook WHERE Route = 'Coast'
  When is INV-1310 due? => SELECT `Due Date` FROM daybook WHERE `Invoice No` = 'INV-1310'
  biggest invoice amount => SELECT max(`Net Amount`) FROM daybook
  How much falls due this month? => SELECT sum(`Net Amount`) FROM daybook WHERE strftime('%Y-%m', `Due Date`) = strftime('%Y-%m', 'now')
  Show what each customer owes on unpaid invoices. => SELECT Customer, sum(`Net Amount`) FROM daybook WHERE Paid = 'N' GROUP BY Customer
  avg days from invoice to due date => SELECT avg(julianday(`Due Date`) - julianday(`Invoice Date`)) FROM daybook
  How many invoices had a discount above 15%? => SELECT count(*) FROM daybook WHERE `Discount %` > 15
  Who gets the biggest average discount? => SELECT Customer FROM daybook GROUP BY Customer ORDER BY avg(`Discount %`) DESC LIMIT 1
  What did we bill Hotel Astoria last year? => SELECT sum(`Net Amount`) FROM daybook WHERE Customer = 'Hotel Astoria' AND strftime('%Y', `Invoice Date`) = strftime('%Y', 'now', '-1 year')
  muffins as a share of total revenue => SELECT 100.0 * sum(CASE WHEN Product = 'Muffin' THEN `Net Amount` ELSE 0 END) / sum(`Net Amount`) FROM daybook
  units per product in Q1 2024 => SELECT Product, sum(Units) FROM daybook WHERE strftime('%Y-%m', `Invoice Date`) BETWEEN '2024-01' AND '2024-03' GROUP BY Product
  What is our average invoice value on the north route? => SELECT avg(`Net Amount`) FROM daybook WHERE Route = 'North'
  Which customers have more than 12 invoices? => SELECT Customer FROM daybook GROUP BY Customer HAVING count(*) > 12
  best year for sales => SELECT strftime('%Y', `Invoice Date`) FROM daybook GROUP BY 1 ORDER BY sum(`Net Amount`) DESC LIMIT 1
  How many invoices have we raised? => SELECT count(*) FROM daybook
  When did we last invoice Bean There? => SELECT max(`Invoice Date`) FROM daybook WHERE Customer = 'Bean There'
  average order size in units by product => SELECT Product, avg(Units) FROM daybook GROUP BY Product
  List the five largest unpaid invoices. => SELECT `Invoice No` FROM daybook WHERE Paid = 'N' ORDER BY `Net Amount` DESC LIMIT 5
  How much more did we invoice in 2023 than in 2022? => SELECT sum(CASE WHEN strftime('%Y', `Invoice Date`) = '2023' THEN `Net Amount` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Invoice Date`) = '2022' THEN `Net Amount` ELSE 0 END) FROM daybook
  pretzels sold on the city route => SELECT sum(Units) FROM daybook WHERE Product = 'Pretzel' AND Route = 'City'
  How many of the south route's invoices lack a purchase order number? => SELECT count(*) FROM daybook WHERE Route = 'South' AND `PO Number` IS NULL
  Could you give me sales for March this year? => SELECT sum(`Net Amount`) FROM daybook WHERE strftime('%Y-%m', `Invoice Date`) = strftime('%Y-03', 'now')
  How many invoices per route? => SELECT Route, count(*) FROM daybook GROUP BY Route
  Which bread or cake earns us the least? => SELECT Product FROM daybook GROUP BY Product ORDER BY sum(`Net Amount`) LIMIT 1
  yearly units sold => SELECT strftime('%Y', `Invoice Date`), sum(Units) FROM daybook GROUP BY 1
  How many different clients did we invoice in 2022? => SELECT count(DISTINCT Customer) FROM daybook WHERE strftime('%Y', `Invoice Date`) = '2022'
  What have we earned from rye loaves? => SELECT sum(`Net Amount`) FROM daybook WHERE Product = 'Rye Loaf'
  What does each route's average discount come to? => SELECT Route, avg(`Discount %`) FROM daybook GROUP BY Route
---
name: tours_walking_log
tables:
  runsheet:
    runId: key
    tourDate: date
    tourName: one Old Town | Ghost Walk | Street Art | Food Trail | Harbour Lights | Castle Hill | Pub Crawl | Royal Mile | Hidden Gardens
    guide: one Fiona | Marco | Yusuf | Ingrid | Chen | Rosa
    language: one English | Spanish | German | French
    pax: int 2 30
    takings: real 30 750
    tips: real 0 120
    rating: int? 1 5
    isPrivate: flag
questions: |
  How many tours did we run in 2023? => SELECT count(*) FROM runsheet WHERE strftime('%Y', tourDate) = '2023'
  top 3 guides by tips 2025 => SELECT guide FROM runsheet WHERE strftime('%Y', tourDate) = '2025' GROUP BY guide ORDER BY sum(tips) DESC LIMIT 3
  How many people have been on the Ghost Walk? => SELECT sum(pax) FROM runsheet WHERE tourName = 'Ghost Walk'
  average group size => SELECT avg(pax) FROM runsheet
  Which tour is rated best on average? => SELECT tourName FROM runsheet GROUP BY tourName ORDER BY avg(rating) DESC LIMIT 1
  revenue by language => SELECT language, sum(takings) FROM runsheet GROUP BY language
  What share of our tours are private? => SELECT 100.0 * sum(CASE WHEN isPrivate = 1 THEN 1 ELSE 0 END) / count(*) FROM runsheet
  How many walks never got a rating? => SELECT count(*) FROM runsheet WHERE rating IS NULL
  How much did Fiona make in tips last month? => SELECT sum(tips) FROM runsheet WHERE guide = 'Fiona' AND strftime('%Y-%m', tourDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  participants per month, 2024 => SELECT strftime('%Y-%m', tourDate), sum(pax) FROM runsheet WHERE strftime('%Y', tourDate) = '2024' GROUP BY 1
  Which guides have led the Pub Crawl in German? => SELECT DISTINCT guide FROM runsheet WHERE tourName = 'Pub Crawl' AND language = 'German'
  How many Spanish tours has Marco done? => SELECT count(*) FROM runsheet WHERE language = 'Spanish' AND guide = 'Marco'
  What have we brought in overall? => SELECT sum(takings) FROM runsheet
  avg rating per guide => SELECT guide, avg(rating) FROM runsheet GROUP BY guide
  Who is our busiest guide? => SELECT guide FROM runsheet GROUP BY guide ORDER BY count(*) DESC LIMIT 1
  What did the Food Trail earn between April and September 2022? => SELECT sum(takings) FROM runsheet WHERE tourName = 'Food Trail' AND strftime('%Y-%m', tourDate) BETWEEN '2022-04' AND '2022-09'
  date of Yusuf's first tour => SELECT min(tourDate) FROM runsheet WHERE guide = 'Yusuf'
  how many guides do we have => SELECT count(DISTINCT guide) FROM runsheet
  What's the largest group we took on a private tour? => SELECT max(pax) FROM runsheet WHERE isPrivate = 1
  Tell me the number of guests for each tour. => SELECT tourName, sum(pax) FROM runsheet GROUP BY tourName
  income this year so far => SELECT sum(takings) FROM runsheet WHERE strftime('%Y', tourDate) = strftime('%Y', 'now')
  What percentage of takings comes from English tours? => SELECT 100.0 * sum(CASE WHEN language = 'English' THEN takings ELSE 0 END) / sum(takings) FROM runsheet
  Which tours ran on 10 June 2026? => SELECT DISTINCT tourName FROM runsheet WHERE date(tourDate) = '2026-06-10'
  unrated tours per guide => SELECT guide, count(*) FROM runsheet WHERE rating IS NULL GROUP BY guide
  In which month were tips highest? => SELECT strftime('%Y-%m', tourDate) FROM runsheet GROUP BY 1 ORDER BY sum(tips) DESC LIMIT 1
  How many five star tours did we have? => SELECT count(*) FROM runsheet WHERE rating = 5
  least requested language => SELECT language FROM runsheet GROUP BY language ORDER BY count(*) LIMIT 1
  What are Ingrid's average tips on the Old Town tour? => SELECT avg(tips) FROM runsheet WHERE guide = 'Ingrid' AND tourName = 'Old Town'
  How did guest numbers change from 2021 to 2022, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', tourDate) = '2022' THEN pax ELSE 0 END) / sum(CASE WHEN strftime('%Y', tourDate) = '2021' THEN pax ELSE 0 END) - 100 FROM runsheet
  annual revenue => SELECT strftime('%Y', tourDate), sum(takings) FROM runsheet GROUP BY 1
  Which guides have earned over 9000 in tips? => SELECT guide FROM runsheet GROUP BY guide HAVING sum(tips) > 9000
  How many tours had fewer than 5 people? => SELECT count(*) FROM runsheet WHERE pax < 5
  Which two tours make the most money and how much? => SELECT tourName, sum(takings) FROM runsheet GROUP BY tourName ORDER BY sum(takings) DESC LIMIT 2
  average rating over the past 6 months => SELECT avg(rating) FROM runsheet WHERE tourDate >= date('now', '-6 months')
  What are the average takings of each tour? => SELECT tourName, avg(takings) FROM runsheet GROUP BY tourName
  How many people did Chen guide in 2021? => SELECT sum(pax) FROM runsheet WHERE guide = 'Chen' AND strftime('%Y', tourDate) = '2021'
  total tips on french tours => SELECT sum(tips) FROM runsheet WHERE language = 'French'
  Who guided the single tour with the highest takings? => SELECT guide FROM runsheet ORDER BY takings DESC LIMIT 1
  number of private tours since May 2025 => SELECT count(*) FROM runsheet WHERE isPrivate = 1 AND strftime('%Y-%m', tourDate) >= '2025-05'
  How many tours has Rosa given in each language? => SELECT language, count(*) FROM runsheet WHERE guide = 'Rosa' GROUP BY language
---
name: brewery_trade_sales
tables:
  beers:
    beer_id: key
    beer_name: each Hop Harvest | Black Anchor | Golden Mile | Old Badger | Cloud Nine | Red Kite | Winter Warmer | Sour Puss | Dockside | Pale Rider | Moonraker
    style: one IPA | Stout | Lager | Porter
    abv: real 3.2 9.5
    kegs_in_stock: int 0 80
    reorder_lvl: int 10 40
  batches:
    batch_no: code B
    beer_id: ref beers
    brewed_on: date
    packaged_on: later? brewed_on
    litres: int 400 4000
    ingredient_cost: real 200 2500
    qc_result: one pass | fail | retest
  accounts:
    acct_no: key
    acct_name: company The Crown | The White Hart | Malt House
    acct_type: one pub | shop | restaurant | wholesaler
    town: one Leeds | York | Hull | Bradford | Ripon
    credit_limit: int 500 10000
  shipments:
    shipment_id: key
    acct_no: ref accounts
    beer_id: ref beers
    ship_dt: date
    kegs: int 1 24
    net_amt: real 80 2400
    duty_amt: real 15 500
    settled: flag
questions: |
  How many litres did we brew in 2024? => SELECT sum(litres) FROM batches WHERE strftime('%Y', brewed_on) = '2024'
  sales by beer style => SELECT style, sum(net_amt) FROM beers AND shipments GROUP BY style
  What's our strongest beer? => SELECT beer_name FROM beers ORDER BY abv DESC LIMIT 1
  Which beers are below their reorder level? => SELECT beer_name FROM beers WHERE kegs_in_stock < reorder_lvl
  duty last year => SELECT sum(duty_amt) FROM shipments WHERE strftime('%Y', ship_dt) = strftime('%Y', 'now', '-1 year')
  Which five pubs buy the most kegs? => SELECT acct_name FROM accounts AND shipments WHERE acct_type = 'pub' GROUP BY acct_name ORDER BY sum(kegs) DESC LIMIT 5
  What percentage of batches fail quality control? => SELECT 100.0 * sum(CASE WHEN qc_result = 'fail' THEN 1 ELSE 0 END) / count(*) FROM batches
  batches not yet packaged => SELECT batch_no FROM batches WHERE packaged_on IS NULL
  How much does The Crown owe on unsettled shipments? => SELECT sum(net_amt) FROM shipments AND accounts WHERE acct_name = 'The Crown' AND settled = 0
  How long does it take from brewing to packaging, on average? => SELECT avg(julianday(packaged_on) - julianday(brewed_on)) FROM batches
  kegs shipped per month this year => SELECT strftime('%Y-%m', ship_dt), sum(kegs) FROM shipments WHERE strftime('%Y', ship_dt) = strftime('%Y', 'now') GROUP BY 1
  How many customers do we have in York? => SELECT count(*) FROM accounts WHERE town = 'York'
  Which accounts have never had a delivery? => SELECT acct_name FROM accounts WHERE acct_no NOT IN (SELECT acct_no FROM shipments)
  total kegs in stock => SELECT sum(kegs_in_stock) FROM beers
  How much did Black Anchor bring in during 2022? => SELECT sum(net_amt) FROM shipments AND beers WHERE beer_name = 'Black Anchor' AND strftime('%Y', ship_dt) = '2022'
  Show litres brewed for each beer. => SELECT beer_name, sum(litres) FROM beers AND batches GROUP BY beer_name
  when did we last brew old badger => SELECT max(brewed_on) FROM batches AND beers WHERE beer_name = 'Old Badger'
  What do ingredients cost us per batch on average? => SELECT avg(ingredient_cost) FROM batches
  turnover by town => SELECT town, sum(net_amt) FROM accounts AND shipments GROUP BY town
  Which beer had the most failed batches? => SELECT beer_name FROM beers AND batches WHERE qc_result = 'fail' GROUP BY beer_name ORDER BY count(*) DESC LIMIT 1
  How many batches were packaged in October 2025? => SELECT count(*) FROM batches WHERE strftime('%Y-%m', packaged_on) = '2025-10'
  wholesalers' share of sales => SELECT 100.0 * sum(CASE WHEN acct_type = 'wholesaler' THEN net_amt ELSE 0 END) / sum(net_amt) FROM accounts AND shipments
  What credit limit does Malt House have? => SELECT credit_limit FROM accounts WHERE acct_name = 'Malt House'
  How many different beers has The White Hart bought? => SELECT count(DISTINCT beer_id) FROM shipments AND accounts WHERE acct_name = 'The White Hart'
  ingredient spend by year => SELECT strftime('%Y', brewed_on), sum(ingredient_cost) FROM batches GROUP BY 1
  How many kegs of stout went to Leeds? => SELECT sum(kegs) FROM shipments AND beers AND accounts WHERE style = 'Stout' AND town = 'Leeds'
  best selling beer by revenue in 2021 => SELECT beer_name FROM beers AND shipments WHERE strftime('%Y', ship_dt) = '2021' GROUP BY beer_name ORDER BY sum(net_amt) DESC LIMIT 1
  What were net sales in the second half of 2023? => SELECT sum(net_amt) FROM shipments WHERE strftime('%Y-%m', ship_dt) BETWEEN '2023-07' AND '2023-12'
  average abv per style => SELECT style, avg(abv) FROM beers GROUP BY style
  How many shipments are still not settled? => SELECT count(*) FROM shipments WHERE settled = 0
  Which month did we brew the most beer by volume? => SELECT strftime('%Y-%m', brewed_on) FROM batches GROUP BY 1 ORDER BY sum(litres) DESC LIMIT 1
  Who has the highest credit limit? => SELECT acct_name FROM accounts ORDER BY credit_limit DESC LIMIT 1
  deliveries to shops in the last 90 days, count => SELECT count(*) FROM shipments AND accounts WHERE acct_type = 'shop' AND ship_dt >= date('now', '-90 days')
  What is the smallest batch size of Red Kite we have made? => SELECT min(litres) FROM batches AND beers WHERE beer_name = 'Red Kite'
  How many accounts of each type are there? => SELECT acct_type, count(*) FROM accounts GROUP BY acct_type
  growth rate of kegs sold 2023 to 2024 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', ship_dt) = '2024' THEN kegs ELSE 0 END) / sum(CASE WHEN strftime('%Y', ship_dt) = '2023' THEN kegs ELSE 0 END) - 100 FROM shipments
  How many beers are over 6%? => SELECT count(*) FROM beers WHERE abv > 6
  Which town takes the fewest kegs? => SELECT town FROM accounts AND shipments GROUP BY town ORDER BY sum(kegs) LIMIT 1
  How many litres failed QC among the batches brewed after 2024? => SELECT sum(litres) FROM batches WHERE qc_result = 'fail' AND strftime('%Y', brewed_on) > '2024'
  average shipment value for restaurants => SELECT avg(net_amt) FROM shipments AND accounts WHERE acct_type = 'restaurant'
---
name: travel_agency_holidays
tables:
  clients:
    id: key
    full_name: person Grace Nolan | Viktor Hale
    email: email?
    city: one Dublin | Cork | Galway | Limerick
    passport_no: code? PA
    newsletter: one yes | no
  agents:
    id: key
    full_name: person Niamh Burke | Carlos Vega
    office: one High Street | Mall | Remote
    sales_target: int 20000 90000
  destinations:
    id: key
    place: each Lisbon | Bali | Crete | Cancun | Dubai | Tenerife | Rome | Phuket | Iceland | Orlando | Malta | Marrakech
    haul: one short | long
  bookings:
    id: key
    client_id: ref clients
    agent_id: ref agents
    destination_id: ref destinations
    booked_at: date
    departs_on: later booked_at
    travellers: int 1 7
    total_price: real 400 9000
    commission: real 30 900
    holiday_type: one beach | cruise | city break | adventure
    state: one confirmed | cancelled | on_hold
    insured: flag
questions: |
  commission by agent => SELECT full_name, sum(commission) FROM agents AND bookings GROUP BY full_name
  What is our most booked destination? => SELECT place FROM destinations AND bookings GROUP BY place ORDER BY count(*) DESC LIMIT 1
  How much commission did we earn on bookings made in 2025? => SELECT sum(commission) FROM bookings WHERE strftime('%Y', booked_at) = '2025'
  How many travellers depart this month? => SELECT sum(travellers) FROM bookings WHERE strftime('%Y-%m', departs_on) = strftime('%Y-%m', 'now')
  cancellation rate => SELECT 100.0 * sum(CASE WHEN state = 'cancelled' THEN 1 ELSE 0 END) / count(*) FROM bookings
  Whose passport number are we missing? => SELECT full_name FROM clients WHERE passport_no IS NULL
  What does a cruise cost on average? => SELECT avg(total_price) FROM bookings WHERE holiday_type = 'cruise'
  Where has Grace Nolan booked to go? => SELECT DISTINCT place FROM destinations AND clients WHERE full_name = 'Grace Nolan'
  sales per office => SELECT office, sum(total_price) FROM agents AND bookings GROUP BY office
  How many trips to Bali were booked in 2022? => SELECT count(*) FROM bookings AND destinations WHERE place = 'Bali' AND strftime('%Y', booked_at) = '2022'
  top 10 customers by spend => SELECT full_name FROM clients AND bookings GROUP BY full_name ORDER BY sum(total_price) DESC LIMIT 10
  How many confirmed holidays are uninsured? => SELECT count(*) FROM bookings WHERE state = 'confirmed' AND insured = 0
  What's the average lead time in days between booking and departure for beach holidays? => SELECT avg(julianday(departs_on) - julianday(booked_at)) FROM bookings WHERE holiday_type = 'beach'
  departures by month => SELECT strftime('%Y-%m', departs_on), count(*) FROM bookings GROUP BY 1
  clients who never booked => SELECT full_name FROM clients WHERE id NOT IN (SELECT client_id FROM bookings)
  How much did agent Niamh Burke sell last year? => SELECT sum(total_price) FROM bookings AND agents WHERE full_name = 'Niamh Burke' AND strftime('%Y', booked_at) = strftime('%Y', 'now', '-1 year')
  What percentage of our commission is from long haul? => SELECT 100.0 * sum(CASE WHEN haul = 'long' THEN commission ELSE 0 END) / sum(commission) FROM destinations AND bookings
  newsletter subscribers in Cork, how many => SELECT count(*) FROM clients WHERE newsletter = 'yes' AND city = 'Cork'
  Which agent has the lowest target? => SELECT full_name FROM agents ORDER BY sales_target LIMIT 1
  Give me the average holiday price for every destination. => SELECT place, avg(total_price) FROM destinations AND bookings GROUP BY place
  value of bookings on hold => SELECT sum(total_price) FROM bookings WHERE state = 'on_hold'
  How many bookings came in during January 2024? => SELECT count(*) FROM bookings WHERE strftime('%Y-%m', booked_at) = '2024-01'
  Viktor Hale email => SELECT email FROM clients WHERE full_name = 'Viktor Hale'
  Which agent took the most bookings in 2023? => SELECT full_name FROM agents AND bookings WHERE strftime('%Y', booked_at) = '2023' GROUP BY full_name ORDER BY count(*) DESC LIMIT 1
  How many people have we booked to Tenerife? => SELECT sum(travellers) FROM bookings AND destinations WHERE place = 'Tenerife'
  commission per booking year => SELECT strftime('%Y', booked_at), sum(commission) FROM bookings GROUP BY 1
  How many different clients have booked an adventure holiday? => SELECT count(DISTINCT client_id) FROM bookings WHERE holiday_type = 'adventure'
  Which clients fly out between 18 and 30 June 2026? => SELECT DISTINCT full_name FROM clients AND bookings WHERE date(departs_on) BETWEEN '2026-06-18' AND '2026-06-30'
  bookings by type of holiday => SELECT holiday_type, count(*) FROM bookings GROUP BY holiday_type
  What is the highest commission we got on one booking? => SELECT max(commission) FROM bookings
  In which month did we take the most bookings? => SELECT strftime('%Y-%m', booked_at) FROM bookings GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  Which destination gets cancelled the most? => SELECT place FROM destinations AND bookings WHERE state = 'cancelled' GROUP BY place ORDER BY count(*) DESC LIMIT 1
  How much have Galway customers spent on city breaks? => SELECT sum(total_price) FROM bookings AND clients WHERE city = 'Galway' AND holiday_type = 'city break'
  avg price of holidays departing in 2021 => SELECT avg(total_price) FROM bookings WHERE strftime('%Y', departs_on) = '2021'
  When did agent Carlos Vega make his latest booking? => SELECT max(booked_at) FROM bookings AND agents WHERE full_name = 'Carlos Vega'
  How many of our agents work remotely? => SELECT count(*) FROM agents WHERE office = 'Remote'
  travellers per client city => SELECT city, sum(travellers) FROM clients AND bookings GROUP BY city
  How many more bookings were made in 2024 than 2021? => SELECT sum(CASE WHEN strftime('%Y', booked_at) = '2024' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', booked_at) = '2021' THEN 1 ELSE 0 END) FROM bookings
  Which kind of holiday pays the best commission on average? => SELECT holiday_type FROM bookings GROUP BY holiday_type ORDER BY avg(commission) DESC LIMIT 1
  sales booked in the last 3 months => SELECT sum(total_price) FROM bookings WHERE booked_at >= date('now', '-3 months')
---
name: museum_exhibitions
tables:
  Exhibitions:
    ExhibitionID: key
    Title: each Viking Gold | Deep Oceans | Bauhaus | Ancient Egypt | Dinosaurs | Silk Road | Pop Art | Space Race | Ice Age | Samurai
    Wing: one East | West | Annex
    Budget: int 10000 250000
    Curator: person Edith Crane | Samir Haddad
  Admissions:
    AdmissionID: key
    ExhibitionID: ref Exhibitions
    VisitDate: date
    Tariff: one Adult | Child | Concession | School | Family
    Visitors: int 1 30
    AmountPaid: real 5 220
    AudioGuide: flag
  Lenders:
    LenderID: key
    LenderName: company Northfield Trust | Weller Collection
    Country: one UK | USA | Italy | Egypt | Sweden
    ContactEmail: email?
  Objects:
    AccessionNo: code OBJ-
    ExhibitionID: ref Exhibitions
    LenderID: ref Lenders
    Material: one Ceramic | Metal | Textile | Paper | Stone | Wood
    InsuredValue: int 500 400000
    ReceivedOn: date
    ReturnedOn: later? ReceivedOn
    Condition: one Good | Fair | Poor
questions: |
  How many visitors did we have in 2022? => SELECT sum(Visitors) FROM Admissions WHERE strftime('%Y', VisitDate) = '2022'
  visitors per exhibition => SELECT Title, sum(Visitors) FROM Exhibitions AND Admissions GROUP BY Title
  Which exhibition earned the most? => SELECT Title FROM Exhibitions AND Admissions GROUP BY Title ORDER BY sum(AmountPaid) DESC LIMIT 1
  Who curated Silk Road? => SELECT Curator FROM Exhibitions WHERE Title = 'Silk Road'
  objects not returned yet => SELECT AccessionNo FROM Objects WHERE ReturnedOn IS NULL
  What is the total insured value of everything Northfield Trust lent us? => SELECT sum(InsuredValue) FROM Objects AND Lenders WHERE LenderName = 'Northfield Trust'
  admission income by month for 2026 => SELECT strftime('%Y-%m', VisitDate), sum(AmountPaid) FROM Admissions WHERE strftime('%Y', VisitDate) = '2026' GROUP BY 1
  What percent of admissions take the audio guide? => SELECT 100.0 * sum(CASE WHEN AudioGuide = 1 THEN 1 ELSE 0 END) / count(*) FROM Admissions
  How many textiles are in poor condition? => SELECT count(*) FROM Objects WHERE Material = 'Textile' AND Condition = 'Poor'
  most valuable object => SELECT AccessionNo FROM Objects ORDER BY InsuredValue DESC LIMIT 1
  How many people saw Dinosaurs last year? => SELECT sum(Visitors) FROM Admissions AND Exhibitions WHERE Title = 'Dinosaurs' AND strftime('%Y', VisitDate) = strftime('%Y', 'now', '-1 year')
  What's the average exhibition budget? => SELECT avg(Budget) FROM Exhibitions
  takings by tariff => SELECT Tariff, sum(AmountPaid) FROM Admissions GROUP BY Tariff
  For how many days do we keep an object on average before it is returned? => SELECT avg(julianday(ReturnedOn) - julianday(ReceivedOn)) FROM Objects
  Which three lenders have given us the most pieces? => SELECT LenderName FROM Lenders AND Objects GROUP BY LenderName ORDER BY count(*) DESC LIMIT 3
  How many objects did we receive in 2021? => SELECT count(*) FROM Objects WHERE strftime('%Y', ReceivedOn) = '2021'
  exhibitions with no admissions at all => SELECT Title FROM Exhibitions WHERE ExhibitionID NOT IN (SELECT ExhibitionID FROM Admissions)
  What share of visitors come on the school tariff? => SELECT 100.0 * sum(CASE WHEN Tariff = 'School' THEN Visitors ELSE 0 END) / sum(Visitors) FROM Admissions
  What was our busiest month by visitors in 2024? => SELECT strftime('%Y-%m', VisitDate) FROM Admissions WHERE strftime('%Y', VisitDate) = '2024' GROUP BY 1 ORDER BY sum(Visitors) DESC LIMIT 1
  insured value by lender country => SELECT Country, sum(InsuredValue) FROM Lenders AND Objects GROUP BY Country
  How many items are in the Samurai exhibition? => SELECT count(*) FROM Objects AND Exhibitions WHERE Title = 'Samurai'
  ticket revenue may 2023 => SELECT sum(AmountPaid) FROM Admissions WHERE strftime('%Y-%m', VisitDate) = '2023-05'
  Which shows had a budget above 150000? => SELECT Title FROM Exhibitions WHERE Budget > 150000
  How much has the east wing taken from family tickets? => SELECT sum(AmountPaid) FROM Admissions AND Exhibitions WHERE Wing = 'East' AND Tariff = 'Family'
  attendance by year => SELECT strftime('%Y', VisitDate), sum(Visitors) FROM Admissions GROUP BY 1
  How many objects were sent back in Q1 2025? => SELECT count(*) FROM Objects WHERE strftime('%Y-%m', ReturnedOn) BETWEEN '2025-01' AND '2025-03'
  Which material has the highest average insured value? => SELECT Material FROM Objects GROUP BY Material ORDER BY avg(InsuredValue) DESC LIMIT 1
  number of italian lenders => SELECT count(*) FROM Lenders WHERE Country = 'Italy'
  What's the total budget per wing? => SELECT Wing, sum(Budget) FROM Exhibitions GROUP BY Wing
  How many people came on 1 June 2026? => SELECT sum(Visitors) FROM Admissions WHERE date(VisitDate) = '2026-06-01'
  average school group size => SELECT avg(Visitors) FROM Admissions WHERE Tariff = 'School'
  By how many percent did admission revenue rise between 2022 and 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', VisitDate) = '2023' THEN AmountPaid ELSE 0 END) / sum(CASE WHEN strftime('%Y', VisitDate) = '2022' THEN AmountPaid ELSE 0 END) - 100 FROM Admissions
  How many separate lenders contributed to Viking Gold? => SELECT count(DISTINCT LenderID) FROM Objects AND Exhibitions WHERE Title = 'Viking Gold'
  exhibition with the fewest visitors this year => SELECT Title FROM Exhibitions AND Admissions WHERE strftime('%Y', VisitDate) = strftime('%Y', 'now') GROUP BY Title ORDER BY sum(Visitors) LIMIT 1
  When did we last receive something from Weller Collection? => SELECT max(ReceivedOn) FROM Objects AND Lenders WHERE LenderName = 'Weller Collection'
  Count the objects by condition. => SELECT Condition, count(*) FROM Objects GROUP BY Condition
  What is our total income from admissions? => SELECT sum(AmountPaid) FROM Admissions
  Which curator draws the most visitors, and how many? => SELECT Curator, sum(Visitors) FROM Exhibitions AND Admissions GROUP BY Curator ORDER BY sum(Visitors) DESC LIMIT 1
  footfall over the last 4 weeks => SELECT sum(Visitors) FROM Admissions WHERE VisitDate >= date('now', '-28 days')
  What's the lowest insured value among the ceramics? => SELECT min(InsuredValue) FROM Objects WHERE Material = 'Ceramic'
---
name: hotel_resort_group
tables:
  properties:
    property_id: key
    property_name: each Sea Pines | Alpine Lodge | Palm Court | Lakeview | The Grand | Cliff House | Villa Rosa | Bay Sands | Old Mill | Stone Manor
    region: one Coast | Mountains | City | Countryside
    stars: int 3 5
    manager_name: person Ruth Adler
    has_pool: flag
  rooms:
    room_id: key
    property_id: ref properties
    room_no: code RM
    room_class: one standard | deluxe | family | suite
    floor: int 1 8
    rack_rate: real 80 520
    sea_view: flag
  guests:
    guest_id: key
    guest_name: person Alan Pryce | Mina Sato
    guest_email: email?
    guest_phone: phone
    nationality: one British | American | German | Japanese | Swiss
    loyalty_tier: one Bronze | Silver | Gold
    loyalty_points: int 0 50000
  channels:
    channel_id: key
    channel_name: each Website | Phone | Expedia | Agoda | Trivago | Corporate | Tour Operator | Walk In | Kayak
    commission_pct: int 0 22
  reservations:
    reservation_id: key
    guest_id: ref guests
    room_id: ref rooms
    channel_id: ref channels
    arrival_date: date
    nights: int 1 12
    adults: int 1 4
    children: int 0 3
    room_revenue: real 90 4200
    res_status: one checked_out | in_house | cancelled | no_show
    board: one room only | breakfast | half board
  payments:
    payment_id: key
    reservation_id: ref reservations
    paid_at: datetime
    amount: real 40 2500
    method: one visa | amex | cash | transfer
    currency: one EUR | USD | GBP
  treatments:
    treatment_id: key
    treatment_name: each Hot Stone | Facial | Manicure | Pedicure | Body Wrap | Reflexology | Aromatherapy | Deep Tissue | Scrub | Mud Bath
    duration_min: int 20 120
    list_price: real 25 190
  spa_visits:
    spa_visit_id: key
    reservation_id: ref reservations
    treatment_id: ref treatments
    visited_at: datetime
    spa_charge: real 25 190
    therapist: one Lena | Noi | Pavel | Amara
  reviews:
    review_id: key
    reservation_id: ref reservations
    posted_on: date
    score: int 1 10
    remarks: text?
    replied: flag
  employees:
    employee_id: key
    property_id: ref properties
    employee_name: person Jorge Pinto | Hana Novak
    department: one reception | housekeeping | kitchen | spa | maintenance
    hire_date: date
    salary: int 19000 68000
    contract: one permanent | seasonal
  shifts:
    shift_id: key
    employee_id: ref employees
    shift_date: date
    hours: int 4 12
    overtime_hours: int 0 4
    is_night: flag
  repairs:
    repair_id: key
    room_id: ref rooms
    reported_on: date
    fixed_on: later? reported_on
    fault: one plumbing | heating | electrical | furniture | wifi
    priority: one LOW | MEDIUM | HIGH
    repair_cost: real 10 1400
  vendors:
    vendor_id: key
    vendor_name: company White Linen Co | Fresh Fields
    vendor_phone: phone?
    terms_days: int 7 60
  purchases:
    purchase_id: key
    property_id: ref properties
    vendor_id: ref vendors
    purchased_on: date
    expense_type: one food | drinks | laundry | toiletries | energy
    purchase_total: real 50 7000
    approved: one yes | no
  lost_items:
    lost_item_id: key
    room_id: ref rooms
    found_on: date
    article: one charger | jacket | passport | watch | toy
    claimed: flag
questions: |
  room revenue by hotel => SELECT property_name, sum(room_revenue) FROM properties AND reservations GROUP BY property_name
  How much did the spa take in 2025? => SELECT sum(spa_charge) FROM spa_visits WHERE strftime('%Y', visited_at) = '2025'
  Which hotel has the best average review score? => SELECT property_name FROM properties AND reviews GROUP BY property_name ORDER BY avg(score) DESC LIMIT 1
  How many high priority repairs haven't been fixed? => SELECT count(*) FROM repairs WHERE priority = 'HIGH' AND fixed_on IS NULL
  total salaries per department => SELECT department, sum(salary) FROM employees GROUP BY department
  What did we spend with White Linen Co in 2023? => SELECT sum(purchase_total) FROM purchases AND vendors WHERE vendor_name = 'White Linen Co' AND strftime('%Y', purchased_on) = '2023'
  How many loyalty points does Mina Sato have? => SELECT loyalty_points FROM guests WHERE guest_name = 'Mina Sato'
  most popular spa treatment => SELECT treatment_name FROM treatments AND spa_visits GROUP BY treatment_name ORDER BY count(*) DESC LIMIT 1
  What percentage of reservations are no shows? => SELECT 100.0 * sum(CASE WHEN res_status = 'no_show' THEN 1 ELSE 0 END) / count(*) FROM reservations
  payments received by month last year => SELECT strftime('%Y-%m', paid_at), sum(amount) FROM payments WHERE strftime('%Y', paid_at) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  How many hours did Jorge Pinto work in 2024? => SELECT sum(hours) FROM shifts AND employees WHERE employee_name = 'Jorge Pinto' AND strftime('%Y', shift_date) = '2024'
  What's the average rack rate of a deluxe room with a sea view? => SELECT avg(rack_rate) FROM rooms WHERE room_class = 'deluxe' AND sea_view = 1
  guests who never made a reservation => SELECT guest_name FROM guests WHERE guest_id NOT IN (SELECT guest_id FROM reservations)
  How many days does a plumbing repair take on average? => SELECT avg(julianday(fixed_on) - julianday(reported_on)) FROM repairs WHERE fault = 'plumbing'
  Show the nights booked through each channel. => SELECT channel_name, sum(nights) FROM channels AND reservations GROUP BY channel_name
  top 5 staff by overtime => SELECT employee_name FROM employees AND shifts GROUP BY employee_name ORDER BY sum(overtime_hours) DESC LIMIT 5
  How many gold guests do we have? => SELECT count(*) FROM guests WHERE loyalty_tier = 'Gold'
  energy costs by year => SELECT strftime('%Y', purchased_on), sum(purchase_total) FROM purchases WHERE expense_type = 'energy' GROUP BY 1
  Which of our hotels have a pool? => SELECT property_name FROM properties WHERE has_pool = 1
  How much was paid by amex last month? => SELECT sum(amount) FROM payments WHERE method = 'amex' AND strftime('%Y-%m', paid_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  unclaimed passports, how many => SELECT count(*) FROM lost_items WHERE claimed = 0 AND article = 'passport'
  What share of room revenue do suites bring in? => SELECT 100.0 * sum(CASE WHEN room_class = 'suite' THEN room_revenue ELSE 0 END) / sum(room_revenue) FROM rooms AND reservations
  How many arrivals did Palm Court have in the first half of 2022? => SELECT count(*) FROM reservations AND properties WHERE property_name = 'Palm Court' AND strftime('%Y-%m', arrival_date) BETWEEN '2022-01' AND '2022-06'
  Which room has cost us the most in repairs? => SELECT room_no FROM rooms AND repairs GROUP BY room_no ORDER BY sum(repair_cost) DESC LIMIT 1
  spa income per therapist => SELECT therapist, sum(spa_charge) FROM spa_visits GROUP BY therapist
  How much has Alan Pryce paid us in total? => SELECT sum(amount) FROM payments AND guests WHERE guest_name = 'Alan Pryce'
  Who did we hire in 2021? => SELECT employee_name FROM employees WHERE strftime('%Y', hire_date) = '2021'
  average review score this year => SELECT avg(score) FROM reviews WHERE strftime('%Y', posted_on) = strftime('%Y', 'now')
  Who is our highest paid employee? => SELECT employee_name FROM employees ORDER BY salary DESC LIMIT 1
  How many reviews under 5 have we not replied to? => SELECT count(*) FROM reviews WHERE score < 5 AND replied = 0
  Which year had the highest room revenue? => SELECT strftime('%Y', arrival_date) FROM reservations GROUP BY 1 ORDER BY sum(room_revenue) DESC LIMIT 1
  headcount by region => SELECT region, count(*) FROM properties AND employees GROUP BY region
  What's the total of purchases that weren't approved? => SELECT sum(purchase_total) FROM purchases WHERE approved = 'no'
  How many wifi faults were reported since February 2026? => SELECT count(*) FROM repairs WHERE fault = 'wifi' AND strftime('%Y-%m', reported_on) >= '2026-02'
  avg nights for american guests => SELECT avg(nights) FROM reservations AND guests WHERE nationality = 'American'
  When was our latest purchase from Fresh Fields? => SELECT max(purchased_on) FROM purchases AND vendors WHERE vendor_name = 'Fresh Fields'
  How many night shifts has housekeeping worked? => SELECT count(*) FROM shifts AND employees WHERE is_night = 1 AND department = 'housekeeping'
  spa revenue growth % 2024 vs 2023 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', visited_at) = '2024' THEN spa_charge ELSE 0 END) / sum(CASE WHEN strftime('%Y', visited_at) = '2023' THEN spa_charge ELSE 0 END) - 100 FROM spa_visits
  What's the highest commission rate any channel charges? => SELECT max(commission_pct) FROM channels
  Which supplier did we spend the most with in 2022? => SELECT vendor_name FROM vendors AND purchases WHERE strftime('%Y', purchased_on) = '2022' GROUP BY vendor_name ORDER BY sum(purchase_total) DESC LIMIT 1
