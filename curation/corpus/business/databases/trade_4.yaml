# Model-written. designs.py describes the format.
name: trade_cash_and_carry
tables:
  sheet1:
    Date: date
    Trade Customer: company Corner Mart | Spice House
    Sales Rep: one Abdul | Bianca | Colin | Daria | Emeka
    Region: one North | South | Central | Islands
    Product Line: one Rice | Flour | Cooking Oil | Sugar | Tinned Fish | Tea | Lentils | Napkins | Soft Drinks | Detergent
    Cartons: int 1 80
    Unit Price: real 6 55
    Terms: one COD | Net 30 | Prepaid
    PO Number: code? PO
questions: |
  revenue by region => SELECT Region, sum(Cartons * `Unit Price`) FROM sheet1 GROUP BY Region
  How many cartons of rice did we shift in 2025? => SELECT sum(Cartons) FROM sheet1 WHERE `Product Line` = 'Rice' AND strftime('%Y', Date) = '2025'
  Who's our biggest customer by sales? => SELECT `Trade Customer` FROM sheet1 GROUP BY `Trade Customer` ORDER BY sum(Cartons * `Unit Price`) DESC LIMIT 1
  How much have we sold in total? => SELECT sum(Cartons * `Unit Price`) FROM sheet1
  number of orders without a PO number => SELECT count(*) FROM sheet1 WHERE `PO Number` IS NULL
  What did Corner Mart spend last year? => SELECT sum(Cartons * `Unit Price`) FROM sheet1 WHERE `Trade Customer` = 'Corner Mart' AND strftime('%Y', Date) = strftime('%Y', 'now', '-1 year')
  avg unit price per product => SELECT `Product Line`, avg(`Unit Price`) FROM sheet1 GROUP BY `Product Line`
  What percentage of orders are cash on delivery? => SELECT 100.0 * sum(CASE WHEN Terms = 'COD' THEN 1 ELSE 0 END) / count(*) FROM sheet1
  How many clients does Bianca sell to? => SELECT count(DISTINCT `Trade Customer`) FROM sheet1 WHERE `Sales Rep` = 'Bianca'
  sales by month for 2022 => SELECT strftime('%Y-%m', Date), sum(Cartons * `Unit Price`) FROM sheet1 WHERE strftime('%Y', Date) = '2022' GROUP BY 1
  Which rep moved the fewest cartons? => SELECT `Sales Rep` FROM sheet1 GROUP BY `Sales Rep` ORDER BY sum(Cartons) LIMIT 1
  When did Spice House last buy tea? => SELECT max(Date) FROM sheet1 WHERE `Trade Customer` = 'Spice House' AND `Product Line` = 'Tea'
  how many prepaid orders from the south => SELECT count(*) FROM sheet1 WHERE Terms = 'Prepaid' AND Region = 'South'
  What's the average order value? => SELECT avg(Cartons * `Unit Price`) FROM sheet1
  Turnover for Q4 2023? => SELECT sum(Cartons * `Unit Price`) FROM sheet1 WHERE strftime('%Y-%m', Date) BETWEEN '2023-10' AND '2023-12'
  Which customers in the Islands buy flour? => SELECT DISTINCT `Trade Customer` FROM sheet1 WHERE Region = 'Islands' AND `Product Line` = 'Flour'
  cartons by rep => SELECT `Sales Rep`, sum(Cartons) FROM sheet1 GROUP BY `Sales Rep`
  What were the top 5 product lines by revenue in 2024? => SELECT `Product Line` FROM sheet1 WHERE strftime('%Y', Date) = '2024' GROUP BY `Product Line` ORDER BY sum(Cartons * `Unit Price`) DESC LIMIT 5
  How much of our revenue is on Net 30, as a percentage? => SELECT 100.0 * sum(CASE WHEN Terms = 'Net 30' THEN Cartons * `Unit Price` ELSE 0 END) / sum(Cartons * `Unit Price`) FROM sheet1
  highest price we charged for cooking oil => SELECT max(`Unit Price`) FROM sheet1 WHERE `Product Line` = 'Cooking Oil'
  How many orders has Colin taken this month? => SELECT count(*) FROM sheet1 WHERE `Sales Rep` = 'Colin' AND strftime('%Y-%m', Date) = strftime('%Y-%m', 'now')
  revenue growth 2022 to 2023 in percent => SELECT 100.0 * sum(CASE WHEN strftime('%Y', Date) = '2023' THEN Cartons * `Unit Price` ELSE 0 END) / sum(CASE WHEN strftime('%Y', Date) = '2022' THEN Cartons * `Unit Price` ELSE 0 END) - 100 FROM sheet1
  Count the orders for each payment term. => SELECT Terms, count(*) FROM sheet1 GROUP BY Terms
  Which customers ordered on Net 30 without giving a PO? => SELECT DISTINCT `Trade Customer` FROM sheet1 WHERE Terms = 'Net 30' AND `PO Number` IS NULL
  In which year did we sell the most sugar, by cartons? => SELECT strftime('%Y', Date) FROM sheet1 WHERE `Product Line` = 'Sugar' GROUP BY 1 ORDER BY sum(Cartons) DESC LIMIT 1
  orders of more than 70 cartons, count => SELECT count(*) FROM sheet1 WHERE Cartons > 70
  What did each rep bring in during 2021? => SELECT `Sales Rep`, sum(Cartons * `Unit Price`) FROM sheet1 WHERE strftime('%Y', Date) = '2021' GROUP BY `Sales Rep`
  Who placed the single most valuable order? => SELECT `Trade Customer` FROM sheet1 ORDER BY Cartons * `Unit Price` DESC LIMIT 1
  cartons sold on 3 June 2026 => SELECT sum(Cartons) FROM sheet1 WHERE date(Date) = '2026-06-03'
  How many cartons does an order have on average in the north? => SELECT avg(Cartons) FROM sheet1 WHERE Region = 'North'
  customers who bought over 600 cartons in total => SELECT `Trade Customer` FROM sheet1 GROUP BY `Trade Customer` HAVING sum(Cartons) > 600
  How many customers did we have each year? => SELECT strftime('%Y', Date), count(DISTINCT `Trade Customer`) FROM sheet1 GROUP BY 1
  How much has Emeka earned us from detergent? => SELECT sum(Cartons * `Unit Price`) FROM sheet1 WHERE `Sales Rep` = 'Emeka' AND `Product Line` = 'Detergent'
  soft drinks sales July 2024 => SELECT sum(Cartons * `Unit Price`) FROM sheet1 WHERE `Product Line` = 'Soft Drinks' AND strftime('%Y-%m', Date) = '2024-07'
  How many distinct customers are in each region? => SELECT Region, count(DISTINCT `Trade Customer`) FROM sheet1 GROUP BY Region
  Which region places the most orders? => SELECT Region FROM sheet1 GROUP BY Region ORDER BY count(*) DESC LIMIT 1
  who has ordered in the last 5 days => SELECT DISTINCT `Trade Customer` FROM sheet1 WHERE Date >= date('now', '-5 days')
  How many product lines are there? => SELECT count(DISTINCT `Product Line`) FROM sheet1
  earliest date in the sheet => SELECT min(Date) FROM sheet1
  What did Spice House spend on each product? => SELECT `Product Line`, sum(Cartons * `Unit Price`) FROM sheet1 WHERE `Trade Customer` = 'Spice House' GROUP BY `Product Line`
---
name: trade_parcel_dispatch
tables:
  despatch:
    Tracking No: code TRK
    Packed On: date
    Delivered On: later? Packed On
    Carrier: one DHL | UPS | DPD | Royal Mail | FedEx
    Service: one Standard | Express | Next Day
    Destination: one Austria | Belgium | Denmark | France | Germany | Ireland | Norway | Portugal | Sweden | Switzerland
    Packer: person Tomas Urban | Grace Obi
    Weight (kg): real 0.2 28
    Postage: real 3 48
    Goods Value: real 10 900
    Damaged: one Y | N
questions: |
  How many parcels did we pack in 2022? => SELECT count(*) FROM despatch WHERE strftime('%Y', `Packed On`) = '2022'
  shipping cost by carrier => SELECT Carrier, sum(Postage) FROM despatch GROUP BY Carrier
  Which courier is quickest on average from packing to delivery? => SELECT Carrier FROM despatch GROUP BY Carrier ORDER BY avg(julianday(`Delivered On`) - julianday(`Packed On`)) LIMIT 1
  What's the average parcel weight? => SELECT avg(`Weight (kg)`) FROM despatch
  damage rate for DPD => SELECT 100.0 * sum(CASE WHEN Damaged = 'Y' THEN 1 ELSE 0 END) / count(*) FROM despatch WHERE Carrier = 'DPD'
  Which express shipments haven't been delivered? => SELECT `Tracking No` FROM despatch WHERE Service = 'Express' AND `Delivered On` IS NULL
  Where did TRK1404 go? => SELECT Destination FROM despatch WHERE `Tracking No` = 'TRK1404'
  top 3 countries by number of parcels => SELECT Destination FROM despatch GROUP BY Destination ORDER BY count(*) DESC LIMIT 3
  What did we spend on postage last month? => SELECT sum(Postage) FROM despatch WHERE strftime('%Y-%m', `Packed On`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many packages weigh over 20 kg? => SELECT count(*) FROM despatch WHERE `Weight (kg)` > 20
  value of damaged goods => SELECT sum(`Goods Value`) FROM despatch WHERE Damaged = 'Y'
  How many parcels has each packer done? => SELECT Packer, count(*) FROM despatch GROUP BY Packer
  kilos shipped per month in 2025 => SELECT strftime('%Y-%m', `Packed On`), sum(`Weight (kg)`) FROM despatch WHERE strftime('%Y', `Packed On`) = '2025' GROUP BY 1
  How many countries do we ship to with UPS? => SELECT count(DISTINCT Destination) FROM despatch WHERE Carrier = 'UPS'
  heaviest parcel and its weight => SELECT `Tracking No`, `Weight (kg)` FROM despatch ORDER BY `Weight (kg)` DESC LIMIT 1
  How many were delivered in December 2024? => SELECT count(*) FROM despatch WHERE strftime('%Y-%m', `Delivered On`) = '2024-12'
  What does it cost on average to send a next day parcel to Norway? => SELECT avg(Postage) FROM despatch WHERE Service = 'Next Day' AND Destination = 'Norway'
  What percent of our postage goes to DHL? => SELECT 100.0 * sum(CASE WHEN Carrier = 'DHL' THEN Postage ELSE 0 END) / sum(Postage) FROM despatch
  parcels with no delivery date per carrier => SELECT Carrier, count(*) FROM despatch WHERE `Delivered On` IS NULL GROUP BY Carrier
  When did we start using FedEx? => SELECT min(`Packed On`) FROM despatch WHERE Carrier = 'FedEx'
  Who packed the most parcels this year? => SELECT Packer FROM despatch WHERE strftime('%Y', `Packed On`) = strftime('%Y', 'now') GROUP BY Packer ORDER BY count(*) DESC LIMIT 1
  avg postage by service level => SELECT Service, avg(Postage) FROM despatch GROUP BY Service
  How many of Grace Obi's parcels were damaged? => SELECT count(*) FROM despatch WHERE Packer = 'Grace Obi' AND Damaged = 'Y'
  What was the value of goods sent to Germany in 2023? => SELECT sum(`Goods Value`) FROM despatch WHERE Destination = 'Germany' AND strftime('%Y', `Packed On`) = '2023'
  busiest month for packing => SELECT strftime('%Y-%m', `Packed On`) FROM despatch GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How much more postage did we pay in 2025 compared to 2021? => SELECT sum(CASE WHEN strftime('%Y', `Packed On`) = '2025' THEN Postage ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Packed On`) = '2021' THEN Postage ELSE 0 END) FROM despatch
  Tracking numbers of shipments to Sweden worth more than 800 => SELECT `Tracking No` FROM despatch WHERE Destination = 'Sweden' AND `Goods Value` > 800
  How many shipments are there in all? => SELECT count(*) FROM despatch
  How much weight has gone to each country? => SELECT Destination, sum(`Weight (kg)`) FROM despatch GROUP BY Destination
  royal mail spend Jan to Apr 2026 => SELECT sum(Postage) FROM despatch WHERE Carrier = 'Royal Mail' AND strftime('%Y-%m', `Packed On`) BETWEEN '2026-01' AND '2026-04'
  Which carrier damages the most parcels? => SELECT Carrier FROM despatch WHERE Damaged = 'Y' GROUP BY Carrier ORDER BY count(*) DESC LIMIT 1
  What's the longest a delivery has taken, in days? => SELECT max(julianday(`Delivered On`) - julianday(`Packed On`)) FROM despatch
  postage per year => SELECT strftime('%Y', `Packed On`), sum(Postage) FROM despatch GROUP BY 1
  How many parcels did Tomas Urban pack over the last 120 days? => SELECT count(*) FROM despatch WHERE Packer = 'Tomas Urban' AND `Packed On` >= date('now', '-120 days')
  cheapest postage we ever paid => SELECT min(Postage) FROM despatch
  How many parcels went to France or Belgium? => SELECT count(*) FROM despatch WHERE Destination IN ('France', 'Belgium')
  Which destination is the dearest to ship to on average? => SELECT Destination FROM despatch GROUP BY Destination ORDER BY avg(Postage) DESC LIMIT 1
  parcels by service, 2021 => SELECT Service, count(*) FROM despatch WHERE strftime('%Y', `Packed On`) = '2021' GROUP BY Service
  How many parcels were packed after 20 May 2026? => SELECT count(*) FROM despatch WHERE date(`Packed On`) > '2026-05-20'
  What's the total value of goods that never arrived? => SELECT sum(`Goods Value`) FROM despatch WHERE `Delivered On` IS NULL
---
name: trade_pet_supplies
tables:
  cust:
    cust_id: key
    cust_name: person Holly Webb | Arjun Rao
    pet: one dog | cat | rabbit | bird | fish
    source: one google | instagram | referral | flyer
    email_addr: email?
    created_at: date
  prod:
    prod_id: key
    prod_name: each Dry Kibble | Cat Litter | Chew Bone | Hay Bale | Seed Mix | Flea Drops | Scratch Post | Fish Flakes | Dog Lead | Pet Shampoo
    rrp: real 3 60
    qty_avail: int 0 150
    reorder_pt: int 30 90
  ord:
    ord_no: code W
    cust_id: ref cust
    prod_id: ref prod
    ord_date: date
    qty: int 1 8
    total_amt: real 4 220
    pay_method: one paypal | card | klarna
    voucher: one? WELCOME10 | SPRING | LOYAL5
    is_autoship: flag
  carts:
    cart_id: key
    cust_id: ref cust
    abandoned_at: datetime
    cart_value: real 5 180
    recovered: flag
questions: |
  How much do dog owners spend with us in total? => SELECT sum(total_amt) FROM ord AND cust WHERE pet = 'dog'
  what needs reordering => SELECT prod_name FROM prod WHERE qty_avail < reorder_pt
  Revenue in 2026? => SELECT sum(total_amt) FROM ord WHERE strftime('%Y', ord_date) = '2026'
  What's our cart recovery rate? => SELECT 100.0 * sum(CASE WHEN recovered = 1 THEN 1 ELSE 0 END) / count(*) FROM carts
  sales by acquisition source => SELECT source, sum(total_amt) FROM cust AND ord GROUP BY source
  Which product do we sell the most units of? => SELECT prod_name FROM prod AND ord GROUP BY prod_name ORDER BY sum(qty) DESC LIMIT 1
  How many orders used the SPRING voucher? => SELECT count(*) FROM ord WHERE voucher = 'SPRING'
  value of carts abandoned last month => SELECT sum(cart_value) FROM carts WHERE strftime('%Y-%m', abandoned_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Who registered but never ordered? => SELECT cust_name FROM cust WHERE cust_id NOT IN (SELECT cust_id FROM ord)
  What pet does Holly Webb have? => SELECT pet FROM cust WHERE cust_name = 'Holly Webb'
  AOV by payment method => SELECT pay_method, avg(total_amt) FROM ord GROUP BY pay_method
  How many units of cat litter went out in 2023? => SELECT sum(qty) FROM ord AND prod WHERE prod_name = 'Cat Litter' AND strftime('%Y', ord_date) = '2023'
  Who abandons their cart most often? => SELECT cust_name FROM cust AND carts GROUP BY cust_name ORDER BY count(*) DESC LIMIT 1
  autoship revenue per year => SELECT strftime('%Y', ord_date), sum(total_amt) FROM ord WHERE is_autoship = 1 GROUP BY 1
  How many customers found us through Instagram? => SELECT count(*) FROM cust WHERE source = 'instagram'
  What's the average order without a voucher worth? => SELECT avg(total_amt) FROM ord WHERE voucher IS NULL
  dry kibble as percent of revenue => SELECT 100.0 * sum(CASE WHEN prod_name = 'Dry Kibble' THEN total_amt ELSE 0 END) / sum(total_amt) FROM prod AND ord
  When did Arjun Rao most recently order? => SELECT max(ord_date) FROM ord AND cust WHERE cust_name = 'Arjun Rao'
  How many new customers did we get last year? => SELECT count(*) FROM cust WHERE strftime('%Y', created_at) = strftime('%Y', 'now', '-1 year')
  customers by pet => SELECT pet, count(*) FROM cust GROUP BY pet
  Give me the 7 highest spending customers of 2024. => SELECT cust_name FROM cust AND ord WHERE strftime('%Y', ord_date) = '2024' GROUP BY cust_name ORDER BY sum(total_amt) DESC LIMIT 7
  How many people have bought flea drops? => SELECT count(DISTINCT cust_id) FROM ord AND prod WHERE prod_name = 'Flea Drops'
  highest abandoned cart value => SELECT max(cart_value) FROM carts
  How many carts were abandoned each month in 2025? => SELECT strftime('%Y-%m', abandoned_at), count(*) FROM carts WHERE strftime('%Y', abandoned_at) = '2025' GROUP BY 1
  paypal takings in November 2022 => SELECT sum(total_amt) FROM ord WHERE pay_method = 'paypal' AND strftime('%Y-%m', ord_date) = '2022-11'
  Which products has Holly Webb ordered? => SELECT DISTINCT prod_name FROM prod AND ord AND cust WHERE cust_name = 'Holly Webb'
  How much has each product earned? => SELECT prod_name, sum(total_amt) FROM prod AND ord GROUP BY prod_name
  Which product is ordered most often by cat owners? => SELECT prod_name FROM prod AND ord AND cust WHERE pet = 'cat' GROUP BY prod_name ORDER BY count(*) DESC LIMIT 1
  orders in Q3 2021, how many => SELECT count(*) FROM ord WHERE strftime('%Y-%m', ord_date) BETWEEN '2021-07' AND '2021-09'
  What's the value of carts we didn't recover? => SELECT sum(cart_value) FROM carts WHERE recovered = 0
  Which year had the highest average order value? => SELECT strftime('%Y', ord_date) FROM ord GROUP BY 1 ORDER BY avg(total_amt) DESC LIMIT 1
  How many autoship orders were paid with Klarna? => SELECT count(*) FROM ord WHERE is_autoship = 1 AND pay_method = 'klarna'
  item with the lowest stock => SELECT prod_name FROM prod ORDER BY qty_avail LIMIT 1
  What have referred customers spent in the past 9 months? => SELECT sum(total_amt) FROM ord AND cust WHERE source = 'referral' AND ord_date >= date('now', '-9 months')
  average cart value for each kind of pet => SELECT pet, avg(cart_value) FROM cust AND carts GROUP BY pet
  By what percent did units sold change in 2025 versus 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', ord_date) = '2025' THEN qty ELSE 0 END) / sum(CASE WHEN strftime('%Y', ord_date) = '2023' THEN qty ELSE 0 END) - 100 FROM ord
  avg rrp => SELECT avg(rrp) FROM prod
  Who placed orders between 5 and 12 April 2026? => SELECT DISTINCT cust_name FROM cust AND ord WHERE date(ord_date) BETWEEN '2026-04-05' AND '2026-04-12'
  how many custmers have no email => SELECT count(*) FROM cust WHERE email_addr IS NULL
  What did we make on chew bones in 2021? => SELECT sum(total_amt) FROM ord AND prod WHERE prod_name = 'Chew Bone' AND strftime('%Y', ord_date) = '2021'
---
name: trade_shoe_chain
tables:
  shops:
    shop_id: key
    name: each High Street | Grand Arcade | Outlet Village | Canal Walk | The Galleria | Queens Mall | Dockside | Corn Exchange | Union Square
    city: one Lyon | Lille | Nantes | Nice
    rent: int 2000 14000
  staff:
    staff_id: key
    name: person Camille Roux | Idris Sow
    shop_id: ref shops
    contract: one full-time | part-time | seasonal
    salary: int 16000 42000
    start_date: date
  styles:
    style_id: key
    name: each Chelsea Boot | Trail Runner | Loafer | Ballet Flat | Brogue | Espadrille | Wellington | High Top | Clog | Sandal | Slipper
    department: one Women | Men | Kids
    material: one leather | canvas | rubber | suede
    ticket_price: real 20 180
  sales:
    sale_id: key
    staff_id: ref staff
    style_id: ref styles
    sale_date: date
    shoe_size: int 28 47
    pairs: int 1 3
    net: real 20 420
    markdown: real 0 40
  refunds:
    refund_id: key
    sale_id: ref sales
    refund_date: date
    refunded: real 10 120
    reason: one too_small | too_big | defect | unwanted
questions: |
  takings per shop => SELECT name, sum(net) FROM shops AND sales GROUP BY name
  How many pairs did we sell in 2024? => SELECT sum(pairs) FROM sales WHERE strftime('%Y', sale_date) = '2024'
  Which style is returned the most? => SELECT name FROM styles AND refunds GROUP BY name ORDER BY count(*) DESC LIMIT 1
  Where does Camille Roux work, which shop? => SELECT shops.name FROM shops AND staff WHERE staff.name = 'Camille Roux'
  total payroll => SELECT sum(salary) FROM staff
  How many part-timers do we employ? => SELECT count(*) FROM staff WHERE contract = 'part-time'
  What percentage of revenue is from women's shoes? => SELECT 100.0 * sum(CASE WHEN department = 'Women' THEN net ELSE 0 END) / sum(net) FROM styles AND sales
  top 5 employees by sales this year => SELECT name FROM staff AND sales WHERE strftime('%Y', sale_date) = strftime('%Y', 'now') GROUP BY name ORDER BY sum(net) DESC LIMIT 5
  How much did we refund for defects in 2023? => SELECT sum(refunded) FROM refunds WHERE reason = 'defect' AND strftime('%Y', refund_date) = '2023'
  Which shoe size sells the most pairs? => SELECT shoe_size FROM sales GROUP BY shoe_size ORDER BY sum(pairs) DESC LIMIT 1
  styles with zero sales => SELECT name FROM styles WHERE style_id NOT IN (SELECT style_id FROM sales)
  What's the average salary in each city? => SELECT city, avg(salary) FROM shops AND staff GROUP BY city
  markdowns given in January 2026 => SELECT sum(markdown) FROM sales WHERE strftime('%Y-%m', sale_date) = '2026-01'
  How many pairs of loafers has Idris Sow sold? => SELECT sum(pairs) FROM sales AND styles AND staff WHERE styles.name = 'Loafer' AND staff.name = 'Idris Sow'
  Which branch pays the highest rent? => SELECT name FROM shops ORDER BY rent DESC LIMIT 1
  refunded amount by month => SELECT strftime('%Y-%m', refund_date), sum(refunded) FROM refunds GROUP BY 1
  How many refunds were because the shoes were too small? => SELECT count(*) FROM refunds WHERE reason = 'too_small'
  Who started working here after 2024? => SELECT name FROM staff WHERE strftime('%Y', start_date) > '2024'
  pairs sold by material => SELECT material, sum(pairs) FROM styles AND sales GROUP BY material
  What did the Lyon shops make in 2022? => SELECT sum(net) FROM sales AND shops WHERE city = 'Lyon' AND strftime('%Y', sale_date) = '2022'
  share of staff on seasonal contracts => SELECT 100.0 * sum(CASE WHEN contract = 'seasonal' THEN 1 ELSE 0 END) / count(*) FROM staff
  What's the average ticket price of leather styles? => SELECT avg(ticket_price) FROM styles WHERE material = 'leather'
  In which month did we sell the most pairs of sandals? => SELECT strftime('%Y-%m', sale_date) FROM sales AND styles WHERE name = 'Sandal' GROUP BY 1 ORDER BY sum(pairs) DESC LIMIT 1
  How many employees has each shop got? => SELECT shops.name, count(*) FROM shops AND staff GROUP BY shops.name
  how many sales were never refunded => SELECT count(*) FROM sales WHERE sale_id NOT IN (SELECT sale_id FROM refunds)
  When did Idris Sow make his first sale? => SELECT min(sale_date) FROM sales AND staff WHERE name = 'Idris Sow'
  In how many cities do we have a shop? => SELECT count(DISTINCT city) FROM shops
  annual revenue from kids' shoes => SELECT strftime('%Y', sale_date), sum(net) FROM sales AND styles WHERE department = 'Kids' GROUP BY 1
  Who is the best paid employee? => SELECT name FROM staff ORDER BY salary DESC LIMIT 1
  number of refunds, last 6 weeks => SELECT count(*) FROM refunds WHERE refund_date >= date('now', '-42 days')
  What's the average markdown on a Chelsea boot sale? => SELECT avg(markdown) FROM sales AND styles WHERE name = 'Chelsea Boot'
  Show refund totals per reason. => SELECT reason, sum(refunded) FROM refunds GROUP BY reason
  revenue first half 2021 => SELECT sum(net) FROM sales WHERE strftime('%Y-%m', sale_date) BETWEEN '2021-01' AND '2021-06'
  Which shop took the least last year? => SELECT name FROM shops AND sales WHERE strftime('%Y', sale_date) = strftime('%Y', 'now', '-1 year') GROUP BY name ORDER BY sum(net) LIMIT 1
  full-time staff earning over 35000 => SELECT name FROM staff WHERE contract = 'full-time' AND salary > 35000
  How many sales were in size 42? => SELECT count(*) FROM sales WHERE shoe_size = 42
  How much did the refunded amount go up from 2024 to 2025? => SELECT sum(CASE WHEN strftime('%Y', refund_date) = '2025' THEN refunded ELSE 0 END) - sum(CASE WHEN strftime('%Y', refund_date) = '2024' THEN refunded ELSE 0 END) FROM refunds
  what is our total rent in Nantes => SELECT sum(rent) FROM shops WHERE city = 'Nantes'
  Which style earned most in 2025, and how much? => SELECT name, sum(net) FROM styles AND sales WHERE strftime('%Y', sale_date) = '2025' GROUP BY name ORDER BY sum(net) DESC LIMIT 1
  What did we take in April last year? => SELECT sum(net) FROM sales WHERE strftime('%Y-%m', sale_date) = strftime('%Y-04', 'now', '-1 year')
---
name: trade_jeweller
tables:
  client:
    client_id: key
    given_name: first Sofia | Henry
    surname: last Adler | Quinn
    sex: one female | male
    date_of_birth: birth
    telephone: phone?
    vip: one yes | no
  purchase:
    purchase_id: key
    client_id: ref client
    piece: one ring | necklace | bracelet | earrings | brooch | watch
    metal: one Gold | Silver | Platinum
    carats: real? 0.1 3
    price: real 90 9500
    bought_on: date
    collected_on: later? bought_on
  instalment:
    instalment_id: key
    purchase_id: ref purchase
    due_on: date
    sum_due: real 40 900
    status: one Paid | Missed | Waived
  gift_card:
    card_code: code GC-
    client_id: ref client
    issued_on: date
    face_value: int 100 500
    balance: real 0 100
questions: |
  How much have we made from rings? => SELECT sum(price) FROM purchase WHERE piece = 'ring'
  revenue by metal => SELECT metal, sum(price) FROM purchase GROUP BY metal
  Which client has spent the most? => SELECT given_name, surname FROM client AND purchase GROUP BY given_name, surname ORDER BY sum(price) DESC LIMIT 1
  How many instalments were missed in 2024? => SELECT count(*) FROM instalment WHERE status = 'Missed' AND strftime('%Y', due_on) = '2024'
  outstanding gift card balance => SELECT sum(balance) FROM gift_card
  What's Sofia Adler's phone number? => SELECT telephone FROM client WHERE given_name = 'Sofia' AND surname = 'Adler'
  How many pieces are waiting to be collected? => SELECT count(*) FROM purchase WHERE collected_on IS NULL
  What do men pay per piece on average? => SELECT avg(price) FROM purchase AND client WHERE sex = 'male'
  VIP share of turnover => SELECT 100.0 * sum(CASE WHEN vip = 'yes' THEN price ELSE 0 END) / sum(price) FROM client AND purchase
  What were sales in February 2025? => SELECT sum(price) FROM purchase WHERE strftime('%Y-%m', bought_on) = '2025-02'
  gift cards issued per year => SELECT strftime('%Y', issued_on), count(*) FROM gift_card GROUP BY 1
  Who is our oldest client? => SELECT given_name, surname FROM client ORDER BY date_of_birth LIMIT 1
  How many gold necklaces have we sold? => SELECT count(*) FROM purchase WHERE metal = 'Gold' AND piece = 'necklace'
  On average how many days after buying do people collect? => SELECT avg(julianday(collected_on) - julianday(bought_on)) FROM purchase
  clients who have never bought a piece => SELECT given_name, surname FROM client WHERE client_id NOT IN (SELECT client_id FROM purchase)
  What percentage of instalments get missed? => SELECT 100.0 * sum(CASE WHEN status = 'Missed' THEN 1 ELSE 0 END) / count(*) FROM instalment
  spend by sex => SELECT sex, sum(price) FROM client AND purchase GROUP BY sex
  Which three clients have missed the most instalments? => SELECT given_name, surname FROM client AND instalment WHERE status = 'Missed' GROUP BY given_name, surname ORDER BY count(*) DESC LIMIT 3
  How much falls due in instalments this month? => SELECT sum(sum_due) FROM instalment WHERE strftime('%Y-%m', due_on) = strftime('%Y-%m', 'now')
  largest carat weight sold => SELECT max(carats) FROM purchase
  What's left on card GC-1020? => SELECT balance FROM gift_card WHERE card_code = 'GC-1020'
  Show me 2023 revenue month by month. => SELECT strftime('%Y-%m', bought_on), sum(price) FROM purchase WHERE strftime('%Y', bought_on) = '2023' GROUP BY 1
  how many female VIPs => SELECT count(*) FROM client WHERE sex = 'female' AND vip = 'yes'
  What's the average price for each type of piece? => SELECT piece, avg(price) FROM purchase GROUP BY piece
  When did Henry Quinn last buy from us? => SELECT max(bought_on) FROM purchase AND client WHERE given_name = 'Henry' AND surname = 'Quinn'
  face value of gift cards issued Q4 2021 => SELECT sum(face_value) FROM gift_card WHERE strftime('%Y-%m', issued_on) BETWEEN '2021-10' AND '2021-12'
  What type of piece do women buy most often? => SELECT piece FROM purchase AND client WHERE sex = 'female' GROUP BY piece ORDER BY count(*) DESC LIMIT 1
  How much have we waived on watches? => SELECT sum(sum_due) FROM instalment AND purchase WHERE status = 'Waived' AND piece = 'watch'
  Which year was best for platinum sales by value? => SELECT strftime('%Y', bought_on) FROM purchase WHERE metal = 'Platinum' GROUP BY 1 ORDER BY sum(price) DESC LIMIT 1
  instalment amounts by status => SELECT status, sum(sum_due) FROM instalment GROUP BY status
  How many clients hold a gift card? => SELECT count(DISTINCT client_id) FROM gift_card
  What did VIP clients spend in 2022? => SELECT sum(price) FROM purchase AND client WHERE vip = 'yes' AND strftime('%Y', bought_on) = '2022'
  clients born before 1970 => SELECT given_name, surname FROM client WHERE strftime('%Y', date_of_birth) < '1970'
  Who has bought something for more than 9000? => SELECT DISTINCT given_name, surname FROM client AND purchase WHERE price > 9000
  pieces sold in the last 100 days, count => SELECT count(*) FROM purchase WHERE bought_on >= date('now', '-100 days')
  How many missed instalments are there per metal? => SELECT metal, count(*) FROM purchase AND instalment WHERE status = 'Missed' GROUP BY metal
  What was the percentage change in sales between 2021 and 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', bought_on) = '2025' THEN price ELSE 0 END) / sum(CASE WHEN strftime('%Y', bought_on) = '2021' THEN price ELSE 0 END) - 100 FROM purchase
  gift card with the highest balance => SELECT card_code FROM gift_card ORDER BY balance DESC LIMIT 1
  What's the highest price we've got for a bracelet this year? => SELECT max(price) FROM purchase WHERE piece = 'bracelet' AND strftime('%Y', bought_on) = strftime('%Y', 'now')
  How much has Sofia Adler paid in instalments? => SELECT sum(sum_due) FROM instalment AND client WHERE given_name = 'Sofia' AND surname = 'Adler' AND status = 'Paid'
---
name: trade_auto_parts_distributor
tables:
  Branch:
    BranchId: key
    BranchName: each Dallas | Denver | Phoenix | Tulsa | Omaha | Reno | Boise | Fresno | Wichita | Tucson
    Zone: one West | Plains | South
    DockDoors: int 2 24
    LeaseCost: int 4000 30000
    BranchPhone: phone
  SalesRep:
    RepId: key
    RepName: person Dana Cole | Victor Ruiz
    BranchId: ref Branch
    HireDate: date
    BaseSalary: int 38000 85000
    CommissionRate: real 1 8
    RepEmail: email
  Customer:
    CustomerId: key
    CompanyName: company Ace Garage | Metro Fleet
    RepId: ref SalesRep
    BusinessType: one Garage | Dealer | Fleet | Body Shop
    CreditLimit: int 2000 60000
    TaxExempt: flag
    ContactPhone: phone?
    CustomerSince: date
  SalesOrder:
    OrderId: key
    CustomerId: ref Customer
    OrderDate: date
    ShipDate: later? OrderDate
    OrderStatus: one Open | Shipped | Backordered | Cancelled
    Priority: one Normal | Rush
    FreightCharge: real 0 140
    PlacedVia: one Phone | Portal | EDI | Counter
  OrderLine:
    LineId: key
    OrderId: ref SalesOrder
    PartId: ref Part
    Quantity: int 1 40
    SellPrice: real 4 320
  Part:
    PartId: key
    PartName: each Brake Pad | Oil Filter | Spark Plug | Alternator | Radiator | Wiper Blade | Timing Belt | Shock Absorber | Fuel Pump | Headlight | Clutch Kit | Starter Motor
    ManufacturerId: ref Manufacturer
    Grade: one OEM | Aftermarket | Remanufactured
    StandardCost: real 2 200
    OnHand: int 0 500
    SafetyStock: int 80 260
    WeightLbs: real 0.1 40
    Hazardous: flag
  Manufacturer:
    ManufacturerId: key
    ManufacturerName: company Torque Works | Kessler Auto
    Origin: one USA | Germany | Japan | Korea | Mexico
    LeadTimeDays: int 5 70
    RebatePct: real? 1 9
    SupportEmail: email?
  Replenishment:
    ReplenishmentId: key
    PartId: ref Part
    RequestedOn: date
    ReceivedOn: later? RequestedOn
    UnitsOrdered: int 20 600
    LandedCost: real 200 15000
    Transport: one Sea | Air | Truck
  CycleCount:
    CountId: key
    PartId: ref Part
    CountedOn: date
    UnitsMissing: int 0 12
    ShrinkValue: real 0 600
    Recounted: flag
  Payment:
    PaymentId: key
    CustomerId: ref Customer
    PaidOn: date
    AmountPaid: real 100 9000
    Method: one ACH | Check | Card | Wire
    Bounced: flag
  PartReturn:
    RmaCode: code RM
    OrderId: ref SalesOrder
    ReturnedOn: date
    ReturnReason: one Wrong Fit | Defective | Core | Overstock
    CreditGiven: real 10 700
    RestockingFee: real? 2 50
  Quote:
    QuoteNo: code Q-
    CustomerId: ref Customer
    QuotedOn: date
    ValidUntil: later QuotedOn
    QuotedValue: real 150 20000
    Result: one WON | LOST | PENDING
  Van:
    VanId: key
    Plate: code VN
    BranchId: ref Branch
    Make: one Ford | Ram | Mercedes
    Mileage: int 4000 220000
    InsuredUntil: date
  FuelLog:
    FuelLogId: key
    VanId: ref Van
    FilledOn: date
    Gallons: real 5 30
    FuelSpend: real 18 130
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
  What were total sales in 2023? => SELECT sum(Quantity * SellPrice) FROM OrderLine AND SalesOrder WHERE strftime('%Y', OrderDate) = '2023'
  revenue per branch => SELECT BranchName, sum(Quantity * SellPrice) FROM Branch AND OrderLine GROUP BY BranchName
  Which parts are below safety stock? => SELECT PartName FROM Part WHERE OnHand < SafetyStock
  quote win rate => SELECT 100.0 * sum(CASE WHEN Result = 'WON' THEN 1 ELSE 0 END) / count(*) FROM Quote
  How many rush orders are on backorder? => SELECT count(*) FROM SalesOrder WHERE Priority = 'Rush' AND OrderStatus = 'Backordered'
  Who are our 3 best reps by revenue? => SELECT RepName FROM SalesRep AND OrderLine GROUP BY RepName ORDER BY sum(Quantity * SellPrice) DESC LIMIT 3
  fuel spend last month => SELECT sum(FuelSpend) FROM FuelLog WHERE strftime('%Y-%m', FilledOn) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How much has Ace Garage paid us? => SELECT sum(AmountPaid) FROM Payment AND Customer WHERE CompanyName = 'Ace Garage'
  Which customers have never placed an order? => SELECT CompanyName FROM Customer WHERE CustomerId NOT IN (SELECT CustomerId FROM SalesOrder)
  returns by reason => SELECT ReturnReason, count(*) FROM PartReturn GROUP BY ReturnReason
  How many brake pads did we sell last year? => SELECT sum(Quantity) FROM OrderLine AND Part AND SalesOrder WHERE PartName = 'Brake Pad' AND strftime('%Y', OrderDate) = strftime('%Y', 'now', '-1 year')
  What's our inventory worth at standard cost? => SELECT sum(OnHand * StandardCost) FROM Part
  van with the most miles => SELECT Plate FROM Van ORDER BY Mileage DESC LIMIT 1
  How many days does a replenishment by sea take to arrive, on average? => SELECT avg(julianday(ReceivedOn) - julianday(RequestedOn)) FROM Replenishment WHERE Transport = 'Sea'
  Show payments received per month in 2024. => SELECT strftime('%Y-%m', PaidOn), sum(AmountPaid) FROM Payment WHERE strftime('%Y', PaidOn) = '2024' GROUP BY 1
  Who makes the alternator? => SELECT ManufacturerName FROM Manufacturer AND Part WHERE PartName = 'Alternator'
  how many checks bounced => SELECT count(*) FROM Payment WHERE Method = 'Check' AND Bounced = 1
  Which part had the most units go missing in 2025? => SELECT PartName FROM Part AND CycleCount WHERE strftime('%Y', CountedOn) = '2025' GROUP BY PartName ORDER BY sum(UnitsMissing) DESC LIMIT 1
  What share of sales comes from fleet customers? => SELECT 100.0 * sum(CASE WHEN BusinessType = 'Fleet' THEN Quantity * SellPrice ELSE 0 END) / sum(Quantity * SellPrice) FROM Customer AND OrderLine
  manufacturers with no rebate recorded => SELECT ManufacturerName FROM Manufacturer WHERE RebatePct IS NULL
  What's the value of pending quotes? => SELECT sum(QuotedValue) FROM Quote WHERE Result = 'PENDING'
  How many gallons has each make of van used? => SELECT Make, sum(Gallons) FROM Van AND FuelLog GROUP BY Make
  shrinkage value by year => SELECT strftime('%Y', CountedOn), sum(ShrinkValue) FROM CycleCount GROUP BY 1
  When did we last quote Metro Fleet? => SELECT max(QuotedOn) FROM Quote AND Customer WHERE CompanyName = 'Metro Fleet'
  How many tax exempt customers are there? => SELECT count(*) FROM Customer WHERE TaxExempt = 1
  credit given on returns in Q2 2022 => SELECT sum(CreditGiven) FROM PartReturn WHERE strftime('%Y-%m', ReturnedOn) BETWEEN '2022-04' AND '2022-06'
  Which customer sends back the most returns? => SELECT CompanyName FROM Customer AND PartReturn GROUP BY CompanyName ORDER BY count(*) DESC LIMIT 1
  average base salary by zone => SELECT Zone, avg(BaseSalary) FROM Branch AND SalesRep GROUP BY Zone
  How many orders came through the portal in May 2026? => SELECT count(*) FROM SalesOrder WHERE PlacedVia = 'Portal' AND strftime('%Y-%m', OrderDate) = '2026-05'
  What's the average lead time of our German manufacturers? => SELECT avg(LeadTimeDays) FROM Manufacturer WHERE Origin = 'Germany'
  vans with lapsed insurance => SELECT Plate FROM Van WHERE InsuredUntil < date('now')
  In which month did we win the most quotes? => SELECT strftime('%Y-%m', QuotedOn) FROM Quote WHERE Result = 'WON' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  What is the landed cost of restocking for each part? => SELECT PartName, sum(LandedCost) FROM Part AND Replenishment GROUP BY PartName
  Dana Cole commission rate => SELECT CommissionRate FROM SalesRep WHERE RepName = 'Dana Cole'
  How many reps did we hire in 2021? => SELECT count(*) FROM SalesRep WHERE strftime('%Y', HireDate) = '2021'
  How many different parts has Metro Fleet bought? => SELECT count(DISTINCT PartId) FROM OrderLine AND Customer WHERE CompanyName = 'Metro Fleet'
  By what percentage did fuel spending grow in 2024 over 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', FilledOn) = '2024' THEN FuelSpend ELSE 0 END) / sum(CASE WHEN strftime('%Y', FilledOn) = '2023' THEN FuelSpend ELSE 0 END) - 100 FROM FuelLog
  largest wire payment => SELECT max(AmountPaid) FROM Payment WHERE Method = 'Wire'
  Which branch spends the least on fuel? => SELECT BranchName FROM Branch AND FuelLog GROUP BY BranchName ORDER BY sum(FuelSpend) LIMIT 1
  How many units have we requested by air since November 2025? => SELECT sum(UnitsOrdered) FROM Replenishment WHERE Transport = 'Air' AND strftime('%Y-%m', RequestedOn) >= '2025-11'
