# Model-written. designs.py describes the format.
name: trade_furniture_orders
tables:
  order_book:
    Ref: code F
    Client: person Alan Moss | Rita Sousa
    Showroom: one Bath | York | Chester | Oxford
    Product: one Sofa | Armchair | Dining Table | Wardrobe | Bed | Bookcase | Desk | Sideboard | Mattress | Footstool
    Sold By: one Anna | Craig | Leila | Martin | Suki | Will
    Date Ordered: date
    Date Delivered: later? Date Ordered
    Sale Price: real 300 4200
    Deposit: real 30 300
    Discount %: int 0 30
    Finance: one Yes | No
questions: |
  How much have sofas brought in? => SELECT sum(`Sale Price`) FROM order_book WHERE Product = 'Sofa'
  revenue per showroom 2024 => SELECT Showroom, sum(`Sale Price`) FROM order_book WHERE strftime('%Y', `Date Ordered`) = '2024' GROUP BY Showroom
  Who is our best salesperson by revenue? => SELECT `Sold By` FROM order_book GROUP BY `Sold By` ORDER BY sum(`Sale Price`) DESC LIMIT 1
  undelivered orders => SELECT Ref FROM order_book WHERE `Date Delivered` IS NULL
  What's the average discount we give? => SELECT avg(`Discount %`) FROM order_book
  What proportion of orders are on finance? => SELECT 100.0 * sum(CASE WHEN Finance = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM order_book
  How many days do customers wait for a wardrobe to be delivered, on average? => SELECT avg(julianday(`Date Delivered`) - julianday(`Date Ordered`)) FROM order_book WHERE Product = 'Wardrobe'
  deposits taken this month => SELECT sum(Deposit) FROM order_book WHERE strftime('%Y-%m', `Date Ordered`) = strftime('%Y-%m', 'now')
  How many beds has York sold? => SELECT count(*) FROM order_book WHERE Product = 'Bed' AND Showroom = 'York'
  avg discount by salesperson => SELECT `Sold By`, avg(`Discount %`) FROM order_book GROUP BY `Sold By`
  How many deliveries did we make in 2021? => SELECT count(*) FROM order_book WHERE strftime('%Y', `Date Delivered`) = '2021'
  What did Rita Sousa buy? => SELECT DISTINCT Product FROM order_book WHERE Client = 'Rita Sousa'
  Which customer placed the most expensive order? => SELECT Client FROM order_book ORDER BY `Sale Price` DESC LIMIT 1
  monthly order count => SELECT strftime('%Y-%m', `Date Ordered`), count(*) FROM order_book GROUP BY 1
  How many orders had a discount of 20% or more? => SELECT count(*) FROM order_book WHERE `Discount %` >= 20
  How much did Leila sell last year? => SELECT sum(`Sale Price`) FROM order_book WHERE `Sold By` = 'Leila' AND strftime('%Y', `Date Ordered`) = strftime('%Y', 'now', '-1 year')
  unique customers => SELECT count(DISTINCT Client) FROM order_book
  What's the value of everything we haven't delivered yet? => SELECT sum(`Sale Price`) FROM order_book WHERE `Date Delivered` IS NULL
  Which piece of furniture is ordered least? => SELECT Product FROM order_book GROUP BY Product ORDER BY count(*) LIMIT 1
  sales Jan 2023 => SELECT sum(`Sale Price`) FROM order_book WHERE strftime('%Y-%m', `Date Ordered`) = '2023-01'
  What does each product sell for on average? => SELECT Product, avg(`Sale Price`) FROM order_book GROUP BY Product
  Oxford's percentage of total revenue => SELECT 100.0 * sum(CASE WHEN Showroom = 'Oxford' THEN `Sale Price` ELSE 0 END) / sum(`Sale Price`) FROM order_book
  Which year did Chester take the most money? => SELECT strftime('%Y', `Date Ordered`) FROM order_book WHERE Showroom = 'Chester' GROUP BY 1 ORDER BY sum(`Sale Price`) DESC LIMIT 1
  smallest deposit on a financed order => SELECT min(Deposit) FROM order_book WHERE Finance = 'Yes'
  List the clients who have ordered at least 8 times. => SELECT Client FROM order_book GROUP BY Client HAVING count(*) >= 8
  How many orders did we take in the last quarter of 2022? => SELECT count(*) FROM order_book WHERE strftime('%Y-%m', `Date Ordered`) BETWEEN '2022-10' AND '2022-12'
  financed orders per showroom => SELECT Showroom, count(*) FROM order_book WHERE Finance = 'Yes' GROUP BY Showroom
  When was Alan Moss's first order? => SELECT min(`Date Ordered`) FROM order_book WHERE Client = 'Alan Moss'
  What is our total turnover? => SELECT sum(`Sale Price`) FROM order_book
  top 5 customers and what they spent => SELECT Client, sum(`Sale Price`) FROM order_book GROUP BY Client ORDER BY sum(`Sale Price`) DESC LIMIT 5
  What was the growth rate of our order count in 2025 against 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Date Ordered`) = '2025' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Date Ordered`) = '2024' THEN 1 ELSE 0 END) - 100 FROM order_book
  how many orders had no discount at all => SELECT count(*) FROM order_book WHERE `Discount %` = 0
  Which orders were delivered between 1 and 10 May 2026? => SELECT Ref FROM order_book WHERE date(`Date Delivered`) BETWEEN '2026-05-01' AND '2026-05-10'
  How much in deposits has each showroom collected? => SELECT Showroom, sum(Deposit) FROM order_book GROUP BY Showroom
  average sale price by year => SELECT strftime('%Y', `Date Ordered`), avg(`Sale Price`) FROM order_book GROUP BY 1
  Who sold the most mattresses? => SELECT `Sold By` FROM order_book WHERE Product = 'Mattress' GROUP BY `Sold By` ORDER BY count(*) DESC LIMIT 1
  What's the highest price Craig got for a desk? => SELECT max(`Sale Price`) FROM order_book WHERE `Sold By` = 'Craig' AND Product = 'Desk'
  top product by revenue in 2022 => SELECT Product FROM order_book WHERE strftime('%Y', `Date Ordered`) = '2022' GROUP BY Product ORDER BY sum(`Sale Price`) DESC LIMIT 1
  Show me how many orders each seller has. => SELECT `Sold By`, count(*) FROM order_book GROUP BY `Sold By`
  how much did bath sell in the past 2 months => SELECT sum(`Sale Price`) FROM order_book WHERE Showroom = 'Bath' AND `Date Ordered` >= date('now', '-2 months')
---
name: trade_kiosk_z_reports
tables:
  z_reports:
    business_day: date
    kiosk: one Central Station | Bus Terminal | University | Hospital | Ferry Port
    closed_by: person Mo Farouk | Jess Tran
    footfall: int 100 1500
    net_sales: real 400 3800
    lottery_commission: real 5 120
    refunds: real 0 80
    cash_shortage: real? 0 35
    weather: one sunny | cloudy | rain | snow
    banked: one yes | no
questions: |
  Which kiosk makes the most? => SELECT kiosk FROM z_reports GROUP BY kiosk ORDER BY sum(net_sales) DESC LIMIT 1
  visitors in 2023 => SELECT sum(footfall) FROM z_reports WHERE strftime('%Y', business_day) = '2023'
  What are average sales on rainy days? => SELECT avg(net_sales) FROM z_reports WHERE weather = 'rain'
  lottery commission by kiosk => SELECT kiosk, sum(lottery_commission) FROM z_reports GROUP BY kiosk
  How many reports haven't been banked? => SELECT count(*) FROM z_reports WHERE banked = 'no'
  Who has the largest total cash shortage? => SELECT closed_by FROM z_reports GROUP BY closed_by ORDER BY sum(cash_shortage) DESC LIMIT 1
  revenue last 10 days => SELECT sum(net_sales) FROM z_reports WHERE business_day >= date('now', '-10 days')
  How much did the hospital kiosk take in August 2024? => SELECT sum(net_sales) FROM z_reports WHERE kiosk = 'Hospital' AND strftime('%Y-%m', business_day) = '2024-08'
  On how many reports is the cash shortage left blank? => SELECT count(*) FROM z_reports WHERE cash_shortage IS NULL
  average footfall by weather => SELECT weather, avg(footfall) FROM z_reports GROUP BY weather
  How much have we given back in refunds? => SELECT sum(refunds) FROM z_reports
  What part of total sales does Central Station account for? => SELECT 100.0 * sum(CASE WHEN kiosk = 'Central Station' THEN net_sales ELSE 0 END) / sum(net_sales) FROM z_reports
  Please show sales for each month of 2021. => SELECT strftime('%Y-%m', business_day), sum(net_sales) FROM z_reports WHERE strftime('%Y', business_day) = '2021' GROUP BY 1
  how many times did Jess Tran close up => SELECT count(*) FROM z_reports WHERE closed_by = 'Jess Tran'
  record footfall at the ferry port => SELECT max(footfall) FROM z_reports WHERE kiosk = 'Ferry Port'
  Which day had the highest total sales? => SELECT business_day FROM z_reports GROUP BY business_day ORDER BY sum(net_sales) DESC LIMIT 1
  How many kiosks do we run? => SELECT count(DISTINCT kiosk) FROM z_reports
  lottery earnings per year => SELECT strftime('%Y', business_day), sum(lottery_commission) FROM z_reports GROUP BY 1
  At which kiosks has Mo Farouk closed? => SELECT DISTINCT kiosk FROM z_reports WHERE closed_by = 'Mo Farouk'
  What's the date of the most recent report? => SELECT max(business_day) FROM z_reports
  percent of reports banked => SELECT 100.0 * sum(CASE WHEN banked = 'yes' THEN 1 ELSE 0 END) / count(*) FROM z_reports
  How much cash went missing last year? => SELECT sum(cash_shortage) FROM z_reports WHERE strftime('%Y', business_day) = strftime('%Y', 'now', '-1 year')
  quietest kiosk by visitors in 2025 => SELECT kiosk FROM z_reports WHERE strftime('%Y', business_day) = '2025' GROUP BY kiosk ORDER BY sum(footfall) LIMIT 1
  Sum up the unbanked sales for each kiosk. => SELECT kiosk, sum(net_sales) FROM z_reports WHERE banked = 'no' GROUP BY kiosk
  How many reports show sales over 3000 in snow? => SELECT count(*) FROM z_reports WHERE net_sales > 3000 AND weather = 'snow'
  difference in revenue, 2025 minus 2024 => SELECT sum(CASE WHEN strftime('%Y', business_day) = '2025' THEN net_sales ELSE 0 END) - sum(CASE WHEN strftime('%Y', business_day) = '2024' THEN net_sales ELSE 0 END) FROM z_reports
  On which dates was a till short by more than 33? => SELECT DISTINCT business_day FROM z_reports WHERE cash_shortage > 33
  What did we refund between February and May 2022? => SELECT sum(refunds) FROM z_reports WHERE strftime('%Y-%m', business_day) BETWEEN '2022-02' AND '2022-05'
  reports per employee => SELECT closed_by, count(*) FROM z_reports GROUP BY closed_by
  In what weather do we sell the most on average? => SELECT weather FROM z_reports GROUP BY weather ORDER BY avg(net_sales) DESC LIMIT 1
  What were our three best months by sales? => SELECT strftime('%Y-%m', business_day) FROM z_reports GROUP BY 1 ORDER BY sum(net_sales) DESC LIMIT 3
  lowest takings on a sunny day at University => SELECT min(net_sales) FROM z_reports WHERE weather = 'sunny' AND kiosk = 'University'
  Who has handed in reports without a shortage figure? => SELECT DISTINCT closed_by FROM z_reports WHERE cash_shortage IS NULL
  How many visitors have we had since September 2025? => SELECT sum(footfall) FROM z_reports WHERE strftime('%Y-%m', business_day) >= '2025-09'
  total income from the lottery => SELECT sum(lottery_commission) FROM z_reports
  What's the mean refund amount at each location? => SELECT kiosk, avg(refunds) FROM z_reports GROUP BY kiosk
  How much did we take in February this year? => SELECT sum(net_sales) FROM z_reports WHERE strftime('%Y-%m', business_day) = strftime('%Y-02', 'now')
  5 staff with the highest avg sales => SELECT closed_by FROM z_reports GROUP BY closed_by ORDER BY avg(net_sales) DESC LIMIT 5
  What was the bus terminal's turnover in 2026? => SELECT sum(net_sales) FROM z_reports WHERE kiosk = 'Bus Terminal' AND strftime('%Y', business_day) = '2026'
  who closed on 16 June 2026 => SELECT DISTINCT closed_by FROM z_reports WHERE date(business_day) = '2026-06-16'
---
name: trade_craft_marketplace
tables:
  sellers:
    sellerId: key
    shopName: company Willow Crafts | Clay Corner
    plan: one free | plus | pro
    country: one Canada | Australia | Japan | Brazil
    joinedAt: date
    isVerified: flag
  buyers:
    buyerId: key
    displayName: person Zoe Park | Liam Byrne
    email: email
    city: one Toronto | Sydney | Osaka | Recife | Perth | Ottawa
  purchases:
    purchaseId: key
    sellerId: ref sellers
    buyerId: ref buyers
    createdAt: datetime
    craft: one ceramics | jewellery | prints | knitwear | woodwork
    amount: real 8 340
    commission: real 1 35
    state: one Completed | Refunded | Disputed
  reviews:
    reviewId: key
    purchaseId: ref purchases
    stars: int 1 5
    postedAt: date
    comment: text?
questions: |
  How much commission did we earn in 2024? => SELECT sum(commission) FROM purchases WHERE strftime('%Y', createdAt) = '2024'
  top 10 shops by sales => SELECT shopName FROM sellers AND purchases GROUP BY shopName ORDER BY sum(amount) DESC LIMIT 10
  What's the average rating of Clay Corner? => SELECT avg(stars) FROM reviews AND sellers WHERE shopName = 'Clay Corner'
  sellers by plan => SELECT plan, count(*) FROM sellers GROUP BY plan
  Which shops have yet to make a sale? => SELECT shopName FROM sellers WHERE sellerId NOT IN (SELECT sellerId FROM purchases)
  refund rate => SELECT 100.0 * sum(CASE WHEN state = 'Refunded' THEN 1 ELSE 0 END) / count(*) FROM purchases
  How many sellers are unverified? => SELECT count(*) FROM sellers WHERE isVerified = 0
  What do buyers in each city spend altogether? => SELECT city, sum(amount) FROM buyers AND purchases GROUP BY city
  five star reviews last month, count => SELECT count(*) FROM reviews WHERE stars = 5 AND strftime('%Y-%m', postedAt) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How can I email Zoe Park? => SELECT email FROM buyers WHERE displayName = 'Zoe Park'
  Which craft gets the worst ratings on average? => SELECT craft FROM purchases AND reviews GROUP BY craft ORDER BY avg(stars) LIMIT 1
  gross sales volume => SELECT sum(amount) FROM purchases
  How many shops joined in 2022? => SELECT count(*) FROM sellers WHERE strftime('%Y', joinedAt) = '2022'
  What is our commission month by month this year? => SELECT strftime('%Y-%m', createdAt), sum(commission) FROM purchases WHERE strftime('%Y', createdAt) = strftime('%Y', 'now') GROUP BY 1
  How many reviews came without a comment? => SELECT count(*) FROM reviews WHERE comment IS NULL
  commission from pro sellers => SELECT sum(commission) FROM purchases AND sellers WHERE plan = 'pro'
  Who bought most often in 2025? => SELECT displayName FROM buyers AND purchases WHERE strftime('%Y', createdAt) = '2025' GROUP BY displayName ORDER BY count(*) DESC LIMIT 1
  How many different buyers has Willow Crafts had? => SELECT count(DISTINCT buyerId) FROM purchases AND sellers WHERE shopName = 'Willow Crafts'
  avg purchase per craft => SELECT craft, avg(amount) FROM purchases GROUP BY craft
  What percentage of our commission comes from jewellery? => SELECT 100.0 * sum(CASE WHEN craft = 'jewellery' THEN commission ELSE 0 END) / sum(commission) FROM purchases
  When did Liam Byrne last buy something? => SELECT max(createdAt) FROM purchases AND buyers WHERE displayName = 'Liam Byrne'
  disputes by seller country => SELECT country, count(*) FROM sellers AND purchases WHERE state = 'Disputed' GROUP BY country
  Which shop has been with us the longest? => SELECT shopName FROM sellers ORDER BY joinedAt LIMIT 1
  ceramics sales Q2 2023 => SELECT sum(amount) FROM purchases WHERE craft = 'ceramics' AND strftime('%Y-%m', createdAt) BETWEEN '2023-04' AND '2023-06'
  Show shops whose average rating is below 2.8. => SELECT shopName FROM sellers AND reviews GROUP BY shopName HAVING avg(stars) < 2.8
  How many purchases did people from Sydney complete? => SELECT count(*) FROM purchases AND buyers WHERE city = 'Sydney' AND state = 'Completed'
  average stars per year => SELECT strftime('%Y', postedAt), avg(stars) FROM reviews GROUP BY 1
  What's the most Zoe Park has paid for one purchase? => SELECT max(amount) FROM purchases AND buyers WHERE displayName = 'Zoe Park'
  How fast did commission grow between 2023 and 2024, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', createdAt) = '2024' THEN commission ELSE 0 END) / sum(CASE WHEN strftime('%Y', createdAt) = '2023' THEN commission ELSE 0 END) - 100 FROM purchases
  most reviewed shop => SELECT shopName FROM sellers AND reviews GROUP BY shopName ORDER BY count(*) DESC LIMIT 1
  How much did Japanese sellers turn over in 2021? => SELECT sum(amount) FROM purchases AND sellers WHERE country = 'Japan' AND strftime('%Y', createdAt) = '2021'
  How many reviews do we have for each star rating? => SELECT stars, count(*) FROM reviews GROUP BY stars
  purchases in the past 4 weeks, how many? => SELECT count(*) FROM purchases WHERE createdAt >= date('now', '-28 days')
  Which year did the most sellers sign up? => SELECT strftime('%Y', joinedAt) FROM sellers GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  verified shops in Canada => SELECT shopName FROM sellers WHERE isVerified = 1 AND country = 'Canada'
  How many registered buyers are there? => SELECT count(*) FROM buyers
  What was refunded in March 2026? => SELECT sum(amount) FROM purchases WHERE state = 'Refunded' AND strftime('%Y-%m', createdAt) = '2026-03'
  Which plan brings us the most commission, and how much is it? => SELECT plan, sum(commission) FROM sellers AND purchases GROUP BY plan ORDER BY sum(commission) DESC LIMIT 1
  how many buyers never purchased => SELECT count(*) FROM buyers WHERE buyerId NOT IN (SELECT buyerId FROM purchases)
  What was the average purchase before 2023? => SELECT avg(amount) FROM purchases WHERE strftime('%Y', createdAt) < '2023'
---
name: trade_electronics_store
tables:
  Customers:
    Id: key
    FirstName: first Nadia | Peter
    LastName: last Karim | Olsen
    Segment: one Consumer | Business | Student
    Mobile: phone?
  Devices:
    Id: key
    Model: each Nova 12 | AirBook | PixelTab | SoundPod | Vista 55 | GameBox | FitBand | ProCam | EchoBar | ZenWatch | MiniDrone
    Brand: one Sonix | Altera | Kyo | Brightline
    WarrantyMonths: int 6 36
    UnitsInStock: int 0 50
  Sales:
    Id: key
    CustomerId: ref Customers
    DeviceId: ref Devices
    SaleDate: date
    Channel: one In-Store | Online | Click and Collect
    Total: real 60 1900
    Profit: real 5 300
    ExtendedCover: flag
  Claims:
    ClaimNo: code WC-
    SaleId: ref Sales
    FiledOn: date
    SettledOn: later? FiledOn
    Fault: one Battery | Screen | Software | Power | Water
    Outcome: one Repaired | Replaced | Denied
    Cost: real 10 450
questions: |
  profit by brand => SELECT Brand, sum(Profit) FROM Devices AND Sales GROUP BY Brand
  What did we sell online in 2023, in money? => SELECT sum(Total) FROM Sales WHERE Channel = 'Online' AND strftime('%Y', SaleDate) = '2023'
  Which model has the most warranty claims? => SELECT Model FROM Devices AND Claims GROUP BY Model ORDER BY count(*) DESC LIMIT 1
  Nadia Karim mobile => SELECT Mobile FROM Customers WHERE FirstName = 'Nadia' AND LastName = 'Karim'
  How often, in percent, do people take the extended cover? => SELECT 100.0 * sum(CASE WHEN ExtendedCover = 1 THEN 1 ELSE 0 END) / count(*) FROM Sales
  What have warranty claims cost us? => SELECT sum(Cost) FROM Claims
  claims not settled => SELECT ClaimNo FROM Claims WHERE SettledOn IS NULL
  Who are our top three customers by spend? => SELECT FirstName, LastName FROM Customers AND Sales GROUP BY FirstName, LastName ORDER BY sum(Total) DESC LIMIT 3
  How many battery claims were denied? => SELECT count(*) FROM Claims WHERE Fault = 'Battery' AND Outcome = 'Denied'
  profit per month 2024 => SELECT strftime('%Y-%m', SaleDate), sum(Profit) FROM Sales WHERE strftime('%Y', SaleDate) = '2024' GROUP BY 1
  What's the average number of days to settle a claim? => SELECT avg(julianday(SettledOn) - julianday(FiledOn)) FROM Claims
  How much does a student spend per purchase on average? => SELECT avg(Total) FROM Sales AND Customers WHERE Segment = 'Student'
  revenue by channel => SELECT Channel, sum(Total) FROM Sales GROUP BY Channel
  How many AirBooks did we sell this year? => SELECT count(*) FROM Sales AND Devices WHERE Model = 'AirBook' AND strftime('%Y', SaleDate) = strftime('%Y', 'now')
  Is there any device we have never sold? Which? => SELECT Model FROM Devices WHERE Id NOT IN (SELECT DeviceId FROM Sales)
  models with 15 or fewer in stock => SELECT Model FROM Devices WHERE UnitsInStock <= 15
  How many claims were filed in July 2022? => SELECT count(*) FROM Claims WHERE strftime('%Y-%m', FiledOn) = '2022-07'
  What's the average claim cost for each kind of fault? => SELECT Fault, avg(Cost) FROM Claims GROUP BY Fault
  longest warranty, which model => SELECT Model FROM Devices ORDER BY WarrantyMonths DESC LIMIT 1
  What share of profit do business customers generate? => SELECT 100.0 * sum(CASE WHEN Segment = 'Business' THEN Profit ELSE 0 END) / sum(Profit) FROM Customers AND Sales
  Which was our most profitable year? => SELECT strftime('%Y', SaleDate) FROM Sales GROUP BY 1 ORDER BY sum(Profit) DESC LIMIT 1
  how many customers have used click and collect => SELECT count(DISTINCT CustomerId) FROM Sales WHERE Channel = 'Click and Collect'
  How much has Peter Olsen spent since 2022? => SELECT sum(Total) FROM Sales AND Customers WHERE FirstName = 'Peter' AND LastName = 'Olsen' AND strftime('%Y', SaleDate) >= '2022'
  number of claims per brand => SELECT Brand, count(*) FROM Devices AND Claims GROUP BY Brand
  What's the biggest profit we made on one sale? => SELECT max(Profit) FROM Sales
  When was the first GameBox sold? => SELECT min(SaleDate) FROM Sales AND Devices WHERE Model = 'GameBox'
  cost of replacements filed last year => SELECT sum(Cost) FROM Claims WHERE Outcome = 'Replaced' AND strftime('%Y', FiledOn) = strftime('%Y', 'now', '-1 year')
  Which device made the least profit in 2025? => SELECT Model FROM Devices AND Sales WHERE strftime('%Y', SaleDate) = '2025' GROUP BY Model ORDER BY sum(Profit) LIMIT 1
  How many sales were above 1500? => SELECT count(*) FROM Sales WHERE Total > 1500
  How many purchases did each customer segment make? => SELECT Segment, count(*) FROM Customers AND Sales GROUP BY Segment
  in-store takings, last 30 days => SELECT sum(Total) FROM Sales WHERE Channel = 'In-Store' AND SaleDate >= date('now', '-30 days')
  How much higher was profit in 2022 than the year before? => SELECT sum(CASE WHEN strftime('%Y', SaleDate) = '2022' THEN Profit ELSE 0 END) - sum(CASE WHEN strftime('%Y', SaleDate) = '2021' THEN Profit ELSE 0 END) FROM Sales
  commonest fault on the Nova 12 => SELECT Fault FROM Claims AND Devices WHERE Model = 'Nova 12' GROUP BY Fault ORDER BY count(*) DESC LIMIT 1
  How much revenue have Sonix products made online? => SELECT sum(Total) FROM Sales AND Devices WHERE Brand = 'Sonix' AND Channel = 'Online'
  claims filed by year => SELECT strftime('%Y', FiledOn), count(*) FROM Claims GROUP BY 1
  How many screen claims do we have on the ZenWatch? => SELECT count(*) FROM Claims AND Devices WHERE Fault = 'Screen' AND Model = 'ZenWatch'
  What was our profit in the first quarter of 2026? => SELECT sum(Profit) FROM Sales WHERE strftime('%Y-%m', SaleDate) BETWEEN '2026-01' AND '2026-03'
  how many devices are on the shelves in total => SELECT sum(UnitsInStock) FROM Devices
  Which channel had the most transactions in 2021? => SELECT Channel FROM Sales WHERE strftime('%Y', SaleDate) = '2021' GROUP BY Channel ORDER BY count(*) DESC LIMIT 1
  What was the outcome of claim WC-1111? => SELECT Outcome FROM Claims WHERE ClaimNo = 'WC-1111'
---
name: trade_garden_centre
tables:
  grower:
    id: key
    name: company Fern Hollow | Dutch Roots
    county: one Kent | Norfolk | Devon | Fife
    email: email?
  plant:
    id: key
    name: each Lavender | Rosemary | Japanese Maple | Hydrangea | Boxwood | Tulip | Clematis | Olive Tree | Hosta | Peony | Bamboo | Dahlia
    grower_id: ref grower
    light: one sun | shade | partial
    price: real 3 70
    pots_available: int 0 200
  till_line:
    id: key
    plant_id: ref plant
    sold_date: date
    pots: int 1 12
    charged: real 3 300
    buyer_type: one Retail | Trade | Staff
  loss:
    id: key
    plant_id: ref plant
    noted_date: date
    pots_lost: int 1 25
    cause: one frost | pests | drought | theft
questions: |
  Which plant brings in the most money? => SELECT name FROM plant AND till_line GROUP BY name ORDER BY sum(charged) DESC LIMIT 1
  pots lost to frost => SELECT sum(pots_lost) FROM loss WHERE cause = 'frost'
  How much did we take from March to May 2025? => SELECT sum(charged) FROM till_line WHERE strftime('%Y-%m', sold_date) BETWEEN '2025-03' AND '2025-05'
  sales by grower => SELECT name, sum(charged) FROM grower AND till_line GROUP BY name
  Who grows our lavender? => SELECT grower.name FROM grower AND plant WHERE plant.name = 'Lavender'
  How much is a Japanese maple? => SELECT price FROM plant WHERE name = 'Japanese Maple'
  How many shade plants do we list? => SELECT count(*) FROM plant WHERE light = 'shade'
  trade share of takings => SELECT 100.0 * sum(CASE WHEN buyer_type = 'Trade' THEN charged ELSE 0 END) / sum(charged) FROM till_line
  How many pots of rosemary did we sell in 2022? => SELECT sum(pots) FROM till_line AND plant WHERE name = 'Rosemary' AND strftime('%Y', sold_date) = '2022'
  growers missing an email => SELECT name FROM grower WHERE email IS NULL
  Show the pots we lost for each cause. => SELECT cause, sum(pots_lost) FROM loss GROUP BY cause
  In which month did we lose the most pots? => SELECT strftime('%Y-%m', noted_date) FROM loss GROUP BY 1 ORDER BY sum(pots_lost) DESC LIMIT 1
  What is the available stock worth at our prices? => SELECT sum(pots_available * price) FROM plant
  3 cheapest plants => SELECT name FROM plant ORDER BY price LIMIT 3
  income by year => SELECT strftime('%Y', sold_date), sum(charged) FROM till_line GROUP BY 1
  Which plants have never had a loss? => SELECT name FROM plant WHERE id NOT IN (SELECT plant_id FROM loss)
  How many growers are in Kent? => SELECT count(*) FROM grower WHERE county = 'Kent'
  What's the average amount charged on a staff purchase? => SELECT avg(charged) FROM till_line WHERE buyer_type = 'Staff'
  Which plant suffered the most from pests in 2024, by pots? => SELECT name FROM plant AND loss WHERE cause = 'pests' AND strftime('%Y', noted_date) = '2024' GROUP BY name ORDER BY sum(pots_lost) DESC LIMIT 1
  pots sold per plant this month => SELECT name, sum(pots) FROM plant AND till_line WHERE strftime('%Y-%m', sold_date) = strftime('%Y-%m', 'now') GROUP BY name
  When was the most recent theft? => SELECT max(noted_date) FROM loss WHERE cause = 'theft'
  What percentage of lost pots were down to drought? => SELECT 100.0 * sum(CASE WHEN cause = 'drought' THEN pots_lost ELSE 0 END) / sum(pots_lost) FROM loss
  how many plants does each grower supply => SELECT grower.name, count(*) FROM grower AND plant GROUP BY grower.name
  hydrangea revenue => SELECT sum(charged) FROM till_line AND plant WHERE name = 'Hydrangea'
  How many till lines were for 10 pots or more? => SELECT count(*) FROM till_line WHERE pots >= 10
  What did retail customers spend last year? => SELECT sum(charged) FROM till_line WHERE buyer_type = 'Retail' AND strftime('%Y', sold_date) = strftime('%Y', 'now', '-1 year')
  average price by light requirement => SELECT light, avg(price) FROM plant GROUP BY light
  Which county's growers account for the most pots sold? => SELECT county FROM grower AND till_line GROUP BY county ORDER BY sum(pots) DESC LIMIT 1
  How many different plants did we sell in April 2021? => SELECT count(DISTINCT plant_id) FROM till_line WHERE strftime('%Y-%m', sold_date) = '2021-04'
  monthly pots sold, 2023 => SELECT strftime('%Y-%m', sold_date), sum(pots) FROM till_line WHERE strftime('%Y', sold_date) = '2023' GROUP BY 1
  At list price, what are all the lost pots worth? => SELECT sum(pots_lost * price) FROM loss AND plant
  What did we take yesterday, 16 June 2026? => SELECT sum(charged) FROM till_line WHERE date(sold_date) = '2026-06-16'
  plants over 40 in price => SELECT name FROM plant WHERE price > 40
  How many times has bamboo been stolen? => SELECT count(*) FROM loss AND plant WHERE name = 'Bamboo' AND cause = 'theft'
  Takings in 2024 were up how many percent on 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', sold_date) = '2024' THEN charged ELSE 0 END) / sum(CASE WHEN strftime('%Y', sold_date) = '2022' THEN charged ELSE 0 END) - 100 FROM till_line
  Which plant do trade buyers take the most pots of? => SELECT name FROM plant AND till_line WHERE buyer_type = 'Trade' GROUP BY name ORDER BY sum(pots) DESC LIMIT 1
  pots lost in the last 5 months => SELECT sum(pots_lost) FROM loss WHERE noted_date >= date('now', '-5 months')
  How much has each type of buyer spent? => SELECT buyer_type, sum(charged) FROM till_line GROUP BY buyer_type
  how many pots have we sold all time => SELECT sum(pots) FROM till_line
  What did sun-loving plants earn in 2026? => SELECT sum(charged) FROM till_line AND plant WHERE light = 'sun' AND strftime('%Y', sold_date) = '2026'
---
name: trade_consignment_shop
tables:
  consignors:
    consignor_id: key
    name: person Edith Crane | Raj Mehta
    town: one Ashby | Melton | Oakham | Stamford
    phone: phone?
    split_pct: int 40 70
  items:
    tag_no: code T
    consignor_id: ref consignors
    kind: one handbag | watch | jacket | vinyl | lamp | camera | shoes
    condition: one Mint | Good | Fair | Poor
    dropped_off: date
    sold_on: later? dropped_off
    asking_price: real 5 600
  payouts:
    payout_id: key
    consignor_id: ref consignors
    paid_on: date
    amount: real 10 450
    paid_via: one bank transfer | cheque | store credit
questions: |
  How many items are unsold? => SELECT count(*) FROM items WHERE sold_on IS NULL
  payouts per consignor, total => SELECT name, sum(amount) FROM consignors AND payouts GROUP BY name
  How much did we pay out in 2021? => SELECT sum(amount) FROM payouts WHERE strftime('%Y', paid_on) = '2021'
  Who has brought in the most items? => SELECT name FROM consignors AND items GROUP BY name ORDER BY count(*) DESC LIMIT 1
  avg days from drop-off to sale for handbags => SELECT avg(julianday(sold_on) - julianday(dropped_off)) FROM items WHERE kind = 'handbag'
  What split is Edith Crane on? => SELECT split_pct FROM consignors WHERE name = 'Edith Crane'
  What's the average asking price in each condition? => SELECT condition, avg(asking_price) FROM items GROUP BY condition
  how many watches sold in 2025 => SELECT count(*) FROM items WHERE kind = 'watch' AND strftime('%Y', sold_on) = '2025'
  Who has never received a payout? => SELECT name FROM consignors WHERE consignor_id NOT IN (SELECT consignor_id FROM payouts)
  What percentage of items have sold? => SELECT 100.0 * sum(CASE WHEN sold_on IS NOT NULL THEN 1 ELSE 0 END) / count(*) FROM items
  most expensive camera => SELECT tag_no FROM items WHERE kind = 'camera' ORDER BY asking_price DESC LIMIT 1
  How much have we paid Raj Mehta by cheque? => SELECT sum(amount) FROM payouts AND consignors WHERE name = 'Raj Mehta' AND paid_via = 'cheque'
  drop-offs per month last year => SELECT strftime('%Y-%m', dropped_off), count(*) FROM items WHERE strftime('%Y', dropped_off) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  How many of our consignors live in Oakham? => SELECT count(*) FROM consignors WHERE town = 'Oakham'
  Whose item is T1150? => SELECT name FROM consignors AND items WHERE tag_no = 'T1150'
  items by town of the consignor => SELECT town, count(*) FROM consignors AND items GROUP BY town
  When did we last pay Edith Crane? => SELECT max(paid_on) FROM payouts AND consignors WHERE name = 'Edith Crane'
  store credit as a share of the amount paid out => SELECT 100.0 * sum(CASE WHEN paid_via = 'store credit' THEN amount ELSE 0 END) / sum(amount) FROM payouts
  Which five people did we pay the most in 2023? => SELECT name FROM consignors AND payouts WHERE strftime('%Y', paid_on) = '2023' GROUP BY name ORDER BY sum(amount) DESC LIMIT 5
  average payout => SELECT avg(amount) FROM payouts
  List unsold items dropped off before 2023. => SELECT tag_no FROM items WHERE sold_on IS NULL AND strftime('%Y', dropped_off) < '2023'
  How many mint jackets have come in? => SELECT count(*) FROM items WHERE condition = 'Mint' AND kind = 'jacket'
  What have we paid out in the last 2 weeks? => SELECT sum(amount) FROM payouts WHERE paid_on >= date('now', '-14 days')
  Which kind of item has the highest average asking price? => SELECT kind FROM items GROUP BY kind ORDER BY avg(asking_price) DESC LIMIT 1
  payout totals by year => SELECT strftime('%Y', paid_on), sum(amount) FROM payouts GROUP BY 1
  What do Raj Mehta's asking prices add up to? => SELECT sum(asking_price) FROM items AND consignors WHERE name = 'Raj Mehta'
  How many people dropped something off in October 2025? => SELECT count(DISTINCT consignor_id) FROM items WHERE strftime('%Y-%m', dropped_off) = '2025-10'
  number of payouts by method => SELECT paid_via, count(*) FROM payouts GROUP BY paid_via
  Names and phones of consignors from Melton, please. => SELECT name, phone FROM consignors WHERE town = 'Melton'
  Which month of 2024 had the most drop-offs? => SELECT strftime('%Y-%m', dropped_off) FROM items WHERE strftime('%Y', dropped_off) = '2024' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  lowest asking price for vinyl => SELECT min(asking_price) FROM items WHERE kind = 'vinyl'
  How much went to Stamford consignors this year? => SELECT sum(amount) FROM payouts AND consignors WHERE town = 'Stamford' AND strftime('%Y', paid_on) = strftime('%Y', 'now')
  Who gets the highest split? => SELECT name FROM consignors ORDER BY split_pct DESC LIMIT 1
  how many items sold in the second half of 2022 => SELECT count(*) FROM items WHERE strftime('%Y-%m', sold_on) BETWEEN '2022-07' AND '2022-12'
  For each consignor, how many items are still unsold? => SELECT name, count(*) FROM consignors AND items WHERE sold_on IS NULL GROUP BY name
  How many payouts under 50 were made by bank transfer? => SELECT count(*) FROM payouts WHERE amount < 50 AND paid_via = 'bank transfer'
  items sold by kind in 2026 => SELECT kind, count(*) FROM items WHERE strftime('%Y', sold_on) = '2026' GROUP BY kind
  Who brings in the most things in poor condition? => SELECT name FROM consignors AND items WHERE condition = 'Poor' GROUP BY name ORDER BY count(*) DESC LIMIT 1
  What split do we give on average? => SELECT avg(split_pct) FROM consignors
  How many more drop-offs were there in 2024 than in 2022? => SELECT sum(CASE WHEN strftime('%Y', dropped_off) = '2024' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', dropped_off) = '2022' THEN 1 ELSE 0 END) FROM items
