# Model-written. designs.py describes the format.
name: trade_supermarket_till
tables:
  pos_export:
    Receipt No: code R-
    Sale Time: datetime
    Branch: one Northgate | Riverside | Old Town | Airport
    Cashier: one Amira | Ben | Chloe | Dev | Erin | Felix | Gina | Hassan | Ines | Joel
    Customer Type: one Member | Guest
    Item Count: int 1 45
    Basket Total: real 2 240
    VAT: real 0 30
    Tender: one Cash | Card | Voucher | Mobile
    Coupon Code: code? CP
questions: |
  takings by branch => SELECT Branch, sum(`Basket Total`) FROM pos_export GROUP BY Branch
  How much did we take in 2023? => SELECT sum(`Basket Total`) FROM pos_export WHERE strftime('%Y', `Sale Time`) = '2023'
  average basket => SELECT avg(`Basket Total`) FROM pos_export
  How many transactions were paid by card? => SELECT count(*) FROM pos_export WHERE Tender = 'Card'
  Which cashier rang up the most receipts? => SELECT Cashier FROM pos_export GROUP BY Cashier ORDER BY count(*) DESC LIMIT 1
  cash takings last month => SELECT sum(`Basket Total`) FROM pos_export WHERE Tender = 'Cash' AND strftime('%Y-%m', `Sale Time`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  What share of our revenue comes from members? => SELECT 100.0 * sum(CASE WHEN `Customer Type` = 'Member' THEN `Basket Total` ELSE 0 END) / sum(`Basket Total`) FROM pos_export
  vat collected Q1 2025 => SELECT sum(VAT) FROM pos_export WHERE strftime('%Y-%m', `Sale Time`) BETWEEN '2025-01' AND '2025-03'
  receipts without a coupon, how many => SELECT count(*) FROM pos_export WHERE `Coupon Code` IS NULL
  Show me monthly turnover for 2024. => SELECT strftime('%Y-%m', `Sale Time`), sum(`Basket Total`) FROM pos_export WHERE strftime('%Y', `Sale Time`) = '2024' GROUP BY 1
  How many items have we sold altogether? => SELECT sum(`Item Count`) FROM pos_export
  top 3 cashiers by takings 2022 => SELECT Cashier FROM pos_export WHERE strftime('%Y', `Sale Time`) = '2022' GROUP BY Cashier ORDER BY sum(`Basket Total`) DESC LIMIT 3
  Which receipt had the highest total? => SELECT `Receipt No` FROM pos_export ORDER BY `Basket Total` DESC LIMIT 1
  number of transactions per payment method => SELECT Tender, count(*) FROM pos_export GROUP BY Tender
  What were the takings on 12 June 2026? => SELECT sum(`Basket Total`) FROM pos_export WHERE date(`Sale Time`) = '2026-06-12'
  how many different cashiers work the tills at riverside => SELECT count(DISTINCT Cashier) FROM pos_export WHERE Branch = 'Riverside'
  What's the most a guest has spent in one go? => SELECT max(`Basket Total`) FROM pos_export WHERE `Customer Type` = 'Guest'
  busiest hour of the day => SELECT strftime('%H', `Sale Time`) FROM pos_export GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  Do members spend more? Give me the average basket for each customer type. => SELECT `Customer Type`, avg(`Basket Total`) FROM pos_export GROUP BY `Customer Type`
  By what percentage did sales grow from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Sale Time`) = '2025' THEN `Basket Total` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Sale Time`) = '2024' THEN `Basket Total` ELSE 0 END) - 100 FROM pos_export
  List the cash receipts over 220. => SELECT `Receipt No` FROM pos_export WHERE Tender = 'Cash' AND `Basket Total` > 220
  who served receipt R-1042 => SELECT Cashier FROM pos_export WHERE `Receipt No` = 'R-1042'
  How much has Chloe taken this year? => SELECT sum(`Basket Total`) FROM pos_export WHERE Cashier = 'Chloe' AND strftime('%Y', `Sale Time`) = strftime('%Y', 'now')
  % of transactions paid by mobile => SELECT 100.0 * sum(CASE WHEN Tender = 'Mobile' THEN 1 ELSE 0 END) / count(*) FROM pos_export
  Which store brings in the least? => SELECT Branch FROM pos_export GROUP BY Branch ORDER BY sum(`Basket Total`) LIMIT 1
  How many baskets had more than 30 items? => SELECT count(*) FROM pos_export WHERE `Item Count` > 30
  revenue per year => SELECT strftime('%Y', `Sale Time`), sum(`Basket Total`) FROM pos_export GROUP BY 1
  How much did shoppers pay with vouchers at the airport branch? => SELECT sum(`Basket Total`) FROM pos_export WHERE Tender = 'Voucher' AND Branch = 'Airport'
  When was Hassan's last sale? => SELECT max(`Sale Time`) FROM pos_export WHERE Cashier = 'Hassan'
  weekend takings => SELECT sum(`Basket Total`) FROM pos_export WHERE strftime('%w', `Sale Time`) IN ('0', '6')
  How many sales did we make in December 2021? => SELECT count(*) FROM pos_export WHERE strftime('%Y-%m', `Sale Time`) = '2021-12'
  For each cashier, what is the average number of items per receipt? => SELECT Cashier, avg(`Item Count`) FROM pos_export GROUP BY Cashier
  What is the total of sales where a coupon was used? => SELECT sum(`Basket Total`) FROM pos_export WHERE `Coupon Code` IS NOT NULL
  takings per branch, last 14 days => SELECT Branch, sum(`Basket Total`) FROM pos_export WHERE `Sale Time` >= date('now', '-14 days') GROUP BY Branch
  How many rows are in this export? => SELECT count(*) FROM pos_export
  Which month was the best ever for Old Town by revenue? => SELECT strftime('%Y-%m', `Sale Time`) FROM pos_export WHERE Branch = 'Old Town' GROUP BY 1 ORDER BY sum(`Basket Total`) DESC LIMIT 1
  Could you split the tax by branch please => SELECT Branch, sum(VAT) FROM pos_export GROUP BY Branch
  Which cashier handled the most cash, and how much? => SELECT Cashier, sum(`Basket Total`) FROM pos_export WHERE Tender = 'Cash' GROUP BY Cashier ORDER BY sum(`Basket Total`) DESC LIMIT 1
  smallest card payment => SELECT min(`Basket Total`) FROM pos_export WHERE Tender = 'Card'
  What did the average member spend per receipt in 2021? => SELECT avg(`Basket Total`) FROM pos_export WHERE `Customer Type` = 'Member' AND strftime('%Y', `Sale Time`) = '2021'
---
name: trade_stock_sheet
tables:
  inventory:
    SKU: code SK-
    Category: one Fasteners | Paint | Plumbing | Electrical | Timber | Tools
    Supplier: company Bolton Fixings | Ridge Supply
    Aisle: int 1 20
    Qty On Hand: int 0 90
    Reorder Level: int 5 30
    Unit Cost: real 1 60
    Retail Price: real 40 150
    Date Added: date
    Last Counted: date?
    Discontinued: one Yes | No
questions: |
  What is our stock worth at cost? => SELECT sum(`Qty On Hand` * `Unit Cost`) FROM inventory
  items below reorder level => SELECT SKU FROM inventory WHERE `Qty On Hand` < `Reorder Level`
  How many products are out of stock? => SELECT count(*) FROM inventory WHERE `Qty On Hand` = 0
  units in stock by category => SELECT Category, sum(`Qty On Hand`) FROM inventory GROUP BY Category
  Which SKUs have never been counted? => SELECT SKU FROM inventory WHERE `Last Counted` IS NULL
  How many items did we add in 2022? => SELECT count(*) FROM inventory WHERE strftime('%Y', `Date Added`) = '2022'
  5 most expensive items by retail price => SELECT SKU FROM inventory ORDER BY `Retail Price` DESC LIMIT 5
  How many of SK-1210 do we have left? => SELECT `Qty On Hand` FROM inventory WHERE SKU = 'SK-1210'
  what percent of the range is discontinued => SELECT 100.0 * sum(CASE WHEN Discontinued = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM inventory
  average selling price of paint => SELECT avg(`Retail Price`) FROM inventory WHERE Category = 'Paint'
  Which vendor supplies the most products? => SELECT Supplier FROM inventory GROUP BY Supplier ORDER BY count(*) DESC LIMIT 1
  List everything last counted before 2022. => SELECT SKU FROM inventory WHERE strftime('%Y', `Last Counted`) < '2022'
  new items per year => SELECT strftime('%Y', `Date Added`), count(*) FROM inventory GROUP BY 1
  How many suppliers do we use? => SELECT count(DISTINCT Supplier) FROM inventory
  When was the latest stock count in aisle 7? => SELECT max(`Last Counted`) FROM inventory WHERE Aisle = 7
  retail value of discontinued stock => SELECT sum(`Qty On Hand` * `Retail Price`) FROM inventory WHERE Discontinued = 'Yes'
  How many SKUs were counted in the past 30 days? => SELECT count(*) FROM inventory WHERE `Last Counted` >= date('now', '-30 days')
  Give me the average unit cost for every supplier. => SELECT Supplier, avg(`Unit Cost`) FROM inventory GROUP BY Supplier
  Which aisle holds the most units? => SELECT Aisle FROM inventory GROUP BY Aisle ORDER BY sum(`Qty On Hand`) DESC LIMIT 1
  tools added this year => SELECT SKU FROM inventory WHERE Category = 'Tools' AND strftime('%Y', `Date Added`) = strftime('%Y', 'now')
  how many units do we hold from Ridge Supply => SELECT sum(`Qty On Hand`) FROM inventory WHERE Supplier = 'Ridge Supply'
  Break down the products added in 2024 by category. => SELECT Category, count(*) FROM inventory WHERE strftime('%Y', `Date Added`) = '2024' GROUP BY Category
  How many plumbing items sell for under 50? => SELECT count(*) FROM inventory WHERE Category = 'Plumbing' AND `Retail Price` < 50
  stock value at cost per category => SELECT Category, sum(`Qty On Hand` * `Unit Cost`) FROM inventory GROUP BY Category
  In which month did we add the most products? => SELECT strftime('%Y-%m', `Date Added`) FROM inventory GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  What share of the units on hand is timber? => SELECT 100.0 * sum(CASE WHEN Category = 'Timber' THEN `Qty On Hand` ELSE 0 END) / sum(`Qty On Hand`) FROM inventory
  number of items counted in March this year => SELECT count(*) FROM inventory WHERE strftime('%Y-%m', `Last Counted`) = strftime('%Y-03', 'now')
  Which electrical item costs us the least? => SELECT SKU FROM inventory WHERE Category = 'Electrical' ORDER BY `Unit Cost` LIMIT 1
  How many fasteners have no count date? => SELECT count(*) FROM inventory WHERE Category = 'Fasteners' AND `Last Counted` IS NULL
  avg cost price of items added since 2025 => SELECT avg(`Unit Cost`) FROM inventory WHERE strftime('%Y', `Date Added`) >= '2025'
  What's the highest retail price we charge? => SELECT max(`Retail Price`) FROM inventory
  Which supplier gave us the most new lines in 2023? => SELECT Supplier FROM inventory WHERE strftime('%Y', `Date Added`) = '2023' GROUP BY Supplier ORDER BY count(*) DESC LIMIT 1
  skus per aisle => SELECT Aisle, count(*) FROM inventory GROUP BY Aisle
  When did we first add something from Bolton Fixings? => SELECT min(`Date Added`) FROM inventory WHERE Supplier = 'Bolton Fixings'
  How many products are not discontinued? => SELECT count(*) FROM inventory WHERE Discontinued = 'No'
  How many items were counted each month last year? => SELECT strftime('%Y-%m', `Last Counted`), count(*) FROM inventory WHERE strftime('%Y', `Last Counted`) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Name the two categories with the highest average retail price. => SELECT Category FROM inventory GROUP BY Category ORDER BY avg(`Retail Price`) DESC LIMIT 2
  products added in the second half of 2021 => SELECT SKU FROM inventory WHERE strftime('%Y-%m', `Date Added`) BETWEEN '2021-07' AND '2021-12'
  how many discontinued lines are there in each catagory => SELECT Category, count(*) FROM inventory WHERE Discontinued = 'Yes' GROUP BY Category
  How many more items were added in 2025 than in 2023? => SELECT sum(CASE WHEN strftime('%Y', `Date Added`) = '2025' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Date Added`) = '2023' THEN 1 ELSE 0 END) FROM inventory
---
name: trade_returns_log
tables:
  rma_log:
    rma_no: code RMA-
    customer: person Nina Patel | Owen Reid
    item: one Kettle | Toaster | Blender | Iron | Hair Dryer | Air Fryer | Heater | Fan | Microwave | Juicer
    reason: one faulty | wrong_item | changed_mind | damaged | late_delivery
    channel: one web | store | phone
    opened_on: date
    closed_on: later? opened_on
    refund_amt: real 10 260
    postage_cost: real 2 15
    restocked: flag
questions: |
  How much have we refunded in total? => SELECT sum(refund_amt) FROM rma_log
  returns by reason => SELECT reason, count(*) FROM rma_log GROUP BY reason
  Which product gets sent back most often? => SELECT item FROM rma_log GROUP BY item ORDER BY count(*) DESC LIMIT 1
  How many returns were opened in 2021? => SELECT count(*) FROM rma_log WHERE strftime('%Y', opened_on) = '2021'
  On average, how many days does it take to close a return? => SELECT avg(julianday(closed_on) - julianday(opened_on)) FROM rma_log
  RMAs not closed yet => SELECT rma_no FROM rma_log WHERE closed_on IS NULL
  What percentage of returns went back into stock? => SELECT 100.0 * sum(CASE WHEN restocked = 1 THEN 1 ELSE 0 END) / count(*) FROM rma_log
  how many faulty kettles came back => SELECT count(*) FROM rma_log WHERE reason = 'faulty' AND item = 'Kettle'
  postage spend by channel => SELECT channel, sum(postage_cost) FROM rma_log GROUP BY channel
  What did we refund on returns closed in February 2025? => SELECT sum(refund_amt) FROM rma_log WHERE strftime('%Y-%m', closed_on) = '2025-02'
  biggest refund amount => SELECT max(refund_amt) FROM rma_log
  Who are the 10 customers we have refunded the most money to? => SELECT customer FROM rma_log GROUP BY customer ORDER BY sum(refund_amt) DESC LIMIT 10
  number of returns opened each month in 2026 => SELECT strftime('%Y-%m', opened_on), count(*) FROM rma_log WHERE strftime('%Y', opened_on) = '2026' GROUP BY 1
  Why was RMA-1077 returned? => SELECT reason FROM rma_log WHERE rma_no = 'RMA-1077'
  What has Nina Patel sent back? => SELECT DISTINCT item FROM rma_log WHERE customer = 'Nina Patel'
  How many different people have returned something? => SELECT count(DISTINCT customer) FROM rma_log
  avg refund for air fryers => SELECT avg(refund_amt) FROM rma_log WHERE item = 'Air Fryer'
  How many cases did we close last month? => SELECT count(*) FROM rma_log WHERE strftime('%Y-%m', closed_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  most common return reason last year => SELECT reason FROM rma_log WHERE strftime('%Y', opened_on) = strftime('%Y', 'now', '-1 year') GROUP BY reason ORDER BY count(*) DESC LIMIT 1
  How much of the refunded money, in percent, was for damaged goods? => SELECT 100.0 * sum(CASE WHEN reason = 'damaged' THEN refund_amt ELSE 0 END) / sum(refund_amt) FROM rma_log
  Show the refund total for each product. => SELECT item, sum(refund_amt) FROM rma_log GROUP BY item
  how many online returns in the last 3 months => SELECT count(*) FROM rma_log WHERE channel = 'web' AND opened_on >= date('now', '-3 months')
  What did postage cost us on returns where we sent the wrong item? => SELECT sum(postage_cost) FROM rma_log WHERE reason = 'wrong_item'
  Which year had the fewest returns? => SELECT strftime('%Y', opened_on) FROM rma_log GROUP BY 1 ORDER BY count(*) LIMIT 1
  count of items not restocked => SELECT count(*) FROM rma_log WHERE restocked = 0
  refunds paid on returns opened between 1 March and 15 April 2024 => SELECT sum(refund_amt) FROM rma_log WHERE date(opened_on) BETWEEN '2024-03-01' AND '2024-04-15'
  Who got the single largest refund? => SELECT customer FROM rma_log ORDER BY refund_amt DESC LIMIT 1
  How many times did a customer change their mind in 2023? => SELECT count(*) FROM rma_log WHERE reason = 'changed_mind' AND strftime('%Y', opened_on) = '2023'
  average days from opening to closing per channel => SELECT channel, avg(julianday(closed_on) - julianday(opened_on)) FROM rma_log GROUP BY channel
  How many web returns are missing a closing date? => SELECT count(*) FROM rma_log WHERE channel = 'web' AND closed_on IS NULL
  yearly refund totals => SELECT strftime('%Y', opened_on), sum(refund_amt) FROM rma_log GROUP BY 1
  Which three products are faulty most often, and how many times? => SELECT item, count(*) FROM rma_log WHERE reason = 'faulty' GROUP BY item ORDER BY count(*) DESC LIMIT 3
  When did Owen Reid last open a return? => SELECT max(opened_on) FROM rma_log WHERE customer = 'Owen Reid'
  How many refunds were above 200? => SELECT count(*) FROM rma_log WHERE refund_amt > 200
  I need the average refund by reason => SELECT reason, avg(refund_amt) FROM rma_log GROUP BY reason
  growth in number of returns 2023 vs 2022, in % => SELECT 100.0 * sum(CASE WHEN strftime('%Y', opened_on) = '2023' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', opened_on) = '2022' THEN 1 ELSE 0 END) - 100 FROM rma_log
  What's the typical postage per return, on average? => SELECT avg(postage_cost) FROM rma_log
  returns per product in 2022 => SELECT item, count(*) FROM rma_log WHERE strftime('%Y', opened_on) = '2022' GROUP BY item
  Which channel has the lowest average refund? => SELECT channel FROM rma_log GROUP BY channel ORDER BY avg(refund_amt) LIMIT 1
  How many heaters were returned after 2024? => SELECT count(*) FROM rma_log WHERE item = 'Heater' AND strftime('%Y', opened_on) > '2024'
---
name: trade_web_shop
tables:
  customers:
    id: key
    full_name: person Lena Fischer | Marco Silva
    email: email?
    country: one Germany | France | Spain | Italy | Poland
    signed_up: date
    newsletter: flag
  products:
    id: key
    title: each Yoga Mat | Foam Roller | Kettlebell | Jump Rope | Water Bottle | Gym Bag | Resistance Band | Dumbbell | Towel | Headband | Ab Wheel
    category: one Equipment | Accessories | Recovery
    list_price: real 6 90
    stock: int 0 120
  orders:
    id: key
    customer_id: ref customers
    placed_at: datetime
    shipped_on: later? placed_at
    status: one pending | shipped | delivered | cancelled
    shipping_fee: real 0 12
  order_items:
    order_id: ref orders
    product_id: ref products
    quantity: int 1 5
    unit_price: real 6 90
questions: |
  What is our revenue? => SELECT sum(quantity * unit_price) FROM order_items
  sales by country => SELECT country, sum(quantity * unit_price) FROM customers AND order_items GROUP BY country
  How much did we sell in 2024? => SELECT sum(quantity * unit_price) FROM order_items AND orders WHERE strftime('%Y', placed_at) = '2024'
  best seller by units => SELECT title FROM products AND order_items GROUP BY title ORDER BY sum(quantity) DESC LIMIT 1
  Who are our five biggest spenders? => SELECT full_name FROM customers AND order_items GROUP BY full_name ORDER BY sum(quantity * unit_price) DESC LIMIT 5
  how many cancellations => SELECT count(*) FROM orders WHERE status = 'cancelled'
  Which products has nobody ever ordered? => SELECT title FROM products WHERE id NOT IN (SELECT product_id FROM order_items)
  new signups by year => SELECT strftime('%Y', signed_up), count(*) FROM customers GROUP BY 1
  What's Lena Fischer's email? => SELECT email FROM customers WHERE full_name = 'Lena Fischer'
  How many yoga mats did we sell last year? => SELECT sum(quantity) FROM order_items AND products AND orders WHERE title = 'Yoga Mat' AND strftime('%Y', placed_at) = strftime('%Y', 'now', '-1 year')
  cancellation rate => SELECT 100.0 * sum(CASE WHEN status = 'cancelled' THEN 1 ELSE 0 END) / count(*) FROM orders
  How long do we take to ship an order on average, in days? => SELECT avg(julianday(shipped_on) - julianday(placed_at)) FROM orders
  How many orders came from Spain? => SELECT count(*) FROM orders AND customers WHERE country = 'Spain'
  revenue per month, 2025 => SELECT strftime('%Y-%m', placed_at), sum(quantity * unit_price) FROM orders AND order_items WHERE strftime('%Y', placed_at) = '2025' GROUP BY 1
  clients with no email address => SELECT full_name FROM customers WHERE email IS NULL
  How much has Marco Silva spent with us? => SELECT sum(quantity * unit_price) FROM order_items AND customers WHERE full_name = 'Marco Silva'
  orders by status => SELECT status, count(*) FROM orders GROUP BY status
  What did we collect in shipping fees in 2022? => SELECT sum(shipping_fee) FROM orders WHERE strftime('%Y', placed_at) = '2022'
  Which customers have placed more than 12 orders? => SELECT full_name FROM customers AND orders GROUP BY full_name HAVING count(*) > 12
  priciest product => SELECT title FROM products ORDER BY list_price DESC LIMIT 1
  How many units have we sold in each category? => SELECT category, sum(quantity) FROM products AND order_items GROUP BY category
  how many orders this month => SELECT count(*) FROM orders WHERE strftime('%Y-%m', placed_at) = strftime('%Y-%m', 'now')
  What portion of sales comes from German customers? => SELECT 100.0 * sum(CASE WHEN country = 'Germany' THEN quantity * unit_price ELSE 0 END) / sum(quantity * unit_price) FROM customers AND order_items
  number of newsletter subscribers => SELECT count(*) FROM customers WHERE newsletter = 1
  Which product earned the most in 2023? => SELECT title FROM products AND order_items AND orders WHERE strftime('%Y', placed_at) = '2023' GROUP BY title ORDER BY sum(quantity * unit_price) DESC LIMIT 1
  How many distinct customers ordered in Q4 2025? => SELECT count(DISTINCT customer_id) FROM orders WHERE strftime('%Y-%m', placed_at) BETWEEN '2025-10' AND '2025-12'
  average list price of accessories => SELECT avg(list_price) FROM products WHERE category = 'Accessories'
  When did Marco Silva first order? => SELECT min(placed_at) FROM orders AND customers WHERE full_name = 'Marco Silva'
  What is the value of the goods in pending orders? => SELECT sum(quantity * unit_price) FROM order_items AND orders WHERE status = 'pending'
  Which country orders the least often? => SELECT country FROM customers AND orders GROUP BY country ORDER BY count(*) LIMIT 1
  How many orders did we ship in April 2026? => SELECT count(*) FROM orders WHERE strftime('%Y-%m', shipped_on) = '2026-04'
  avg shipping fee per country => SELECT country, avg(shipping_fee) FROM customers AND orders GROUP BY country
  what was our best year for revenue => SELECT strftime('%Y', placed_at) FROM orders AND order_items GROUP BY 1 ORDER BY sum(quantity * unit_price) DESC LIMIT 1
  How many customers do we have? => SELECT count(*) FROM customers
  Who signed up in 2021? => SELECT full_name FROM customers WHERE strftime('%Y', signed_up) = '2021'
  total units in stock => SELECT sum(stock) FROM products
  Tell me how many customers live in each country. => SELECT country, count(*) FROM customers GROUP BY country
  sales in the last 8 weeks => SELECT sum(quantity * unit_price) FROM order_items AND orders WHERE placed_at >= date('now', '-56 days')
  Top 3 products by revenue, with the amounts => SELECT title, sum(quantity * unit_price) FROM products AND order_items GROUP BY title ORDER BY sum(quantity * unit_price) DESC LIMIT 3
  How many orders from Italy were delivered? => SELECT count(*) FROM orders AND customers WHERE country = 'Italy' AND status = 'delivered'
---
name: trade_purchasing
tables:
  Vendor:
    VendorID: key
    VendorName: company Atlas Packaging | Norton Steel
    Country: one China | India | Turkey | Mexico | USA
    Phone: phone?
    LeadDays: int 3 60
    Preferred: flag
  Buyer:
    BuyerID: key
    BuyerName: person Ruth Okafor | Sam Whitley
    Team: one Direct | Indirect | Capital
  PurchaseOrder:
    PONumber: code PO-
    VendorID: ref Vendor
    BuyerID: ref Buyer
    OrderDate: date
    ReceivedDate: later? OrderDate
    Status: one Draft | Approved | Received | Rejected
    NetAmount: real 200 18000
    Freight: real 10 700
questions: |
  spend by supplier => SELECT VendorName, sum(NetAmount) FROM Vendor AND PurchaseOrder GROUP BY VendorName
  How much did we order in 2025? => SELECT sum(NetAmount) FROM PurchaseOrder WHERE strftime('%Y', OrderDate) = '2025'
  How many POs are still drafts? => SELECT count(*) FROM PurchaseOrder WHERE Status = 'Draft'
  top 10 suppliers by spend => SELECT VendorName FROM Vendor AND PurchaseOrder GROUP BY VendorName ORDER BY sum(NetAmount) DESC LIMIT 10
  Which vendors have we never bought from? => SELECT VendorName FROM Vendor WHERE VendorID NOT IN (SELECT VendorID FROM PurchaseOrder)
  phone number for Norton Steel => SELECT Phone FROM Vendor WHERE VendorName = 'Norton Steel'
  What's the average PO value? => SELECT avg(NetAmount) FROM PurchaseOrder
  Which buyer raised the most orders in 2022? => SELECT BuyerName FROM Buyer AND PurchaseOrder WHERE strftime('%Y', OrderDate) = '2022' GROUP BY BuyerName ORDER BY count(*) DESC LIMIT 1
  freight costs by month this year => SELECT strftime('%Y-%m', OrderDate), sum(Freight) FROM PurchaseOrder WHERE strftime('%Y', OrderDate) = strftime('%Y', 'now') GROUP BY 1
  What percentage of our spend goes to preferred suppliers? => SELECT 100.0 * sum(CASE WHEN Preferred = 1 THEN NetAmount ELSE 0 END) / sum(NetAmount) FROM Vendor AND PurchaseOrder
  How many days pass between ordering and receiving from Atlas Packaging, on average? => SELECT avg(julianday(ReceivedDate) - julianday(OrderDate)) FROM PurchaseOrder AND Vendor WHERE VendorName = 'Atlas Packaging'
  supplier with the longest lead time => SELECT VendorName FROM Vendor ORDER BY LeadDays DESC LIMIT 1
  How many Chinese suppliers do we have? => SELECT count(*) FROM Vendor WHERE Country = 'China'
  What has each team spent? => SELECT Team, sum(NetAmount) FROM Buyer AND PurchaseOrder GROUP BY Team
  approved POs with no received date => SELECT PONumber FROM PurchaseOrder WHERE Status = 'Approved' AND ReceivedDate IS NULL
  How many orders arrived in October 2024? => SELECT count(*) FROM PurchaseOrder WHERE strftime('%Y-%m', ReceivedDate) = '2024-10'
  What's the value of Ruth Okafor's largest order? => SELECT max(NetAmount) FROM PurchaseOrder AND Buyer WHERE BuyerName = 'Ruth Okafor'
  How much more did we spend in 2024 than in 2021? => SELECT sum(CASE WHEN strftime('%Y', OrderDate) = '2024' THEN NetAmount ELSE 0 END) - sum(CASE WHEN strftime('%Y', OrderDate) = '2021' THEN NetAmount ELSE 0 END) FROM PurchaseOrder
  rejection rate of purchase orders => SELECT 100.0 * sum(CASE WHEN Status = 'Rejected' THEN 1 ELSE 0 END) / count(*) FROM PurchaseOrder
  avg lead time by country => SELECT Country, avg(LeadDays) FROM Vendor GROUP BY Country
  How much have we bought from India since March 2023? => SELECT sum(NetAmount) FROM PurchaseOrder AND Vendor WHERE Country = 'India' AND strftime('%Y-%m', OrderDate) >= '2023-03'
  Which PO has the highest freight charge? => SELECT PONumber FROM PurchaseOrder ORDER BY Freight DESC LIMIT 1
  how many different vendors has Sam Whitley ordered from => SELECT count(DISTINCT VendorID) FROM PurchaseOrder AND Buyer WHERE BuyerName = 'Sam Whitley'
  POs per year => SELECT strftime('%Y', OrderDate), count(*) FROM PurchaseOrder GROUP BY 1
  When did we last order from Norton Steel? => SELECT max(OrderDate) FROM PurchaseOrder AND Vendor WHERE VendorName = 'Norton Steel'
  total freight => SELECT sum(Freight) FROM PurchaseOrder
  Show the value of orders in each status. => SELECT Status, sum(NetAmount) FROM PurchaseOrder GROUP BY Status
  Who is the supplier on PO-1300? => SELECT VendorName FROM Vendor AND PurchaseOrder WHERE PONumber = 'PO-1300'
  spend per country last year => SELECT Country, sum(NetAmount) FROM Vendor AND PurchaseOrder WHERE strftime('%Y', OrderDate) = strftime('%Y', 'now', '-1 year') GROUP BY Country
  How many orders of at least 10000 did the capital team place? => SELECT count(*) FROM PurchaseOrder AND Buyer WHERE NetAmount >= 10000 AND Team = 'Capital'
  Whose orders get rejected most, which buyer? => SELECT BuyerName FROM Buyer AND PurchaseOrder WHERE Status = 'Rejected' GROUP BY BuyerName ORDER BY count(*) DESC LIMIT 1
  purchase orders raised in the last 7 days => SELECT PONumber FROM PurchaseOrder WHERE OrderDate >= date('now', '-7 days')
  What is the total of approved orders with Turkish vendors? => SELECT sum(NetAmount) FROM PurchaseOrder AND Vendor WHERE Status = 'Approved' AND Country = 'Turkey'
  In which month of 2023 did we spend the most? => SELECT strftime('%Y-%m', OrderDate) FROM PurchaseOrder WHERE strftime('%Y', OrderDate) = '2023' GROUP BY 1 ORDER BY sum(NetAmount) DESC LIMIT 1
  number of orders for each buyer => SELECT BuyerName, count(*) FROM Buyer AND PurchaseOrder GROUP BY BuyerName
  What was the average order worth in the first half of 2026? => SELECT avg(NetAmount) FROM PurchaseOrder WHERE strftime('%Y-%m', OrderDate) BETWEEN '2026-01' AND '2026-06'
  shortest lead time among preferred vendors => SELECT min(LeadDays) FROM Vendor WHERE Preferred = 1
  Which country costs us the most in freight? => SELECT Country FROM Vendor AND PurchaseOrder GROUP BY Country ORDER BY sum(Freight) DESC LIMIT 1
  How many orders did Ruth Okafor place in 2021? => SELECT count(*) FROM PurchaseOrder AND Buyer WHERE BuyerName = 'Ruth Okafor' AND strftime('%Y', OrderDate) = '2021'
  List suppliers we have spent over 250000 with. => SELECT VendorName FROM Vendor AND PurchaseOrder GROUP BY VendorName HAVING sum(NetAmount) > 250000
---
name: trade_bookshop
tables:
  publisher:
    publisher_id: key
    publisher_name: company Heron Press | Quill House
    city: one London | Edinburgh | Dublin | Cardiff
  book:
    book_id: key
    title: each Salt Road | The Quiet Year | Winter Bees | Paper Moons | Iron Harvest | Small Rivers | Night Ferry | The Last Orchard | Blue Kitchen | Far North | Glass Houses | Tin Soldiers
    author: person Iris Vane | Colm Derry
    genre: one Crime | Fantasy | History | Cookery
    publisher_id: ref publisher
    cover_price: real 7 35
    copies_in_stock: int 0 40
  bookseller:
    bookseller_id: key
    first_name: first Maya | Theo
    last_name: last Lund | Barker
    hired: date
  sale:
    sale_id: key
    book_id: ref book
    bookseller_id: ref bookseller
    sold_on: date
    copies: int 1 4
    paid: real 7 120
    method: one cash | card | book token
    gift_wrapped: one Y | N
questions: |
  Which genre makes us the most money? => SELECT genre FROM book AND sale GROUP BY genre ORDER BY sum(paid) DESC LIMIT 1
  copies sold per title => SELECT title, sum(copies) FROM book AND sale GROUP BY title
  income 2021 => SELECT sum(paid) FROM sale WHERE strftime('%Y', sold_on) = '2021'
  How many copies of Winter Bees have we sold? => SELECT sum(copies) FROM sale AND book WHERE title = 'Winter Bees'
  Who wrote Night Ferry? => SELECT author FROM book WHERE title = 'Night Ferry'
  books with fewer than 10 copies left => SELECT title FROM book WHERE copies_in_stock < 10
  Who on the staff took the most money last year? => SELECT first_name, last_name FROM bookseller AND sale WHERE strftime('%Y', sold_on) = strftime('%Y', 'now', '-1 year') GROUP BY first_name, last_name ORDER BY sum(paid) DESC LIMIT 1
  What fraction of sales were gift wrapped, as a percentage? => SELECT 100.0 * sum(CASE WHEN gift_wrapped = 'Y' THEN 1 ELSE 0 END) / count(*) FROM sale
  titles that never sold => SELECT title FROM book WHERE book_id NOT IN (SELECT book_id FROM sale)
  How much did the shop take in December 2023? => SELECT sum(paid) FROM sale WHERE strftime('%Y-%m', sold_on) = '2023-12'
  revenue by publisher => SELECT publisher_name, sum(paid) FROM publisher AND sale GROUP BY publisher_name
  How many purchases were paid with book tokens? => SELECT count(*) FROM sale WHERE method = 'book token'
  What's the cheapest book we carry? => SELECT title FROM book ORDER BY cover_price LIMIT 1
  copies sold each year => SELECT strftime('%Y', sold_on), sum(copies) FROM sale GROUP BY 1
  How much have Iris Vane's books brought in? => SELECT sum(paid) FROM sale AND book WHERE author = 'Iris Vane'
  How many booksellers were hired before 2024? => SELECT count(*) FROM bookseller WHERE strftime('%Y', hired) < '2024'
  mean cover price by genre => SELECT genre, avg(cover_price) FROM book GROUP BY genre
  How many sales has Maya Lund made? => SELECT count(*) FROM sale AND bookseller WHERE first_name = 'Maya' AND last_name = 'Lund'
  top five books by copies sold in 2025 => SELECT title FROM book AND sale WHERE strftime('%Y', sold_on) = '2025' GROUP BY title ORDER BY sum(copies) DESC LIMIT 5
  What does a customer pay per sale on average? => SELECT avg(paid) FROM sale
  When did we last sell Salt Road? => SELECT max(sold_on) FROM sale AND book WHERE title = 'Salt Road'
  how many authors do we stock => SELECT count(DISTINCT author) FROM book
  crime share of revenue => SELECT 100.0 * sum(CASE WHEN genre = 'Crime' THEN paid ELSE 0 END) / sum(paid) FROM book AND sale
  Takings by payment method for this month, please. => SELECT method, sum(paid) FROM sale WHERE strftime('%Y-%m', sold_on) = strftime('%Y-%m', 'now') GROUP BY method
  Are there any booksellers who haven't made a sale? Who? => SELECT first_name, last_name FROM bookseller WHERE bookseller_id NOT IN (SELECT bookseller_id FROM sale)
  value of stock at cover price => SELECT sum(copies_in_stock * cover_price) FROM book
  How many books did we sell from June to August 2022? => SELECT sum(copies) FROM sale WHERE strftime('%Y-%m', sold_on) BETWEEN '2022-06' AND '2022-08'
  Which author has sold the fewest copies? => SELECT author FROM book AND sale GROUP BY author ORDER BY sum(copies) LIMIT 1
  publishers per city => SELECT city, count(*) FROM publisher GROUP BY city
  What was our worst month for takings in 2024? => SELECT strftime('%Y-%m', sold_on) FROM sale WHERE strftime('%Y', sold_on) = '2024' GROUP BY 1 ORDER BY sum(paid) LIMIT 1
  how much cash did we take for fantasy books => SELECT sum(paid) FROM sale AND book WHERE method = 'cash' AND genre = 'Fantasy'
  Show monthly revenue from Blue Kitchen. => SELECT strftime('%Y-%m', sold_on), sum(paid) FROM sale AND book WHERE title = 'Blue Kitchen' GROUP BY 1
  number of publishers based in Dublin => SELECT count(*) FROM publisher WHERE city = 'Dublin'
  How many sales did each bookseller make? => SELECT first_name, last_name, count(*) FROM bookseller AND sale GROUP BY first_name, last_name
  takings on 2026-05-30 => SELECT sum(paid) FROM sale WHERE date(sold_on) = '2026-05-30'
  Who is our most recent hire? => SELECT first_name, last_name FROM bookseller ORDER BY hired DESC LIMIT 1
  revenue growth % 2022 over 2021 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', sold_on) = '2022' THEN paid ELSE 0 END) / sum(CASE WHEN strftime('%Y', sold_on) = '2021' THEN paid ELSE 0 END) - 100 FROM sale
  What's the most anyone paid by card? => SELECT max(paid) FROM sale WHERE method = 'card'
  How did revenue split across genres in 2026? => SELECT genre, sum(paid) FROM book AND sale WHERE strftime('%Y', sold_on) = '2026' GROUP BY genre
  who publishes Far North => SELECT publisher_name FROM publisher AND book WHERE title = 'Far North'
