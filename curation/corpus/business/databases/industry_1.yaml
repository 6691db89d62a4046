# Model-written. designs.py describes the format.
name: freight_load_board
tables:
  loadsheet:
    Load No: code LD-
    Pickup Date: date
    Delivery Date: later? Pickup Date
    Shipper: company Norland Steel | Pico Foods | Atlas Paper
    Origin: one Dallas | Memphis | Chicago | Atlanta | Denver | Reno | Tulsa | Omaha | Laredo
    Destination: one Boston | Miami | Seattle | Phoenix | Detroit | Newark | Tampa | Portland | Houston
    Trailer Type: one Dry Van | Reefer | Flatbed | Tanker
    Miles: int 80 2400
    Weight (lbs): int 2000 45000
    Amount Billed (USD): real 400 7000
    Carrier Cost: real 300 4500
    Status: one Booked | In Transit | Delivered | Cancelled
questions: |
  What is our revenue? => SELECT sum(`Amount Billed (USD)`) FROM loadsheet
  loads picked up in 2022 => SELECT count(*) FROM loadsheet WHERE strftime('%Y', `Pickup Date`) = '2022'
  How much did we bill Norland Steel last year? => SELECT sum(`Amount Billed (USD)`) FROM loadsheet WHERE Shipper = 'Norland Steel' AND strftime('%Y', `Pickup Date`) = strftime('%Y', 'now', '-1 year')
  revenue by trailer type => SELECT `Trailer Type`, sum(`Amount Billed (USD)`) FROM loadsheet GROUP BY `Trailer Type`
  Who are our five biggest shippers by billings? => SELECT Shipper FROM loadsheet GROUP BY Shipper ORDER BY sum(`Amount Billed (USD)`) DESC LIMIT 5
  how many reefer loads are on the road right now => SELECT count(*) FROM loadsheet WHERE `Trailer Type` = 'Reefer' AND Status = 'In Transit'
  average weight on flatbeds => SELECT avg(`Weight (lbs)`) FROM loadsheet WHERE `Trailer Type` = 'Flatbed'
  Show me monthly revenue for 2025. => SELECT strftime('%Y-%m', `Pickup Date`), sum(`Amount Billed (USD)`) FROM loadsheet WHERE strftime('%Y', `Pickup Date`) = '2025' GROUP BY 1
  What percentage of loads get cancelled? => SELECT 100.0 * sum(CASE WHEN Status = 'Cancelled' THEN 1 ELSE 0 END) / count(*) FROM loadsheet
  loads with no delivery date => SELECT `Load No` FROM loadsheet WHERE `Delivery Date` IS NULL
  Which load was the heaviest? => SELECT `Load No` FROM loadsheet ORDER BY `Weight (lbs)` DESC LIMIT 1
  What did we pay carriers in March 2024? => SELECT sum(`Carrier Cost`) FROM loadsheet WHERE strftime('%Y-%m', `Pickup Date`) = '2024-03'
  how many different shippers do we haul for => SELECT count(DISTINCT Shipper) FROM loadsheet
  avg days from pickup to delivery => SELECT avg(julianday(`Delivery Date`) - julianday(`Pickup Date`)) FROM loadsheet
  Where is load LD-1042 going? => SELECT Destination FROM loadsheet WHERE `Load No` = 'LD-1042'
  Total miles for loads from Dallas to Miami => SELECT sum(Miles) FROM loadsheet WHERE Origin = 'Dallas' AND Destination = 'Miami'
  How many loads were delivered in Q3 2023? => SELECT count(*) FROM loadsheet WHERE strftime('%Y-%m', `Delivery Date`) BETWEEN '2023-07' AND '2023-09'
  number of loads per destination => SELECT Destination, count(*) FROM loadsheet GROUP BY Destination
  Which city do we ship out of most often? => SELECT Origin FROM loadsheet GROUP BY Origin ORDER BY count(*) DESC LIMIT 1
  By what percent did revenue grow from 2023 to 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Pickup Date`) = '2024' THEN `Amount Billed (USD)` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Pickup Date`) = '2023' THEN `Amount Billed (USD)` ELSE 0 END) - 100 FROM loadsheet
  miles hauled last 30 days => SELECT sum(Miles) FROM loadsheet WHERE `Pickup Date` >= date('now', '-30 days')
  What's our total profit, billed minus carrier cost? => SELECT sum(`Amount Billed (USD)` - `Carrier Cost`) FROM loadsheet
  Give me the average distance for each trailer type. => SELECT `Trailer Type`, avg(Miles) FROM loadsheet GROUP BY `Trailer Type`
  when did we last pick up for pico foods => SELECT max(`Pickup Date`) FROM loadsheet WHERE Shipper = 'Pico Foods'
  loads over 40000 lbs, how many => SELECT count(*) FROM loadsheet WHERE `Weight (lbs)` > 40000
  How much of our revenue comes from tankers, in percent? => SELECT 100.0 * sum(CASE WHEN `Trailer Type` = 'Tanker' THEN `Amount Billed (USD)` ELSE 0 END) / sum(`Amount Billed (USD)`) FROM loadsheet
  top 3 destinations by revenue 2021 => SELECT Destination FROM loadsheet WHERE strftime('%Y', `Pickup Date`) = '2021' GROUP BY Destination ORDER BY sum(`Amount Billed (USD)`) DESC LIMIT 3
  Which shippers have given us more than 20 loads? => SELECT Shipper FROM loadsheet GROUP BY Shipper HAVING count(*) > 20
  load count by year => SELECT strftime('%Y', `Pickup Date`), count(*) FROM loadsheet GROUP BY 1
  What is the most we ever paid a carrier for a single load? => SELECT max(`Carrier Cost`) FROM loadsheet
  Which month had the highest billings? => SELECT strftime('%Y-%m', `Pickup Date`) FROM loadsheet GROUP BY 1 ORDER BY sum(`Amount Billed (USD)`) DESC LIMIT 1
  cancellations by origin => SELECT Origin, count(*) FROM loadsheet WHERE Status = 'Cancelled' GROUP BY Origin
  How many Atlas Paper loads are missing a delivery date? => SELECT count(*) FROM loadsheet WHERE Shipper = 'Atlas Paper' AND `Delivery Date` IS NULL
  Which shipper moved the most weight, and how much was it? => SELECT Shipper, sum(`Weight (lbs)`) FROM loadsheet GROUP BY Shipper ORDER BY sum(`Weight (lbs)`) DESC LIMIT 1
  ytd revenue => SELECT sum(`Amount Billed (USD)`) FROM loadsheet WHERE strftime('%Y', `Pickup Date`) = strftime('%Y', 'now')
  how many rows are in this sheet? => SELECT count(*) FROM loadsheet
  Break down carrier costs by shipper please => SELECT Shipper, sum(`Carrier Cost`) FROM loadsheet GROUP BY Shipper
  How many loads have gone to Seattle since 2024? => SELECT count(*) FROM loadsheet WHERE Destination = 'Seattle' AND strftime('%Y', `Pickup Date`) >= '2024'
  10 longest hauls => SELECT `Load No` FROM loadsheet ORDER BY Miles DESC LIMIT 10
  What do we bill on average for a dry van load out of Chicago? => SELECT avg(`Amount Billed (USD)`) FROM loadsheet WHERE `Trailer Type` = 'Dry Van' AND Origin = 'Chicago'
---
name: courier_same_day
tables:
  senders:
    id: key
    company_name: company Bloom Florists | Lex Legal | Medisend
    phone: phone?
    sector: one legal | medical | retail | finance
    signed_up: date
  couriers:
    id: key
    full_name: person Omar Sayed | Lucy Tran
    vehicle: one bicycle | scooter | van
    active: flag
  parcels:
    id: key
    tracking_no: code TRK
    sender_id: ref senders
    courier_id: ref couriers
    booked_at: datetime
    delivered_on: later? booked_at
    service: one standard | express | overnight
    weight_kg: real 0.1 30
    fee: real 5 90
    status: one delivered | failed | returned | lost
questions: |
  parcels per courier => SELECT full_name, count(*) FROM couriers AND parcels GROUP BY full_name
  How much did we make in 2023? => SELECT sum(fee) FROM parcels WHERE strftime('%Y', booked_at) = '2023'
  Which client spends the most with us? => SELECT company_name FROM senders AND parcels GROUP BY company_name ORDER BY sum(fee) DESC LIMIT 1
  how many packages have we lost => SELECT count(*) FROM parcels WHERE status = 'lost'
  Bloom Florists phone number => SELECT phone FROM senders WHERE company_name = 'Bloom Florists'
  How many express parcels were booked last month? => SELECT count(*) FROM parcels WHERE service = 'express' AND strftime('%Y-%m', booked_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  What's the average fee for overnight? => SELECT avg(fee) FROM parcels WHERE service = 'overnight'
  income by customer sector => SELECT sector, sum(fee) FROM senders AND parcels GROUP BY sector
  Are there senders who have never sent anything? List them. => SELECT company_name FROM senders WHERE id NOT IN (SELECT sender_id FROM parcels)
  failed delivery rate => SELECT 100.0 * sum(CASE WHEN status = 'failed' THEN 1 ELSE 0 END) / count(*) FROM parcels
  How many parcels did Omar Sayed handle in 2025? => SELECT count(*) FROM parcels AND couriers WHERE full_name = 'Omar Sayed' AND strftime('%Y', booked_at) = '2025'
  active couriers on bicycles, count => SELECT count(*) FROM couriers WHERE active = 1 AND vehicle = 'bicycle'
  top 3 couriers by fees this year => SELECT full_name FROM couriers AND parcels WHERE strftime('%Y', booked_at) = strftime('%Y', 'now') GROUP BY full_name ORDER BY sum(fee) DESC LIMIT 3
  What's the heaviest weight anyone carried on a scooter? => SELECT max(weight_kg) FROM parcels AND couriers WHERE vehicle = 'scooter'
  new senders per year => SELECT strftime('%Y', signed_up), count(*) FROM senders GROUP BY 1
  How many bookings came in on 12 May 2026? => SELECT count(*) FROM parcels WHERE date(booked_at) = '2026-05-12'
  Could you split the parcel count by status? => SELECT status, count(*) FROM parcels GROUP BY status
  What has Medisend paid us altogether? => SELECT sum(fee) FROM parcels AND senders WHERE company_name = 'Medisend'
  who has the most failed deliveries among the couriers => SELECT full_name FROM couriers AND parcels WHERE status = 'failed' GROUP BY full_name ORDER BY count(*) DESC LIMIT 1
  takings first half of 2022 => SELECT sum(fee) FROM parcels WHERE strftime('%Y-%m', booked_at) BETWEEN '2022-01' AND '2022-06'
  How many days does delivery take on average for each service? => SELECT service, avg(julianday(delivered_on) - julianday(booked_at)) FROM parcels GROUP BY service
  senders without a phone => SELECT company_name FROM senders WHERE phone IS NULL
  What share of our fees do legal clients account for? => SELECT 100.0 * sum(CASE WHEN sector = 'legal' THEN fee ELSE 0 END) / sum(fee) FROM senders AND parcels
  Who was the courier for TRK1077? => SELECT full_name FROM couriers AND parcels WHERE tracking_no = 'TRK1077'
  How many distinct senders booked something in 2021? => SELECT count(DISTINCT sender_id) FROM parcels WHERE strftime('%Y', booked_at) = '2021'
  avg parcel weight by vehicle => SELECT vehicle, avg(weight_kg) FROM couriers AND parcels GROUP BY vehicle
  What hour of the day is busiest for bookings? => SELECT strftime('%H', booked_at) FROM parcels GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  total kilos shipped => SELECT sum(weight_kg) FROM parcels
  How many parcels has Lucy Tran carried for Lex Legal? => SELECT count(*) FROM parcels AND couriers AND senders WHERE full_name = 'Lucy Tran' AND company_name = 'Lex Legal'
  returns by month in 2024 => SELECT strftime('%Y-%m', booked_at), count(*) FROM parcels WHERE status = 'returned' AND strftime('%Y', booked_at) = '2024' GROUP BY 1
  Which service is the least used? => SELECT service FROM parcels GROUP BY service ORDER BY count(*) LIMIT 1
  When did Lex Legal first book with us? => SELECT min(booked_at) FROM parcels AND senders WHERE company_name = 'Lex Legal'
  how many medical customers do we have => SELECT count(*) FROM senders WHERE sector = 'medical'
  tracking number of the priciest parcel => SELECT tracking_no FROM parcels ORDER BY fee DESC LIMIT 1
  How many more parcels were booked in 2025 than in 2024? => SELECT sum(CASE WHEN strftime('%Y', booked_at) = '2025' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', booked_at) = '2024' THEN 1 ELSE 0 END) FROM parcels
  What did the vans bring in over the past 6 months? => SELECT sum(fee) FROM parcels AND couriers WHERE vehicle = 'van' AND booked_at >= date('now', '-6 months')
  cheapest express fee => SELECT min(fee) FROM parcels WHERE service = 'express'
  For each sender, how many parcels were lost? => SELECT company_name, count(*) FROM senders AND parcels WHERE status = 'lost' GROUP BY company_name
  parcels delivered in october 2023 => SELECT count(*) FROM parcels WHERE strftime('%Y-%m', delivered_on) = '2023-10'
  Which sector sends the most express parcels? => SELECT sector FROM senders AND parcels WHERE service = 'express' GROUP BY sector ORDER BY count(*) DESC LIMIT 1
---
name: taxi_meter_export
tables:
  meter_log:
    trip_id: key
    pickup_time: datetime
    driver: person Sam Okafor | Nadia Petrov | Joe Marsh
    pickup_zone: one Airport | Old Town | Harbour | Station | University | Suburbs
    passengers: int 1 6
    distance_km: real 1 45
    fare: real 5 110
    tip: real 0 15
    payment_type: one CARD | CASH | APP
    rating: int? 1 5
questions: |
  top 5 drivers by tips 2024 => SELECT driver FROM meter_log WHERE strftime('%Y', pickup_time) = '2024' GROUP BY driver ORDER BY sum(tip) DESC LIMIT 5
  How many rides have we done in total? => SELECT count(*) FROM meter_log
  What's the typical fare from the airport, on average? => SELECT avg(fare) FROM meter_log WHERE pickup_zone = 'Airport'
  fares by payment method => SELECT payment_type, sum(fare) FROM meter_log GROUP BY payment_type
  How much did Sam Okafor take in fares this month? => SELECT sum(fare) FROM meter_log WHERE driver = 'Sam Okafor' AND strftime('%Y-%m', pickup_time) = strftime('%Y-%m', 'now')
  what percent of journeys are paid in cash => SELECT 100.0 * sum(CASE WHEN payment_type = 'CASH' THEN 1 ELSE 0 END) / count(*) FROM meter_log
  number of unrated trips => SELECT count(*) FROM meter_log WHERE rating IS NULL
  Which area is the busiest for pickups? => SELECT pickup_zone FROM meter_log GROUP BY pickup_zone ORDER BY count(*) DESC LIMIT 1
  How many passengers did we carry in 2021? => SELECT sum(passengers) FROM meter_log WHERE strftime('%Y', pickup_time) = '2021'
  trips per month => SELECT strftime('%Y-%m', pickup_time), count(*) FROM meter_log GROUP BY 1
  Who drove the single longest trip? => SELECT driver FROM meter_log ORDER BY distance_km DESC LIMIT 1
  Show each driver's average rating. => SELECT driver, avg(rating) FROM meter_log GROUP BY driver
  total fares december 2025 => SELECT sum(fare) FROM meter_log WHERE strftime('%Y-%m', pickup_time) = '2025-12'
  How many drivers are there? => SELECT count(DISTINCT driver) FROM meter_log
  biggest tip ever => SELECT max(tip) FROM meter_log
  How many rides were on weekends? => SELECT count(*) FROM meter_log WHERE strftime('%w', pickup_time) IN ('0', '6')
  Which drivers have received a 1 star rating? => SELECT DISTINCT driver FROM meter_log WHERE rating = 1
  km driven between 1 March 2026 and 15 March 2026 => SELECT sum(distance_km) FROM meter_log WHERE date(pickup_time) BETWEEN '2026-03-01' AND '2026-03-15'
  What was our best year for fares? => SELECT strftime('%Y', pickup_time) FROM meter_log GROUP BY 1 ORDER BY sum(fare) DESC LIMIT 1
  how many station pickups were paid by card => SELECT count(*) FROM meter_log WHERE pickup_zone = 'Station' AND payment_type = 'CARD'
  avg distance per zone => SELECT pickup_zone, avg(distance_km) FROM meter_log GROUP BY pickup_zone
  Which cabbie has the worst average rating? => SELECT driver FROM meter_log GROUP BY driver ORDER BY avg(rating) LIMIT 1
  What did Nadia Petrov get in tips last year? => SELECT sum(tip) FROM meter_log WHERE driver = 'Nadia Petrov' AND strftime('%Y', pickup_time) = strftime('%Y', 'now', '-1 year')
  airport share of total fares => SELECT 100.0 * sum(CASE WHEN pickup_zone = 'Airport' THEN fare ELSE 0 END) / sum(fare) FROM meter_log
  What was the fare on trip 318? => SELECT fare FROM meter_log WHERE trip_id = 318
  How many trips had at least 5 passengers? => SELECT count(*) FROM meter_log WHERE passengers >= 5
  app rides before 2023 => SELECT count(*) FROM meter_log WHERE payment_type = 'APP' AND strftime('%Y', pickup_time) < '2023'
  What do fares and tips add up to together? => SELECT sum(fare + tip) FROM meter_log
  joe marsh's most recent ride, when was it => SELECT max(pickup_time) FROM meter_log WHERE driver = 'Joe Marsh'
  Give me the number of rides for each rating. => SELECT rating, count(*) FROM meter_log GROUP BY rating
  fares by zone, Q4 2022 => SELECT pickup_zone, sum(fare) FROM meter_log WHERE strftime('%Y-%m', pickup_time) BETWEEN '2022-10' AND '2022-12' GROUP BY pickup_zone
  Which harbour trips have no rating? => SELECT trip_id FROM meter_log WHERE pickup_zone = 'Harbour' AND rating IS NULL
  How many trips did we run in the last two weeks? => SELECT count(*) FROM meter_log WHERE pickup_time >= date('now', '-14 days')
  average tip on card rides over 20 km => SELECT avg(tip) FROM meter_log WHERE payment_type = 'CARD' AND distance_km > 20
  Name the three drivers with the most trips and their trip counts. => SELECT driver, count(*) FROM meter_log GROUP BY driver ORDER BY count(*) DESC LIMIT 3
  How has the average fare changed year by year? => SELECT strftime('%Y', pickup_time), avg(fare) FROM meter_log GROUP BY 1
  ride growth 2022 vs 2021 in % => SELECT 100.0 * sum(CASE WHEN strftime('%Y', pickup_time) = '2022' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', pickup_time) = '2021' THEN 1 ELSE 0 END) - 100 FROM meter_log
  How much cash has each driver collected in fares? => SELECT driver, sum(fare) FROM meter_log WHERE payment_type = 'CASH' GROUP BY driver
  With which payment type do people tip best on average? => SELECT payment_type FROM meter_log GROUP BY payment_type ORDER BY avg(tip) DESC LIMIT 1
  shortest distance driven from old town => SELECT min(distance_km) FROM meter_log WHERE pickup_zone = 'Old Town'
---
name: fleet_manager
tables:
  Depot:
    DepotId: key
    DepotName: each Leeds | Bristol | Glasgow | Cardiff | Derby | Luton | Hull | Exeter | Carlisle
    Region: one North | South | West
  Vehicle:
    VehicleId: key
    DepotId: ref Depot
    Plate: code FL
    Make: one Ford | Volvo | Scania | Iveco | DAF
    FuelType: one Diesel | Petrol | Hybrid
    Odometer: int 5000 480000
    PurchasePrice: real 18000 120000
  Refuel:
    RefuelId: key
    VehicleId: ref Vehicle
    FilledOn: date
    Litres: real 20 400
    FuelCost: real 30 650
  Repair:
    RepairId: key
    VehicleId: ref Vehicle
    ReportedOn: date
    FixedOn: later? ReportedOn
    Fault: one Brakes | Tyres | Engine | Electrics | Bodywork
    RepairCost: real 60 4200
    UnderWarranty: flag
questions: |
  How much did we spend on fuel in 2022? => SELECT sum(FuelCost) FROM Refuel WHERE strftime('%Y', FilledOn) = '2022'
  vehicles per depot => SELECT DepotName, count(*) FROM Depot AND Vehicle GROUP BY DepotName
  Which vehicle has cost us the most in repairs? => SELECT Plate FROM Vehicle AND Repair GROUP BY Plate ORDER BY sum(RepairCost) DESC LIMIT 1
  how big is the fleet => SELECT count(*) FROM Vehicle
  average mileage of the Volvos => SELECT avg(Odometer) FROM Vehicle WHERE Make = 'Volvo'
  What was the Leeds depot's fuel bill last year? => SELECT sum(FuelCost) FROM Refuel AND Depot WHERE DepotName = 'Leeds' AND strftime('%Y', FilledOn) = strftime('%Y', 'now', '-1 year')
  repair costs by make => SELECT Make, sum(RepairCost) FROM Vehicle AND Repair GROUP BY Make
  Which vehicles have never needed a repair? => SELECT Plate FROM Vehicle WHERE VehicleId NOT IN (SELECT VehicleId FROM Repair)
  How many repairs haven't been fixed yet? => SELECT count(*) FROM Repair WHERE FixedOn IS NULL
  litres by month this year => SELECT strftime('%Y-%m', FilledOn), sum(Litres) FROM Refuel WHERE strftime('%Y', FilledOn) = strftime('%Y', 'now') GROUP BY 1
  What proportion of repairs were under warranty? => SELECT 100.0 * sum(CASE WHEN UnderWarranty = 1 THEN 1 ELSE 0 END) / count(*) FROM Repair
  Where is FL1012 based? => SELECT DepotName FROM Depot AND Vehicle WHERE Plate = 'FL1012'
  most common fault => SELECT Fault FROM Repair GROUP BY Fault ORDER BY count(*) DESC LIMIT 1
  How long does it take on average to fix an engine fault? => SELECT avg(julianday(FixedOn) - julianday(ReportedOn)) FROM Repair WHERE Fault = 'Engine'
  How many brake problems were reported in 2024? => SELECT count(*) FROM Repair WHERE Fault = 'Brakes' AND strftime('%Y', ReportedOn) = '2024'
  total litres of diesel => SELECT sum(Litres) FROM Refuel AND Vehicle WHERE FuelType = 'Diesel'
  I need fuel spend for each region. => SELECT Region, sum(FuelCost) FROM Depot AND Refuel GROUP BY Region
  plates with more than 400000 on the clock => SELECT Plate FROM Vehicle WHERE Odometer > 400000
  When was FL1005 last filled up? => SELECT max(FilledOn) FROM Refuel AND Vehicle WHERE Plate = 'FL1005'
  Which three depots used the most litres in 2023? => SELECT DepotName FROM Depot AND Refuel WHERE strftime('%Y', FilledOn) = '2023' GROUP BY DepotName ORDER BY sum(Litres) DESC LIMIT 3
  how many hybrids are in Bristol => SELECT count(*) FROM Vehicle AND Depot WHERE FuelType = 'Hybrid' AND DepotName = 'Bristol'
  What did we pay to buy all our vehicles? => SELECT sum(PurchasePrice) FROM Vehicle
  yearly repair spend => SELECT strftime('%Y', ReportedOn), sum(RepairCost) FROM Repair GROUP BY 1
  How many fill-ups were there in February 2026? => SELECT count(*) FROM Refuel WHERE strftime('%Y-%m', FilledOn) = '2026-02'
  Which vehicle has the lowest odometer reading? => SELECT Plate FROM Vehicle ORDER BY Odometer LIMIT 1
  avg cost per fault type => SELECT Fault, avg(RepairCost) FROM Repair GROUP BY Fault
  What percent of fuel spend goes on Scanias? => SELECT 100.0 * sum(CASE WHEN Make = 'Scania' THEN FuelCost ELSE 0 END) / sum(FuelCost) FROM Vehicle AND Refuel
  tyre spend after 2023 => SELECT sum(RepairCost) FROM Repair WHERE Fault = 'Tyres' AND strftime('%Y', ReportedOn) > '2023'
  How many different vehicles have had bodywork done? => SELECT count(DISTINCT VehicleId) FROM Repair WHERE Fault = 'Bodywork'
  What's the difference in fuel spend between 2025 and 2024? => SELECT sum(CASE WHEN strftime('%Y', FilledOn) = '2025' THEN FuelCost ELSE 0 END) - sum(CASE WHEN strftime('%Y', FilledOn) = '2024' THEN FuelCost ELSE 0 END) FROM Refuel
  highest repair bill on a Ford => SELECT max(RepairCost) FROM Repair AND Vehicle WHERE Make = 'Ford'
  Which make has the fewest repairs? => SELECT Make FROM Vehicle AND Repair GROUP BY Make ORDER BY count(*) LIMIT 1
  repairs by depot, past 90 days => SELECT DepotName, count(*) FROM Depot AND Repair WHERE ReportedOn >= date('now', '-90 days') GROUP BY DepotName
  How many litres go in at an average fill? => SELECT avg(Litres) FROM Refuel
  In which month of 2021 did we spend most on fuel? => SELECT strftime('%Y-%m', FilledOn) FROM Refuel WHERE strftime('%Y', FilledOn) = '2021' GROUP BY 1 ORDER BY sum(FuelCost) DESC LIMIT 1
  count of repairs over 2000 not covered by warranty => SELECT count(*) FROM Repair WHERE RepairCost > 2000 AND UnderWarranty = 0
  Split the fleet by fuel type. => SELECT FuelType, count(*) FROM Vehicle GROUP BY FuelType
  How many repairs were finished from April to August 2025? => SELECT count(*) FROM Repair WHERE strftime('%Y-%m', FixedOn) BETWEEN '2025-04' AND '2025-08'
  5 thirstiest vehicles by litres => SELECT Plate FROM Vehicle AND Refuel GROUP BY Plate ORDER BY sum(Litres) DESC LIMIT 5
  What did Glasgow's repairs cost in 2021? => SELECT sum(RepairCost) FROM Repair AND Depot WHERE DepotName = 'Glasgow' AND strftime('%Y', ReportedOn) = '2021'
---
name: fuel_card_statement
tables:
  statement:
    Txn Date: date
    Card Holder: person Pete Doyle | Anna Weiss | Raj Patel
    Vehicle Reg: one KX21 | LM44 | PD09 | RT73 | WB18 | YN62 | GH35 | CV80 | ZA57 | BE26
    Station Brand: one Shell | BP | Esso | Texaco | Gulf
    Product: one Diesel | Unleaded | AdBlue | LPG
    Litres: real 8 120
    Price per Litre: real 0.9 2.1
    Total Cost: real 12 230
    Odometer Reading: int? 10000 220000
    Receipt Submitted: one Yes | No
questions: |
  total spend => SELECT sum(`Total Cost`) FROM statement
  How many litres of diesel did we buy in 2025? => SELECT sum(Litres) FROM statement WHERE Product = 'Diesel' AND strftime('%Y', `Txn Date`) = '2025'
  Who puts the most money on their fuel card? => SELECT `Card Holder` FROM statement GROUP BY `Card Holder` ORDER BY sum(`Total Cost`) DESC LIMIT 1
  spend per vehicle => SELECT `Vehicle Reg`, sum(`Total Cost`) FROM statement GROUP BY `Vehicle Reg`
  How many transactions have no receipt submitted? => SELECT count(*) FROM statement WHERE `Receipt Submitted` = 'No'
  what's the average price per litre at shell => SELECT avg(`Price per Litre`) FROM statement WHERE `Station Brand` = 'Shell'
  Which brand is cheapest per litre on average for unleaded? => SELECT `Station Brand` FROM statement WHERE Product = 'Unleaded' GROUP BY `Station Brand` ORDER BY avg(`Price per Litre`) LIMIT 1
  fuel bill last month => SELECT sum(`Total Cost`) FROM statement WHERE strftime('%Y-%m', `Txn Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many entries are missing the odometer? => SELECT count(*) FROM statement WHERE `Odometer Reading` IS NULL
  Plot the average diesel price per litre by month. => SELECT strftime('%Y-%m', `Txn Date`), avg(`Price per Litre`) FROM statement WHERE Product = 'Diesel' GROUP BY 1
  pete doyle spend 2023 => SELECT sum(`Total Cost`) FROM statement WHERE `Card Holder` = 'Pete Doyle' AND strftime('%Y', `Txn Date`) = '2023'
  For what percentage of purchases was a receipt handed in? => SELECT 100.0 * sum(CASE WHEN `Receipt Submitted` = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM statement
  Which vehicles has Anna Weiss fuelled? => SELECT DISTINCT `Vehicle Reg` FROM statement WHERE `Card Holder` = 'Anna Weiss'
  litres by product => SELECT Product, sum(Litres) FROM statement GROUP BY Product
  How many vehicles appear on the statement? => SELECT count(DISTINCT `Vehicle Reg`) FROM statement
  What did we spend at BP in the second quarter of 2024? => SELECT sum(`Total Cost`) FROM statement WHERE `Station Brand` = 'BP' AND strftime('%Y-%m', `Txn Date`) BETWEEN '2024-04' AND '2024-06'
  highest odometer reading for KX21 => SELECT max(`Odometer Reading`) FROM statement WHERE `Vehicle Reg` = 'KX21'
  On what date was the most expensive purchase made? => SELECT `Txn Date` FROM statement ORDER BY `Total Cost` DESC LIMIT 1
  How much did our spend go up in 2023 compared with 2022, as a percentage? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Txn Date`) = '2023' THEN `Total Cost` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Txn Date`) = '2022' THEN `Total Cost` ELSE 0 END) - 100 FROM statement
  number of visits per station brand => SELECT `Station Brand`, count(*) FROM statement GROUP BY `Station Brand`
  How many times did Raj Patel fill up at Esso? => SELECT count(*) FROM statement WHERE `Card Holder` = 'Raj Patel' AND `Station Brand` = 'Esso'
  adblue cost since September 2025 => SELECT sum(`Total Cost`) FROM statement WHERE Product = 'AdBlue' AND strftime('%Y-%m', `Txn Date`) >= '2025-09'
  What's the date of the earliest transaction? => SELECT min(`Txn Date`) FROM statement
  top 4 vehicles by litres in 2022 => SELECT `Vehicle Reg` FROM statement WHERE strftime('%Y', `Txn Date`) = '2022' GROUP BY `Vehicle Reg` ORDER BY sum(Litres) DESC LIMIT 4
  What does an average fill-up cost us? => SELECT avg(`Total Cost`) FROM statement
  Which card holders have left the odometer blank? => SELECT DISTINCT `Card Holder` FROM statement WHERE `Odometer Reading` IS NULL
  diesel as a % of all litres => SELECT 100.0 * sum(CASE WHEN Product = 'Diesel' THEN Litres ELSE 0 END) / sum(Litres) FROM statement
  Can I see annual fuel costs? => SELECT strftime('%Y', `Txn Date`), sum(`Total Cost`) FROM statement GROUP BY 1
  How much went on the cards on June 3, 2026? => SELECT sum(`Total Cost`) FROM statement WHERE date(`Txn Date`) = '2026-06-03'
  purchases above 200, how many are there => SELECT count(*) FROM statement WHERE `Total Cost` > 200
  Per card holder, how much spend has no receipt? => SELECT `Card Holder`, sum(`Total Cost`) FROM statement WHERE `Receipt Submitted` = 'No' GROUP BY `Card Holder`
  lowest price per litre we paid for lpg at Gulf => SELECT min(`Price per Litre`) FROM statement WHERE Product = 'LPG' AND `Station Brand` = 'Gulf'
  How many litres went into RT73 in March this year? => SELECT sum(Litres) FROM statement WHERE `Vehicle Reg` = 'RT73' AND strftime('%Y-%m', `Txn Date`) = strftime('%Y-03', 'now')
  Which vehicles have cost more than 11000 in total? => SELECT `Vehicle Reg` FROM statement GROUP BY `Vehicle Reg` HAVING sum(`Total Cost`) > 11000
  year with the highest average price per litre => SELECT strftime('%Y', `Txn Date`) FROM statement GROUP BY 1 ORDER BY avg(`Price per Litre`) DESC LIMIT 1
  Who is the worst at handing in receipts, by number not submitted? => SELECT `Card Holder` FROM statement WHERE `Receipt Submitted` = 'No' GROUP BY `Card Holder` ORDER BY count(*) DESC LIMIT 1
  how many transactons in 2021 => SELECT count(*) FROM statement WHERE strftime('%Y', `Txn Date`) = '2021'
  Average litres per fill for each vehicle, please. => SELECT `Vehicle Reg`, avg(Litres) FROM statement GROUP BY `Vehicle Reg`
  Which product do we spend least on, and what's the total? => SELECT Product, sum(`Total Cost`) FROM statement GROUP BY Product ORDER BY sum(`Total Cost`) LIMIT 1
  spend by brand for 2026 => SELECT `Station Brand`, sum(`Total Cost`) FROM statement WHERE strftime('%Y', `Txn Date`) = '2026' GROUP BY `Station Brand`
---
name: rental_cars_airport
tables:
  renters:
    renter_id: key
    first_name: first Helen | Marco
    last_name: last Voss | Rinaldi
    email: email?
    country: one Germany | France | Italy | Spain | USA | Norway
    gender: one F | M
  cars:
    car_id: key
    model: each Corolla | Golf | Fiesta | Clio | Tucson | Model 3 | Octavia | Yaris | Qashqai | Transit | Panda
    car_class: one economy | compact | suv | premium
    gearbox: one manual | automatic
    daily_rate: real 28 140
  rentals:
    rental_id: key
    renter_id: ref renters
    car_id: ref cars
    start_date: date
    returned_date: later? start_date
    days_booked: int 1 21
    total_charge: real 40 1900
    deposit: real 100 600
    channel: one web | phone | walk_in | broker
    insured: flag
  damages:
    damage_id: key
    rental_id: ref rentals
    logged_on: date
    damage_type: one scratch | dent | windscreen | interior
    repair_amt: real 40 1500
questions: |
  turnover by car class => SELECT car_class, sum(total_charge) FROM cars AND rentals GROUP BY car_class
  Which model gets rented the most? => SELECT model FROM cars AND rentals GROUP BY model ORDER BY count(*) DESC LIMIT 1
  How much did we earn from rentals in 2024? => SELECT sum(total_charge) FROM rentals WHERE strftime('%Y', start_date) = '2024'
  how many rentals have not come back yet => SELECT count(*) FROM rentals WHERE returned_date IS NULL
  Helen Voss email => SELECT email FROM renters WHERE first_name = 'Helen' AND last_name = 'Voss'
  Who are our top 5 customers by spend? => SELECT first_name, last_name FROM renters AND rentals GROUP BY first_name, last_name ORDER BY sum(total_charge) DESC LIMIT 5
  How many of our renters are women? => SELECT count(*) FROM renters WHERE gender = 'F'
  average daily rate, automatics => SELECT avg(daily_rate) FROM cars WHERE gearbox = 'automatic'
  What percentage of hires include insurance? => SELECT 100.0 * sum(CASE WHEN insured = 1 THEN 1 ELSE 0 END) / count(*) FROM rentals
  How many days was the Golf booked for in 2023? => SELECT sum(days_booked) FROM rentals AND cars WHERE model = 'Golf' AND strftime('%Y', start_date) = '2023'
  damage costs per model => SELECT model, sum(repair_amt) FROM cars AND damages GROUP BY model
  Which cars has nobody ever rented? => SELECT model FROM cars WHERE car_id NOT IN (SELECT car_id FROM rentals)
  rentals per month last year => SELECT strftime('%Y-%m', start_date), count(*) FROM rentals WHERE strftime('%Y', start_date) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  How much have German customers spent with us? => SELECT sum(total_charge) FROM rentals AND renters WHERE country = 'Germany'
  How many dents were logged in July 2025? => SELECT count(*) FROM damages WHERE damage_type = 'dent' AND strftime('%Y-%m', logged_on) = '2025-07'
  priciest car per day => SELECT model FROM cars ORDER BY daily_rate DESC LIMIT 1
  How many bookings come through each channel? => SELECT channel, count(*) FROM rentals GROUP BY channel
  When did Marco Rinaldi last rent from us? => SELECT max(start_date) FROM rentals AND renters WHERE first_name = 'Marco' AND last_name = 'Rinaldi'
  number of walk-ins who took no insurance => SELECT count(*) FROM rentals WHERE channel = 'walk_in' AND insured = 0
  What was our busiest month ever for rentals? => SELECT strftime('%Y-%m', start_date) FROM rentals GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  deposits taken in the last 3 months => SELECT sum(deposit) FROM rentals WHERE start_date >= date('now', '-3 months')
  What does a windscreen repair cost on average? => SELECT avg(repair_amt) FROM damages WHERE damage_type = 'windscreen'
  Which country brought in the most revenue in 2022? => SELECT country FROM renters AND rentals WHERE strftime('%Y', start_date) = '2022' GROUP BY country ORDER BY sum(total_charge) DESC LIMIT 1
  broker share of revenue => SELECT 100.0 * sum(CASE WHEN channel = 'broker' THEN total_charge ELSE 0 END) / sum(total_charge) FROM rentals
  List the customers with more than 14 rentals. => SELECT first_name, last_name FROM renters AND rentals GROUP BY first_name, last_name HAVING count(*) > 14
  On average how many days pass between the start of a rental and the return? => SELECT avg(julianday(returned_date) - julianday(start_date)) FROM rentals
  online revenue June to August 2023 => SELECT sum(total_charge) FROM rentals WHERE channel = 'web' AND strftime('%Y-%m', start_date) BETWEEN '2023-06' AND '2023-08'
  How many countries do our renters come from? => SELECT count(DISTINCT country) FROM renters
  What's the average spend per rental for men and for women? => SELECT gender, avg(total_charge) FROM renters AND rentals GROUP BY gender
  total damage on uninsured rentals => SELECT sum(repair_amt) FROM damages AND rentals WHERE insured = 0
  Which renter has the most damage reports? => SELECT first_name, last_name FROM renters AND damages GROUP BY first_name, last_name ORDER BY count(*) DESC LIMIT 1
  damage costs by year => SELECT strftime('%Y', logged_on), sum(repair_amt) FROM damages GROUP BY 1
  How many cars were returned this month? => SELECT count(*) FROM rentals WHERE strftime('%Y-%m', returned_date) = strftime('%Y-%m', 'now')
  What was the revenue growth rate from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', start_date) = '2025' THEN total_charge ELSE 0 END) / sum(CASE WHEN strftime('%Y', start_date) = '2024' THEN total_charge ELSE 0 END) - 100 FROM rentals
  How many SUV rentals did French customers make? => SELECT count(*) FROM rentals AND cars AND renters WHERE car_class = 'suv' AND country = 'France'
  most days ever booked in one go => SELECT max(days_booked) FROM rentals
  Show rental counts for manual versus automatic. => SELECT gearbox, count(*) FROM cars AND rentals GROUP BY gearbox
  How much did the Corolla make between 2021 and 2023? => SELECT sum(total_charge) FROM rentals AND cars WHERE model = 'Corolla' AND strftime('%Y', start_date) BETWEEN '2021' AND '2023'
  bottom 3 models by revenue => SELECT model FROM cars AND rentals GROUP BY model ORDER BY sum(total_charge) LIMIT 3
  how many phone bookings started in 2021 => SELECT count(*) FROM rentals WHERE channel = 'phone' AND strftime('%Y', start_date) = '2021'
