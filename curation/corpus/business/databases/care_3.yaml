# Model-written. designs.py describes the format.
name: clinic_claims_export
tables:
  billing:
    Claim ID: code CL-
    Service Date: date
    Settled Date: later? Service Date
    Patient: person Rita Gomez | Paul Ng
    Gender: one Female | Male
    Age: int 2 92
    Department: one Cardiology | Dermatology | Pediatrics | Orthopedics | Radiology
    Payer: one Medicare | Humana | Kaiser | Self-pay
    Billed Amount: real 90 4000
    Copay: real 0 80
    Claim Status: one APPROVED | DENIED | PENDING
questions: |
  denial rate => SELECT 100.0 * sum(CASE WHEN `Claim Status` = 'DENIED' THEN 1 ELSE 0 END) / count(*) FROM billing
  How much did we bill Medicare in 2022? => SELECT sum(`Billed Amount`) FROM billing WHERE Payer = 'Medicare' AND strftime('%Y', `Service Date`) = '2022'
  How many claims are pending? => SELECT count(*) FROM billing WHERE `Claim Status` = 'PENDING'
  billings by department => SELECT Department, sum(`Billed Amount`) FROM billing GROUP BY Department
  Which insurer rejects the most claims? => SELECT Payer FROM billing WHERE `Claim Status` = 'DENIED' GROUP BY Payer ORDER BY count(*) DESC LIMIT 1
  What is the average age of women seen in cardiology? => SELECT avg(Age) FROM billing WHERE Gender = 'Female' AND Department = 'Cardiology'
  days to settle by payer, average => SELECT Payer, avg(julianday(`Settled Date`) - julianday(`Service Date`)) FROM billing GROUP BY Payer
  How many claims have no settlement date? => SELECT count(*) FROM billing WHERE `Settled Date` IS NULL
  copays collected year to date => SELECT sum(Copay) FROM billing WHERE strftime('%Y', `Service Date`) = strftime('%Y', 'now')
  Was claim CL-1310 approved? What's its status? => SELECT `Claim Status` FROM billing WHERE `Claim ID` = 'CL-1310'
  10 biggest claims => SELECT `Claim ID` FROM billing ORDER BY `Billed Amount` DESC LIMIT 10
  How many patients over 65 have we treated? => SELECT count(DISTINCT Patient) FROM billing WHERE Age > 65
  Show the number of claims month by month for 2021. => SELECT strftime('%Y-%m', `Service Date`), count(*) FROM billing WHERE strftime('%Y', `Service Date`) = '2021' GROUP BY 1
  What is the denied amount in total? => SELECT sum(`Billed Amount`) FROM billing WHERE `Claim Status` = 'DENIED'
  How many claims were settled in August 2025? => SELECT count(*) FROM billing WHERE strftime('%Y-%m', `Settled Date`) = '2025-08'
  claims per status => SELECT `Claim Status`, count(*) FROM billing GROUP BY `Claim Status`
  What fraction of billings, as a percentage, is self-pay? => SELECT 100.0 * sum(CASE WHEN Payer = 'Self-pay' THEN `Billed Amount` ELSE 0 END) / sum(`Billed Amount`) FROM billing
  Which department billed the most in 2023? => SELECT Department FROM billing WHERE strftime('%Y', `Service Date`) = '2023' GROUP BY Department ORDER BY sum(`Billed Amount`) DESC LIMIT 1
  Rita Gomez's denied claims => SELECT `Claim ID` FROM billing WHERE Patient = 'Rita Gomez' AND `Claim Status` = 'DENIED'
  How big is the average claim? => SELECT avg(`Billed Amount`) FROM billing
  When was Paul Ng first seen? => SELECT min(`Service Date`) FROM billing WHERE Patient = 'Paul Ng'
  average copay for men and for women => SELECT Gender, avg(Copay) FROM billing GROUP BY Gender
  How many radiology claims did we have last month? => SELECT count(*) FROM billing WHERE Department = 'Radiology' AND strftime('%Y-%m', `Service Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which patient has the most claims, and how many? => SELECT Patient, count(*) FROM billing GROUP BY Patient ORDER BY count(*) DESC LIMIT 1
  billed total by year => SELECT strftime('%Y', `Service Date`), sum(`Billed Amount`) FROM billing GROUP BY 1
  How many claims are between 1000 and 2000? => SELECT count(*) FROM billing WHERE `Billed Amount` BETWEEN 1000 AND 2000
  What was our billing growth in 2024 over 2023 as a percentage? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Service Date`) = '2024' THEN `Billed Amount` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Service Date`) = '2023' THEN `Billed Amount` ELSE 0 END) - 100 FROM billing
  unsettled Humana claims => SELECT `Claim ID` FROM billing WHERE `Settled Date` IS NULL AND Payer = 'Humana'
  How old is the youngest dermatology patient? => SELECT min(Age) FROM billing WHERE Department = 'Dermatology'
  Kaiser approvals in Q3 2024, how many? => SELECT count(*) FROM billing WHERE Payer = 'Kaiser' AND `Claim Status` = 'APPROVED' AND strftime('%Y-%m', `Service Date`) BETWEEN '2024-07' AND '2024-09'
  How many distinct patients does each department have? => SELECT Department, count(DISTINCT Patient) FROM billing GROUP BY Department
  Which year had the most denials? => SELECT strftime('%Y', `Service Date`) FROM billing WHERE `Claim Status` = 'DENIED' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  sum of all copays => SELECT sum(Copay) FROM billing
  What did we bill from 10 February 2026 to 20 March 2026? => SELECT sum(`Billed Amount`) FROM billing WHERE date(`Service Date`) BETWEEN '2026-02-10' AND '2026-03-20'
  Which specialty has the lowest average claim? => SELECT Department FROM billing GROUP BY Department ORDER BY avg(`Billed Amount`) LIMIT 1
  How many claims are not approved? => SELECT count(*) FROM billing WHERE `Claim Status` != 'APPROVED'
  patients billed more than 30000 in total => SELECT Patient FROM billing GROUP BY Patient HAVING sum(`Billed Amount`) > 30000
  What's the pending amount with each payer? => SELECT Payer, sum(`Billed Amount`) FROM billing WHERE `Claim Status` = 'PENDING' GROUP BY Payer
  How many people did we see in the last 12 months? => SELECT count(DISTINCT Patient) FROM billing WHERE `Service Date` >= date('now', '-12 months')
  largest orthopedics bill of 2025, amount only => SELECT max(`Billed Amount`) FROM billing WHERE Department = 'Orthopedics' AND strftime('%Y', `Service Date`) = '2025'
---
name: course_signups_sheet
tables:
  signups:
    Learner Name: person Dana Fox | Ravi Shah
    Email: email?
    Course Title: one Excel Basics | First Aid | Spanish | Bookkeeping | Photography | Python | Pottery | Welding | Public Speaking | Yoga
    Campus: one Downtown | Lakeside | Online
    Enrolled On: date
    Tuition: real 90 1500
    Scholarship: real 0 90
    Final Score: int? 20 100
    Result: one Passed | Failed | Dropped
    Heard Via: one Google | Friend | Facebook | Flyer
questions: |
  enrolments by course => SELECT `Course Title`, count(*) FROM signups GROUP BY `Course Title`
  What is our pass rate? => SELECT 100.0 * sum(CASE WHEN Result = 'Passed' THEN 1 ELSE 0 END) / count(*) FROM signups
  How much tuition did we bring in during 2021? => SELECT sum(Tuition) FROM signups WHERE strftime('%Y', `Enrolled On`) = '2021'
  Which class has the most dropouts? => SELECT `Course Title` FROM signups WHERE Result = 'Dropped' GROUP BY `Course Title` ORDER BY count(*) DESC LIMIT 1
  average mark in Python => SELECT avg(`Final Score`) FROM signups WHERE `Course Title` = 'Python'
  How many sign-ups came through Facebook this year? => SELECT count(*) FROM signups WHERE `Heard Via` = 'Facebook' AND strftime('%Y', `Enrolled On`) = strftime('%Y', 'now')
  What courses has Dana Fox taken? => SELECT DISTINCT `Course Title` FROM signups WHERE `Learner Name` = 'Dana Fox'
  students with no email => SELECT DISTINCT `Learner Name` FROM signups WHERE Email IS NULL
  How much have we given away in scholarships? => SELECT sum(Scholarship) FROM signups
  revenue per campus => SELECT Campus, sum(Tuition) FROM signups GROUP BY Campus
  How many people enrolled each month in 2024? => SELECT strftime('%Y-%m', `Enrolled On`), count(*) FROM signups WHERE strftime('%Y', `Enrolled On`) = '2024' GROUP BY 1
  Who got the top score in welding? => SELECT `Learner Name` FROM signups WHERE `Course Title` = 'Welding' ORDER BY `Final Score` DESC LIMIT 1
  How many individual students have we had? => SELECT count(DISTINCT `Learner Name`) FROM signups
  first aid registrations in January 2026, count => SELECT count(*) FROM signups WHERE `Course Title` = 'First Aid' AND strftime('%Y-%m', `Enrolled On`) = '2026-01'
  What percent of tuition comes from the online campus? => SELECT 100.0 * sum(CASE WHEN Campus = 'Online' THEN Tuition ELSE 0 END) / sum(Tuition) FROM signups
  top 3 courses by income last year => SELECT `Course Title` FROM signups WHERE strftime('%Y', `Enrolled On`) = strftime('%Y', 'now', '-1 year') GROUP BY `Course Title` ORDER BY sum(Tuition) DESC LIMIT 3
  How many failed at Lakeside? => SELECT count(*) FROM signups WHERE Result = 'Failed' AND Campus = 'Lakeside'
  Where do most people hear about us? => SELECT `Heard Via` FROM signups GROUP BY `Heard Via` ORDER BY count(*) DESC LIMIT 1
  What's the average grade at each campus? => SELECT Campus, avg(`Final Score`) FROM signups GROUP BY Campus
  latest pottery enrolment date => SELECT max(`Enrolled On`) FROM signups WHERE `Course Title` = 'Pottery'
  How many final scores are missing? => SELECT count(*) FROM signups WHERE `Final Score` IS NULL
  How much has Ravi Shah paid in course fees? => SELECT sum(Tuition) FROM signups WHERE `Learner Name` = 'Ravi Shah'
  How many more sign-ups were there in 2025 than 2022? => SELECT sum(CASE WHEN strftime('%Y', `Enrolled On`) = '2025' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Enrolled On`) = '2022' THEN 1 ELSE 0 END) FROM signups
  who signed up in the last 5 days => SELECT DISTINCT `Learner Name` FROM signups WHERE `Enrolled On` >= date('now', '-5 days')
  scholarships by year => SELECT strftime('%Y', `Enrolled On`), sum(Scholarship) FROM signups GROUP BY 1
  What is the lowest score among those who passed? => SELECT min(`Final Score`) FROM signups WHERE Result = 'Passed'
  Spanish results breakdown => SELECT Result, count(*) FROM signups WHERE `Course Title` = 'Spanish' GROUP BY Result
  Which month brought the most enrolments? => SELECT strftime('%Y-%m', `Enrolled On`) FROM signups GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many scored 90 or above? => SELECT count(*) FROM signups WHERE `Final Score` >= 90
  Downtown tuition for September to December 2023 => SELECT sum(Tuition) FROM signups WHERE Campus = 'Downtown' AND strftime('%Y-%m', `Enrolled On`) BETWEEN '2023-09' AND '2023-12'
  Which course has the worst average score? => SELECT `Course Title` FROM signups GROUP BY `Course Title` ORDER BY avg(`Final Score`) LIMIT 1
  Which courses have had more than 95 sign-ups? => SELECT `Course Title` FROM signups GROUP BY `Course Title` HAVING count(*) > 95
  mean tuition fee => SELECT avg(Tuition) FROM signups
  What did yoga and pottery make together? => SELECT sum(Tuition) FROM signups WHERE `Course Title` IN ('Yoga', 'Pottery')
  How many dropped out among those enrolled in 2022? => SELECT count(*) FROM signups WHERE Result = 'Dropped' AND strftime('%Y', `Enrolled On`) = '2022'
  income by marketing source => SELECT `Heard Via`, sum(Tuition) FROM signups GROUP BY `Heard Via`
  How many different courses run online? => SELECT count(DISTINCT `Course Title`) FROM signups WHERE Campus = 'Online'
  What has bookkeeping earned since October 2024? => SELECT sum(Tuition) FROM signups WHERE `Course Title` = 'Bookkeeping' AND strftime('%Y-%m', `Enrolled On`) >= '2024-10'
  least popular campus in 2023 => SELECT Campus FROM signups WHERE strftime('%Y', `Enrolled On`) = '2023' GROUP BY Campus ORDER BY count(*) LIMIT 1
  I need the five students who received the most scholarship money. => SELECT `Learner Name` FROM signups GROUP BY `Learner Name` ORDER BY sum(Scholarship) DESC LIMIT 5
---
name: pharmacy_dispensing
tables:
  patients:
    id: key
    first_name: first Olga | Ken
    last_name: last Marin | Sato
    birth_date: birth
    phone: phone?
    exempt: flag
  prescribers:
    id: key
    doctor: person Helen Cross | Arun Nair
    surgery: one Abbey Medical | Park Practice | Riverside Health
  medicines:
    id: key
    name: each Atorvastatin | Ramipril | Amlodipine | Codeine | Naproxen | Prednisolone | Doxycycline | Gabapentin | Citalopram | Lansoprazole | Tramadol
    drug_class: one cardiac | painkiller | antibiotic | steroid
    on_hand: int 0 300
    min_stock: int 40 140
  prescriptions:
    id: key
    rx_no: code RX-
    patient_id: ref patients
    prescriber_id: ref prescribers
    written_on: date
    dispensed_on: later? written_on
    channel: one electronic | paper | phone
  rx_lines:
    prescription_id: ref prescriptions
    medicine_id: ref medicines
    packs: int 1 6
    pack_price: real 2 60
questions: |
  What's our total revenue? => SELECT sum(packs * pack_price) FROM rx_lines
  top 5 medicines by packs sold => SELECT name FROM medicines AND rx_lines GROUP BY name ORDER BY sum(packs) DESC LIMIT 5
  How many prescriptions were dispensed in 2024? => SELECT count(*) FROM prescriptions WHERE strftime('%Y', dispensed_on) = '2024'
  What is running below minimum stock? => SELECT name FROM medicines WHERE on_hand < min_stock
  scripts per surgery => SELECT surgery, count(*) FROM prescribers AND prescriptions GROUP BY surgery
  Which doctor writes the most prescriptions? => SELECT doctor FROM prescribers AND prescriptions GROUP BY doctor ORDER BY count(*) DESC LIMIT 1
  How many packs of codeine did we dispense last year? => SELECT sum(packs) FROM rx_lines AND medicines AND prescriptions WHERE name = 'Codeine' AND strftime('%Y', dispensed_on) = strftime('%Y', 'now', '-1 year')
  prescriptions not yet dispensed => SELECT rx_no FROM prescriptions WHERE dispensed_on IS NULL
  What percentage of prescriptions are electronic? => SELECT 100.0 * sum(CASE WHEN channel = 'electronic' THEN 1 ELSE 0 END) / count(*) FROM prescriptions
  What is Olga Marin's date of birth? => SELECT birth_date FROM patients WHERE first_name = 'Olga' AND last_name = 'Marin'
  sales by drug class => SELECT drug_class, sum(packs * pack_price) FROM medicines AND rx_lines GROUP BY drug_class
  What's the average wait in days from writing to dispensing? => SELECT avg(julianday(dispensed_on) - julianday(written_on)) FROM prescriptions
  How many patients are exempt? => SELECT count(*) FROM patients WHERE exempt = 1
  value dispensed in June 2025 => SELECT sum(packs * pack_price) FROM rx_lines AND prescriptions WHERE strftime('%Y-%m', dispensed_on) = '2025-06'
  Which medicines have never been prescribed? => SELECT name FROM medicines WHERE id NOT IN (SELECT medicine_id FROM rx_lines)
  How many prescriptions did Helen Cross write in 2023? => SELECT count(*) FROM prescriptions AND prescribers WHERE doctor = 'Helen Cross' AND strftime('%Y', written_on) = '2023'
  Which patient has spent the most? => SELECT first_name, last_name FROM patients AND rx_lines GROUP BY first_name, last_name ORDER BY sum(packs * pack_price) DESC LIMIT 1
  prescriptions written per year => SELECT strftime('%Y', written_on), count(*) FROM prescriptions GROUP BY 1
  What medication has Ken Sato been given? => SELECT DISTINCT name FROM medicines AND patients WHERE first_name = 'Ken' AND last_name = 'Sato'
  average pack price of Ramipril => SELECT avg(pack_price) FROM rx_lines AND medicines WHERE name = 'Ramipril'
  What share of packs are painkillers? => SELECT 100.0 * sum(CASE WHEN drug_class = 'painkiller' THEN packs ELSE 0 END) / sum(packs) FROM medicines AND rx_lines
  How many paper scripts were written in the last 45 days? => SELECT count(*) FROM prescriptions WHERE channel = 'paper' AND written_on >= date('now', '-45 days')
  How much business does Park Practice send us, in money? => SELECT sum(packs * pack_price) FROM rx_lines AND prescribers WHERE surgery = 'Park Practice'
  drug with the least on hand => SELECT name FROM medicines ORDER BY on_hand LIMIT 1
  Show monthly revenue by dispensing date for 2022. => SELECT strftime('%Y-%m', dispensed_on), sum(packs * pack_price) FROM prescriptions AND rx_lines WHERE strftime('%Y', dispensed_on) = '2022' GROUP BY 1
  How many different patients has Arun Nair prescribed for? => SELECT count(DISTINCT patient_id) FROM prescriptions AND prescribers WHERE doctor = 'Arun Nair'
  When did we last dispense tramadol? => SELECT max(dispensed_on) FROM prescriptions AND medicines WHERE name = 'Tramadol'
  doctors at each practice, count => SELECT surgery, count(*) FROM prescribers GROUP BY surgery
  Which surgery wrote the fewest prescriptions in 2021? => SELECT surgery FROM prescribers AND prescriptions WHERE strftime('%Y', written_on) = '2021' GROUP BY surgery ORDER BY count(*) LIMIT 1
  How much Naproxen is left? => SELECT on_hand FROM medicines WHERE name = 'Naproxen'
  packs dispensed in H1 2026 => SELECT sum(packs) FROM rx_lines AND prescriptions WHERE strftime('%Y-%m', dispensed_on) BETWEEN '2026-01' AND '2026-06'
  How many prescriptions belong to exempt patients? => SELECT count(*) FROM prescriptions AND patients WHERE exempt = 1
  In which month were the most prescriptions written? => SELECT strftime('%Y-%m', written_on) FROM prescriptions GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  highest price we charged for a pack => SELECT max(pack_price) FROM rx_lines
  Who has had more than 15 prescriptions? => SELECT first_name, last_name FROM patients AND prescriptions GROUP BY first_name, last_name HAVING count(*) > 15
  How many packs went out for each medicine? => SELECT name, sum(packs) FROM medicines AND rx_lines GROUP BY name
  Which prescriptions were written on 1 June 2026? => SELECT rx_no FROM prescriptions WHERE date(written_on) = '2026-06-01'
  what does RX-1105 come to => SELECT sum(packs * pack_price) FROM rx_lines AND prescriptions WHERE rx_no = 'RX-1105'
  our youngest patient => SELECT first_name, last_name FROM patients ORDER BY birth_date DESC LIMIT 1
  Count the prescriptions written this year by channel. => SELECT channel, count(*) FROM prescriptions WHERE strftime('%Y', written_on) = strftime('%Y', 'now') GROUP BY channel
---
name: salon_spa_bookings
tables:
  client:
    clientId: key
    name: person Zoe Hart | Bella Ruiz
    mobile: phone?
    tier: one Bronze | Silver | Gold
    createdAt: date
  therapist:
    therapistId: key
    displayName: person Kim Lee | Sofia Berg
    employment: one full_time | part_time | freelance
    hiredOn: date
  treatment:
    treatmentId: key
    name: each Hot Stone | Gel Nails | Brow Tint | Lash Lift | Body Wrap | Spray Tan | Reflexology | Aromatherapy | Leg Wax | Deluxe Facial
    category: one Nails | Body | Face
    durationMins: int 15 120
  booking:
    bookingId: key
    clientId: ref client
    therapistId: ref therapist
    treatmentId: ref treatment
    startsAt: datetime
    status: one Completed | Cancelled | NoShow
    source: one app | phone | walk-in
    paid: real 20 160
    gratuity: real 0 25
    stars: int? 1 5
questions: |
  takings per treatment => SELECT name, sum(paid) FROM treatment AND booking GROUP BY name
  Who is our top therapist by revenue? => SELECT displayName FROM therapist AND booking GROUP BY displayName ORDER BY sum(paid) DESC LIMIT 1
  How many no-shows did we have in 2026? => SELECT count(*) FROM booking WHERE status = 'NoShow' AND strftime('%Y', startsAt) = '2026'
  How much have gold members spent? => SELECT sum(paid) FROM booking AND client WHERE tier = 'Gold'
  treatments nobody has booked => SELECT name FROM treatment WHERE treatmentId NOT IN (SELECT treatmentId FROM booking)
  What percentage of appointments come through the app? => SELECT 100.0 * sum(CASE WHEN source = 'app' THEN 1 ELSE 0 END) / count(*) FROM booking
  How long does a Lash Lift take? => SELECT durationMins FROM treatment WHERE name = 'Lash Lift'
  Kim Lee tips last month => SELECT sum(gratuity) FROM booking AND therapist WHERE displayName = 'Kim Lee' AND strftime('%Y-%m', startsAt) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which treatments has Zoe Hart booked? => SELECT DISTINCT treatment.name FROM treatment AND client WHERE client.name = 'Zoe Hart'
  What's our average review score? => SELECT avg(stars) FROM booking
  new clients by month in 2025 => SELECT strftime('%Y-%m', createdAt), count(*) FROM client WHERE strftime('%Y', createdAt) = '2025' GROUP BY 1
  How many freelancers work for us? => SELECT count(*) FROM therapist WHERE employment = 'freelance'
  Which 5 clients cancel the most? => SELECT name FROM client AND booking WHERE status = 'Cancelled' GROUP BY name ORDER BY count(*) DESC LIMIT 5
  What did we take on 13 June 2026? => SELECT sum(paid) FROM booking WHERE date(startsAt) = '2026-06-13'
  average stars per therapist => SELECT displayName, avg(stars) FROM therapist AND booking GROUP BY displayName
  How many completed bookings have no rating? => SELECT count(*) FROM booking WHERE status = 'Completed' AND stars IS NULL
  What was the revenue for each category in 2021? => SELECT category, sum(paid) FROM treatment AND booking WHERE strftime('%Y', startsAt) = '2021' GROUP BY category
  longest treatment => SELECT name FROM treatment ORDER BY durationMins DESC LIMIT 1
  How many spray tans were booked between May and August 2024? => SELECT count(*) FROM booking AND treatment WHERE name = 'Spray Tan' AND strftime('%Y-%m', startsAt) BETWEEN '2024-05' AND '2024-08'
  When did Bella Ruiz last have an appointment? => SELECT max(startsAt) FROM booking AND client WHERE name = 'Bella Ruiz'
  What share of takings do part-timers generate? => SELECT 100.0 * sum(CASE WHEN employment = 'part_time' THEN paid ELSE 0 END) / sum(paid) FROM therapist AND booking
  bookings by hour of day => SELECT strftime('%H', startsAt), count(*) FROM booking GROUP BY 1
  How many clients has Sofia Berg looked after? => SELECT count(DISTINCT clientId) FROM booking AND therapist WHERE displayName = 'Sofia Berg'
  Who did we hire most recently? => SELECT displayName FROM therapist ORDER BY hiredOn DESC LIMIT 1
  clients per loyalty tier => SELECT tier, count(*) FROM client GROUP BY tier
  What do people pay for reflexology on average? => SELECT avg(paid) FROM booking AND treatment WHERE name = 'Reflexology'
  By what percentage did bookings rise from 2022 to 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', startsAt) = '2023' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', startsAt) = '2022' THEN 1 ELSE 0 END) - 100 FROM booking
  most booked treatment of 2022 => SELECT name FROM treatment AND booking WHERE strftime('%Y', startsAt) = '2022' GROUP BY name ORDER BY count(*) DESC LIMIT 1
  Give me the names and mobiles of the silver clients. => SELECT name, mobile FROM client WHERE tier = 'Silver'
  How many phone bookings were cancelled? => SELECT count(*) FROM booking WHERE source = 'phone' AND status = 'Cancelled'
  sales this month => SELECT sum(paid) FROM booking WHERE strftime('%Y-%m', startsAt) = strftime('%Y-%m', 'now')
  How many minutes of treatments has Kim Lee completed? => SELECT sum(durationMins) FROM treatment AND therapist AND booking WHERE displayName = 'Kim Lee' AND status = 'Completed'
  Which year were tips highest? => SELECT strftime('%Y', startsAt) FROM booking GROUP BY 1 ORDER BY sum(gratuity) DESC LIMIT 1
  What's the biggest tip anyone has left? => SELECT max(gratuity) FROM booking
  no shows by booking source => SELECT source, count(*) FROM booking WHERE status = 'NoShow' GROUP BY source
  Which therapists joined after 2024? => SELECT displayName FROM therapist WHERE strftime('%Y', hiredOn) > '2024'
  Which treatment is rated lowest on average? => SELECT name FROM treatment AND booking GROUP BY name ORDER BY avg(stars) LIMIT 1
  How many appointments have bronze clients made? => SELECT count(*) FROM booking AND client WHERE tier = 'Bronze'
  How much did Zoe Hart spend in 2023? => SELECT sum(paid) FROM booking AND client WHERE name = 'Zoe Hart' AND strftime('%Y', startsAt) = '2023'
  average spend per visit for each tier => SELECT tier, avg(paid) FROM client AND booking GROUP BY tier
---
name: pest_control_rounds
tables:
  accounts:
    acct_no: key
    acct_name: company Golden Bakery | Station Hotel
    sector: one restaurant | warehouse | farm | office | school
    credit_limit: int 500 8000
  sites:
    site_id: key
    acct_no: ref accounts
    site_code: code S-
    county: one Kent | Essex | Surrey | Sussex
    area_sqm: int 50 5000
  techs:
    tech_id: key
    tech_name: person Bob Tully | Ines Faro
    van_reg: code? VAN-
    licence_expiry: date
  callouts:
    callout_id: key
    site_id: ref sites
    tech_id: ref techs
    logged_at: datetime
    attended_on: later? logged_at
    pest: one rats | mice | wasps | cockroaches | bedbugs | pigeons
    miles: int 2 90
    price: real 60 750
    chem_cost: real 3 80
    follow_up: one Y | N
questions: |
  callouts by pest => SELECT pest, count(*) FROM callouts GROUP BY pest
  How much did we earn from wasps in 2025? => SELECT sum(price) FROM callouts WHERE pest = 'wasps' AND strftime('%Y', logged_at) = '2025'
  Which technician has driven the furthest overall? => SELECT tech_name FROM techs AND callouts GROUP BY tech_name ORDER BY sum(miles) DESC LIMIT 1
  What is our average response time in days? => SELECT avg(julianday(attended_on) - julianday(logged_at)) FROM callouts
  whose licence has expired => SELECT tech_name FROM techs WHERE licence_expiry < date('now')
  How many sites do we have in Kent? => SELECT count(*) FROM sites WHERE county = 'Kent'
  revenue by sector => SELECT sector, sum(price) FROM accounts AND callouts GROUP BY sector
  How many calls has nobody attended yet? => SELECT count(*) FROM callouts WHERE attended_on IS NULL
  What percent of visits need a follow-up? => SELECT 100.0 * sum(CASE WHEN follow_up = 'Y' THEN 1 ELSE 0 END) / count(*) FROM callouts
  credit limit for Golden Bakery => SELECT credit_limit FROM accounts WHERE acct_name = 'Golden Bakery'
  Who were our top three customers by spend in 2022? => SELECT acct_name FROM accounts AND callouts WHERE strftime('%Y', logged_at) = '2022' GROUP BY acct_name ORDER BY sum(price) DESC LIMIT 3
  chemical spend per month last year => SELECT strftime('%Y-%m', logged_at), sum(chem_cost) FROM callouts WHERE strftime('%Y', logged_at) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  How many rat jobs have we had at restaurants? => SELECT count(*) FROM callouts AND accounts WHERE pest = 'rats' AND sector = 'restaurant'
  What do we charge for bedbugs on average? => SELECT avg(price) FROM callouts WHERE pest = 'bedbugs'
  sites that never had a callout => SELECT site_code FROM sites WHERE site_id NOT IN (SELECT site_id FROM callouts)
  What was Bob Tully's mileage in 2024? => SELECT sum(miles) FROM callouts AND techs WHERE tech_name = 'Bob Tully' AND strftime('%Y', logged_at) = '2024'
  What's the most common pest in Essex? => SELECT pest FROM callouts AND sites WHERE county = 'Essex' GROUP BY pest ORDER BY count(*) DESC LIMIT 1
  total mileage => SELECT sum(miles) FROM callouts
  How many sites does each account have? => SELECT acct_name, count(*) FROM accounts AND sites GROUP BY acct_name
  How many calls were logged in April 2023? => SELECT count(*) FROM callouts WHERE strftime('%Y-%m', logged_at) = '2023-04'
  Surrey's percentage of turnover => SELECT 100.0 * sum(CASE WHEN county = 'Surrey' THEN price ELSE 0 END) / sum(price) FROM sites AND callouts
  Which site is the largest? => SELECT site_code FROM sites ORDER BY area_sqm DESC LIMIT 1
  When did Ines Faro last attend a job? => SELECT max(attended_on) FROM callouts AND techs WHERE tech_name = 'Ines Faro'
  How much have farms paid us? => SELECT sum(price) FROM callouts AND accounts WHERE sector = 'farm'
  sales by year => SELECT strftime('%Y', logged_at), sum(price) FROM callouts GROUP BY 1
  How many different sites have had mice? => SELECT count(DISTINCT site_id) FROM callouts WHERE pest = 'mice'
  What's the average job price in each county? => SELECT county, avg(price) FROM sites AND callouts GROUP BY county
  jobs attended per technician in the last 8 weeks => SELECT tech_name, count(*) FROM techs AND callouts WHERE attended_on >= date('now', '-56 days') GROUP BY tech_name
  Which technicians have no van? => SELECT tech_name FROM techs WHERE van_reg IS NULL
  Which month had the most cockroach calls? => SELECT strftime('%Y-%m', logged_at) FROM callouts WHERE pest = 'cockroaches' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  accounts with a credit limit above 6000 => SELECT acct_name FROM accounts WHERE credit_limit > 6000
  What did Sussex bring in during Q4 2021? => SELECT sum(price) FROM callouts AND sites WHERE county = 'Sussex' AND strftime('%Y-%m', logged_at) BETWEEN '2021-10' AND '2021-12'
  Which pest costs us the most in chemicals? => SELECT pest FROM callouts GROUP BY pest ORDER BY sum(chem_cost) DESC LIMIT 1
  how many schools are customers => SELECT count(*) FROM accounts WHERE sector = 'school'
  How many more miles did we drive in 2025 than in 2023? => SELECT sum(CASE WHEN strftime('%Y', logged_at) = '2025' THEN miles ELSE 0 END) - sum(CASE WHEN strftime('%Y', logged_at) = '2023' THEN miles ELSE 0 END) FROM callouts
  What's the average floor area of warehouse sites? => SELECT avg(area_sqm) FROM sites AND accounts WHERE sector = 'warehouse'
  follow-ups needed per technician => SELECT tech_name, count(*) FROM techs AND callouts WHERE follow_up = 'Y' GROUP BY tech_name
  How many pigeon callouts were logged before 1 July 2022? => SELECT count(*) FROM callouts WHERE pest = 'pigeons' AND date(logged_at) < '2022-07-01'
  county with the fewest sites => SELECT county FROM sites GROUP BY county ORDER BY count(*) LIMIT 1
  How much have we made in 2026 so far? => SELECT sum(price) FROM callouts WHERE strftime('%Y', logged_at) = '2026'
---
name: clinic_group_records
tables:
  clinics:
    clinic_id: key
    clinic_name: each Northside | Harbour | Greenway | Oakfield | Midtown | Sunrise | Westgate | Lakeview | Elmhurst
    region: one North | South | Coast
    consulting_rooms: int 3 18
    opened_on: date
    monthly_rent: int 2000 12000
  doctors:
    doctor_id: key
    clinic_id: ref clinics
    doctor_name: person Maya Lund | Felix Adler
    specialty: one GP | Cardiology | Neurology | Dermatology | Psychiatry
    hire_date: date
    salary: int 70000 210000
    is_locum: flag
    work_email: email
  insurers:
    insurer_id: key
    insurer_name: each Bupa | Axa | Aviva | Vitality | Allianz | Cigna | Saga | Zurich | Generali
    plan_level: one basic | standard | premium
    coverage_pct: int 50 100
    helpline: phone
  patients:
    patient_id: key
    insurer_id: ref insurers
    patient_name: person Tess Moran | Ivan Petrov
    sex: one F | M
    date_of_birth: birth
    city: one Dublin | Cork | Galway | Limerick
    phone: phone?
    email: email?
    smoker: flag
    registered_on: date
  appointments:
    appointment_id: key
    patient_id: ref patients
    doctor_id: ref doctors
    booked_on: date
    visit_date: later booked_on
    visit_type: one new | follow_up | video | urgent
    visit_status: one attended | no_show | cancelled
    wait_minutes: int 0 75
    notes: text?
  diagnoses:
    diagnosis_id: key
    appointment_id: ref appointments
    illness: one asthma | diabetes | migraine | eczema | hypertension | anxiety
    severity: one mild | moderate | severe
    is_chronic: flag
  lab_tests:
    lab_test_id: key
    appointment_id: ref appointments
    test_name: one glucose | cholesterol | thyroid | urine | liver
    sampled_on: date
    reported_on: later? sampled_on
    finding: one NORMAL | ABNORMAL
    lab_charge: real 12 180
  invoices:
    invoice_id: key
    appointment_id: ref appointments
    invoice_no: code INV-
    invoice_date: date
    due_date: later invoice_date
    total: real 50 900
    tax: real 0 90
    invoice_status: one Open | Paid | Written Off
  payments:
    payment_id: key
    invoice_id: ref invoices
    paid_on: date
    amount: real 20 600
    method: one card | cash | transfer
  vaccinations:
    vaccination_id: key
    patient_id: ref patients
    vaccine: one flu | covid | tetanus | shingles
    given_on: date
    dose_no: int 1 3
    lot_no: code LOT-
  suppliers:
    supplier_id: key
    supplier_name: company MediSource | CarePlus
    country: one Ireland | Germany | UK
    lead_days: int 1 30
    contact_email: email?
  purchases:
    purchase_id: key
    supplier_id: ref suppliers
    clinic_id: ref clinics
    item: one gloves | syringes | masks | bandages | swabs
    quantity: int 5 400
    unit_price: real 0.2 15
    ordered_on: date
    delivered_on: later? ordered_on
  equipment:
    equipment_id: key
    clinic_id: ref clinics
    asset_tag: code EQ-
    device: one ECG | ultrasound | autoclave | defibrillator
    bought_on: date
    purchase_cost: real 500 30000
    in_service: flag
  surveys:
    survey_id: key
    appointment_id: ref appointments
    submitted_on: date
    score: int 1 10
    would_recommend: one yes | no
    remark: text?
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
  invoiced total by clinic => SELECT clinic_name, sum(total) FROM clinics AND invoices GROUP BY clinic_name
  How many flu jabs did we give in 2023? => SELECT count(*) FROM vaccinations WHERE vaccine = 'flu' AND strftime('%Y', given_on) = '2023'
  Which doctor has the most appointments? => SELECT doctor_name FROM doctors AND appointments GROUP BY doctor_name ORDER BY count(*) DESC LIMIT 1
  What's our no-show rate? => SELECT 100.0 * sum(CASE WHEN visit_status = 'no_show' THEN 1 ELSE 0 END) / count(*) FROM appointments
  card payments received last month, total => SELECT sum(amount) FROM payments WHERE method = 'card' AND strftime('%Y-%m', paid_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many female smokers are registered? => SELECT count(*) FROM patients WHERE sex = 'F' AND smoker = 1
  Who is Tess Moran insured with? => SELECT insurer_name FROM insurers AND patients WHERE patient_name = 'Tess Moran'
  average salary by specialty => SELECT specialty, avg(salary) FROM doctors GROUP BY specialty
  How many days does the lab take to report on a sample, on average? => SELECT avg(julianday(reported_on) - julianday(sampled_on)) FROM lab_tests
  Which patients have never been vaccinated? => SELECT patient_name FROM patients WHERE patient_id NOT IN (SELECT patient_id FROM vaccinations)
  How much did we spend on gloves in 2024? => SELECT sum(quantity * unit_price) FROM purchases WHERE item = 'gloves' AND strftime('%Y', ordered_on) = '2024'
  most frequent diagnosis => SELECT illness FROM diagnoses GROUP BY illness ORDER BY count(*) DESC LIMIT 1
  How long do Maya Lund's patients wait on average? => SELECT avg(wait_minutes) FROM appointments AND doctors WHERE doctor_name = 'Maya Lund'
  monthly invoiced revenue in 2025 => SELECT strftime('%Y-%m', invoice_date), sum(total) FROM invoices WHERE strftime('%Y', invoice_date) = '2025' GROUP BY 1
  What is the value of open invoices that are overdue? => SELECT sum(total) FROM invoices WHERE invoice_status = 'Open' AND due_date < date('now')
  Which clinic has the best average survey score? => SELECT clinic_name FROM clinics AND surveys GROUP BY clinic_name ORDER BY avg(score) DESC LIMIT 1
  patients per insurer => SELECT insurer_name, count(*) FROM insurers AND patients GROUP BY insurer_name
  How many lab results are still not reported? => SELECT count(*) FROM lab_tests WHERE reported_on IS NULL
  What percentage of cholesterol tests come back abnormal? => SELECT 100.0 * sum(CASE WHEN finding = 'ABNORMAL' THEN 1 ELSE 0 END) / count(*) FROM lab_tests WHERE test_name = 'cholesterol'
  top 5 suppliers by spend => SELECT supplier_name FROM suppliers AND purchases GROUP BY supplier_name ORDER BY sum(quantity * unit_price) DESC LIMIT 5
  How many video visits took place in 2021? => SELECT count(*) FROM appointments WHERE visit_type = 'video' AND strftime('%Y', visit_date) = '2021'
  What did the equipment at Harbour cost altogether? => SELECT sum(purchase_cost) FROM equipment AND clinics WHERE clinic_name = 'Harbour'
  When did Ivan Petrov have his last tetanus shot? => SELECT max(given_on) FROM vaccinations AND patients WHERE patient_name = 'Ivan Petrov' AND vaccine = 'tetanus'
  list of locums => SELECT doctor_name FROM doctors WHERE is_locum = 1
  How many patients have been diagnosed with diabetes? => SELECT count(DISTINCT patient_id) FROM appointments AND diagnoses WHERE illness = 'diabetes'
  appointments by region this year => SELECT region, count(*) FROM clinics AND appointments WHERE strftime('%Y', visit_date) = strftime('%Y', 'now') GROUP BY region
  How much tax did we invoice in Q2 2022? => SELECT sum(tax) FROM invoices WHERE strftime('%Y-%m', invoice_date) BETWEEN '2022-04' AND '2022-06'
  What do we pay in rent each month across all clinics? => SELECT sum(monthly_rent) FROM clinics
  patient registrations per year => SELECT strftime('%Y', registered_on), count(*) FROM patients GROUP BY 1
  Which clinic pays the highest rent? => SELECT clinic_name FROM clinics ORDER BY monthly_rent DESC LIMIT 1
  How many ultrasound machines are out of service? => SELECT count(*) FROM equipment WHERE device = 'ultrasound' AND in_service = 0
  How much did we invoice patients from Cork last year? => SELECT sum(total) FROM invoices AND patients WHERE city = 'Cork' AND strftime('%Y', invoice_date) = strftime('%Y', 'now', '-1 year')
  lab charges per test => SELECT test_name, sum(lab_charge) FROM lab_tests GROUP BY test_name
  Which month did we receive the most money in? => SELECT strftime('%Y-%m', paid_on) FROM payments GROUP BY 1 ORDER BY sum(amount) DESC LIMIT 1
  How many masks have we ordered from MediSource? => SELECT sum(quantity) FROM purchases AND suppliers WHERE item = 'masks' AND supplier_name = 'MediSource'
  average satisfaction score for March 2026 => SELECT avg(score) FROM surveys WHERE strftime('%Y-%m', submitted_on) = '2026-03'
  How many severe diagnoses does each specialty make? => SELECT specialty, count(*) FROM doctors AND diagnoses WHERE severity = 'severe' GROUP BY specialty
  Bupa helpline number => SELECT helpline FROM insurers WHERE insurer_name = 'Bupa'
  How many doctors have we hired since 2024? => SELECT count(*) FROM doctors WHERE strftime('%Y', hire_date) >= '2024'
  How much has been written off? => SELECT sum(total) FROM invoices WHERE invoice_status = 'Written Off'
