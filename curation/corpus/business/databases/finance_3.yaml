# Model-written. designs.py describes the format.
name: donations_gift_log
tables:
  gift_log:
    Donor Name: person Edith Crane | Walter Ng | Sofia Marin
    Gift Date: date
    Gift Amount: real 5 2500
    Fund: one General | Scholarships | Building | Food Bank | Emergency Relief
    Payment Type: one Credit Card | Check | Cash | PayPal
    Recurring: one yes | no
    City: one Portland | Salem | Eugene | Bend | Medford | Albany | Ashland | Astoria | Corvallis
    Processing Fee: real 0 40
    Thanked On: later? Gift Date
    Email: email?
questions: |
  How much have we raised? => SELECT sum(`Gift Amount`) FROM gift_log
  top 10 donors => SELECT `Donor Name` FROM gift_log GROUP BY `Donor Name` ORDER BY sum(`Gift Amount`) DESC LIMIT 10
  How much was donated in December 2025? => SELECT sum(`Gift Amount`) FROM gift_log WHERE strftime('%Y-%m', `Gift Date`) = '2025-12'
  money raised per fund => SELECT Fund, sum(`Gift Amount`) FROM gift_log GROUP BY Fund
  How many people gave in 2022? => SELECT count(DISTINCT `Donor Name`) FROM gift_log WHERE strftime('%Y', `Gift Date`) = '2022'
  Who has a gift we haven't thanked them for? => SELECT DISTINCT `Donor Name` FROM gift_log WHERE `Thanked On` IS NULL
  average donation => SELECT avg(`Gift Amount`) FROM gift_log
  What percent of gifts are recurring? => SELECT 100.0 * sum(CASE WHEN Recurring = 'yes' THEN 1 ELSE 0 END) / count(*) FROM gift_log
  What have PayPal fees cost us? => SELECT sum(`Processing Fee`) FROM gift_log WHERE `Payment Type` = 'PayPal'
  giving by year => SELECT strftime('%Y', `Gift Date`), sum(`Gift Amount`) FROM gift_log GROUP BY 1
  Which town is the most generous in total? => SELECT City FROM gift_log GROUP BY City ORDER BY sum(`Gift Amount`) DESC LIMIT 1
  When did Edith Crane first donate? => SELECT min(`Gift Date`) FROM gift_log WHERE `Donor Name` = 'Edith Crane'
  how many donations came from salem => SELECT count(*) FROM gift_log WHERE City = 'Salem'
  How quickly do we thank donors, in days on average? => SELECT avg(julianday(`Thanked On`) - julianday(`Gift Date`)) FROM gift_log
  number of gifts by payment type => SELECT `Payment Type`, count(*) FROM gift_log GROUP BY `Payment Type`
  Who made the largest single gift? => SELECT `Donor Name` FROM gift_log ORDER BY `Gift Amount` DESC LIMIT 1
  food bank donations this year, total => SELECT sum(`Gift Amount`) FROM gift_log WHERE Fund = 'Food Bank' AND strftime('%Y', `Gift Date`) = strftime('%Y', 'now')
  Which supporters have given more than 10,000 overall? => SELECT `Donor Name` FROM gift_log GROUP BY `Donor Name` HAVING sum(`Gift Amount`) > 10000
  What has Walter Ng contributed to scholarships? => SELECT sum(`Gift Amount`) FROM gift_log WHERE `Donor Name` = 'Walter Ng' AND Fund = 'Scholarships'
  What was our strongest fundraising month in 2024? => SELECT strftime('%Y-%m', `Gift Date`) FROM gift_log WHERE strftime('%Y', `Gift Date`) = '2024' GROUP BY 1 ORDER BY sum(`Gift Amount`) DESC LIMIT 1
  gifts with no email address, count => SELECT count(*) FROM gift_log WHERE Email IS NULL
  What's the typical (average) gift in each city? => SELECT City, avg(`Gift Amount`) FROM gift_log GROUP BY City
  How many one-off gifts were paid by check? => SELECT count(*) FROM gift_log WHERE Recurring = 'no' AND `Payment Type` = 'Check'
  amount raised Q4 2021 => SELECT sum(`Gift Amount`) FROM gift_log WHERE strftime('%Y-%m', `Gift Date`) BETWEEN '2021-10' AND '2021-12'
  How much of the money raised, as a percentage, went to the building fund? => SELECT 100.0 * sum(CASE WHEN Fund = 'Building' THEN `Gift Amount` ELSE 0 END) / sum(`Gift Amount`) FROM gift_log
  Who donated in the last two weeks? => SELECT DISTINCT `Donor Name` FROM gift_log WHERE `Gift Date` >= date('now', '-14 days')
  fund with the fewest gifts => SELECT Fund FROM gift_log GROUP BY Fund ORDER BY count(*) LIMIT 1
  Did giving grow from 2024 to 2025? Give me the percent. => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Gift Date`) = '2025' THEN `Gift Amount` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Gift Date`) = '2024' THEN `Gift Amount` ELSE 0 END) - 100 FROM gift_log
  Which funds does Sofia Marin support? => SELECT DISTINCT Fund FROM gift_log WHERE `Donor Name` = 'Sofia Marin'
  What did we raise after processing fees? => SELECT sum(`Gift Amount` - `Processing Fee`) FROM gift_log
  donors per city => SELECT City, count(DISTINCT `Donor Name`) FROM gift_log GROUP BY City
  How many gifts were between 100 and 500 dollars? => SELECT count(*) FROM gift_log WHERE `Gift Amount` BETWEEN 100 AND 500
  Who gives most frequently? => SELECT `Donor Name` FROM gift_log GROUP BY `Donor Name` ORDER BY count(*) DESC LIMIT 1
  number of donations each month in 2023 => SELECT strftime('%Y-%m', `Gift Date`), count(*) FROM gift_log WHERE strftime('%Y', `Gift Date`) = '2023' GROUP BY 1
  What's the smallest cash donation amount? => SELECT min(`Gift Amount`) FROM gift_log WHERE `Payment Type` = 'Cash'
  How many thank-yous went out last month? => SELECT count(*) FROM gift_log WHERE strftime('%Y-%m', `Thanked On`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  fees by payment method => SELECT `Payment Type`, sum(`Processing Fee`) FROM gift_log GROUP BY `Payment Type`
  What did we take in during November last year? => SELECT sum(`Gift Amount`) FROM gift_log WHERE strftime('%Y-%m', `Gift Date`) = strftime('%Y-11', 'now', '-1 year')
  How many donors do we have? => SELECT count(DISTINCT `Donor Name`) FROM gift_log
  top 3 emergency relief donors and what they gave => SELECT `Donor Name`, sum(`Gift Amount`) FROM gift_log WHERE Fund = 'Emergency Relief' GROUP BY `Donor Name` ORDER BY sum(`Gift Amount`) DESC LIMIT 3
---
name: consulting_timesheet_sheet
tables:
  timesheet:
    Work Date: date
    Consultant: one Abby Lowe | Dev Patel | Gus Meyer | Ines Rocha | Jack Toll | Kim Ahn | Lars Holm | Mia Conti | Nate Ford | Olga Sim
    Customer: company Zenith Air | Polar Energy | Quarry Bank
    Task: one Workshop | Analysis | Reporting | Interviews | Project Management
    Hours: real 0.5 10
    Hourly Rate: int 80 260
    Location: one On-site | Remote
    Invoiced: one Yes | No
    Ticket No: code? T-
questions: |
  total hours logged => SELECT sum(Hours) FROM timesheet
  What's our revenue? => SELECT sum(Hours * `Hourly Rate`) FROM timesheet
  hours by consultant last month => SELECT Consultant, sum(Hours) FROM timesheet WHERE strftime('%Y-%m', `Work Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY Consultant
  Which client brings in the most money? => SELECT Customer FROM timesheet GROUP BY Customer ORDER BY sum(Hours * `Hourly Rate`) DESC LIMIT 1
  How many hours haven't been invoiced? => SELECT sum(Hours) FROM timesheet WHERE Invoiced = 'No'
  How much did Dev Patel earn for us in 2023? => SELECT sum(Hours * `Hourly Rate`) FROM timesheet WHERE Consultant = 'Dev Patel' AND strftime('%Y', `Work Date`) = '2023'
  avg rate per task => SELECT Task, avg(`Hourly Rate`) FROM timesheet GROUP BY Task
  What proportion of our hours are worked remotely? => SELECT 100.0 * sum(CASE WHEN Location = 'Remote' THEN Hours ELSE 0 END) / sum(Hours) FROM timesheet
  How many entries lack a ticket number? => SELECT count(*) FROM timesheet WHERE `Ticket No` IS NULL
  Who has worked for Zenith Air? => SELECT DISTINCT Consultant FROM timesheet WHERE Customer = 'Zenith Air'
  fee income by month => SELECT strftime('%Y-%m', `Work Date`), sum(Hours * `Hourly Rate`) FROM timesheet GROUP BY 1
  Who put in the most hours in Q2 2025? => SELECT Consultant FROM timesheet WHERE strftime('%Y-%m', `Work Date`) BETWEEN '2025-04' AND '2025-06' GROUP BY Consultant ORDER BY sum(Hours) DESC LIMIT 1
  How many clients has Kim Ahn worked with? => SELECT count(DISTINCT Customer) FROM timesheet WHERE Consultant = 'Kim Ahn'
  How long is the average workshop? => SELECT avg(Hours) FROM timesheet WHERE Task = 'Workshop'
  hours worked on 2026-06-10 => SELECT sum(Hours) FROM timesheet WHERE date(`Work Date`) = '2026-06-10'
  Show the value of uninvoiced work for each customer. => SELECT Customer, sum(Hours * `Hourly Rate`) FROM timesheet WHERE Invoiced = 'No' GROUP BY Customer
  When did we last do any work for Polar Energy? => SELECT max(`Work Date`) FROM timesheet WHERE Customer = 'Polar Energy'
  our top hourly rate => SELECT max(`Hourly Rate`) FROM timesheet
  Which task takes up the least time overall? => SELECT Task FROM timesheet GROUP BY Task ORDER BY sum(Hours) LIMIT 1
  How many entries are longer than 8 hours? => SELECT count(*) FROM timesheet WHERE Hours > 8
  turnover 2021 => SELECT sum(Hours * `Hourly Rate`) FROM timesheet WHERE strftime('%Y', `Work Date`) = '2021'
  Which year did we make the most money? => SELECT strftime('%Y', `Work Date`) FROM timesheet GROUP BY 1 ORDER BY sum(Hours * `Hourly Rate`) DESC LIMIT 1
  on-site vs remote hours => SELECT Location, sum(Hours) FROM timesheet GROUP BY Location
  Which consultants have logged fewer than 450 hours in all? => SELECT Consultant FROM timesheet GROUP BY Consultant HAVING sum(Hours) < 450
  What percentage of timesheet lines are invoiced? => SELECT 100.0 * sum(CASE WHEN Invoiced = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM timesheet
  weekend hours per consultant => SELECT Consultant, sum(Hours) FROM timesheet WHERE strftime('%w', `Work Date`) IN ('0', '6') GROUP BY Consultant
  How much more revenue did we make in 2024 compared with 2022? => SELECT sum(CASE WHEN strftime('%Y', `Work Date`) = '2024' THEN Hours * `Hourly Rate` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Work Date`) = '2022' THEN Hours * `Hourly Rate` ELSE 0 END) FROM timesheet
  three most expensive consultants by average rate => SELECT Consultant FROM timesheet GROUP BY Consultant ORDER BY avg(`Hourly Rate`) DESC LIMIT 3
  How much time has Mia Conti spent on analysis? => SELECT sum(Hours) FROM timesheet WHERE Consultant = 'Mia Conti' AND Task = 'Analysis'
  who worked on ticket T-1308 => SELECT Consultant FROM timesheet WHERE `Ticket No` = 'T-1308'
  How many customers did we serve in 2026? => SELECT count(DISTINCT Customer) FROM timesheet WHERE strftime('%Y', `Work Date`) = '2026'
  billings per consultant => SELECT Consultant, sum(Hours * `Hourly Rate`) FROM timesheet GROUP BY Consultant
  hi, how many hours has the team done over the past 4 weeks? thanks => SELECT sum(Hours) FROM timesheet WHERE `Work Date` >= date('now', '-28 days')
  number of on-site workshops => SELECT count(*) FROM timesheet WHERE Location = 'On-site' AND Task = 'Workshop'
  How did the average rate develop year by year? => SELECT strftime('%Y', `Work Date`), avg(`Hourly Rate`) FROM timesheet GROUP BY 1
  Which clients have time booked without a ticket? => SELECT DISTINCT Customer FROM timesheet WHERE `Ticket No` IS NULL
  Quarry Bank hours before June 2024 => SELECT sum(Hours) FROM timesheet WHERE Customer = 'Quarry Bank' AND strftime('%Y-%m', `Work Date`) < '2024-06'
  Give me the 6 customers that take most of our time. => SELECT Customer FROM timesheet GROUP BY Customer ORDER BY sum(Hours) DESC LIMIT 6
  how many consultants are there => SELECT count(DISTINCT Consultant) FROM timesheet
  What did reporting bring in last year? => SELECT sum(Hours * `Hourly Rate`) FROM timesheet WHERE Task = 'Reporting' AND strftime('%Y', `Work Date`) = strftime('%Y', 'now', '-1 year')
---
name: insurance_loss_run
tables:
  loss_run:
    ClaimNumber: code CL-
    Insured: person Greg Amos | Lucy Baird
    Peril: one Fire | Flood | Theft | Storm | Collision | Vandalism
    State: one Texas | Florida | Georgia | Arizona | Nevada
    LossDate: date
    ReportedDate: later LossDate
    AmountClaimed: real 8000 50000
    AmountPaid: real 0 8000
    Deductible: int 100 2000
    ClaimStatus: one Open | Closed | Denied | Reopened
    Adjuster: one? Tina Roy | Hal Burke | Vic Stone | Sue Park
    FraudFlag: flag
questions: |
  total paid out => SELECT sum(AmountPaid) FROM loss_run
  How many claims were reported in 2023? => SELECT count(*) FROM loss_run WHERE strftime('%Y', ReportedDate) = '2023'
  payouts by peril => SELECT Peril, sum(AmountPaid) FROM loss_run GROUP BY Peril
  What is our denial rate? => SELECT 100.0 * sum(CASE WHEN ClaimStatus = 'Denied' THEN 1 ELSE 0 END) / count(*) FROM loss_run
  Which state has the most claims? => SELECT State FROM loss_run GROUP BY State ORDER BY count(*) DESC LIMIT 1
  open claims with no adjuster => SELECT ClaimNumber FROM loss_run WHERE ClaimStatus = 'Open' AND Adjuster IS NULL
  How many days do people take to report a loss, on average? => SELECT avg(julianday(ReportedDate) - julianday(LossDate)) FROM loss_run
  average amount claimed for floods in Florida => SELECT avg(AmountClaimed) FROM loss_run WHERE Peril = 'Flood' AND State = 'Florida'
  How many claims look fraudulent? => SELECT count(*) FROM loss_run WHERE FraudFlag = 1
  What's the status of CL-1333? => SELECT ClaimStatus FROM loss_run WHERE ClaimNumber = 'CL-1333'
  How much did we pay for storms that happened in 2024? => SELECT sum(AmountPaid) FROM loss_run WHERE Peril = 'Storm' AND strftime('%Y', LossDate) = '2024'
  5 biggest claims by amount claimed => SELECT ClaimNumber FROM loss_run ORDER BY AmountClaimed DESC LIMIT 5
  How many claims does each adjuster have open? => SELECT Adjuster, count(*) FROM loss_run WHERE ClaimStatus = 'Open' GROUP BY Adjuster
  claims reported per month => SELECT strftime('%Y-%m', ReportedDate), count(*) FROM loss_run GROUP BY 1
  How much has Greg Amos received from us? => SELECT sum(AmountPaid) FROM loss_run WHERE Insured = 'Greg Amos'
  When did the latest fire occur? => SELECT max(LossDate) FROM loss_run WHERE Peril = 'Fire'
  Which policyholder has filed the most claims? => SELECT Insured FROM loss_run GROUP BY Insured ORDER BY count(*) DESC LIMIT 1
  thefts that occurred in July 2022 => SELECT ClaimNumber FROM loss_run WHERE Peril = 'Theft' AND strftime('%Y-%m', LossDate) = '2022-07'
  What share of the payouts went to Texas? => SELECT 100.0 * sum(CASE WHEN State = 'Texas' THEN AmountPaid ELSE 0 END) / sum(AmountPaid) FROM loss_run
  average deductible by state => SELECT State, avg(Deductible) FROM loss_run GROUP BY State
  How many claims has Hal Burke closed? => SELECT count(*) FROM loss_run WHERE Adjuster = 'Hal Burke' AND ClaimStatus = 'Closed'
  Which loss year cost us the most in payouts? => SELECT strftime('%Y', LossDate) FROM loss_run GROUP BY 1 ORDER BY sum(AmountPaid) DESC LIMIT 1
  max payout on a collision => SELECT max(AmountPaid) FROM loss_run WHERE Peril = 'Collision'
  How many losses happened between March 1 and April 15, 2025? => SELECT count(*) FROM loss_run WHERE date(LossDate) BETWEEN '2025-03-01' AND '2025-04-15'
  Who has had more than 2 claims denied? => SELECT Insured FROM loss_run WHERE ClaimStatus = 'Denied' GROUP BY Insured HAVING count(*) > 2
  Which peril has the highest average payout, and what is it? => SELECT Peril, avg(AmountPaid) FROM loss_run GROUP BY Peril ORDER BY avg(AmountPaid) DESC LIMIT 1
  amount claimed on losses reported this year => SELECT sum(AmountClaimed) FROM loss_run WHERE strftime('%Y', ReportedDate) = strftime('%Y', 'now')
  How many claims are unassigned? => SELECT count(*) FROM loss_run WHERE Adjuster IS NULL
  Please list claimed and paid totals for every state. => SELECT State, sum(AmountClaimed), sum(AmountPaid) FROM loss_run GROUP BY State
  percent increase in the number of claims reported, 2022 to 2023 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', ReportedDate) = '2023' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', ReportedDate) = '2022' THEN 1 ELSE 0 END) - 100 FROM loss_run
  How many different people claimed for vandalism? => SELECT count(DISTINCT Insured) FROM loss_run WHERE Peril = 'Vandalism'
  What's the total claimed on reopened files? => SELECT sum(AmountClaimed) FROM loss_run WHERE ClaimStatus = 'Reopened'
  Nevada losses in 2021, how many => SELECT count(*) FROM loss_run WHERE State = 'Nevada' AND strftime('%Y', LossDate) = '2021'
  Which two states have the most suspected fraud cases? => SELECT State FROM loss_run WHERE FraudFlag = 1 GROUP BY State ORDER BY count(*) DESC LIMIT 2
  Lucy Baird's claims => SELECT ClaimNumber FROM loss_run WHERE Insured = 'Lucy Baird'
  How many accidents and other losses occurred in the last 45 days? => SELECT count(*) FROM loss_run WHERE LossDate >= date('now', '-45 days')
  number of fires per year => SELECT strftime('%Y', LossDate), count(*) FROM loss_run WHERE Peril = 'Fire' GROUP BY 1
  Give me a count of claims by status => SELECT ClaimStatus, count(*) FROM loss_run GROUP BY ClaimStatus
  What was the average payout on claims reported in the first quarter of 2026? => SELECT avg(AmountPaid) FROM loss_run WHERE strftime('%Y-%m', ReportedDate) BETWEEN '2026-01' AND '2026-03'
  how many claims arent closed => SELECT count(*) FROM loss_run WHERE ClaimStatus != 'Closed'
---
name: donations_charity_crm
tables:
  supporter:
    id: key
    forename: first Agnes | Tariq
    surname: last Bell | Aziz
    county: one Kent | Devon | Essex | Norfolk | Surrey
    signed_up: date
    email: email?
    newsletter: flag
  appeal:
    id: key
    title: each Winter Warmth | Clean Water | School Meals | Spring Raffle | Fun Run | New Roof | Animal Rescue | Book Drive | Night Shelter | Gala Dinner
    target: int 5000 60000
    medium: one post | email | social | event
  donation:
    id: key
    supporter_id: ref supporter
    appeal_id: ref appeal
    donated_at: datetime
    amount: real 2 900
    gift_aid: flag
    paid_by: one card | standing order | cash | cheque
  pledge:
    supporter_id: ref supporter
    pledged_on: date
    promised: real 50 5000
    state: one fulfilled | outstanding | cancelled
  volunteer_shift:
    supporter_id: ref supporter
    shift_date: date
    hours: int 1 8
    duty: one shop | driving | phones | collecting
questions: |
  Which appeal raised the most? => SELECT title FROM appeal AND donation GROUP BY title ORDER BY sum(amount) DESC LIMIT 1
  donation income 2025 => SELECT sum(amount) FROM donation WHERE strftime('%Y', donated_at) = '2025'
  How much has Agnes Bell donated? => SELECT sum(amount) FROM donation AND supporter WHERE forename = 'Agnes' AND surname = 'Bell'
  amount donated by county => SELECT county, sum(amount) FROM supporter AND donation GROUP BY county
  Which supporters have never donated? => SELECT forename, surname FROM supporter WHERE id NOT IN (SELECT supporter_id FROM donation)
  What's the value of outstanding pledges? => SELECT sum(promised) FROM pledge WHERE state = 'outstanding'
  How many hours did volunteers give last year? => SELECT sum(hours) FROM volunteer_shift WHERE strftime('%Y', shift_date) = strftime('%Y', 'now', '-1 year')
  newsletter subscribers count => SELECT count(*) FROM supporter WHERE newsletter = 1
  Name our five most generous donors. => SELECT forename, surname FROM supporter AND donation GROUP BY forename, surname ORDER BY sum(amount) DESC LIMIT 5
  What percentage of donations have gift aid? => SELECT 100.0 * sum(CASE WHEN gift_aid = 1 THEN 1 ELSE 0 END) / count(*) FROM donation
  Clean Water takings month by month => SELECT strftime('%Y-%m', donated_at), sum(amount) FROM donation AND appeal WHERE title = 'Clean Water' GROUP BY 1
  what is the target for the new roof appeal => SELECT target FROM appeal WHERE title = 'New Roof'
  How many supporters signed up since 2024? => SELECT count(*) FROM supporter WHERE strftime('%Y', signed_up) >= '2024'
  volunteer hours by duty => SELECT duty, sum(hours) FROM volunteer_shift GROUP BY duty
  What's the average gift made by standing order? => SELECT avg(amount) FROM donation WHERE paid_by = 'standing order'
  Who volunteered the most hours in 2023? => SELECT forename, surname FROM supporter AND volunteer_shift WHERE strftime('%Y', shift_date) = '2023' GROUP BY forename, surname ORDER BY sum(hours) DESC LIMIT 1
  How many people gave to the Fun Run? => SELECT count(DISTINCT supporter_id) FROM donation AND appeal WHERE title = 'Fun Run'
  Kent supporters without an email => SELECT forename, surname FROM supporter WHERE county = 'Kent' AND email IS NULL
  How much was pledged in each year? => SELECT strftime('%Y', pledged_on), sum(promised) FROM pledge GROUP BY 1
  number of gifts per appeal => SELECT title, count(*) FROM appeal AND donation GROUP BY title
  How much came in on 1 June 2026? => SELECT sum(amount) FROM donation WHERE date(donated_at) = '2026-06-01'
  What share of donated money comes through social appeals? => SELECT 100.0 * sum(CASE WHEN medium = 'social' THEN amount ELSE 0 END) / sum(amount) FROM appeal AND donation
  Who made the biggest single pledge? => SELECT forename, surname FROM supporter AND pledge ORDER BY promised DESC LIMIT 1
  pledge cancellations in 2022 => SELECT count(*) FROM pledge WHERE state = 'cancelled' AND strftime('%Y', pledged_on) = '2022'
  When did Tariq Aziz last volunteer? => SELECT max(shift_date) FROM volunteer_shift AND supporter WHERE forename = 'Tariq' AND surname = 'Aziz'
  How much did Devon give to School Meals? => SELECT sum(amount) FROM donation AND supporter AND appeal WHERE county = 'Devon' AND title = 'School Meals'
  appeals with a target over 30000 => SELECT title FROM appeal WHERE target > 30000
  Which month saw the lowest donation income? => SELECT strftime('%Y-%m', donated_at) FROM donation GROUP BY 1 ORDER BY sum(amount) LIMIT 1
  Show the average donation for each appeal medium. => SELECT medium, avg(amount) FROM appeal AND donation GROUP BY medium
  how many driving shifts were done by people from Essex => SELECT count(*) FROM volunteer_shift AND supporter WHERE duty = 'driving' AND county = 'Essex'
  cash gifts total, September to December 2024 => SELECT sum(amount) FROM donation WHERE paid_by = 'cash' AND strftime('%Y-%m', donated_at) BETWEEN '2024-09' AND '2024-12'
  Which county has the fewest supporters? => SELECT county FROM supporter GROUP BY county ORDER BY count(*) LIMIT 1
  By how much did the donated total change from 2021 to 2022? => SELECT sum(CASE WHEN strftime('%Y', donated_at) = '2022' THEN amount ELSE 0 END) - sum(CASE WHEN strftime('%Y', donated_at) = '2021' THEN amount ELSE 0 END) FROM donation
  largest amount given to Night Shelter in one go => SELECT max(amount) FROM donation AND appeal WHERE title = 'Night Shelter'
  How many pledges are in each state? => SELECT state, count(*) FROM pledge GROUP BY state
  Who has done over 30 shifts? => SELECT forename, surname FROM supporter AND volunteer_shift GROUP BY forename, surname HAVING count(*) > 30
  raised per appeal so far this year => SELECT title, sum(amount) FROM appeal AND donation WHERE strftime('%Y', donated_at) = strftime('%Y', 'now') GROUP BY title
  How many donations have we had this month? => SELECT count(*) FROM donation WHERE strftime('%Y-%m', donated_at) = strftime('%Y-%m', 'now')
  Which appeal has the most ambitious target? => SELECT title FROM appeal ORDER BY target DESC LIMIT 1
  how many card donations under £20 => SELECT count(*) FROM donation WHERE paid_by = 'card' AND amount < 20
---
name: consulting_projects
tables:
  Clients:
    ClientID: key
    ClientName: company Halden Steel | Mosaic Health
    Sector: one Public | Energy | Retail | Pharma | Banking
  Projects:
    ProjectID: key
    ProjectName: each Apollo | Bluebird | Compass | Delta Shift | Everest | Firefly | Gateway | Horizon | Ironwood | Jigsaw | Keystone | Lighthouse
    ClientID: ref Clients
    Pricing: one Fixed Price | Time and Materials | Retainer
    BudgetHours: int 100 900
    Stage: one Active | Paused | Finished
  Staff:
    StaffID: key
    FullName: person Erin Walsh | Tomas Rey
    Level: one Analyst | Consultant | Principal | Partner
    DayRate: int 400 2200
    Mobile: phone?
  TimeLogs:
    StaffID: ref Staff
    ProjectID: ref Projects
    LogDate: date
    Hrs: real 0.5 10
    Approved: flag
  Bills:
    BillNo: code B-
    ProjectID: ref Projects
    BilledOn: date
    SettledOn: later? BilledOn
    NetTotal: real 1500 45000
    Recharges: real 0 2500
questions: |
  hours per project => SELECT ProjectName, sum(Hrs) FROM Projects AND TimeLogs GROUP BY ProjectName
  How much did we bill in 2022? => SELECT sum(NetTotal) FROM Bills WHERE strftime('%Y', BilledOn) = '2022'
  Which client is worth the most in billings? => SELECT ClientName FROM Clients AND Bills GROUP BY ClientName ORDER BY sum(NetTotal) DESC LIMIT 1
  What is the net total of the bills not yet settled? => SELECT sum(NetTotal) FROM Bills WHERE SettledOn IS NULL
  paused projects => SELECT ProjectName FROM Projects WHERE Stage = 'Paused'
  How many hours has Erin Walsh booked to Apollo? => SELECT sum(Hrs) FROM TimeLogs AND Staff AND Projects WHERE FullName = 'Erin Walsh' AND ProjectName = 'Apollo'
  How long do clients take to pay, in average days? => SELECT avg(julianday(SettledOn) - julianday(BilledOn)) FROM Bills
  revenue by sector => SELECT Sector, sum(NetTotal) FROM Clients AND Bills GROUP BY Sector
  Who hasn't logged any time at all? => SELECT FullName FROM Staff WHERE StaffID NOT IN (SELECT StaffID FROM TimeLogs)
  average day rate of a principal => SELECT avg(DayRate) FROM Staff WHERE Level = 'Principal'
  Who were the three busiest people last month, by hours? => SELECT FullName FROM Staff AND TimeLogs WHERE strftime('%Y-%m', LogDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY FullName ORDER BY sum(Hrs) DESC LIMIT 3
  How many time entries are waiting for approval? => SELECT count(*) FROM TimeLogs WHERE Approved = 0
  What percent of revenue is from retainers? => SELECT 100.0 * sum(CASE WHEN Pricing = 'Retainer' THEN NetTotal ELSE 0 END) / sum(NetTotal) FROM Projects AND Bills
  billing by month 2026 => SELECT strftime('%Y-%m', BilledOn), sum(NetTotal) FROM Bills WHERE strftime('%Y', BilledOn) = '2026' GROUP BY 1
  Who is the client on Everest? => SELECT ClientName FROM Clients AND Projects WHERE ProjectName = 'Everest'
  How many people have worked on Gateway? => SELECT count(DISTINCT StaffID) FROM TimeLogs AND Projects WHERE ProjectName = 'Gateway'
  What did we collect in May 2025, net? => SELECT sum(NetTotal) FROM Bills WHERE strftime('%Y-%m', SettledOn) = '2025-05'
  staff numbers by level => SELECT Level, count(*) FROM Staff GROUP BY Level
  Which project has the largest hours budget? => SELECT ProjectName FROM Projects ORDER BY BudgetHours DESC LIMIT 1
  partner hours in 2024 => SELECT sum(Hrs) FROM TimeLogs AND Staff WHERE Level = 'Partner' AND strftime('%Y', LogDate) = '2024'
  When did work on Firefly begin, going by the time logs? => SELECT min(LogDate) FROM TimeLogs AND Projects WHERE ProjectName = 'Firefly'
  How much have we recharged on Compass? => SELECT sum(Recharges) FROM Bills AND Projects WHERE ProjectName = 'Compass'
  Tomas Rey's mobile and day rate => SELECT Mobile, DayRate FROM Staff WHERE FullName = 'Tomas Rey'
  What was our sales growth in 2023 against 2022, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', BilledOn) = '2023' THEN NetTotal ELSE 0 END) / sum(CASE WHEN strftime('%Y', BilledOn) = '2022' THEN NetTotal ELSE 0 END) - 100 FROM Bills
  How many fixed price projects are active? => SELECT count(*) FROM Projects WHERE Pricing = 'Fixed Price' AND Stage = 'Active'
  Show me the average bill for each project. => SELECT ProjectName, avg(NetTotal) FROM Projects AND Bills GROUP BY ProjectName
  lowest earning project => SELECT ProjectName FROM Projects AND Bills GROUP BY ProjectName ORDER BY sum(NetTotal) LIMIT 1
  What share of the logged hours has been approved? => SELECT 100.0 * sum(CASE WHEN Approved = 1 THEN Hrs ELSE 0 END) / sum(Hrs) FROM TimeLogs
  hours logged each year => SELECT strftime('%Y', LogDate), sum(Hrs) FROM TimeLogs GROUP BY 1
  Which projects did Tomas Rey work on this year? => SELECT DISTINCT ProjectName FROM Projects AND Staff AND TimeLogs WHERE FullName = 'Tomas Rey' AND strftime('%Y', LogDate) = strftime('%Y', 'now')
  number of bills sent to pharma clients => SELECT count(*) FROM Bills AND Clients WHERE Sector = 'Pharma'
  What's the highest amount we've put on one bill? => SELECT max(NetTotal) FROM Bills
  How many bills did we raise in H2 2021? => SELECT count(*) FROM Bills WHERE strftime('%Y-%m', BilledOn) BETWEEN '2021-07' AND '2021-12'
  How is our time split across clients? => SELECT ClientName, sum(Hrs) FROM Clients AND TimeLogs GROUP BY ClientName
  cheapest analyst by day rate => SELECT FullName FROM Staff WHERE Level = 'Analyst' ORDER BY DayRate LIMIT 1
  In what month did the team work the most hours? => SELECT strftime('%Y-%m', LogDate) FROM TimeLogs GROUP BY 1 ORDER BY sum(Hrs) DESC LIMIT 1
  clients without a project => SELECT ClientName FROM Clients WHERE ClientID NOT IN (SELECT ClientID FROM Projects)
  What have we billed on Horizon over the last 9 months? => SELECT sum(NetTotal) FROM Bills AND Projects WHERE ProjectName = 'Horizon' AND BilledOn >= date('now', '-9 months')
  Which level logs the most hours, and how many? => SELECT Level, sum(Hrs) FROM Staff AND TimeLogs GROUP BY Level ORDER BY sum(Hrs) DESC LIMIT 1
  total budgeted hours on finished projects => SELECT sum(BudgetHours) FROM Projects WHERE Stage = 'Finished'
---
name: insurance_broker
tables:
  policyholders:
    holder_id: key
    holder_name: person Irene Moss | Dale Foster
    sex: one F | M
    date_of_birth: birth
    town: one Reading | Luton | Swindon | Bath | Slough | Exeter
    contact_no: phone?
  carriers:
    carrier_id: key
    carrier_name: each Albion Mutual | Northstar | Sentinel | Crown Cover | Evergreen | Fortress | Guardian Re | Heritage | Ionic
  policies:
    policy_id: key
    policy_no: code POL-
    holder_id: ref policyholders
    carrier_id: ref carriers
    cover_type: one motor | home | travel | pet | life
    inception_date: date
    premium: real 90 2400
    commission: real 8 85
    sum_insured: int 5000 500000
    policy_status: one In Force | Lapsed | Cancelled
    auto_renew: flag
  claims:
    claim_id: key
    policy_id: ref policies
    filed_on: date
    decided_on: later? filed_on
    payout: real 0 15000
    at_fault: one Y | N
questions: |
  premium income by carrier => SELECT carrier_name, sum(premium) FROM carriers AND policies GROUP BY carrier_name
  How much commission did we make in 2024? => SELECT sum(commission) FROM policies WHERE strftime('%Y', inception_date) = '2024'
  How many policies are in force? => SELECT count(*) FROM policies WHERE policy_status = 'In Force'
  Which customer pays the most in premiums? => SELECT holder_name FROM policyholders AND policies GROUP BY holder_name ORDER BY sum(premium) DESC LIMIT 1
  average pet premium => SELECT avg(premium) FROM policies WHERE cover_type = 'pet'
  How many policies have never had a claim? => SELECT count(*) FROM policies WHERE policy_id NOT IN (SELECT policy_id FROM claims)
  lapse rate => SELECT 100.0 * sum(CASE WHEN policy_status = 'Lapsed' THEN 1 ELSE 0 END) / count(*) FROM policies
  What was paid out on motor claims filed last year? => SELECT sum(payout) FROM claims AND policies WHERE cover_type = 'motor' AND strftime('%Y', filed_on) = strftime('%Y', 'now', '-1 year')
  List Irene Moss's policies. => SELECT policy_no FROM policies AND policyholders WHERE holder_name = 'Irene Moss'
  new policies per month in 2025 => SELECT strftime('%Y-%m', inception_date), count(*) FROM policies WHERE strftime('%Y', inception_date) = '2025' GROUP BY 1
  Which insurer has paid out the most? => SELECT carrier_name FROM carriers AND claims GROUP BY carrier_name ORDER BY sum(payout) DESC LIMIT 1
  How many claims were made by women? => SELECT count(*) FROM claims AND policyholders WHERE sex = 'F'
  average time to decide a claim in days => SELECT avg(julianday(decided_on) - julianday(filed_on)) FROM claims
  How many claims are there per type of cover? => SELECT cover_type, count(*) FROM policies AND claims GROUP BY cover_type
  undecided claims => SELECT claim_id FROM claims WHERE decided_on IS NULL
  What is our total sum insured with Sentinel? => SELECT sum(sum_insured) FROM policies AND carriers WHERE carrier_name = 'Sentinel'
  youngest policyholder => SELECT holder_name FROM policyholders ORDER BY date_of_birth DESC LIMIT 1
  How many travel policies did we sell from June to August 2023? => SELECT count(*) FROM policies WHERE cover_type = 'travel' AND strftime('%Y-%m', inception_date) BETWEEN '2023-06' AND '2023-08'
  What percentage of our commission comes from life cover? => SELECT 100.0 * sum(CASE WHEN cover_type = 'life' THEN commission ELSE 0 END) / sum(commission) FROM policies
  Who holds POL-1200? => SELECT holder_name FROM policyholders AND policies WHERE policy_no = 'POL-1200'
  average premium by town => SELECT town, avg(premium) FROM policyholders AND policies GROUP BY town
  Which year did we write the most premium? => SELECT strftime('%Y', inception_date) FROM policies GROUP BY 1 ORDER BY sum(premium) DESC LIMIT 1
  When did Dale Foster last file a claim? => SELECT max(filed_on) FROM claims AND policyholders WHERE holder_name = 'Dale Foster'
  how many of our customers live in bath => SELECT count(*) FROM policyholders WHERE town = 'Bath'
  Top 3 carriers by commission in 2022 => SELECT carrier_name FROM carriers AND policies WHERE strftime('%Y', inception_date) = '2022' GROUP BY carrier_name ORDER BY sum(commission) DESC LIMIT 3
  What's the average payout when our customer is at fault? => SELECT avg(payout) FROM claims WHERE at_fault = 'Y'
  claims filed in the past 3 weeks => SELECT claim_id FROM claims WHERE filed_on >= date('now', '-21 days')
  Which policy has the highest premium? => SELECT policy_no FROM policies ORDER BY premium DESC LIMIT 1
  How many home policies renew automatically? => SELECT count(*) FROM policies WHERE cover_type = 'home' AND auto_renew = 1
  commission per year => SELECT strftime('%Y', inception_date), sum(commission) FROM policies GROUP BY 1
  How many fewer policies did we write in 2021 than in 2025? => SELECT sum(CASE WHEN strftime('%Y', inception_date) = '2025' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', inception_date) = '2021' THEN 1 ELSE 0 END) FROM policies
  Give me the number of cancellations for each insurer. => SELECT carrier_name, count(*) FROM carriers AND policies WHERE policy_status = 'Cancelled' GROUP BY carrier_name
  customers with more than 35 claims => SELECT holder_name FROM policyholders AND claims GROUP BY holder_name HAVING count(*) > 35
  How many claims were decided in April 2026? => SELECT count(*) FROM claims WHERE strftime('%Y-%m', decided_on) = '2026-04'
  lowest motor premium with Northstar => SELECT min(premium) FROM policies AND carriers WHERE cover_type = 'motor' AND carrier_name = 'Northstar'
  Which town makes the fewest claims? => SELECT town FROM policyholders AND claims GROUP BY town ORDER BY count(*) LIMIT 1
  What do all the premiums add up to? => SELECT sum(premium) FROM policies
  payouts by sex => SELECT sex, sum(payout) FROM policyholders AND claims GROUP BY sex
  Who took out a policy in 2021? => SELECT DISTINCT holder_name FROM policyholders AND policies WHERE strftime('%Y', inception_date) = '2021'
  How much premium have we placed with Evergreen since October 2024? => SELECT sum(premium) FROM policies AND carriers WHERE carrier_name = 'Evergreen' AND strftime('%Y-%m', inception_date) >= '2024-10'
