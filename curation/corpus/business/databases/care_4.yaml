# Model-written. designs.py describes the format.
name: letting_rent_roll
tables:
  ledger:
    Due Date: date
    Date Paid: later? Due Date
    Building: one Maple Court | Harbor House | Kings Tower | The Mews | Linden Place
    Unit No: int 1 40
    Tenant Name: person Carl Ross | Nadia Aziz
    Charge Type: one Rent | Parking | Utilities | Storage
    Amount Due: real 60 2200
    Late Fee: real 0 60
    Manager: one Olivia | Dev | Hank
questions: |
  How much is outstanding, with no payment date? => SELECT sum(`Amount Due`) FROM ledger WHERE `Date Paid` IS NULL
  charges by building => SELECT Building, sum(`Amount Due`) FROM ledger GROUP BY Building
  How much rent was due in 2024? => SELECT sum(`Amount Due`) FROM ledger WHERE `Charge Type` = 'Rent' AND strftime('%Y', `Due Date`) = '2024'
  Which tenant has run up the most late fees? => SELECT `Tenant Name` FROM ledger GROUP BY `Tenant Name` ORDER BY sum(`Late Fee`) DESC LIMIT 1
  how many transactions are there => SELECT count(*) FROM ledger
  How many days after the due date do tenants pay, on average? => SELECT avg(julianday(`Date Paid`) - julianday(`Due Date`)) FROM ledger
  How many tenants does Maple Court have? => SELECT count(DISTINCT `Tenant Name`) FROM ledger WHERE Building = 'Maple Court'
  parking as a % of everything charged => SELECT 100.0 * sum(CASE WHEN `Charge Type` = 'Parking' THEN `Amount Due` ELSE 0 END) / sum(`Amount Due`) FROM ledger
  How much was paid in February 2023? => SELECT sum(`Amount Due`) FROM ledger WHERE strftime('%Y-%m', `Date Paid`) = '2023-02'
  Who hasn't paid their utilities? => SELECT DISTINCT `Tenant Name` FROM ledger WHERE `Date Paid` IS NULL AND `Charge Type` = 'Utilities'
  late fees per manager => SELECT Manager, sum(`Late Fee`) FROM ledger GROUP BY Manager
  What's the average rent at Kings Tower? => SELECT avg(`Amount Due`) FROM ledger WHERE `Charge Type` = 'Rent' AND Building = 'Kings Tower'
  amount due by month, 2022 => SELECT strftime('%Y-%m', `Due Date`), sum(`Amount Due`) FROM ledger WHERE strftime('%Y', `Due Date`) = '2022' GROUP BY 1
  When did we last get a payment from Carl Ross? => SELECT max(`Date Paid`) FROM ledger WHERE `Tenant Name` = 'Carl Ross'
  Which building has the most unpaid charges by amount? => SELECT Building FROM ledger WHERE `Date Paid` IS NULL GROUP BY Building ORDER BY sum(`Amount Due`) DESC LIMIT 1
  How many entries have a late fee over 50? => SELECT count(*) FROM ledger WHERE `Late Fee` > 50
  What percentage of the entries are still unpaid? => SELECT 100.0 * sum(CASE WHEN `Date Paid` IS NULL THEN 1 ELSE 0 END) / count(*) FROM ledger
  storage charges this year, total => SELECT sum(`Amount Due`) FROM ledger WHERE `Charge Type` = 'Storage' AND strftime('%Y', `Due Date`) = strftime('%Y', 'now')
  Who has rented unit 12 at The Mews? => SELECT DISTINCT `Tenant Name` FROM ledger WHERE `Unit No` = 12 AND Building = 'The Mews'
  How many entries are there of each charge type? => SELECT `Charge Type`, count(*) FROM ledger GROUP BY `Charge Type`
  top 10 tenants by amount charged in 2025 => SELECT `Tenant Name` FROM ledger WHERE strftime('%Y', `Due Date`) = '2025' GROUP BY `Tenant Name` ORDER BY sum(`Amount Due`) DESC LIMIT 10
  What do late fees add up to? => SELECT sum(`Late Fee`) FROM ledger
  How many payments came in over the past 3 weeks? => SELECT count(*) FROM ledger WHERE `Date Paid` >= date('now', '-21 days')
  Nadia Aziz total charges => SELECT sum(`Amount Due`) FROM ledger WHERE `Tenant Name` = 'Nadia Aziz'
  Show late fees for each year. => SELECT strftime('%Y', `Due Date`), sum(`Late Fee`) FROM ledger GROUP BY 1
  Who had the largest single charge? => SELECT `Tenant Name` FROM ledger ORDER BY `Amount Due` DESC LIMIT 1
  What is the percent increase in the amount charged from 2021 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Due Date`) = '2025' THEN `Amount Due` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Due Date`) = '2021' THEN `Amount Due` ELSE 0 END) - 100 FROM ledger
  number of buildings => SELECT count(DISTINCT Building) FROM ledger
  How much did Harbor House charge in the third quarter of 2022? => SELECT sum(`Amount Due`) FROM ledger WHERE Building = 'Harbor House' AND strftime('%Y-%m', `Due Date`) BETWEEN '2022-07' AND '2022-09'
  Which manager looks after the most tenants? => SELECT Manager FROM ledger GROUP BY Manager ORDER BY count(DISTINCT `Tenant Name`) DESC LIMIT 1
  average charge by type => SELECT `Charge Type`, avg(`Amount Due`) FROM ledger GROUP BY `Charge Type`
  How much was due on 1 June 2026? => SELECT sum(`Amount Due`) FROM ledger WHERE date(`Due Date`) = '2026-06-01'
  lowest parking charge => SELECT min(`Amount Due`) FROM ledger WHERE `Charge Type` = 'Parking'
  How many of Dev's entries are for rent? => SELECT count(*) FROM ledger WHERE Manager = 'Dev' AND `Charge Type` = 'Rent'
  Which month had the highest late fees last year? => SELECT strftime('%Y-%m', `Due Date`) FROM ledger WHERE strftime('%Y', `Due Date`) = strftime('%Y', 'now', '-1 year') GROUP BY 1 ORDER BY sum(`Late Fee`) DESC LIMIT 1
  tenants with over 400 in late fees altogether => SELECT `Tenant Name` FROM ledger GROUP BY `Tenant Name` HAVING sum(`Late Fee`) > 400
  How much is still unpaid from before 2023? => SELECT sum(`Amount Due`) FROM ledger WHERE `Date Paid` IS NULL AND strftime('%Y', `Due Date`) < '2023'
  arrears per tenant => SELECT `Tenant Name`, sum(`Amount Due`) FROM ledger WHERE `Date Paid` IS NULL GROUP BY `Tenant Name`
  Which building brings in the least rent? => SELECT Building FROM ledger WHERE `Charge Type` = 'Rent' GROUP BY Building ORDER BY sum(`Amount Due`) LIMIT 1
  What was the average late fee in 2021? => SELECT avg(`Late Fee`) FROM ledger WHERE strftime('%Y', `Due Date`) = '2021'
---
name: vet_boarding_kennels
tables:
  register:
    booking_ref: code K-
    pet: first Bruno | Mittens | Pepper
    animal: one Dog | Cat | Rabbit | Parrot
    owner: person Jill Avery | Max Engel
    owner_tel: phone?
    check_in: date
    nights: int 1 21
    nightly_rate: real 12 55
    grooming_fee: real? 15 70
    vaccinated: one yes | no
    block: one Meadow | Barn | Deluxe
questions: |
  nights by animal => SELECT animal, sum(nights) FROM register GROUP BY animal
  How much have we made from boarding, nights times rate? => SELECT sum(nights * nightly_rate) FROM register
  How many dogs checked in during August 2024? => SELECT count(*) FROM register WHERE animal = 'Dog' AND strftime('%Y-%m', check_in) = '2024-08'
  average length of stay => SELECT avg(nights) FROM register
  Which owner books with us most often? => SELECT owner FROM register GROUP BY owner ORDER BY count(*) DESC LIMIT 1
  What percent of stays were by unvaccinated pets? => SELECT 100.0 * sum(CASE WHEN vaccinated = 'no' THEN 1 ELSE 0 END) / count(*) FROM register
  grooming income 2022 => SELECT sum(grooming_fee) FROM register WHERE strftime('%Y', check_in) = '2022'
  Which bookings have no phone number? => SELECT booking_ref FROM register WHERE owner_tel IS NULL
  Whose booking is K-1250? => SELECT owner FROM register WHERE booking_ref = 'K-1250'
  What's the average nightly rate in each block? => SELECT block, avg(nightly_rate) FROM register GROUP BY block
  How many stays lasted more than 14 nights? => SELECT count(*) FROM register WHERE nights > 14
  boarding revenue per year => SELECT strftime('%Y', check_in), sum(nights * nightly_rate) FROM register GROUP BY 1
  When did Pepper last check in? => SELECT max(check_in) FROM register WHERE pet = 'Pepper'
  Which booking was the longest? => SELECT booking_ref FROM register ORDER BY nights DESC LIMIT 1
  How many nights has Jill Avery booked in all? => SELECT sum(nights) FROM register WHERE owner = 'Jill Avery'
  check-ins this month => SELECT count(*) FROM register WHERE strftime('%Y-%m', check_in) = strftime('%Y-%m', 'now')
  How many cat owners use us? => SELECT count(DISTINCT owner) FROM register WHERE animal = 'Cat'
  Which block earned the most from boarding in 2023? => SELECT block FROM register WHERE strftime('%Y', check_in) = '2023' GROUP BY block ORDER BY sum(nights * nightly_rate) DESC LIMIT 1
  What share of nights are spent in Deluxe? => SELECT 100.0 * sum(CASE WHEN block = 'Deluxe' THEN nights ELSE 0 END) / sum(nights) FROM register
  stays without a grooming fee, count => SELECT count(*) FROM register WHERE grooming_fee IS NULL
  How many bookings did we get each month last year? => SELECT strftime('%Y-%m', check_in), count(*) FROM register WHERE strftime('%Y', check_in) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  top rate paid for a rabbit => SELECT max(nightly_rate) FROM register WHERE animal = 'Rabbit'
  What are Max Engel's pets called? => SELECT DISTINCT pet FROM register WHERE owner = 'Max Engel'
  How many nights did we sell from June to September 2021? => SELECT sum(nights) FROM register WHERE strftime('%Y-%m', check_in) BETWEEN '2021-06' AND '2021-09'
  bookings per block => SELECT block, count(*) FROM register GROUP BY block
  Which 5 owners spend the most on grooming? => SELECT owner FROM register GROUP BY owner ORDER BY sum(grooming_fee) DESC LIMIT 5
  What's our busiest month ever by nights? => SELECT strftime('%Y-%m', check_in) FROM register GROUP BY 1 ORDER BY sum(nights) DESC LIMIT 1
  how many parrot stays in the barn => SELECT count(*) FROM register WHERE animal = 'Parrot' AND block = 'Barn'
  Which pets arrived on 14 June 2026? => SELECT DISTINCT pet FROM register WHERE date(check_in) = '2026-06-14'
  What does grooming a dog cost on average? => SELECT avg(grooming_fee) FROM register WHERE animal = 'Dog'
  change in nights sold, 2024 vs 2023 => SELECT sum(CASE WHEN strftime('%Y', check_in) = '2024' THEN nights ELSE 0 END) - sum(CASE WHEN strftime('%Y', check_in) = '2023' THEN nights ELSE 0 END) FROM register
  Which kind of animal stays longest on average? => SELECT animal FROM register GROUP BY animal ORDER BY avg(nights) DESC LIMIT 1
  How much did cats bring in for boarding since 2025? => SELECT sum(nights * nightly_rate) FROM register WHERE animal = 'Cat' AND strftime('%Y', check_in) >= '2025'
  Tell me the grooming takings for each type of pet. => SELECT animal, sum(grooming_fee) FROM register GROUP BY animal
  How many check-ins fall on a weekend? => SELECT count(*) FROM register WHERE strftime('%w', check_in) IN ('0', '6')
  unvaccinated dog bookings in the last 2 months => SELECT booking_ref FROM register WHERE vaccinated = 'no' AND animal = 'Dog' AND check_in >= date('now', '-2 months')
  How many bookings are at less than 20 a night? => SELECT count(*) FROM register WHERE nightly_rate < 20
  What was the average rate per night in 2026? => SELECT avg(nightly_rate) FROM register WHERE strftime('%Y', check_in) = '2026'
  nights per owner => SELECT owner, sum(nights) FROM register GROUP BY owner
  total bookings => SELECT count(*) FROM register
---
name: estate_agent_offers
tables:
  negotiators:
    neg_id: key
    neg_name: person Harriet Cole | Owen Pike
    office: one Camden | Fulham | Hackney | Ealing
    annual_target: int 80000 300000
  listings:
    listing_id: key
    neg_id: ref negotiators
    listing_ref: code L-
    style: one flat | maisonette | townhouse | semi
    tenure: one Freehold | Leasehold
    sq_ft: int 400 3200
    guide_price: int 250000 1800000
    listed_at: date
    epc_rating: one? A | B | C | D | E
  applicants:
    applicant_id: key
    applicant_name: person Lara Finch | Deepak Jain
    budget: int 200000 2000000
    cash_buyer: flag
    email: email?
  offers:
    offer_id: key
    listing_id: ref listings
    applicant_id: ref applicants
    made_on: date
    decided_on: later? made_on
    offer_amt: int 220000 1900000
    decision: one accepted | rejected | withdrawn
  adverts:
    listing_id: ref listings
    portal: one Rightmove | Zoopla | Instagram | Newspaper
    run_date: date
    spend: real 20 600
    clicks: int 0 2500
questions: |
  listings per office => SELECT office, count(*) FROM negotiators AND listings GROUP BY office
  How many offers were made in 2021? => SELECT count(*) FROM offers WHERE strftime('%Y', made_on) = '2021'
  Which agent has the most accepted offers? => SELECT neg_name FROM negotiators AND offers WHERE decision = 'accepted' GROUP BY neg_name ORDER BY count(*) DESC LIMIT 1
  offer acceptance rate => SELECT 100.0 * sum(CASE WHEN decision = 'accepted' THEN 1 ELSE 0 END) / count(*) FROM offers
  What did we spend on Zoopla last year? => SELECT sum(spend) FROM adverts WHERE portal = 'Zoopla' AND strftime('%Y', run_date) = strftime('%Y', 'now', '-1 year')
  Which properties have never had an offer? => SELECT listing_ref FROM listings WHERE listing_id NOT IN (SELECT listing_id FROM offers)
  What is Lara Finch's budget? => SELECT budget FROM applicants WHERE applicant_name = 'Lara Finch'
  average guide price of freehold townhouses => SELECT avg(guide_price) FROM listings WHERE tenure = 'Freehold' AND style = 'townhouse'
  How many cash buyers are registered? => SELECT count(*) FROM applicants WHERE cash_buyer = 1
  clicks by portal => SELECT portal, sum(clicks) FROM adverts GROUP BY portal
  How many days does it take to get a decision on an offer on average? => SELECT avg(julianday(decided_on) - julianday(made_on)) FROM offers
  Who made the highest offer? => SELECT applicant_name FROM applicants AND offers ORDER BY offer_amt DESC LIMIT 1
  ad spend per month in 2024 => SELECT strftime('%Y-%m', run_date), sum(spend) FROM adverts WHERE strftime('%Y', run_date) = '2024' GROUP BY 1
  How many offers came in above the guide price? => SELECT count(*) FROM offers AND listings WHERE offer_amt > guide_price
  How many homes did Harriet Cole list in 2025? => SELECT count(*) FROM listings AND negotiators WHERE neg_name = 'Harriet Cole' AND strftime('%Y', listed_at) = '2025'
  listings missing an EPC => SELECT listing_ref FROM listings WHERE epc_rating IS NULL
  How much has the Fulham branch spent on advertising? => SELECT sum(spend) FROM adverts AND negotiators WHERE office = 'Fulham'
  What's the average offer for each style of home? => SELECT style, avg(offer_amt) FROM listings AND offers GROUP BY style
  5 listings with the most clicks => SELECT listing_ref FROM listings AND adverts GROUP BY listing_ref ORDER BY sum(clicks) DESC LIMIT 5
  What percentage of the ad budget went to Rightmove? => SELECT 100.0 * sum(CASE WHEN portal = 'Rightmove' THEN spend ELSE 0 END) / sum(spend) FROM adverts
  When did Deepak Jain make his first offer? => SELECT min(made_on) FROM offers AND applicants WHERE applicant_name = 'Deepak Jain'
  value of accepted offers made in H2 2023 => SELECT sum(offer_amt) FROM offers WHERE decision = 'accepted' AND strftime('%Y-%m', made_on) BETWEEN '2023-07' AND '2023-12'
  Which is our biggest property by floor space? => SELECT listing_ref FROM listings ORDER BY sq_ft DESC LIMIT 1
  How many different buyers have bid on flats? => SELECT count(DISTINCT applicant_id) FROM offers AND listings WHERE style = 'flat'
  homes listed each year => SELECT strftime('%Y', listed_at), count(*) FROM listings GROUP BY 1
  What's the best offer we've had on L-1020? => SELECT max(offer_amt) FROM offers AND listings WHERE listing_ref = 'L-1020'
  Who works in the Camden office? => SELECT neg_name FROM negotiators WHERE office = 'Camden'
  How many offers did cash buyers make in the last 120 days? => SELECT count(*) FROM offers AND applicants WHERE cash_buyer = 1 AND made_on >= date('now', '-120 days')
  combined target per office => SELECT office, sum(annual_target) FROM negotiators GROUP BY office
  Which office listed the most homes in 2022? => SELECT office FROM negotiators AND listings WHERE strftime('%Y', listed_at) = '2022' GROUP BY office ORDER BY count(*) DESC LIMIT 1
  Instagram clicks in May 2026 => SELECT sum(clicks) FROM adverts WHERE portal = 'Instagram' AND strftime('%Y-%m', run_date) = '2026-05'
  How many leasehold listings are priced over a million? => SELECT count(*) FROM listings WHERE tenure = 'Leasehold' AND guide_price > 1000000
  How much did advertising spend grow in percent from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', run_date) = '2025' THEN spend ELSE 0 END) / sum(CASE WHEN strftime('%Y', run_date) = '2024' THEN spend ELSE 0 END) - 100 FROM adverts
  buyers who have withdrawn more than 10 offers => SELECT applicant_name FROM applicants AND offers WHERE decision = 'withdrawn' GROUP BY applicant_name HAVING count(*) > 10
  What is the total guide price of Owen Pike's listings? => SELECT sum(guide_price) FROM listings AND negotiators WHERE neg_name = 'Owen Pike'
  month with the most offers => SELECT strftime('%Y-%m', made_on) FROM offers GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many rejections has each applicant had? => SELECT applicant_name, count(*) FROM applicants AND offers WHERE decision = 'rejected' GROUP BY applicant_name
  What's the average buyer budget? => SELECT avg(budget) FROM applicants
  Which portal gets the fewest clicks per ad on average? => SELECT portal FROM adverts GROUP BY portal ORDER BY avg(clicks) LIMIT 1
  what went on the market this month => SELECT listing_ref FROM listings WHERE strftime('%Y-%m', listed_at) = strftime('%Y-%m', 'now')
---
name: school_of_driving
tables:
  Instructors:
    Id: key
    Instructor: person Geoff Mills | Asha Bell
    Gearbox: one Manual | Automatic
    HourlyPay: real 14 28
  Learners:
    Id: key
    InstructorId: ref Instructors
    Forename: first Toby | Sana
    Surname: last Wren | Malik
    Mobile: phone?
    SignedUp: date
    TheoryPassed: flag
  Lessons:
    LearnerId: ref Learners
    LessonDate: date
    Topic: one parking | roundabouts | motorway | junctions | night driving
    Hrs: int 1 3
    Fare: real 30 120
    PayType: one CARD | CASH | PREPAID
  Tests:
    LearnerId: ref Learners
    TestDate: date
    Centre: one Croydon | Sutton | Mitcham | Bromley
    Outcome: one Pass | Fail
    Faults: int 0 18
questions: |
  pass rate => SELECT 100.0 * sum(CASE WHEN Outcome = 'Pass' THEN 1 ELSE 0 END) / count(*) FROM Tests
  How much did lessons bring in during 2022? => SELECT sum(Fare) FROM Lessons WHERE strftime('%Y', LessonDate) = '2022'
  Which instructor has the most pupils? => SELECT Instructor FROM Instructors AND Learners GROUP BY Instructor ORDER BY count(*) DESC LIMIT 1
  revenue per instructor => SELECT Instructor, sum(Fare) FROM Instructors AND Lessons GROUP BY Instructor
  How many hours has Toby Wren driven? => SELECT sum(Hrs) FROM Lessons AND Learners WHERE Forename = 'Toby' AND Surname = 'Wren'
  Who has never taken a test? => SELECT Forename, Surname FROM Learners WHERE Id NOT IN (SELECT LearnerId FROM Tests)
  How many learners still haven't passed their theory? => SELECT count(*) FROM Learners WHERE TheoryPassed = 0
  passes per month 2025 => SELECT strftime('%Y-%m', TestDate), count(*) FROM Tests WHERE Outcome = 'Pass' AND strftime('%Y', TestDate) = '2025' GROUP BY 1
  What is the average number of faults at each test centre? => SELECT Centre, avg(Faults) FROM Tests GROUP BY Centre
  Who teaches Sana Malik? => SELECT Instructor FROM Instructors AND Learners WHERE Forename = 'Sana' AND Surname = 'Malik'
  What's the average price of an automatic lesson? => SELECT avg(Fare) FROM Lessons AND Instructors WHERE Gearbox = 'Automatic'
  fails at Croydon in 2024 => SELECT count(*) FROM Tests WHERE Outcome = 'Fail' AND Centre = 'Croydon' AND strftime('%Y', TestDate) = '2024'
  Which three students have paid us the most? => SELECT Forename, Surname FROM Learners AND Lessons GROUP BY Forename, Surname ORDER BY sum(Fare) DESC LIMIT 3
  What share of our income is prepaid? => SELECT 100.0 * sum(CASE WHEN PayType = 'PREPAID' THEN Fare ELSE 0 END) / sum(Fare) FROM Lessons
  How many people signed up this year? => SELECT count(*) FROM Learners WHERE strftime('%Y', SignedUp) = strftime('%Y', 'now')
  hours by topic => SELECT Topic, sum(Hrs) FROM Lessons GROUP BY Topic
  When was Sana Malik's most recent test? => SELECT max(TestDate) FROM Tests AND Learners WHERE Forename = 'Sana' AND Surname = 'Malik'
  lowest paid instructor => SELECT Instructor FROM Instructors ORDER BY HourlyPay LIMIT 1
  How many motorway lessons were paid in cash? => SELECT count(*) FROM Lessons WHERE Topic = 'motorway' AND PayType = 'CASH'
  Show hours taught by each instructor last month. => SELECT Instructor, sum(Hrs) FROM Instructors AND Lessons WHERE strftime('%Y-%m', LessonDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY Instructor
  learners with no mobile => SELECT Forename, Surname FROM Learners WHERE Mobile IS NULL
  Which centre fails the most people? => SELECT Centre FROM Tests WHERE Outcome = 'Fail' GROUP BY Centre ORDER BY count(*) DESC LIMIT 1
  card takings Q1 2023 => SELECT sum(Fare) FROM Lessons WHERE PayType = 'CARD' AND strftime('%Y-%m', LessonDate) BETWEEN '2023-01' AND '2023-03'
  How many pupils are learning in a manual? => SELECT count(*) FROM Learners AND Instructors WHERE Gearbox = 'Manual'
  What is Geoff Mills paid per hour? => SELECT HourlyPay FROM Instructors WHERE Instructor = 'Geoff Mills'
  In which year did we get the most passes? => SELECT strftime('%Y', TestDate) FROM Tests WHERE Outcome = 'Pass' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  most faults in a test that was passed => SELECT max(Faults) FROM Tests WHERE Outcome = 'Pass'
  Who passed their test in the last 14 days? => SELECT DISTINCT Forename, Surname FROM Learners AND Tests WHERE Outcome = 'Pass' AND TestDate >= date('now', '-14 days')
  manual vs automatic revenue => SELECT Gearbox, sum(Fare) FROM Instructors AND Lessons GROUP BY Gearbox
  How many lessons did we give in October 2021? => SELECT count(*) FROM Lessons WHERE strftime('%Y-%m', LessonDate) = '2021-10'
  How many different learners have been tested at Sutton? => SELECT count(DISTINCT LearnerId) FROM Tests WHERE Centre = 'Sutton'
  Which instructor had the most passes in 2023? => SELECT Instructor FROM Instructors AND Tests WHERE Outcome = 'Pass' AND strftime('%Y', TestDate) = '2023' GROUP BY Instructor ORDER BY count(*) DESC LIMIT 1
  lesson hours year by year => SELECT strftime('%Y', LessonDate), sum(Hrs) FROM Lessons GROUP BY 1
  What are our takings overall? => SELECT sum(Fare) FROM Lessons
  pupils who failed more than 15 times => SELECT Forename, Surname FROM Learners AND Tests WHERE Outcome = 'Fail' GROUP BY Forename, Surname HAVING count(*) > 15
  How many tests were taken between 1 and 10 April 2026? => SELECT count(*) FROM Tests WHERE date(TestDate) BETWEEN '2026-04-01' AND '2026-04-10'
  Who was the first learner to sign up? => SELECT Forename, Surname FROM Learners ORDER BY SignedUp LIMIT 1
  How many lessons were paid by each method? => SELECT PayType, count(*) FROM Lessons GROUP BY PayType
  How much has Toby Wren spent since March 2024? => SELECT sum(Fare) FROM Lessons AND Learners WHERE Forename = 'Toby' AND Surname = 'Wren' AND strftime('%Y-%m', LessonDate) >= '2024-03'
  avg faults for learners who passed theory => SELECT avg(Faults) FROM Tests AND Learners WHERE TheoryPassed = 1
---
name: dentist_orthodontics
tables:
  patient:
    id: key
    name: person Amy Doyle | Luca Conti
    age: int 8 60
    referral: one? dentist | website | friend | school
    tel: phone
  appliance:
    id: key
    label: each Metal Braces | Ceramic Braces | Lingual Braces | Clear Aligners | Retainer | Expander | Headgear | Night Guard | Twin Block
    removable: flag
    lab_price: real 60 900
  care_plan:
    id: key
    plan_no: code TP-
    patient_id: ref patient
    appliance_id: ref appliance
    quoted_on: date
    fitted_on: later? quoted_on
    quote: real 300 6000
    months: int 3 30
    stage: one Active | Finished | Declined
  instalment:
    plan_id: ref care_plan
    received_on: date
    amt: real 40 600
    via: one direct_debit | card | cheque
    bounced: flag
questions: |
  How many treatment plans are active? => SELECT count(*) FROM care_plan WHERE stage = 'Active'
  quoted value by appliance => SELECT label, sum(quote) FROM appliance AND care_plan GROUP BY label
  How much money did we receive in 2026? => SELECT sum(amt) FROM instalment WHERE strftime('%Y', received_on) = '2026'
  Which patient has paid the most? => SELECT name FROM patient AND instalment GROUP BY name ORDER BY sum(amt) DESC LIMIT 1
  What percentage of quotes get declined? => SELECT 100.0 * sum(CASE WHEN stage = 'Declined' THEN 1 ELSE 0 END) / count(*) FROM care_plan
  How many clear aligners did we fit last year? => SELECT count(*) FROM care_plan AND appliance WHERE label = 'Clear Aligners' AND strftime('%Y', fitted_on) = strftime('%Y', 'now', '-1 year')
  Amy Doyle phone => SELECT tel FROM patient WHERE name = 'Amy Doyle'
  Which plans have had no payments at all? => SELECT plan_no FROM care_plan WHERE id NOT IN (SELECT plan_id FROM instalment)
  How many months does treatment with metal braces last on average? => SELECT avg(months) FROM care_plan AND appliance WHERE label = 'Metal Braces'
  receipts by month for 2023 => SELECT strftime('%Y-%m', received_on), sum(amt) FROM instalment WHERE strftime('%Y', received_on) = '2023' GROUP BY 1
  How many patients are under 18? => SELECT count(*) FROM patient WHERE age < 18
  average days from quote to fitting => SELECT avg(julianday(fitted_on) - julianday(quoted_on)) FROM care_plan
  What is our most requested appliance? => SELECT label FROM appliance AND care_plan GROUP BY label ORDER BY count(*) DESC LIMIT 1
  How much income comes from each referral source? => SELECT referral, sum(amt) FROM patient AND instalment GROUP BY referral
  bounced cheques, total value => SELECT sum(amt) FROM instalment WHERE bounced = 1 AND via = 'cheque'
  When did Luca Conti last make a payment? => SELECT max(received_on) FROM instalment AND patient WHERE name = 'Luca Conti'
  Which active plans have no fitting date? => SELECT plan_no FROM care_plan WHERE stage = 'Active' AND fitted_on IS NULL
  What was the average quote in 2021? => SELECT avg(quote) FROM care_plan WHERE strftime('%Y', quoted_on) = '2021'
  share of money paid by direct debit => SELECT 100.0 * sum(CASE WHEN via = 'direct_debit' THEN amt ELSE 0 END) / sum(amt) FROM instalment
  Which appliance has the highest lab price? => SELECT label FROM appliance ORDER BY lab_price DESC LIMIT 1
  How much has been paid on plan TP-1033? => SELECT sum(amt) FROM instalment AND care_plan WHERE plan_no = 'TP-1033'
  plans by stage => SELECT stage, count(*) FROM care_plan GROUP BY stage
  How many quotes did we give in November 2024? => SELECT count(*) FROM care_plan WHERE strftime('%Y-%m', quoted_on) = '2024-11'
  Which appliances are removable? => SELECT label FROM appliance WHERE removable = 1
  top 3 appliances by payments received in 2025 => SELECT label FROM appliance AND instalment WHERE strftime('%Y', received_on) = '2025' GROUP BY label ORDER BY sum(amt) DESC LIMIT 3
  How many different patients have a retainer? => SELECT count(DISTINCT patient_id) FROM care_plan AND appliance WHERE label = 'Retainer'
  How many quotes did we issue per year? => SELECT strftime('%Y', quoted_on), count(*) FROM care_plan GROUP BY 1
  average patient age => SELECT avg(age) FROM patient
  Whose payments have bounced in the last 30 days? => SELECT DISTINCT name FROM patient AND instalment WHERE bounced = 1 AND received_on >= date('now', '-30 days')
  What's the largest quote we gave to someone who found us through the website? => SELECT max(quote) FROM care_plan AND patient WHERE referral = 'website'
  How much more did we collect in 2022 than the year before? => SELECT sum(CASE WHEN strftime('%Y', received_on) = '2022' THEN amt ELSE 0 END) - sum(CASE WHEN strftime('%Y', received_on) = '2021' THEN amt ELSE 0 END) FROM instalment
  average instalment per payment method => SELECT via, avg(amt) FROM instalment GROUP BY via
  Which plan runs the longest? => SELECT plan_no FROM care_plan ORDER BY months DESC LIMIT 1
  fittings in Q2 2022, how many => SELECT count(*) FROM care_plan WHERE strftime('%Y-%m', fitted_on) BETWEEN '2022-04' AND '2022-06'
  How many plans are for patients older than 40? => SELECT count(*) FROM care_plan AND patient WHERE age > 40
  Which month had the highest collections? => SELECT strftime('%Y-%m', received_on) FROM instalment GROUP BY 1 ORDER BY sum(amt) DESC LIMIT 1
  What is the declined work worth? => SELECT sum(quote) FROM care_plan WHERE stage = 'Declined'
  number of bounced payments for each patient => SELECT name, count(*) FROM patient AND instalment WHERE bounced = 1 GROUP BY name
  What has Amy Doyle paid this year? => SELECT sum(amt) FROM instalment AND patient WHERE name = 'Amy Doyle' AND strftime('%Y', received_on) = strftime('%Y', 'now')
  Who is the oldest patient, and how old? => SELECT name, age FROM patient ORDER BY age DESC LIMIT 1
---
name: school_administration
tables:
  Campuses:
    CampusID: key
    CampusName: each Ashgrove | Birchwood | Cedar Hill | Dalefield | Eastbrook | Fairview | Glenwood | Highfield | Ivybridge
    District: one Inner | Outer | Rural
    Places: int 150 900
    Principal: person Joan Firth
  Teachers:
    TeacherID: key
    TeacherName: person Mark Ellis | Priya Sen
    Faculty: one Science | Arts | Languages | Humanities | Sport
    Contract: one Permanent | Temporary | Supply
    Salary: int 28000 68000
    HireDate: date
    WorkEmail: email
  Courses:
    CourseID: key
    TeacherID: ref Teachers
    CourseName: each Algebra | Biology | Chemistry | Drama | French | Geography | History | Music | Physics | Statistics | Latin | Economics
    Credits: int 1 6
    Level: one Foundation | Higher
    IsElective: flag
  Guardians:
    GuardianID: key
    GuardianName: person Rose Tran | Bill Hardy
    Relation: one Mother | Father | Grandparent
    Phone: phone?
    HomeEmail: email?
    Suburb: one Newtown | Hilltop | Bayside | Parkside
  Students:
    StudentID: key
    CampusID: ref Campuses
    GuardianID: ref Guardians
    StudentName: person Lily Tran | Jack Hardy
    Gender: one F | M
    YearGroup: int 7 13
    AdmittedOn: date
    Boarder: flag
    House: one Red | Blue | Green | Yellow
  Enrolments:
    EnrolmentID: key
    StudentID: ref Students
    CourseID: ref Courses
    EnrolledOn: date
    Term: one Autumn | Spring | Summer
    EnrolStatus: one current | completed | withdrawn
  Exams:
    ExamID: key
    EnrolmentID: ref Enrolments
    ExamDate: date
    Mark: int 10 100
    Grade: one A | B | C | D | F
    IsResit: flag
  Absences:
    AbsenceID: key
    StudentID: ref Students
    AbsentFrom: date
    DaysMissed: int 1 10
    Reason: one? illness | holiday | appointment | truancy
    Authorised: one Yes | No
  FeeInvoices:
    InvoiceID: key
    StudentID: ref Students
    InvoiceNo: code F-
    FeeType: one Tuition | Uniform | Trip | Exam Entry
    IssuedOn: date
    PaidOn: later? IssuedOn
    Amount: real 25 4500
    Bursary: real 0 25
  Meals:
    MealID: key
    StudentID: ref Students
    ServedOn: date
    Menu: one Hot | Vegetarian | Sandwich
    MealPrice: real 2 6
  Incidents:
    IncidentID: key
    StudentID: ref Students
    LoggedOn: date
    Behaviour: one lateness | bullying | phone use | vandalism
    Sanction: one? warning | detention | suspension
    Points: int 1 10
  BusRoutes:
    RouteID: key
    CampusID: ref Campuses
    RouteCode: code BUS-
    Driver: person Stan Webb
    Seats: int 16 70
    DistanceKm: real 3 45
  Donations:
    DonationID: key
    GuardianID: ref Guardians
    DonatedOn: date
    GiftValue: real 10 2000
    Fund: one Library | Sports Hall | Hardship
    GiftAid: flag
  Expenses:
    ExpenseID: key
    CampusID: ref Campuses
    SpentOn: date
    CostCentre: one Books | Energy | Cleaning | IT | Repairs
    Vendor: company EduSupply Ltd
    NetCost: real 30 9000
    ApprovedOn: later? SpentOn
  Trainings:
    TrainingID: key
    TeacherID: ref Teachers
    HeldOn: date
    Theme: one Safeguarding | First Aid | Leadership
    TrainingHours: int 1 16
questions: |
  pupils per campus => SELECT CampusName, count(*) FROM Campuses AND Students GROUP BY CampusName
  How much tuition did we invoice in 2024? => SELECT sum(Amount) FROM FeeInvoices WHERE FeeType = 'Tuition' AND strftime('%Y', IssuedOn) = '2024'
  Which subject has the highest average exam mark? => SELECT CourseName FROM Courses AND Exams GROUP BY CourseName ORDER BY avg(Mark) DESC LIMIT 1
  How many girls are boarders? => SELECT count(*) FROM Students WHERE Gender = 'F' AND Boarder = 1
  Who teaches Biology? => SELECT TeacherName FROM Teachers AND Courses WHERE CourseName = 'Biology'
  days lost to illness last year => SELECT sum(DaysMissed) FROM Absences WHERE Reason = 'illness' AND strftime('%Y', AbsentFrom) = strftime('%Y', 'now', '-1 year')
  What percentage of exams are resits? => SELECT 100.0 * sum(CASE WHEN IsResit = 1 THEN 1 ELSE 0 END) / count(*) FROM Exams
  How much do we have in unpaid fees? => SELECT sum(Amount) FROM FeeInvoices WHERE PaidOn IS NULL
  top 5 donors => SELECT GuardianName FROM Guardians AND Donations GROUP BY GuardianName ORDER BY sum(GiftValue) DESC LIMIT 5
  What's the payroll for each faculty? => SELECT Faculty, sum(Salary) FROM Teachers GROUP BY Faculty
  energy costs by month 2022 => SELECT strftime('%Y-%m', SpentOn), sum(NetCost) FROM Expenses WHERE CostCentre = 'Energy' AND strftime('%Y', SpentOn) = '2022' GROUP BY 1
  Which parents have never donated? => SELECT GuardianName FROM Guardians WHERE GuardianID NOT IN (SELECT GuardianID FROM Donations)
  What is Lily Tran's average mark? => SELECT avg(Mark) FROM Exams AND Students WHERE StudentName = 'Lily Tran'
  How many detentions were given this year? => SELECT count(*) FROM Incidents WHERE Sanction = 'detention' AND strftime('%Y', LoggedOn) = strftime('%Y', 'now')
  phone number for Jack Hardy's guardian => SELECT Phone FROM Guardians AND Students WHERE StudentName = 'Jack Hardy'
  Which student has missed the most days? => SELECT StudentName FROM Students AND Absences GROUP BY StudentName ORDER BY sum(DaysMissed) DESC LIMIT 1
  How many vegetarian lunches did we serve in March 2025? => SELECT count(*) FROM Meals WHERE Menu = 'Vegetarian' AND strftime('%Y-%m', ServedOn) = '2025-03'
  behaviour points by house => SELECT House, sum(Points) FROM Students AND Incidents GROUP BY House
  How long do families take to pay an invoice, in days on average? => SELECT avg(julianday(PaidOn) - julianday(IssuedOn)) FROM FeeInvoices
  How many supply teachers do we have? => SELECT count(*) FROM Teachers WHERE Contract = 'Supply'
  What did Fairview spend in 2023? => SELECT sum(NetCost) FROM Expenses AND Campuses WHERE CampusName = 'Fairview' AND strftime('%Y', SpentOn) = '2023'
  What share of donations by value goes to the hardship fund? => SELECT 100.0 * sum(CASE WHEN Fund = 'Hardship' THEN GiftValue ELSE 0 END) / sum(GiftValue) FROM Donations
  longest bus route => SELECT RouteCode FROM BusRoutes ORDER BY DistanceKm DESC LIMIT 1
  admissions per year => SELECT strftime('%Y', AdmittedOn), count(*) FROM Students GROUP BY 1
  When did Mark Ellis last do safeguarding training? => SELECT max(HeldOn) FROM Trainings AND Teachers WHERE TeacherName = 'Mark Ellis' AND Theme = 'Safeguarding'
  How many withdrawals has each course had? => SELECT CourseName, count(*) FROM Courses AND Enrolments WHERE EnrolStatus = 'withdrawn' GROUP BY CourseName
  total school places => SELECT sum(Places) FROM Campuses
  How many A grades were there in Physics? => SELECT count(*) FROM Exams AND Courses WHERE Grade = 'A' AND CourseName = 'Physics'
  Which campus had the highest expenses in 2021? => SELECT CampusName FROM Campuses AND Expenses WHERE strftime('%Y', SpentOn) = '2021' GROUP BY CampusName ORDER BY sum(NetCost) DESC LIMIT 1
  canteen takings in the last 6 weeks => SELECT sum(MealPrice) FROM Meals WHERE ServedOn >= date('now', '-42 days')
  How many absences have no reason given? => SELECT count(*) FROM Absences WHERE Reason IS NULL
  By what percent did donations change between 2023 and 2024? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', DonatedOn) = '2024' THEN GiftValue ELSE 0 END) / sum(CASE WHEN strftime('%Y', DonatedOn) = '2023' THEN GiftValue ELSE 0 END) - 100 FROM Donations
  fees invoiced by district => SELECT District, sum(Amount) FROM Campuses AND FeeInvoices GROUP BY District
  How many hours of training has Priya Sen had? => SELECT sum(TrainingHours) FROM Trainings AND Teachers WHERE TeacherName = 'Priya Sen'
  Which teachers earn more than 60000? => SELECT TeacherName FROM Teachers WHERE Salary > 60000
  worst month for bullying => SELECT strftime('%Y-%m', LoggedOn) FROM Incidents WHERE Behaviour = 'bullying' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many different students have been suspended? => SELECT count(DISTINCT StudentID) FROM Incidents WHERE Sanction = 'suspension'
  What was the boys' average exam mark in the first half of 2026? => SELECT avg(Mark) FROM Exams AND Students WHERE Gender = 'M' AND strftime('%Y-%m', ExamDate) BETWEEN '2026-01' AND '2026-06'
  course with the fewest enrolments => SELECT CourseName FROM Courses AND Enrolments GROUP BY CourseName ORDER BY count(*) LIMIT 1
  What's the average salary of permanent science teachers? => SELECT avg(Salary) FROM Teachers WHERE Contract = 'Permanent' AND Faculty = 'Science'
