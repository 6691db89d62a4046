# Model-written. designs.py describes the format.
name: hotel_front_desk_sheet
tables:
  register:
    Booking Ref: code BK-
    Guest Name: person Helen Marsh | Tariq Aziz | Paola Conti
    Room Type: one Single | Double | Twin | Suite
    Check In: date
    Nights: int 1 14
    Adults: int 1 4
    Channel: one Direct | Expedia | Agoda | Walk-in
    Country: one Germany | France | Spain | Italy | Japan | Canada | Brazil | Norway | Ireland | Poland
    Total (EUR): real 70 2600
    Status: one Checked Out | Cancelled | No Show | Confirmed
    Review Score: int? 1 10
questions: |
  What is our revenue? => SELECT sum(`Total (EUR)`) FROM register
  takings by room type => SELECT `Room Type`, sum(`Total (EUR)`) FROM register GROUP BY `Room Type`
  How many nights did we sell in 2023? => SELECT sum(Nights) FROM register WHERE strftime('%Y', `Check In`) = '2023'
  cancellations last year => SELECT count(*) FROM register WHERE Status = 'Cancelled' AND strftime('%Y', `Check In`) = strftime('%Y', 'now', '-1 year')
  Which channel brings in the most money? => SELECT Channel FROM register GROUP BY Channel ORDER BY sum(`Total (EUR)`) DESC LIMIT 1
  average length of stay => SELECT avg(Nights) FROM register
  What's our no-show rate? => SELECT 100.0 * sum(CASE WHEN Status = 'No Show' THEN 1 ELSE 0 END) / count(*) FROM register
  top 5 countries by number of bookings => SELECT Country FROM register GROUP BY Country ORDER BY count(*) DESC LIMIT 5
  How much has Helen Marsh spent with us? => SELECT sum(`Total (EUR)`) FROM register WHERE `Guest Name` = 'Helen Marsh'
  monthly revenue 2025 => SELECT strftime('%Y-%m', `Check In`), sum(`Total (EUR)`) FROM register WHERE strftime('%Y', `Check In`) = '2025' GROUP BY 1
  How many reservations have no review score? => SELECT count(*) FROM register WHERE `Review Score` IS NULL
  How much did the suites make in August 2024? => SELECT sum(`Total (EUR)`) FROM register WHERE `Room Type` = 'Suite' AND strftime('%Y-%m', `Check In`) = '2024-08'
  guests from how many different countries? => SELECT count(DISTINCT Country) FROM register
  Show me the average rating for each booking channel. => SELECT Channel, avg(`Review Score`) FROM register GROUP BY Channel
  Which booking was the most expensive? => SELECT `Booking Ref` FROM register ORDER BY `Total (EUR)` DESC LIMIT 1
  When did Tariq Aziz last check in? => SELECT max(`Check In`) FROM register WHERE `Guest Name` = 'Tariq Aziz'
  number of walk-ins => SELECT count(*) FROM register WHERE Channel = 'Walk-in'
  What share of our income comes through Expedia? => SELECT 100.0 * sum(CASE WHEN Channel = 'Expedia' THEN `Total (EUR)` ELSE 0 END) / sum(`Total (EUR)`) FROM register
  bookings per year => SELECT strftime('%Y', `Check In`), count(*) FROM register GROUP BY 1
  List the guests who booked a suite for more than 12 nights. => SELECT DISTINCT `Guest Name` FROM register WHERE `Room Type` = 'Suite' AND Nights > 12
  value of cancelled bookings => SELECT sum(`Total (EUR)`) FROM register WHERE Status = 'Cancelled'
  How many bookings did we have in Q3 2022? => SELECT count(*) FROM register WHERE strftime('%Y-%m', `Check In`) BETWEEN '2022-07' AND '2022-09'
  Who are our three biggest spenders, and how much did each spend? => SELECT `Guest Name`, sum(`Total (EUR)`) FROM register GROUP BY `Guest Name` ORDER BY sum(`Total (EUR)`) DESC LIMIT 3
  room nights by country => SELECT Country, sum(Nights) FROM register GROUP BY Country
  What was our best month ever for revenue? => SELECT strftime('%Y-%m', `Check In`) FROM register GROUP BY 1 ORDER BY sum(`Total (EUR)`) DESC LIMIT 1
  what do guests from japan pay per booking on average => SELECT avg(`Total (EUR)`) FROM register WHERE Country = 'Japan'
  By what percentage did turnover grow from 2023 to 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Check In`) = '2024' THEN `Total (EUR)` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Check In`) = '2023' THEN `Total (EUR)` ELSE 0 END) - 100 FROM register
  How many direct bookings were for a twin room? => SELECT count(*) FROM register WHERE Channel = 'Direct' AND `Room Type` = 'Twin'
  income in the last 30 days => SELECT sum(`Total (EUR)`) FROM register WHERE `Check In` >= date('now', '-30 days')
  Which room type is booked least? => SELECT `Room Type` FROM register GROUP BY `Room Type` ORDER BY count(*) LIMIT 1
  who is the guest on BK-1042 => SELECT `Guest Name` FROM register WHERE `Booking Ref` = 'BK-1042'
  Break the reservations down by status please. => SELECT Status, count(*) FROM register GROUP BY Status
  Who checked in on 14 June 2026? => SELECT `Guest Name` FROM register WHERE date(`Check In`) = '2026-06-14'
  longest stay in nights => SELECT max(Nights) FROM register
  What was the average review score in 2021? => SELECT avg(`Review Score`) FROM register WHERE strftime('%Y', `Check In`) = '2021'
  Which Agoda bookings are missing a review? => SELECT `Booking Ref` FROM register WHERE Channel = 'Agoda' AND `Review Score` IS NULL
  How many stays scored below 4? => SELECT count(*) FROM register WHERE `Review Score` < 4
  revenue per channel this year => SELECT Channel, sum(`Total (EUR)`) FROM register WHERE strftime('%Y', `Check In`) = strftime('%Y', 'now') GROUP BY Channel
  For each room type, how many adults are there in a booking on average? => SELECT `Room Type`, avg(Adults) FROM register GROUP BY `Room Type`
  Which country sent us the most bookings in 2022? => SELECT Country FROM register WHERE strftime('%Y', `Check In`) = '2022' GROUP BY Country ORDER BY count(*) DESC LIMIT 1
---
name: cafe_till_export
tables:
  till:
    Receipt No: code R
    Sold At: datetime
    Item: one Latte | Espresso | Cappuccino | Flat White | Mocha | Green Tea | Croissant | Brownie | Bagel | Toastie | Smoothie
    Qty: int 1 6
    Unit Price: real 2 8
    Barista: one Mia | Josh | Anya | Kofi | Leo
    Payment Method: one Card | Cash | App
    Takeaway: one Yes | No
    Loyalty Card: code? LC
questions: |
  total sales => SELECT sum(Qty * `Unit Price`) FROM till
  What's our best seller by units? => SELECT Item FROM till GROUP BY Item ORDER BY sum(Qty) DESC LIMIT 1
  How many lattes did we sell last month? => SELECT sum(Qty) FROM till WHERE Item = 'Latte' AND strftime('%Y-%m', `Sold At`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  takings per barista => SELECT Barista, sum(Qty * `Unit Price`) FROM till GROUP BY Barista
  What percentage of receipts were paid in cash? => SELECT 100.0 * sum(CASE WHEN `Payment Method` = 'Cash' THEN 1 ELSE 0 END) / count(*) FROM till
  How much did we take in 2022? => SELECT sum(Qty * `Unit Price`) FROM till WHERE strftime('%Y', `Sold At`) = '2022'
  busiest hour of the day => SELECT strftime('%H', `Sold At`) FROM till GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many transactions had no loyalty card? => SELECT count(*) FROM till WHERE `Loyalty Card` IS NULL
  avg price of a cappuccino => SELECT avg(`Unit Price`) FROM till WHERE Item = 'Cappuccino'
  Give me the units sold for every item. => SELECT Item, sum(Qty) FROM till GROUP BY Item
  How many takeaway orders did Kofi ring up? => SELECT count(*) FROM till WHERE Takeaway = 'Yes' AND Barista = 'Kofi'
  sales by month => SELECT strftime('%Y-%m', `Sold At`), sum(Qty * `Unit Price`) FROM till GROUP BY 1
  Which three products made the most money in 2025? => SELECT Item FROM till WHERE strftime('%Y', `Sold At`) = '2025' GROUP BY Item ORDER BY sum(Qty * `Unit Price`) DESC LIMIT 3
  How much was paid by card? => SELECT sum(Qty * `Unit Price`) FROM till WHERE `Payment Method` = 'Card'
  what did we take on 2026-06-16 => SELECT sum(Qty * `Unit Price`) FROM till WHERE date(`Sold At`) = '2026-06-16'
  Who served receipt R1200? => SELECT Barista FROM till WHERE `Receipt No` = 'R1200'
  how many different items do we sell => SELECT count(DISTINCT Item) FROM till
  Which barista handled the fewest transactions? => SELECT Barista FROM till GROUP BY Barista ORDER BY count(*) LIMIT 1
  brownies sold since 2024 => SELECT sum(Qty) FROM till WHERE Item = 'Brownie' AND strftime('%Y', `Sold At`) >= '2024'
  What is the average spend per receipt? => SELECT avg(Qty * `Unit Price`) FROM till
  receipts by payment type => SELECT `Payment Method`, count(*) FROM till GROUP BY `Payment Method`
  How much of our revenue is takeaway, in percent? => SELECT 100.0 * sum(CASE WHEN Takeaway = 'Yes' THEN Qty * `Unit Price` ELSE 0 END) / sum(Qty * `Unit Price`) FROM till
  weekend takings => SELECT sum(Qty * `Unit Price`) FROM till WHERE strftime('%w', `Sold At`) IN ('0', '6')
  What did Mia's sales come to in the first half of 2023? => SELECT sum(Qty * `Unit Price`) FROM till WHERE Barista = 'Mia' AND strftime('%Y-%m', `Sold At`) BETWEEN '2023-01' AND '2023-06'
  What's the most we ever charged for a smoothie? => SELECT max(`Unit Price`) FROM till WHERE Item = 'Smoothie'
  5 slowest selling items by quantity => SELECT Item FROM till GROUP BY Item ORDER BY sum(Qty) LIMIT 5
  When was our very first sale? => SELECT min(`Sold At`) FROM till
  How many rows are in this sheet? => SELECT count(*) FROM till
  Can you split croissant revenue by payment method? => SELECT `Payment Method`, sum(Qty * `Unit Price`) FROM till WHERE Item = 'Croissant' GROUP BY `Payment Method`
  Which year did we sell the most espressos? => SELECT strftime('%Y', `Sold At`) FROM till WHERE Item = 'Espresso' GROUP BY 1 ORDER BY sum(Qty) DESC LIMIT 1
  receipts for more than 5 bagels => SELECT `Receipt No` FROM till WHERE Qty > 5 AND Item = 'Bagel'
  How much did people without a loyalty card spend? => SELECT sum(Qty * `Unit Price`) FROM till WHERE `Loyalty Card` IS NULL
  number of app payments in 2021 => SELECT count(*) FROM till WHERE `Payment Method` = 'App' AND strftime('%Y', `Sold At`) = '2021'
  What is the average price of each product? => SELECT Item, avg(`Unit Price`) FROM till GROUP BY Item
  How many sales were not takeaway? => SELECT count(*) FROM till WHERE Takeaway = 'No'
  year to date turnover => SELECT sum(Qty * `Unit Price`) FROM till WHERE strftime('%Y', `Sold At`) = strftime('%Y', 'now')
  Who sold the most mochas and how many? => SELECT Barista, sum(Qty) FROM till WHERE Item = 'Mocha' GROUP BY Barista ORDER BY sum(Qty) DESC LIMIT 1
  How many more items did we sell in 2025 than in 2024? => SELECT sum(CASE WHEN strftime('%Y', `Sold At`) = '2025' THEN Qty ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Sold At`) = '2024' THEN Qty ELSE 0 END) FROM till
  flat whites sold by Josh => SELECT sum(Qty) FROM till WHERE Item = 'Flat White' AND Barista = 'Josh'
  I need the number of transactions per year. => SELECT strftime('%Y', `Sold At`), count(*) FROM till GROUP BY 1
---
name: gym_member_list
tables:
  roster:
    member_no: code M
    full_name: person Dana Whitlock | Omar Reyes | Sue Tanner
    gender: one F | M
    plan: one Basic | Premium | Student | Senior
    home_gym: one Downtown | Riverside | Airport | Northgate
    joined_on: date
    last_visit: date?
    monthly_fee: real 15 95
    balance_due: int 0 120
    visits: int 0 400
    active: flag
    email: email?
questions: |
  How many members do we have? => SELECT count(*) FROM roster
  active members by plan => SELECT plan, count(*) FROM roster WHERE active = 1 GROUP BY plan
  How many women joined in 2024? => SELECT count(*) FROM roster WHERE gender = 'F' AND strftime('%Y', joined_on) = '2024'
  How much are we owed altogether? => SELECT sum(balance_due) FROM roster
  sign-ups per month in 2023 => SELECT strftime('%Y-%m', joined_on), count(*) FROM roster WHERE strftime('%Y', joined_on) = '2023' GROUP BY 1
  What's the email of member M1077? => SELECT email FROM roster WHERE member_no = 'M1077'
  Which gym has the most members? => SELECT home_gym FROM roster GROUP BY home_gym ORDER BY count(*) DESC LIMIT 1
  average fee for students => SELECT avg(monthly_fee) FROM roster WHERE plan = 'Student'
  What proportion of our members are men? => SELECT 100.0 * sum(CASE WHEN gender = 'M' THEN 1 ELSE 0 END) / count(*) FROM roster
  members with no email => SELECT full_name FROM roster WHERE email IS NULL
  How many people last came in before 2023? => SELECT count(*) FROM roster WHERE strftime('%Y', last_visit) < '2023'
  Who has the most visits? => SELECT full_name FROM roster ORDER BY visits DESC LIMIT 1
  new members this month => SELECT count(*) FROM roster WHERE strftime('%Y-%m', joined_on) = strftime('%Y-%m', 'now')
  What do the monthly fees of active members add up to? => SELECT sum(monthly_fee) FROM roster WHERE active = 1
  outstanding balance per location => SELECT home_gym, sum(balance_due) FROM roster GROUP BY home_gym
  When did Dana Whitlock join? => SELECT joined_on FROM roster WHERE full_name = 'Dana Whitlock'
  How many inactive members are on Premium? => SELECT count(*) FROM roster WHERE active = 0 AND plan = 'Premium'
  In which year did we sign up the most people? => SELECT strftime('%Y', joined_on) FROM roster GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  10 members with the highest balance due => SELECT full_name FROM roster ORDER BY balance_due DESC LIMIT 10
  Compare average visits by gender. => SELECT gender, avg(visits) FROM roster GROUP BY gender
  Who joined Riverside in January 2022? => SELECT full_name FROM roster WHERE home_gym = 'Riverside' AND strftime('%Y-%m', joined_on) = '2022-01'
  lowest monthly fee => SELECT min(monthly_fee) FROM roster
  How many members have no last visit on record? => SELECT count(*) FROM roster WHERE last_visit IS NULL
  how many members visited in the last 2 weeks => SELECT count(*) FROM roster WHERE last_visit >= date('now', '-14 days')
  Which seniors owe more than 100? => SELECT full_name FROM roster WHERE plan = 'Senior' AND balance_due > 100
  % of members still active => SELECT 100.0 * sum(CASE WHEN active = 1 THEN 1 ELSE 0 END) / count(*) FROM roster
  Which plan has the highest average fee? => SELECT plan FROM roster GROUP BY plan ORDER BY avg(monthly_fee) DESC LIMIT 1
  What was the percent growth in sign-ups in 2022 over 2021? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', joined_on) = '2022' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', joined_on) = '2021' THEN 1 ELSE 0 END) - 100 FROM roster
  total visits by downtown members => SELECT sum(visits) FROM roster WHERE home_gym = 'Downtown'
  How many joined each branch last year? => SELECT home_gym, count(*) FROM roster WHERE strftime('%Y', joined_on) = strftime('%Y', 'now', '-1 year') GROUP BY home_gym
  How many people pay at least 80 a month? => SELECT count(*) FROM roster WHERE monthly_fee >= 80
  Who is our newest member? => SELECT full_name FROM roster ORDER BY joined_on DESC LIMIT 1
  female members per plan => SELECT plan, count(*) FROM roster WHERE gender = 'F' GROUP BY plan
  What's the average fee of those who joined after 2024? => SELECT avg(monthly_fee) FROM roster WHERE strftime('%Y', joined_on) > '2024'
  How many membership plans are there? => SELECT count(DISTINCT plan) FROM roster
  joiners by year => SELECT strftime('%Y', joined_on), count(*) FROM roster GROUP BY 1
  What's the largest balance that an active Airport member owes? => SELECT max(balance_due) FROM roster WHERE active = 1 AND home_gym = 'Airport'
  Show the total monthly fees for each membership type. => SELECT plan, sum(monthly_fee) FROM roster GROUP BY plan
  How many students signed up between 1 September 2025 and 15 October 2025? => SELECT count(*) FROM roster WHERE plan = 'Student' AND date(joined_on) BETWEEN '2025-09-01' AND '2025-10-15'
  most common plan among 2026 joiners => SELECT plan FROM roster WHERE strftime('%Y', joined_on) = '2026' GROUP BY plan ORDER BY count(*) DESC LIMIT 1
---
name: restaurant_pos
tables:
  servers:
    id: key
    name: person Lucia Ferro | Ben Okoro
    hired_on: date
    hourly_wage: real 11 22
    phone: phone?
  dishes:
    id: key
    name: each Risotto | Lasagne | Ribeye | Sea Bass | Caesar Salad | Minestrone | Bruschetta | Tiramisu | Gnocchi | Calamari | Panna Cotta | Carbonara
    course: one starter | main | dessert
    menu_price: real 6 34
    is_vegetarian: flag
  bills:
    id: key
    server_id: ref servers
    opened_at: datetime
    covers: int 1 10
    area: one terrace | bar | dining room
    tip: real? 1 40
    paid_with: one cash | card | voucher
  bill_lines:
    bill_id: ref bills
    dish_id: ref dishes
    quantity: int 1 5
    unit_price: real 6 34
    sent_back: flag
questions: |
  revenue by dish => SELECT name, sum(quantity * unit_price) FROM dishes AND bill_lines GROUP BY name
  How many covers did we do in 2025? => SELECT sum(covers) FROM bills WHERE strftime('%Y', opened_at) = '2025'
  Which waiter earned the most in tips? => SELECT name FROM servers AND bills GROUP BY name ORDER BY sum(tip) DESC LIMIT 1
  What were our sales in 2023? => SELECT sum(quantity * unit_price) FROM bill_lines AND bills WHERE strftime('%Y', opened_at) = '2023'
  dishes nobody has ordered => SELECT name FROM dishes WHERE id NOT IN (SELECT dish_id FROM bill_lines)
  What is the average tip on the terrace? => SELECT avg(tip) FROM bills WHERE area = 'terrace'
  How many portions of risotto have we sold? => SELECT sum(quantity) FROM bill_lines AND dishes WHERE name = 'Risotto'
  bills without a tip => SELECT id FROM bills WHERE tip IS NULL
  Show me our turnover month by month for last year. => SELECT strftime('%Y-%m', opened_at), sum(quantity * unit_price) FROM bills AND bill_lines WHERE strftime('%Y', opened_at) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  how many veggie dishes are on the menu => SELECT count(*) FROM dishes WHERE is_vegetarian = 1
  What's Ben Okoro's number? => SELECT phone FROM servers WHERE name = 'Ben Okoro'
  top 3 dishes by portions sold 2024 => SELECT name FROM dishes AND bill_lines AND bills WHERE strftime('%Y', opened_at) = '2024' GROUP BY name ORDER BY sum(quantity) DESC LIMIT 3
  What share of sales do desserts make up? => SELECT 100.0 * sum(CASE WHEN course = 'dessert' THEN quantity * unit_price ELSE 0 END) / sum(quantity * unit_price) FROM dishes AND bill_lines
  average party size per area => SELECT area, avg(covers) FROM bills GROUP BY area
  How much did Lucia Ferro get in tips this year? => SELECT sum(tip) FROM bills AND servers WHERE name = 'Lucia Ferro' AND strftime('%Y', opened_at) = strftime('%Y', 'now')
  most expensive thing on the menu => SELECT name FROM dishes ORDER BY menu_price DESC LIMIT 1
  How many bills were settled with a voucher? => SELECT count(*) FROM bills WHERE paid_with = 'voucher'
  How much has the restaurant made in total? => SELECT sum(quantity * unit_price) FROM bill_lines
  Which staff did we hire in 2022? => SELECT name FROM servers WHERE strftime('%Y', hired_on) = '2022'
  sales per server => SELECT name, sum(quantity * unit_price) FROM servers AND bill_lines GROUP BY name
  Which month had the most diners? => SELECT strftime('%Y-%m', opened_at) FROM bills GROUP BY 1 ORDER BY sum(covers) DESC LIMIT 1
  What percent of order lines get sent back? => SELECT 100.0 * sum(CASE WHEN sent_back = 1 THEN 1 ELSE 0 END) / count(*) FROM bill_lines
  tips in december 2025 => SELECT sum(tip) FROM bills WHERE strftime('%Y-%m', opened_at) = '2025-12'
  Which servers have handled more than 12 bills? => SELECT name FROM servers AND bills GROUP BY name HAVING count(*) > 12
  What do we pay our waiters per hour on average? => SELECT avg(hourly_wage) FROM servers
  Which dish is sent back most often? => SELECT name FROM dishes AND bill_lines WHERE sent_back = 1 GROUP BY name ORDER BY count(*) DESC LIMIT 1
  bar takings Q4 2024 => SELECT sum(quantity * unit_price) FROM bill_lines AND bills WHERE area = 'bar' AND strftime('%Y-%m', opened_at) BETWEEN '2024-10' AND '2024-12'
  How many parties of 8 or more have we had? => SELECT count(*) FROM bills WHERE covers >= 8
  When did we last sell a ribeye? => SELECT max(opened_at) FROM bills AND dishes WHERE name = 'Ribeye'
  portions sold by course => SELECT course, sum(quantity) FROM dishes AND bill_lines GROUP BY course
  What is the biggest tip anyone has left? => SELECT max(tip) FROM bills
  How many different servers had bills in the past 60 days? => SELECT count(DISTINCT server_id) FROM bills WHERE opened_at >= date('now', '-60 days')
  tips by year => SELECT strftime('%Y', opened_at), sum(tip) FROM bills GROUP BY 1
  How many bills are there for each way of paying? => SELECT paid_with, count(*) FROM bills GROUP BY paid_with
  Which part of the restaurant brings in the least revenue? => SELECT area FROM bills AND bill_lines GROUP BY area ORDER BY sum(quantity * unit_price) LIMIT 1
  cash bills in 2021, how many? => SELECT count(*) FROM bills WHERE paid_with = 'cash' AND strftime('%Y', opened_at) = '2021'
  What have vegetarian mains brought in? => SELECT sum(quantity * unit_price) FROM bill_lines AND dishes WHERE is_vegetarian = 1 AND course = 'main'
  How many tiramisus did we sell since March 2026? => SELECT sum(quantity) FROM bill_lines AND dishes AND bills WHERE name = 'Tiramisu' AND strftime('%Y-%m', opened_at) >= '2026-03'
  number of bills served by Ben Okoro => SELECT count(*) FROM bills AND servers WHERE name = 'Ben Okoro'
  What's the difference in covers between 2023 and 2022? => SELECT sum(CASE WHEN strftime('%Y', opened_at) = '2023' THEN covers ELSE 0 END) - sum(CASE WHEN strftime('%Y', opened_at) = '2022' THEN covers ELSE 0 END) FROM bills
---
name: campsite_pitches
tables:
  Camper:
    CamperId: key
    FirstName: first Joost | Marie
    LastName: last Visser | Dubois
    HomeCountry: one Netherlands | Belgium | Germany | France | Denmark
    Mobile: phone?
    ClubMember: flag
  Pitch:
    PitchId: key
    PitchCode: code P
    PitchType: one Tent | Caravan | Motorhome | Yurt
    Field: one Lakeside | Meadow | Woodland
    HasElectric: flag
    NightlyRate: real 14 85
  Stay:
    StayId: key
    CamperId: ref Camper
    PitchId: ref Pitch
    BookedOn: date
    ArrivalDate: later BookedOn
    Nights: int 1 21
    Dogs: int 0 2
    Charge: real 20 900
    PaymentStatus: one PAID | UNPAID | REFUNDED
questions: |
  How much did we earn from stays arriving in 2024? => SELECT sum(Charge) FROM Stay WHERE strftime('%Y', ArrivalDate) = '2024'
  pitches by type => SELECT PitchType, count(*) FROM Pitch GROUP BY PitchType
  Which camper has stayed the most nights? => SELECT FirstName, LastName FROM Camper AND Stay GROUP BY FirstName, LastName ORDER BY sum(Nights) DESC LIMIT 1
  total unpaid => SELECT sum(Charge) FROM Stay WHERE PaymentStatus = 'UNPAID'
  How many days ahead do people book on average? => SELECT avg(julianday(ArrivalDate) - julianday(BookedOn)) FROM Stay
  Which pitches have never been booked? => SELECT PitchCode FROM Pitch WHERE PitchId NOT IN (SELECT PitchId FROM Stay)
  income per field => SELECT Field, sum(Charge) FROM Pitch AND Stay GROUP BY Field
  How many arrivals did we have in July 2023? => SELECT count(*) FROM Stay WHERE strftime('%Y-%m', ArrivalDate) = '2023-07'
  mobile number for Joost Visser => SELECT Mobile FROM Camper WHERE FirstName = 'Joost' AND LastName = 'Visser'
  What percentage of stays include at least one dog? => SELECT 100.0 * sum(CASE WHEN Dogs >= 1 THEN 1 ELSE 0 END) / count(*) FROM Stay
  How many lakeside pitches have electricity? => SELECT count(*) FROM Pitch WHERE Field = 'Lakeside' AND HasElectric = 1
  avg nightly rate for a yurt => SELECT avg(NightlyRate) FROM Pitch WHERE PitchType = 'Yurt'
  How many bookings were made last month? => SELECT count(*) FROM Stay WHERE strftime('%Y-%m', BookedOn) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  top 5 pitches by revenue => SELECT PitchCode FROM Pitch AND Stay GROUP BY PitchCode ORDER BY sum(Charge) DESC LIMIT 5
  How many nights have Dutch campers spent here? => SELECT sum(Nights) FROM Stay AND Camper WHERE HomeCountry = 'Netherlands'
  arrivals by month 2025 => SELECT strftime('%Y-%m', ArrivalDate), count(*) FROM Stay WHERE strftime('%Y', ArrivalDate) = '2025' GROUP BY 1
  Which campers haven't given us a mobile number? => SELECT FirstName, LastName FROM Camper WHERE Mobile IS NULL
  What's the average stay in nights for each kind of pitch? => SELECT PitchType, avg(Nights) FROM Pitch AND Stay GROUP BY PitchType
  cheapest pitch => SELECT PitchCode FROM Pitch ORDER BY NightlyRate LIMIT 1
  How many different campers arrived in 2022? => SELECT count(DISTINCT CamperId) FROM Stay WHERE strftime('%Y', ArrivalDate) = '2022'
  What part of our takings comes from club members, as a percentage? => SELECT 100.0 * sum(CASE WHEN ClubMember = 1 THEN Charge ELSE 0 END) / sum(Charge) FROM Camper AND Stay
  number of refunds => SELECT count(*) FROM Stay WHERE PaymentStatus = 'REFUNDED'
  When did Marie Dubois first arrive? => SELECT min(ArrivalDate) FROM Stay AND Camper WHERE FirstName = 'Marie' AND LastName = 'Dubois'
  Who has unpaid stays? => SELECT DISTINCT FirstName, LastName FROM Camper AND Stay WHERE PaymentStatus = 'UNPAID'
  caravan revenue for arrivals June to August 2025 => SELECT sum(Charge) FROM Stay AND Pitch WHERE PitchType = 'Caravan' AND strftime('%Y-%m', ArrivalDate) BETWEEN '2025-06' AND '2025-08'
  Which country do most of our campers come from? => SELECT HomeCountry FROM Camper GROUP BY HomeCountry ORDER BY count(*) DESC LIMIT 1
  What is the average charge for a stay? => SELECT avg(Charge) FROM Stay
  How many bookings did we take each year? => SELECT strftime('%Y', BookedOn), count(*) FROM Stay GROUP BY 1
  stays per nationality => SELECT HomeCountry, count(*) FROM Camper AND Stay GROUP BY HomeCountry
  How many stays were longer than 14 nights? => SELECT count(*) FROM Stay WHERE Nights > 14
  Which pitch type got the most arrivals this year? => SELECT PitchType FROM Pitch AND Stay WHERE strftime('%Y', ArrivalDate) = strftime('%Y', 'now') GROUP BY PitchType ORDER BY count(*) DESC LIMIT 1
  value of bookings made in 2021 => SELECT sum(Charge) FROM Stay WHERE strftime('%Y', BookedOn) = '2021'
  What's the highest charge for a woodland tent stay? => SELECT max(Charge) FROM Stay AND Pitch WHERE Field = 'Woodland' AND PitchType = 'Tent'
  Who arrives on June 20, 2026? => SELECT FirstName, LastName FROM Camper AND Stay WHERE date(ArrivalDate) = '2026-06-20'
  Total up the charges by payment status. => SELECT PaymentStatus, sum(Charge) FROM Stay GROUP BY PaymentStatus
  which month of 2023 had the most arrivals => SELECT strftime('%Y-%m', ArrivalDate) FROM Stay WHERE strftime('%Y', ArrivalDate) = '2023' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many motorhome stays were by Germans? => SELECT count(*) FROM Stay AND Pitch AND Camper WHERE PitchType = 'Motorhome' AND HomeCountry = 'Germany'
  In which field do people spend the most per stay on average? => SELECT Field FROM Pitch AND Stay GROUP BY Field ORDER BY avg(Charge) DESC LIMIT 1
  nights booked on pitch P1007 => SELECT sum(Nights) FROM Stay AND Pitch WHERE PitchCode = 'P1007'
  How many dogs arrived with our campers last year? => SELECT sum(Dogs) FROM Stay WHERE strftime('%Y', ArrivalDate) = strftime('%Y', 'now', '-1 year')
---
name: cinema_box_office
tables:
  film:
    film_id: key
    title: each Night Harbour | The Long Thaw | Paper Moons | Red Orbit | Small Giants | Dust Road | The Quiet Year | Foxglove | Iron Tide | Last Tram | Glass Garden
    genre: one Drama | Comedy | Action | Horror | Animation
    runtime_min: int 80 175
    distributor: company Polar Pictures
  auditorium:
    auditorium_id: key
    auditorium_name: each Astor | Bijou | Capitol | Dome | Empire | Forum | Gaiety | Heritage | Imperial
    seats: int 60 420
  screening:
    screening_id: key
    film_id: ref film
    auditorium_id: ref auditorium
    starts_at: datetime
    format: one 2D | 3D | IMAX
    subtitled: flag
  ticket:
    ticket_id: key
    screening_id: ref screening
    ticket_type: one adult | child | senior | student
    price: real 5 21
    sold_via: one web | kiosk | counter
    promo_code: one? FAMILY | TUESDAY | WELCOME
questions: |
  Which movie has grossed the most? => SELECT title FROM film AND ticket GROUP BY title ORDER BY sum(price) DESC LIMIT 1
  tickets sold by genre => SELECT genre, count(*) FROM film AND ticket GROUP BY genre
  What did the box office take in 2024? => SELECT sum(price) FROM ticket AND screening WHERE strftime('%Y', starts_at) = '2024'
  How many showings were there last month? => SELECT count(*) FROM screening WHERE strftime('%Y-%m', starts_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  average ticket price => SELECT avg(price) FROM ticket
  How long is Red Orbit? => SELECT runtime_min FROM film WHERE title = 'Red Orbit'
  Are there films we have never screened? Which ones? => SELECT title FROM film WHERE film_id NOT IN (SELECT film_id FROM screening)
  share of tickets bought online => SELECT 100.0 * sum(CASE WHEN sold_via = 'web' THEN 1 ELSE 0 END) / count(*) FROM ticket
  How many kids' tickets did we sell for Paper Moons? => SELECT count(*) FROM ticket AND film WHERE ticket_type = 'child' AND title = 'Paper Moons'
  revenue per auditorium => SELECT auditorium_name, sum(price) FROM auditorium AND ticket GROUP BY auditorium_name
  When was Foxglove last shown? => SELECT max(starts_at) FROM screening AND film WHERE title = 'Foxglove'
  How many seats do we have in total? => SELECT sum(seats) FROM auditorium
  imax screenings in 2022 => SELECT count(*) FROM screening WHERE format = 'IMAX' AND strftime('%Y', starts_at) = '2022'
  What's our biggest auditorium? => SELECT auditorium_name FROM auditorium ORDER BY seats DESC LIMIT 1
  ticket sales revenue, year by year => SELECT strftime('%Y', starts_at), sum(price) FROM screening AND ticket GROUP BY 1
  How many tickets were sold without a promo code? => SELECT count(*) FROM ticket WHERE promo_code IS NULL
  What does each ticket type cost on average? => SELECT ticket_type, avg(price) FROM ticket GROUP BY ticket_type
  top 5 films by admissions last year => SELECT title FROM film AND ticket AND screening WHERE strftime('%Y', starts_at) = strftime('%Y', 'now', '-1 year') GROUP BY title ORDER BY count(*) DESC LIMIT 5
  How many different films did we show in March 2026? => SELECT count(DISTINCT film_id) FROM screening WHERE strftime('%Y-%m', starts_at) = '2026-03'
  films longer than 120 minutes => SELECT title FROM film WHERE runtime_min > 120
  What percentage of ticket income is from 3D? => SELECT 100.0 * sum(CASE WHEN format = '3D' THEN price ELSE 0 END) / sum(price) FROM screening AND ticket
  How much have students spent at the kiosk? => SELECT sum(price) FROM ticket WHERE ticket_type = 'student' AND sold_via = 'kiosk'
  Which month did we sell the most tickets? => SELECT strftime('%Y-%m', starts_at) FROM screening AND ticket GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  subtitled showings count => SELECT count(*) FROM screening WHERE subtitled = 1
  How many times has each film been shown? => SELECT title, count(*) FROM film AND screening GROUP BY title
  What did Iron Tide take in the second quarter of 2025? => SELECT sum(price) FROM ticket AND film AND screening WHERE title = 'Iron Tide' AND strftime('%Y-%m', starts_at) BETWEEN '2025-04' AND '2025-06'
  shortest runtime => SELECT min(runtime_min) FROM film
  Which distributor's films sold the most tickets, and how many? => SELECT distributor, count(*) FROM film AND ticket GROUP BY distributor ORDER BY count(*) DESC LIMIT 1
  what was on in the last 7 days => SELECT DISTINCT title FROM film AND screening WHERE starts_at >= date('now', '-7 days')
  How many 3D screenings has the Bijou had? => SELECT count(*) FROM screening AND auditorium WHERE format = '3D' AND auditorium_name = 'Bijou'
  takings by sales channel => SELECT sold_via, sum(price) FROM ticket GROUP BY sold_via
  How much did ticket revenue grow in percent, 2025 vs 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', starts_at) = '2025' THEN price ELSE 0 END) / sum(CASE WHEN strftime('%Y', starts_at) = '2024' THEN price ELSE 0 END) - 100 FROM screening AND ticket
  Which format is screened least often? => SELECT format FROM screening GROUP BY format ORDER BY count(*) LIMIT 1
  screenings per month in 2021 => SELECT strftime('%Y-%m', starts_at), count(*) FROM screening WHERE strftime('%Y', starts_at) = '2021' GROUP BY 1
  What's the dearest senior ticket price we've charged? => SELECT max(price) FROM ticket WHERE ticket_type = 'senior'
  How many tickets used the FAMILY code? => SELECT count(*) FROM ticket WHERE promo_code = 'FAMILY'
  revenue by format in 2023 => SELECT format, sum(price) FROM screening AND ticket WHERE strftime('%Y', starts_at) = '2023' GROUP BY format
  How many screenings did we run before 2022? => SELECT count(*) FROM screening WHERE strftime('%Y', starts_at) < '2022'
  3 longest films with their runtimes => SELECT title, runtime_min FROM film ORDER BY runtime_min DESC LIMIT 3
  How many tickets have we sold for this year's screenings? => SELECT count(*) FROM ticket AND screening WHERE strftime('%Y', starts_at) = strftime('%Y', 'now')
