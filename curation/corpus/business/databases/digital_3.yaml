# Model-written. designs.py describes the format.
name: publishing_royalty_statement
tables:
  statement:
    Sale Date: date
    Book Title: one Salt Roads | The Glass Orchard | Night Ferry | Small Fires | Paper Kings | Winter Bees | The Long Tide | Iron Lullaby | Quiet Maps | Red Meadow
    Author: one Ines Duarte | Colm Brady | Yara Haddad | Felix Stone | Maud Perrin
    Format: one Hardback | Paperback | eBook | Audiobook
    Retailer: one Amazon | Waterstones | Kobo | Indie Shops | Direct
    Territory: one UK | US | Canada | Australia
    Copies Sold: int 1 400
    Copies Returned: int 0 25
    Net Receipts: real 8 5200
    Royalty (GBP): real 1 700
    Paid On: later? Sale Date
questions: |
  How many copies have we sold? => SELECT sum(`Copies Sold`) FROM statement
  royalties per author => SELECT Author, sum(`Royalty (GBP)`) FROM statement GROUP BY Author
  What was our best seller in 2023 by copies? => SELECT `Book Title` FROM statement WHERE strftime('%Y', `Sale Date`) = '2023' GROUP BY `Book Title` ORDER BY sum(`Copies Sold`) DESC LIMIT 1
  How much did Night Ferry bring in? => SELECT sum(`Net Receipts`) FROM statement WHERE `Book Title` = 'Night Ferry'
  revenue 2021 => SELECT sum(`Net Receipts`) FROM statement WHERE strftime('%Y', `Sale Date`) = '2021'
  How much in royalties hasn't been paid yet? => SELECT sum(`Royalty (GBP)`) FROM statement WHERE `Paid On` IS NULL
  ebook share of revenue => SELECT 100.0 * sum(CASE WHEN Format = 'eBook' THEN `Net Receipts` ELSE 0 END) / sum(`Net Receipts`) FROM statement
  Which retailer sends back the most books? => SELECT Retailer FROM statement GROUP BY Retailer ORDER BY sum(`Copies Returned`) DESC LIMIT 1
  How many titles do we have? => SELECT count(DISTINCT `Book Title`) FROM statement
  copies sold by format => SELECT Format, sum(`Copies Sold`) FROM statement GROUP BY Format
  What royalties did we pay out to Colm Brady last year? => SELECT sum(`Royalty (GBP)`) FROM statement WHERE Author = 'Colm Brady' AND strftime('%Y', `Paid On`) = strftime('%Y', 'now', '-1 year')
  Plot our receipts by month for 2024. => SELECT strftime('%Y-%m', `Sale Date`), sum(`Net Receipts`) FROM statement WHERE strftime('%Y', `Sale Date`) = '2024' GROUP BY 1
  paperbacks sold in Canada => SELECT sum(`Copies Sold`) FROM statement WHERE Format = 'Paperback' AND Territory = 'Canada'
  Which three books earn us the most money? => SELECT `Book Title` FROM statement GROUP BY `Book Title` ORDER BY sum(`Net Receipts`) DESC LIMIT 3
  How many audiobooks did we sell in December 2025? => SELECT sum(`Copies Sold`) FROM statement WHERE Format = 'Audiobook' AND strftime('%Y-%m', `Sale Date`) = '2025-12'
  Which shops carry Winter Bees? => SELECT DISTINCT Retailer FROM statement WHERE `Book Title` = 'Winter Bees'
  returns as a percentage of copies sold => SELECT 100.0 * sum(`Copies Returned`) / sum(`Copies Sold`) FROM statement
  How long after a sale do we pay royalties, on average? => SELECT avg(julianday(`Paid On`) - julianday(`Sale Date`)) FROM statement
  How many lines in the statement are for Kobo? => SELECT count(*) FROM statement WHERE Retailer = 'Kobo'
  What's our income in each territory? => SELECT Territory, sum(`Net Receipts`) FROM statement GROUP BY Territory
  Which year did we sell the most copies? => SELECT strftime('%Y', `Sale Date`) FROM statement GROUP BY 1 ORDER BY sum(`Copies Sold`) DESC LIMIT 1
  biggest single royalty amount => SELECT max(`Royalty (GBP)`) FROM statement
  Which authors are still waiting for a payment? => SELECT DISTINCT Author FROM statement WHERE `Paid On` IS NULL
  amazon receipts this year => SELECT sum(`Net Receipts`) FROM statement WHERE Retailer = 'Amazon' AND strftime('%Y', `Sale Date`) = strftime('%Y', 'now')
  Which writer has earned the least in royalties? => SELECT Author FROM statement GROUP BY Author ORDER BY sum(`Royalty (GBP)`) LIMIT 1
  How many sales entries had no copies returned? => SELECT count(*) FROM statement WHERE `Copies Returned` = 0
  When did Paper Kings first sell? => SELECT min(`Sale Date`) FROM statement WHERE `Book Title` = 'Paper Kings'
  returned copies for each title => SELECT `Book Title`, sum(`Copies Returned`) FROM statement GROUP BY `Book Title`
  How many copies did we shift between June and August 2022? => SELECT sum(`Copies Sold`) FROM statement WHERE strftime('%Y-%m', `Sale Date`) BETWEEN '2022-06' AND '2022-08'
  books that sold over 18000 copies overall => SELECT `Book Title` FROM statement GROUP BY `Book Title` HAVING sum(`Copies Sold`) > 18000
  What is the average royalty on a hardback sale? => SELECT avg(`Royalty (GBP)`) FROM statement WHERE Format = 'Hardback'
  How much did revenue grow in 2025 over 2024, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Sale Date`) = '2025' THEN `Net Receipts` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Sale Date`) = '2024' THEN `Net Receipts` ELSE 0 END) - 100 FROM statement
  top format in the UK by copies => SELECT Format FROM statement WHERE Territory = 'UK' GROUP BY Format ORDER BY sum(`Copies Sold`) DESC LIMIT 1
  How many different books sold in the past 14 days? => SELECT count(DISTINCT `Book Title`) FROM statement WHERE `Sale Date` >= date('now', '-14 days')
  Yara Haddad's copies sold, year by year => SELECT strftime('%Y', `Sale Date`), sum(`Copies Sold`) FROM statement WHERE Author = 'Yara Haddad' GROUP BY 1
  Show the average receipts per sale for each retailer. => SELECT Retailer, avg(`Net Receipts`) FROM statement GROUP BY Retailer
  Count the US sales of more than 300 copies. => SELECT count(*) FROM statement WHERE Territory = 'US' AND `Copies Sold` > 300
  Which territory made us the most in 2026, and how much? => SELECT Territory, sum(`Net Receipts`) FROM statement WHERE strftime('%Y', `Sale Date`) = '2026' GROUP BY Territory ORDER BY sum(`Net Receipts`) DESC LIMIT 1
  receipts in May last year => SELECT sum(`Net Receipts`) FROM statement WHERE strftime('%Y-%m', `Sale Date`) = strftime('%Y-05', 'now', '-1 year')
  Which title has the fewest returns? => SELECT `Book Title` FROM statement GROUP BY `Book Title` ORDER BY sum(`Copies Returned`) LIMIT 1
---
name: it_asset_register
tables:
  register:
    Asset Tag: code AST-
    Category: one Laptop | Monitor | Phone | Printer | Server | Tablet
    Make: one Dell | Lenovo | Apple | HP | Samsung
    Assigned To: person? Hana Novak | Will Turner
    Office: one London | Berlin | Lisbon | Toronto
    Purchase Date: date
    Purchase Cost: real 120 6000
    Book Value: real 0 2500
    Warranty End: later Purchase Date
    Condition: one In Use | Spare | In Repair | Retired
    Encrypted: one Yes | No
    Serial No: code? SN
questions: |
  how many laptops do we own => SELECT count(*) FROM register WHERE Category = 'Laptop'
  What did we spend on equipment in 2022? => SELECT sum(`Purchase Cost`) FROM register WHERE strftime('%Y', `Purchase Date`) = '2022'
  assets per office => SELECT Office, count(*) FROM register GROUP BY Office
  What is all our hardware worth on the books? => SELECT sum(`Book Value`) FROM register
  Which devices aren't assigned to anyone? => SELECT `Asset Tag` FROM register WHERE `Assigned To` IS NULL
  Who has AST-1077? => SELECT `Assigned To` FROM register WHERE `Asset Tag` = 'AST-1077'
  How many items are out of warranty? => SELECT count(*) FROM register WHERE `Warranty End` < date('now')
  most common brand => SELECT Make FROM register GROUP BY Make ORDER BY count(*) DESC LIMIT 1
  What percentage of laptops are encrypted? => SELECT 100.0 * sum(CASE WHEN Encrypted = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM register WHERE Category = 'Laptop'
  hardware spend by year => SELECT strftime('%Y', `Purchase Date`), sum(`Purchase Cost`) FROM register GROUP BY 1
  How much does a Dell monitor cost us on average? => SELECT avg(`Purchase Cost`) FROM register WHERE Make = 'Dell' AND Category = 'Monitor'
  List the spare phones in Berlin. => SELECT `Asset Tag` FROM register WHERE Condition = 'Spare' AND Category = 'Phone' AND Office = 'Berlin'
  ten most expensive assets => SELECT `Asset Tag` FROM register ORDER BY `Purchase Cost` DESC LIMIT 10
  Which warranties run out this month? => SELECT `Asset Tag` FROM register WHERE strftime('%Y-%m', `Warranty End`) = strftime('%Y-%m', 'now')
  book value by category => SELECT Category, sum(`Book Value`) FROM register GROUP BY Category
  How many devices does Hana Novak have? => SELECT count(*) FROM register WHERE `Assigned To` = 'Hana Novak'
  How many tablets did we buy last year? => SELECT count(*) FROM register WHERE Category = 'Tablet' AND strftime('%Y', `Purchase Date`) = strftime('%Y', 'now', '-1 year')
  Which office has the most kit in repair? => SELECT Office FROM register WHERE Condition = 'In Repair' GROUP BY Office ORDER BY count(*) DESC LIMIT 1
  missing serial numbers, how many? => SELECT count(*) FROM register WHERE `Serial No` IS NULL
  When did we last buy a server? => SELECT max(`Purchase Date`) FROM register WHERE Category = 'Server'
  How much of our purchase spend went to Apple, in %? => SELECT 100.0 * sum(CASE WHEN Make = 'Apple' THEN `Purchase Cost` ELSE 0 END) / sum(`Purchase Cost`) FROM register
  Lisbon purchases in H1 2024, total cost => SELECT sum(`Purchase Cost`) FROM register WHERE Office = 'Lisbon' AND strftime('%Y-%m', `Purchase Date`) BETWEEN '2024-01' AND '2024-06'
  What's the average purchase price for each manufacturer? => SELECT Make, avg(`Purchase Cost`) FROM register GROUP BY Make
  oldest printer => SELECT `Asset Tag` FROM register WHERE Category = 'Printer' ORDER BY `Purchase Date` LIMIT 1
  How many machines still in use were bought before 2022? => SELECT count(*) FROM register WHERE Condition = 'In Use' AND strftime('%Y', `Purchase Date`) < '2022'
  remaining book value of retired equipment => SELECT sum(`Book Value`) FROM register WHERE Condition = 'Retired'
  How many staff have at least one device? => SELECT count(DISTINCT `Assigned To`) FROM register
  Which category did we spend the most on in 2025? => SELECT Category FROM register WHERE strftime('%Y', `Purchase Date`) = '2025' GROUP BY Category ORDER BY sum(`Purchase Cost`) DESC LIMIT 1
  Give me a count of assets by condition. => SELECT Condition, count(*) FROM register GROUP BY Condition
  items bought each month in 2023 => SELECT strftime('%Y-%m', `Purchase Date`), count(*) FROM register WHERE strftime('%Y', `Purchase Date`) = '2023' GROUP BY 1
  What's the least we have paid for a Lenovo? => SELECT min(`Purchase Cost`) FROM register WHERE Make = 'Lenovo'
  What have we bought in the last 3 weeks? => SELECT `Asset Tag` FROM register WHERE `Purchase Date` >= date('now', '-21 days')
  unencrypted devices per office => SELECT Office, count(*) FROM register WHERE Encrypted = 'No' GROUP BY Office
  In what month did we spend the most on IT? => SELECT strftime('%Y-%m', `Purchase Date`) FROM register GROUP BY 1 ORDER BY sum(`Purchase Cost`) DESC LIMIT 1
  How many assets cost less than 500? => SELECT count(*) FROM register WHERE `Purchase Cost` < 500
  Which asset has the highest book value, and what is it? => SELECT `Asset Tag`, `Book Value` FROM register ORDER BY `Book Value` DESC LIMIT 1
  How many HP warranties ended in 2021? => SELECT count(*) FROM register WHERE Make = 'HP' AND strftime('%Y', `Warranty End`) = '2021'
  total paid for Will Turner's equipment => SELECT sum(`Purchase Cost`) FROM register WHERE `Assigned To` = 'Will Turner'
  What was our hardware bill in February 2026? => SELECT sum(`Purchase Cost`) FROM register WHERE strftime('%Y-%m', `Purchase Date`) = '2026-02'
  Which make is cheapest on average for phones? => SELECT Make FROM register WHERE Category = 'Phone' GROUP BY Make ORDER BY avg(`Purchase Cost`) LIMIT 1
---
name: publishing_magazine
tables:
  magazines:
    mag_id: key
    masthead: each Garden Life | Rail Review | Home Cook | Wild Coast | Tech Monthly | Film Notes | Money Sense | Trail Runner | Craft World
    frequency: one weekly | monthly | quarterly
    cover_price: real 3 12
  issues:
    issue_id: key
    mag_id: ref magazines
    on_sale_date: date
    print_run: int 20000 60000
    copies_sold: int 3000 20000
    print_cost: real 4000 30000
  writers:
    writer_id: key
    writer_name: person Edith Crane | Noel Baxter
    freelance: flag
    phone: phone?
  articles:
    article_id: key
    issue_id: ref issues
    writer_id: ref writers
    slug: code ART-
    kind: one feature | interview | review | opinion
    word_count: int 300 5000
    fee: real 80 1800
    commissioned_on: date
    delivered_on: later? commissioned_on
  advertisers:
    advertiser_id: key
    advertiser_name: company Summit Boots | Copper Kettle
    sector: one travel | food | finance | fashion
  adverts:
    advert_id: key
    issue_id: ref issues
    advertiser_id: ref advertisers
    ad_size: one full_page | half_page | quarter_page | back_cover
    price: real 250 9000
    booked_on: date
questions: |
  ad revenue by magazine => SELECT masthead, sum(price) FROM magazines AND adverts GROUP BY masthead
  How many articles did we commission in 2024? => SELECT count(*) FROM articles WHERE strftime('%Y', commissioned_on) = '2024'
  Who is our biggest advertiser by spend? => SELECT advertiser_name FROM advertisers AND adverts GROUP BY advertiser_name ORDER BY sum(price) DESC LIMIT 1
  What have we paid freelancers in total? => SELECT sum(fee) FROM articles AND writers WHERE freelance = 1
  articles not delivered yet => SELECT slug FROM articles WHERE delivered_on IS NULL
  How much is a copy of Home Cook? => SELECT cover_price FROM magazines WHERE masthead = 'Home Cook'
  Which magazine sold the most copies in 2022? => SELECT masthead FROM magazines AND issues WHERE strftime('%Y', on_sale_date) = '2022' GROUP BY masthead ORDER BY sum(copies_sold) DESC LIMIT 1
  average length of a feature => SELECT avg(word_count) FROM articles WHERE kind = 'feature'
  How many days do writers take to deliver, on average? => SELECT avg(julianday(delivered_on) - julianday(commissioned_on)) FROM articles
  printing costs per year => SELECT strftime('%Y', on_sale_date), sum(print_cost) FROM issues GROUP BY 1
  How many interviews has Edith Crane written? => SELECT count(*) FROM articles AND writers WHERE kind = 'interview' AND writer_name = 'Edith Crane'
  What percentage of ad income comes from the travel sector? => SELECT 100.0 * sum(CASE WHEN sector = 'travel' THEN price ELSE 0 END) / sum(price) FROM advertisers AND adverts
  top 5 writers by words => SELECT writer_name FROM writers AND articles GROUP BY writer_name ORDER BY sum(word_count) DESC LIMIT 5
  How much advertising was booked last month? Total value. => SELECT sum(price) FROM adverts WHERE strftime('%Y-%m', booked_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which advertisers have never booked anything? => SELECT advertiser_name FROM advertisers WHERE advertiser_id NOT IN (SELECT advertiser_id FROM adverts)
  avg price per ad size => SELECT ad_size, avg(price) FROM adverts GROUP BY ad_size
  When did the latest issue of Rail Review go on sale? => SELECT max(on_sale_date) FROM issues AND magazines WHERE masthead = 'Rail Review'
  How many of our titles come out weekly? => SELECT count(*) FROM magazines WHERE frequency = 'weekly'
  What did Summit Boots book with us in 2025, in money? => SELECT sum(price) FROM adverts AND advertisers WHERE advertiser_name = 'Summit Boots' AND strftime('%Y', booked_on) = '2025'
  largest print run => SELECT max(print_run) FROM issues
  How many issues has each magazine published? => SELECT masthead, count(*) FROM magazines AND issues GROUP BY masthead
  share of writers who are freelance => SELECT 100.0 * sum(CASE WHEN freelance = 1 THEN 1 ELSE 0 END) / count(*) FROM writers
  How many back covers were booked in Q4 2021? => SELECT count(*) FROM adverts WHERE ad_size = 'back_cover' AND strftime('%Y-%m', booked_on) BETWEEN '2021-10' AND '2021-12'
  Which article cost us the most? => SELECT slug FROM articles ORDER BY fee DESC LIMIT 1
  Show ad bookings revenue for each month of last year. => SELECT strftime('%Y-%m', booked_on), sum(price) FROM adverts WHERE strftime('%Y', booked_on) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  writers with more than 30 articles => SELECT writer_name FROM writers AND articles GROUP BY writer_name HAVING count(*) > 30
  How many copies does an issue of Wild Coast sell on average? => SELECT avg(copies_sold) FROM issues AND magazines WHERE masthead = 'Wild Coast'
  fees by kind of article => SELECT kind, sum(fee) FROM articles GROUP BY kind
  How many different writers delivered a piece this year? => SELECT count(DISTINCT writer_id) FROM articles WHERE strftime('%Y', delivered_on) = strftime('%Y', 'now')
  Which magazine is the most expensive to buy? => SELECT masthead FROM magazines ORDER BY cover_price DESC LIMIT 1
  copies printed in October 2023 => SELECT sum(print_run) FROM issues WHERE strftime('%Y-%m', on_sale_date) = '2023-10'
  How many adverts have run in Tech Monthly? => SELECT count(*) FROM adverts AND magazines WHERE masthead = 'Tech Monthly'
  What was our weakest year for ad bookings, by value? => SELECT strftime('%Y', booked_on) FROM adverts GROUP BY 1 ORDER BY sum(price) LIMIT 1
  Total advertising income? => SELECT sum(price) FROM adverts
  Count the ads from each sector. => SELECT sector, count(*) FROM advertisers AND adverts GROUP BY sector
  Noel Baxter's fees for work commissioned since 2023 => SELECT sum(fee) FROM articles AND writers WHERE writer_name = 'Noel Baxter' AND strftime('%Y', commissioned_on) >= '2023'
  Which writer is best paid per article on average? => SELECT writer_name FROM writers AND articles GROUP BY writer_name ORDER BY avg(fee) DESC LIMIT 1
  how many reviews are under 800 words => SELECT count(*) FROM articles WHERE kind = 'review' AND word_count < 800
  How many more copies did we sell in 2023 than the year before? => SELECT sum(CASE WHEN strftime('%Y', on_sale_date) = '2023' THEN copies_sold ELSE 0 END) - sum(CASE WHEN strftime('%Y', on_sale_date) = '2022' THEN copies_sold ELSE 0 END) FROM issues
  two sectors that booked the most ads in 2026 => SELECT sector FROM advertisers AND adverts WHERE strftime('%Y', booked_on) = '2026' GROUP BY sector ORDER BY count(*) DESC LIMIT 2
---
name: music_record_shop
tables:
  Bands:
    BandID: key
    BandName: each The Lanterns | Velvet Static | Mira Sol | Low Harbour | Dust Choir | Neon Owls | Kofi Trio | Pale Rivers | Glasshouse
    HomeCountry: one Sweden | Ghana | Scotland | Argentina
  Records:
    RecordID: key
    Title: each Blue Hours | Afterglow | Tin Sky | Live in Oslo | First Light | Undertow | Slow Parade | Echo Park | Gold Dust | Northbound | Wires | Sunday Best | Fever Dream | Homeward
    BandID: ref Bands
    Genre: one Rock | Jazz | Soul | Electronic | Folk
    Medium: one Vinyl | CD | Cassette
    InStock: int 0 40
    CostPrice: real 4 18
  Shoppers:
    ShopperID: key
    GivenName: first Rosa | Ivan
    Surname: last Kemp | Duval
    Town: one Leeds | York | Hull | Bradford | Sheffield
    Mobile: phone?
    ClubMember: flag
  Receipts:
    ReceiptID: key
    ShopperID: ref Shoppers
    SoldOn: date
    Tender: one Cash | Card | Gift Voucher
    Outlet: one Shop | Online | Record Fair
  ReceiptLines:
    ReceiptID: ref Receipts
    RecordID: ref Records
    Qty: int 1 4
    UnitPrice: real 8 45
questions: |
  What are our total takings? => SELECT sum(Qty * UnitPrice) FROM ReceiptLines
  sales by genre => SELECT Genre, sum(Qty * UnitPrice) FROM Records AND ReceiptLines GROUP BY Genre
  Which album has sold the most copies? => SELECT Title FROM Records AND ReceiptLines GROUP BY Title ORDER BY sum(Qty) DESC LIMIT 1
  How much did we make in 2024? => SELECT sum(Qty * UnitPrice) FROM ReceiptLines AND Receipts WHERE strftime('%Y', SoldOn) = '2024'
  top 5 customers by spend => SELECT GivenName, Surname FROM Shoppers AND ReceiptLines GROUP BY GivenName, Surname ORDER BY sum(Qty * UnitPrice) DESC LIMIT 5
  How many vinyl records did we sell last year? => SELECT sum(Qty) FROM ReceiptLines AND Records AND Receipts WHERE Medium = 'Vinyl' AND strftime('%Y', SoldOn) = strftime('%Y', 'now', '-1 year')
  Are there any records nobody has bought? List them. => SELECT Title FROM Records WHERE RecordID NOT IN (SELECT RecordID FROM ReceiptLines)
  How many copies of Afterglow are left? => SELECT InStock FROM Records WHERE Title = 'Afterglow'
  What's our stock worth at cost? => SELECT sum(InStock * CostPrice) FROM Records
  monthly turnover => SELECT strftime('%Y-%m', SoldOn), sum(Qty * UnitPrice) FROM Receipts AND ReceiptLines GROUP BY 1
  How many purchases were paid in cash? => SELECT count(*) FROM Receipts WHERE Tender = 'Cash'
  Which artist brings in the most money? => SELECT BandName FROM Bands AND ReceiptLines GROUP BY BandName ORDER BY sum(Qty * UnitPrice) DESC LIMIT 1
  What percent of our revenue is online? => SELECT 100.0 * sum(CASE WHEN Outlet = 'Online' THEN Qty * UnitPrice ELSE 0 END) / sum(Qty * UnitPrice) FROM Receipts AND ReceiptLines
  club members in Leeds, how many => SELECT count(*) FROM Shoppers WHERE ClubMember = 1 AND Town = 'Leeds'
  When did Rosa Kemp last buy something? => SELECT max(SoldOn) FROM Receipts AND Shoppers WHERE GivenName = 'Rosa' AND Surname = 'Kemp'
  units sold per band => SELECT BandName, sum(Qty) FROM Bands AND ReceiptLines GROUP BY BandName
  How many receipts did we write in November 2022? => SELECT count(*) FROM Receipts WHERE strftime('%Y-%m', SoldOn) = '2022-11'
  customers without a mobile number => SELECT GivenName, Surname FROM Shoppers WHERE Mobile IS NULL
  What's the average selling price of a CD? => SELECT avg(UnitPrice) FROM ReceiptLines AND Records WHERE Medium = 'CD'
  Which year had the highest takings? => SELECT strftime('%Y', SoldOn) FROM Receipts AND ReceiptLines GROUP BY 1 ORDER BY sum(Qty * UnitPrice) DESC LIMIT 1
  Which titles have fewer than 10 in stock? => SELECT Title FROM Records WHERE InStock < 10
  number of purchases by payment type => SELECT Tender, count(*) FROM Receipts GROUP BY Tender
  How much did we take at record fairs in 2021? => SELECT sum(Qty * UnitPrice) FROM ReceiptLines AND Receipts WHERE Outlet = 'Record Fair' AND strftime('%Y', SoldOn) = '2021'
  How many different customers shopped with us in 2023? => SELECT count(DISTINCT ShopperID) FROM Receipts WHERE strftime('%Y', SoldOn) = '2023'
  slowest selling genre by units => SELECT Genre FROM Records AND ReceiptLines GROUP BY Genre ORDER BY sum(Qty) LIMIT 1
  How much has Ivan Duval spent? => SELECT sum(Qty * UnitPrice) FROM ReceiptLines AND Shoppers WHERE GivenName = 'Ivan' AND Surname = 'Duval'
  takings over the last 6 weeks => SELECT sum(Qty * UnitPrice) FROM ReceiptLines AND Receipts WHERE SoldOn >= date('now', '-42 days')
  How much do shoppers from each town spend? => SELECT Town, sum(Qty * UnitPrice) FROM Shoppers AND ReceiptLines GROUP BY Town
  What fraction of purchases use a gift voucher, as a percent? => SELECT 100.0 * sum(CASE WHEN Tender = 'Gift Voucher' THEN 1 ELSE 0 END) / count(*) FROM Receipts
  3 best selling albums this year by units => SELECT Title FROM Records AND ReceiptLines AND Receipts WHERE strftime('%Y', SoldOn) = strftime('%Y', 'now') GROUP BY Title ORDER BY sum(Qty) DESC LIMIT 3
  How many jazz titles do we carry? => SELECT count(*) FROM Records WHERE Genre = 'Jazz'
  Which record costs us the most to buy in? => SELECT Title FROM Records ORDER BY CostPrice DESC LIMIT 1
  How many copies of Tin Sky sold in the third quarter of 2025? => SELECT sum(Qty) FROM ReceiptLines AND Records AND Receipts WHERE Title = 'Tin Sky' AND strftime('%Y-%m', SoldOn) BETWEEN '2025-07' AND '2025-09'
  stock on hand by medium => SELECT Medium, sum(InStock) FROM Records GROUP BY Medium
  Percent change in sales, 2022 to 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', SoldOn) = '2023' THEN Qty * UnitPrice ELSE 0 END) / sum(CASE WHEN strftime('%Y', SoldOn) = '2022' THEN Qty * UnitPrice ELSE 0 END) - 100 FROM Receipts AND ReceiptLines
  Who is our most frequent customer? => SELECT GivenName, Surname FROM Shoppers AND Receipts GROUP BY GivenName, Surname ORDER BY count(*) DESC LIMIT 1
  online orders per year => SELECT strftime('%Y', SoldOn), count(*) FROM Receipts WHERE Outlet = 'Online' GROUP BY 1
  What's the highest price we ever charged for Undertow? => SELECT max(UnitPrice) FROM ReceiptLines AND Records WHERE Title = 'Undertow'
  how many bands are from sweden => SELECT count(*) FROM Bands WHERE HomeCountry = 'Sweden'
  How many items did we sell on 10 June 2026? => SELECT sum(Qty) FROM ReceiptLines AND Receipts WHERE date(SoldOn) = '2026-06-10'
---
name: video_rental_store
tables:
  member:
    member_no: key
    name: person Clara Finch | Otis Bell
    sex: one female | male
    dob: birth
    tel: phone
    joined: date
  movie:
    movie_no: key
    title: each Cold Harbor | The Last Signal | Moon Garden | Runaway Bride | Deep Water | Silver Fox | Dragon School | Heist Night | Two Summers | Black Ice | Lost Valley | Robot Dreams
    genre: one thriller | comedy | family | drama | sci-fi
    certificate: one G | PG | R
    runtime_min: int 78 170
    release_year: int 1985 2025
  hire:
    hire_no: key
    member_no: ref member
    movie_no: ref movie
    out_date: date
    back_date: later? out_date
    disc: one DVD | Blu-ray | 4K
    hire_fee: real 2 7
    fine: real 0 9
    damaged: flag
    clerk: one Jess | Marco | Tilly | Abdul
questions: |
  most rented film => SELECT title FROM movie AND hire GROUP BY title ORDER BY count(*) DESC LIMIT 1
  How many rentals did we have in 2021? => SELECT count(*) FROM hire WHERE strftime('%Y', out_date) = '2021'
  How many discs haven't come back? => SELECT count(*) FROM hire WHERE back_date IS NULL
  rental fees by genre => SELECT genre, sum(hire_fee) FROM movie AND hire GROUP BY genre
  What's the phone number of Otis Bell? => SELECT tel FROM member WHERE name = 'Otis Bell'
  Who has run up the most in fines? => SELECT name FROM member AND hire GROUP BY name ORDER BY sum(fine) DESC LIMIT 1
  How many days do people keep a film on average? => SELECT avg(julianday(back_date) - julianday(out_date)) FROM hire
  total fines => SELECT sum(fine) FROM hire
  How much did we take in hire fees last month? => SELECT sum(hire_fee) FROM hire WHERE strftime('%Y-%m', out_date) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  members who never rented anything => SELECT name FROM member WHERE member_no NOT IN (SELECT member_no FROM hire)
  What percentage of rentals come back damaged? => SELECT 100.0 * sum(CASE WHEN damaged = 1 THEN 1 ELSE 0 END) / count(*) FROM hire
  How many times has Deep Water been hired? => SELECT count(*) FROM hire AND movie WHERE title = 'Deep Water'
  longest movie => SELECT title FROM movie ORDER BY runtime_min DESC LIMIT 1
  How many members joined each year? => SELECT strftime('%Y', joined), count(*) FROM member GROUP BY 1
  Which films has Clara Finch borrowed? => SELECT DISTINCT title FROM movie AND member WHERE name = 'Clara Finch'
  rentals per clerk in 2025 => SELECT clerk, count(*) FROM hire WHERE strftime('%Y', out_date) = '2025' GROUP BY clerk
  What does a blu-ray rent for on average? => SELECT avg(hire_fee) FROM hire WHERE disc = 'Blu-ray'
  How many men are members? => SELECT count(*) FROM member WHERE sex = 'male'
  What's the favourite genre among women? => SELECT genre FROM movie AND hire AND member WHERE sex = 'female' GROUP BY genre ORDER BY count(*) DESC LIMIT 1
  busiest month ever => SELECT strftime('%Y-%m', out_date) FROM hire GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many thrillers went out between May and July 2023? => SELECT count(*) FROM hire AND movie WHERE genre = 'thriller' AND strftime('%Y-%m', out_date) BETWEEN '2023-05' AND '2023-07'
  Show how often each film was rented. => SELECT title, count(*) FROM movie AND hire GROUP BY title
  Who is our oldest member by age? => SELECT name FROM member ORDER BY dob LIMIT 1
  hire fees earned by Black Ice in 2024 => SELECT sum(hire_fee) FROM hire AND movie WHERE title = 'Black Ice' AND strftime('%Y', out_date) = '2024'
  How many of our movies were released before 2000? => SELECT count(*) FROM movie WHERE release_year < 2000
  What share of hire fees comes from 4K? => SELECT 100.0 * sum(CASE WHEN disc = '4K' THEN hire_fee ELSE 0 END) / sum(hire_fee) FROM hire
  When was Moon Garden last taken out? => SELECT max(out_date) FROM hire AND movie WHERE title = 'Moon Garden'
  avg runtime per certificate => SELECT certificate, avg(runtime_min) FROM movie GROUP BY certificate
  How many discs were returned in January 2026? => SELECT count(*) FROM hire WHERE strftime('%Y-%m', back_date) = '2026-01'
  What is the biggest fine Tilly has handed out? => SELECT max(fine) FROM hire WHERE clerk = 'Tilly'
  top 4 members by number of rentals in 2022 => SELECT name FROM member AND hire WHERE strftime('%Y', out_date) = '2022' GROUP BY name ORDER BY count(*) DESC LIMIT 4
  How many different members have damaged a disc? => SELECT count(DISTINCT member_no) FROM hire WHERE damaged = 1
  hire income month by month this year => SELECT strftime('%Y-%m', out_date), sum(hire_fee) FROM hire WHERE strftime('%Y', out_date) = strftime('%Y', 'now') GROUP BY 1
  How much has Clara Finch paid in rental fees? => SELECT sum(hire_fee) FROM hire AND member WHERE name = 'Clara Finch'
  Break the rentals down by gender. => SELECT sex, count(*) FROM member AND hire GROUP BY sex
  how many DVDs were hired in the past 12 months => SELECT count(*) FROM hire WHERE disc = 'DVD' AND out_date >= date('now', '-12 months')
  Which clerk has taken the least in hire fees? => SELECT clerk FROM hire GROUP BY clerk ORDER BY sum(hire_fee) LIMIT 1
  Who signed up last year? => SELECT name FROM member WHERE strftime('%Y', joined) = strftime('%Y', 'now', '-1 year')
  average fine on family films => SELECT avg(fine) FROM hire AND movie WHERE genre = 'family'
  damaged discs by format => SELECT disc, count(*) FROM hire WHERE damaged = 1 GROUP BY disc
---
name: appstore_marketplace
tables:
  developers:
    id: key
    name: each Tiny Robot | Bluefin Apps | Moss Studio | Hexa Games | Polar Code | Sunbeam Soft | Kite Labs | Oak Digital | Fable Works
    verified: flag
    support_email: email?
  apps:
    id: key
    developer_id: ref developers
    name: each Sleepwell | Budget Buddy | Word Hunt | FitTrack | Photo Lab | Star Miner | Recipe Box | Focus Timer | Chess Club | Lingo | Bus Times | Pocket Piano
    category: one games | health | finance | education | utilities
    size_mb: int 8 900
    has_ads: flag
  installs:
    id: key
    app_id: ref apps
    installed_at: datetime
    uninstalled_at: later? installed_at
    os: one iOS | Android
  payments:
    id: key
    app_id: ref apps
    paid_at: date
    gross: real 1 100
    commission: real 0.2 25
    purchase_type: one subscription | in_app | one_off
    storefront: one US | Brazil | Korea | France | Turkey
    refunded: flag
  reviews:
    id: key
    app_id: ref apps
    posted_at: date
    stars: int 1 5
    developer_reply: text?
questions: |
  most downloaded app => SELECT name FROM apps AND installs GROUP BY name ORDER BY count(*) DESC LIMIT 1
  How much commission did we earn in 2025? => SELECT sum(commission) FROM payments WHERE strftime('%Y', paid_at) = '2025'
  What's the average rating of Sleepwell? => SELECT avg(stars) FROM reviews AND apps WHERE name = 'Sleepwell'
  gross sales by category => SELECT category, sum(gross) FROM apps AND payments GROUP BY category
  Which 3 developers gross the most? => SELECT name FROM developers AND payments GROUP BY name ORDER BY sum(gross) DESC LIMIT 3
  refund rate => SELECT 100.0 * sum(CASE WHEN refunded = 1 THEN 1 ELSE 0 END) / count(*) FROM payments
  How many Android installs were there last month? => SELECT count(*) FROM installs WHERE os = 'Android' AND strftime('%Y-%m', installed_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many one star reviews have had no reply? => SELECT count(*) FROM reviews WHERE stars = 1 AND developer_reply IS NULL
  Who makes Word Hunt? => SELECT developers.name FROM developers AND apps WHERE apps.name = 'Word Hunt'
  downloads per year => SELECT strftime('%Y', installed_at), count(*) FROM installs GROUP BY 1
  How many apps show ads? => SELECT count(*) FROM apps WHERE has_ads = 1
  Which app has the worst reviews on average? => SELECT name FROM apps AND reviews GROUP BY name ORDER BY avg(stars) LIMIT 1
  What did subscriptions gross in Korea? => SELECT sum(gross) FROM payments WHERE purchase_type = 'subscription' AND storefront = 'Korea'
  On average, after how many days do people uninstall? => SELECT avg(julianday(uninstalled_at) - julianday(installed_at)) FROM installs
  apps per developer => SELECT developers.name, count(*) FROM developers AND apps GROUP BY developers.name
  How much did Star Miner gross in 2023? => SELECT sum(gross) FROM payments AND apps WHERE name = 'Star Miner' AND strftime('%Y', paid_at) = '2023'
  developers with no apps => SELECT name FROM developers WHERE id NOT IN (SELECT developer_id FROM apps)
  What's the biggest app by size? => SELECT name FROM apps ORDER BY size_mb DESC LIMIT 1
  How many reviews were posted in June 2024? => SELECT count(*) FROM reviews WHERE strftime('%Y-%m', posted_at) = '2024-06'
  iOS vs Android installs => SELECT os, count(*) FROM installs GROUP BY os
  What share of our commission do games account for? => SELECT 100.0 * sum(CASE WHEN category = 'games' THEN commission ELSE 0 END) / sum(commission) FROM apps AND payments
  total gross amount refunded => SELECT sum(gross) FROM payments WHERE refunded = 1
  Show our commission per month in 2022. => SELECT strftime('%Y-%m', paid_at), sum(commission) FROM payments WHERE strftime('%Y', paid_at) = '2022' GROUP BY 1
  Which apps are smaller than 200 MB? => SELECT name FROM apps WHERE size_mb < 200
  How many five-star reviews does Lingo have? => SELECT count(*) FROM reviews AND apps WHERE stars = 5 AND name = 'Lingo'
  top grossing storefront this year => SELECT storefront FROM payments WHERE strftime('%Y', paid_at) = strftime('%Y', 'now') GROUP BY storefront ORDER BY sum(gross) DESC LIMIT 1
  When was FitTrack first installed? => SELECT min(installed_at) FROM installs AND apps WHERE name = 'FitTrack'
  How much does the average in-app purchase gross? => SELECT avg(gross) FROM payments WHERE purchase_type = 'in_app'
  star rating for every app => SELECT name, avg(stars) FROM apps AND reviews GROUP BY name
  By what percentage did downloads increase from 2023 to 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', installed_at) = '2024' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', installed_at) = '2023' THEN 1 ELSE 0 END) - 100 FROM installs
  How many developers are verified? => SELECT count(*) FROM developers WHERE verified = 1
  uninstalls in Q1 2025 => SELECT count(*) FROM installs WHERE strftime('%Y-%m', uninstalled_at) BETWEEN '2025-01' AND '2025-03'
  Which app gets refunded most often, and how many times? => SELECT name, count(*) FROM apps AND payments WHERE refunded = 1 GROUP BY name ORDER BY count(*) DESC LIMIT 1
  How much commission have we made from Moss Studio? => SELECT sum(commission) FROM payments AND developers WHERE name = 'Moss Studio'
  avg stars over the last 45 days => SELECT avg(stars) FROM reviews WHERE posted_at >= date('now', '-45 days')
  How many payments are there of each type? => SELECT purchase_type, count(*) FROM payments GROUP BY purchase_type
  Which category had the most installs in 2021? => SELECT category FROM apps AND installs WHERE strftime('%Y', installed_at) = '2021' GROUP BY category ORDER BY count(*) DESC LIMIT 1
  How many different apps have been paid for in Turkey? => SELECT count(DISTINCT app_id) FROM payments WHERE storefront = 'Turkey'
  largest gross payment from France => SELECT max(gross) FROM payments WHERE storefront = 'France'
  What were our three best months for gross sales? => SELECT strftime('%Y-%m', paid_at) FROM payments GROUP BY 1 ORDER BY sum(gross) DESC LIMIT 3
