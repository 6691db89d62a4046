# Model-written. designs.py describes the format.
name: software_subscriber_sheet
tables:
  subscribers:
    Account Name: company Northwind Labs | Pixel Forge | Tandem Health
    Plan: one Starter | Team | Business | Enterprise
    Billing Cycle: one Monthly | Annual
    Seats: int 1 120
    MRR (USD): real 19 2400
    Setup Fee: real 0 500
    Signup Date: date
    Renewal Date: later Signup Date
    Status: one Active | Trial | Churned | Paused
    Region: one EMEA | APAC | North America | LATAM
    Account Owner: one? Dana | Rafael | Yusuf | Ingrid
questions: |
  What's our total MRR? => SELECT sum(`MRR (USD)`) FROM subscribers
  mrr by plan => SELECT Plan, sum(`MRR (USD)`) FROM subscribers GROUP BY Plan
  How many signups did we get in 2023? => SELECT count(*) FROM subscribers WHERE strftime('%Y', `Signup Date`) = '2023'
  churn rate => SELECT 100.0 * sum(CASE WHEN Status = 'Churned' THEN 1 ELSE 0 END) / count(*) FROM subscribers
  Which region brings in the most recurring revenue? => SELECT Region FROM subscribers GROUP BY Region ORDER BY sum(`MRR (USD)`) DESC LIMIT 1
  how many are still on a trial => SELECT count(*) FROM subscribers WHERE Status = 'Trial'
  signups per month this year => SELECT strftime('%Y-%m', `Signup Date`), count(*) FROM subscribers WHERE strftime('%Y', `Signup Date`) = strftime('%Y', 'now') GROUP BY 1
  Average number of seats on the enterprise plan? => SELECT avg(Seats) FROM subscribers WHERE Plan = 'Enterprise'
  accounts with no owner => SELECT DISTINCT `Account Name` FROM subscribers WHERE `Account Owner` IS NULL
  How many subscriptions renew this month? => SELECT count(*) FROM subscribers WHERE strftime('%Y-%m', `Renewal Date`) = strftime('%Y-%m', 'now')
  top 10 accounts by MRR => SELECT `Account Name` FROM subscribers GROUP BY `Account Name` ORDER BY sum(`MRR (USD)`) DESC LIMIT 10
  What did we collect in setup fees from 2022 signups? => SELECT sum(`Setup Fee`) FROM subscribers WHERE strftime('%Y', `Signup Date`) = '2022'
  Give me the monthly recurring revenue of active subscribers in APAC. => SELECT sum(`MRR (USD)`) FROM subscribers WHERE Status = 'Active' AND Region = 'APAC'
  number of subscriptions by status => SELECT Status, count(*) FROM subscribers GROUP BY Status
  Which plans has Pixel Forge been on? => SELECT DISTINCT Plan FROM subscribers WHERE `Account Name` = 'Pixel Forge'
  In which month did the most people sign up? => SELECT strftime('%Y-%m', `Signup Date`) FROM subscribers GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  What share of MRR is billed yearly? => SELECT 100.0 * sum(CASE WHEN `Billing Cycle` = 'Annual' THEN `MRR (USD)` ELSE 0 END) / sum(`MRR (USD)`) FROM subscribers
  team plan signups Q3 2024, how many => SELECT count(*) FROM subscribers WHERE Plan = 'Team' AND strftime('%Y-%m', `Signup Date`) BETWEEN '2024-07' AND '2024-09'
  How many seats have we sold altogether? => SELECT sum(Seats) FROM subscribers
  Show the seats each account owner looks after. => SELECT `Account Owner`, sum(Seats) FROM subscribers GROUP BY `Account Owner`
  least popular plan => SELECT Plan FROM subscribers GROUP BY Plan ORDER BY count(*) LIMIT 1
  When was our very first signup? => SELECT min(`Signup Date`) FROM subscribers
  how many of Rafael's subscriptions have churned? => SELECT count(*) FROM subscribers WHERE `Account Owner` = 'Rafael' AND Status = 'Churned'
  By what percent did signups grow from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Signup Date`) = '2025' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Signup Date`) = '2024' THEN 1 ELSE 0 END) - 100 FROM subscribers
  highest setup fee => SELECT max(`Setup Fee`) FROM subscribers
  How many different accounts are in here? => SELECT count(DISTINCT `Account Name`) FROM subscribers
  MRR from signups in the last 90 days => SELECT sum(`MRR (USD)`) FROM subscribers WHERE `Signup Date` >= date('now', '-90 days')
  average mrr, monthly vs annual billing => SELECT `Billing Cycle`, avg(`MRR (USD)`) FROM subscribers GROUP BY `Billing Cycle`
  Which account has the single subscription with the most seats? => SELECT `Account Name` FROM subscribers ORDER BY Seats DESC LIMIT 1
  Break down the 2021 signups by region. => SELECT Region, count(*) FROM subscribers WHERE strftime('%Y', `Signup Date`) = '2021' GROUP BY Region
  Count the subscriptions that have no account owner assigned. => SELECT count(*) FROM subscribers WHERE `Account Owner` IS NULL
  List the paused accounts with over 100 seats. => SELECT DISTINCT `Account Name` FROM subscribers WHERE Status = 'Paused' AND Seats > 100
  renewals due in July 2026, how many? => SELECT count(*) FROM subscribers WHERE strftime('%Y-%m', `Renewal Date`) = '2026-07'
  Which two regions have the most churned subscriptions, and how many? => SELECT Region, count(*) FROM subscribers WHERE Status = 'Churned' GROUP BY Region ORDER BY count(*) DESC LIMIT 2
  new subscribers each year => SELECT strftime('%Y', `Signup Date`), count(*) FROM subscribers GROUP BY 1
  How much MRR did last year's signups add? => SELECT sum(`MRR (USD)`) FROM subscribers WHERE strftime('%Y', `Signup Date`) = strftime('%Y', 'now', '-1 year')
  How many subscriptions pay more than $1000 a month? => SELECT count(*) FROM subscribers WHERE `MRR (USD)` > 1000
  setup fees per region => SELECT Region, sum(`Setup Fee`) FROM subscribers GROUP BY Region
  How many active subscribers joined before 2023? => SELECT count(*) FROM subscribers WHERE Status = 'Active' AND strftime('%Y', `Signup Date`) < '2023'
  avg days from signup to renewal => SELECT avg(julianday(`Renewal Date`) - julianday(`Signup Date`)) FROM subscribers
---
name: crm_deal_export
tables:
  pipeline:
    Deal ID: code D-
    Company: company Orion Freight | Bluebell Foods
    Sales Rep: one Marta Silva | Ken Obi | Lucy Tran | Omar Haddad | Pete Novak | Sara Lind | Raj Patel | Emma Cole | Tom Weiss
    Stage: one Prospecting | Demo | Proposal | Won | Lost
    Deal Value: real 800 90000
    Discount %: int 0 30
    Probability: int 5 100
    Lead Source: one? Referral | Website | Trade Show | Cold Call | Partner
    Created On: date
    Close Date: later? Created On
    Industry: one Retail | Finance | Healthcare | Logistics | Education
questions: |
  How many deals have we won? => SELECT count(*) FROM pipeline WHERE Stage = 'Won'
  pipeline value by stage => SELECT Stage, sum(`Deal Value`) FROM pipeline GROUP BY Stage
  What is the average deal size? => SELECT avg(`Deal Value`) FROM pipeline
  Who is our top salesperson by value of won deals? => SELECT `Sales Rep` FROM pipeline WHERE Stage = 'Won' GROUP BY `Sales Rep` ORDER BY sum(`Deal Value`) DESC LIMIT 1
  value of deals won in 2025 => SELECT sum(`Deal Value`) FROM pipeline WHERE Stage = 'Won' AND strftime('%Y', `Close Date`) = '2025'
  What percentage of all opportunities did we win? => SELECT 100.0 * sum(CASE WHEN Stage = 'Won' THEN 1 ELSE 0 END) / count(*) FROM pipeline
  How many opportunities were created last month? => SELECT count(*) FROM pipeline WHERE strftime('%Y-%m', `Created On`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  deals without a close date => SELECT `Deal ID` FROM pipeline WHERE `Close Date` IS NULL
  How long does it take us to close a deal on average, in days? => SELECT avg(julianday(`Close Date`) - julianday(`Created On`)) FROM pipeline
  5 biggest deals => SELECT `Deal ID` FROM pipeline ORDER BY `Deal Value` DESC LIMIT 5
  What stage is D-1042 at? => SELECT Stage FROM pipeline WHERE `Deal ID` = 'D-1042'
  How many deals does each rep have? => SELECT `Sales Rep`, count(*) FROM pipeline GROUP BY `Sales Rep`
  total worth of ken obi's lost deals => SELECT sum(`Deal Value`) FROM pipeline WHERE `Sales Rep` = 'Ken Obi' AND Stage = 'Lost'
  Show the number of deals opened in each month of 2024. => SELECT strftime('%Y-%m', `Created On`), count(*) FROM pipeline WHERE strftime('%Y', `Created On`) = '2024' GROUP BY 1
  Which industry do we lose the most deals in? => SELECT Industry FROM pipeline WHERE Stage = 'Lost' GROUP BY Industry ORDER BY count(*) DESC LIMIT 1
  avg discount per rep => SELECT `Sales Rep`, avg(`Discount %`) FROM pipeline GROUP BY `Sales Rep`
  How many deals came from referrals? => SELECT count(*) FROM pipeline WHERE `Lead Source` = 'Referral'
  What was the value of everything that closed in the first half of 2022? => SELECT sum(`Deal Value`) FROM pipeline WHERE strftime('%Y-%m', `Close Date`) BETWEEN '2022-01' AND '2022-06'
  largest discount given in finance => SELECT max(`Discount %`) FROM pipeline WHERE Industry = 'Finance'
  How many deals did Lucy Tran win this year? => SELECT count(*) FROM pipeline WHERE `Sales Rep` = 'Lucy Tran' AND Stage = 'Won' AND strftime('%Y', `Close Date`) = strftime('%Y', 'now')
  How many companies have we had deals with? => SELECT count(DISTINCT Company) FROM pipeline
  won value by year => SELECT strftime('%Y', `Close Date`), sum(`Deal Value`) FROM pipeline WHERE Stage = 'Won' GROUP BY 1
  How much of the total deal value is in healthcare, as a percentage? => SELECT 100.0 * sum(CASE WHEN Industry = 'Healthcare' THEN `Deal Value` ELSE 0 END) / sum(`Deal Value`) FROM pipeline
  Please list the proposals worth more than 80000. => SELECT `Deal ID` FROM pipeline WHERE Stage = 'Proposal' AND `Deal Value` > 80000
  top 3 companies by deal value, with the amounts => SELECT Company, sum(`Deal Value`) FROM pipeline GROUP BY Company ORDER BY sum(`Deal Value`) DESC LIMIT 3
  When did we last win a deal with Orion Freight? => SELECT max(`Close Date`) FROM pipeline WHERE Stage = 'Won' AND Company = 'Orion Freight'
  How many deals are missing the lead source? => SELECT count(*) FROM pipeline WHERE `Lead Source` IS NULL
  Who created the most deals in 2021? => SELECT `Sales Rep` FROM pipeline WHERE strftime('%Y', `Created On`) = '2021' GROUP BY `Sales Rep` ORDER BY count(*) DESC LIMIT 1
  typical deal size for each industry => SELECT Industry, avg(`Deal Value`) FROM pipeline GROUP BY Industry
  number of trade show deals created since March 2025 => SELECT count(*) FROM pipeline WHERE `Lead Source` = 'Trade Show' AND strftime('%Y-%m', `Created On`) >= '2025-03'
  What's the average probability of deals at the demo stage? => SELECT avg(Probability) FROM pipeline WHERE Stage = 'Demo'
  How much more deal value was created in 2024 than in 2023? => SELECT sum(CASE WHEN strftime('%Y', `Created On`) = '2024' THEN `Deal Value` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Created On`) = '2023' THEN `Deal Value` ELSE 0 END) FROM pipeline
  count deals with a probability of at least 75 => SELECT count(*) FROM pipeline WHERE Probability >= 75
  Which rep gives the smallest discounts on average? => SELECT `Sales Rep` FROM pipeline GROUP BY `Sales Rep` ORDER BY avg(`Discount %`) LIMIT 1
  Where do our deals come from? Count per source. => SELECT `Lead Source`, count(*) FROM pipeline GROUP BY `Lead Source`
  deals created on 4 May 2026 => SELECT `Deal ID` FROM pipeline WHERE date(`Created On`) = '2026-05-04'
  What was the average value of deals closed in October 2023? => SELECT avg(`Deal Value`) FROM pipeline WHERE strftime('%Y-%m', `Close Date`) = '2023-10'
  smallest deal value we ever won => SELECT min(`Deal Value`) FROM pipeline WHERE Stage = 'Won'
  Value of the deals we lost last year, split by industry => SELECT Industry, sum(`Deal Value`) FROM pipeline WHERE Stage = 'Lost' AND strftime('%Y', `Close Date`) = strftime('%Y', 'now', '-1 year') GROUP BY Industry
  how many new deals were added in the past 2 weeks => SELECT count(*) FROM pipeline WHERE `Created On` >= date('now', '-14 days')
---
name: support_case_log
tables:
  helpdesk_export:
    ticket_no: code T-
    opened_at: datetime
    resolved_on: later? opened_at
    agent: one Alice | Bogdan | Chloe | Deepak | Esra | Felix | Gina | Hassan | Ivy
    channel: one email | chat | phone | web_form
    priority: one LOW | NORMAL | HIGH | URGENT
    topic: one billing | login | bug | shipping | refund | how_to
    first_reply_mins: int 1 600
    handle_mins: int 2 180
    csat: int? 1 5
    escalated: flag
    requester: person Nina Roth | Carl Mbeki
questions: |
  how many tickets are there => SELECT count(*) FROM helpdesk_export
  tickets by channel => SELECT channel, count(*) FROM helpdesk_export GROUP BY channel
  What is our average satisfaction score? => SELECT avg(csat) FROM helpdesk_export
  Who handled the most tickets? => SELECT agent FROM helpdesk_export GROUP BY agent ORDER BY count(*) DESC LIMIT 1
  How many tickets came in during 2022? => SELECT count(*) FROM helpdesk_export WHERE strftime('%Y', opened_at) = '2022'
  escalation rate => SELECT 100.0 * sum(CASE WHEN escalated = 1 THEN 1 ELSE 0 END) / count(*) FROM helpdesk_export
  Which urgent tickets are still unresolved? => SELECT ticket_no FROM helpdesk_export WHERE priority = 'URGENT' AND resolved_on IS NULL
  How quickly do we first reply to chats, on average? => SELECT avg(first_reply_mins) FROM helpdesk_export WHERE channel = 'chat'
  monthly ticket volume => SELECT strftime('%Y-%m', opened_at), count(*) FROM helpdesk_export GROUP BY 1
  How many cases did Deepak resolve last year? => SELECT count(*) FROM helpdesk_export WHERE agent = 'Deepak' AND strftime('%Y', resolved_on) = strftime('%Y', 'now', '-1 year')
  What do people contact us about most? => SELECT topic FROM helpdesk_export GROUP BY topic ORDER BY count(*) DESC LIMIT 1
  csat per agent => SELECT agent, avg(csat) FROM helpdesk_export GROUP BY agent
  Count the high priority billing tickets. => SELECT count(*) FROM helpdesk_export WHERE priority = 'HIGH' AND topic = 'billing'
  average days to resolve a bug => SELECT avg(julianday(resolved_on) - julianday(opened_at)) FROM helpdesk_export WHERE topic = 'bug'
  How many tickets were opened in the last 7 days? => SELECT count(*) FROM helpdesk_export WHERE opened_at >= date('now', '-7 days')
  Who is working on T-1200? => SELECT agent FROM helpdesk_export WHERE ticket_no = 'T-1200'
  total minutes spent handling refunds => SELECT sum(handle_mins) FROM helpdesk_export WHERE topic = 'refund'
  What hour of the day do the most tickets arrive? => SELECT strftime('%H', opened_at) FROM helpdesk_export GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  3 fastest agents by average first reply => SELECT agent FROM helpdesk_export GROUP BY agent ORDER BY avg(first_reply_mins) LIMIT 3
  How many tickets never got a satisfaction rating? => SELECT count(*) FROM helpdesk_export WHERE csat IS NULL
  What percent of tickets come by phone? => SELECT 100.0 * sum(CASE WHEN channel = 'phone' THEN 1 ELSE 0 END) / count(*) FROM helpdesk_export
  number of escalations in February 2025 => SELECT count(*) FROM helpdesk_export WHERE escalated = 1 AND strftime('%Y-%m', opened_at) = '2025-02'
  How many different people have written in? => SELECT count(DISTINCT requester) FROM helpdesk_export
  For each priority, what's the mean handling time? => SELECT priority, avg(handle_mins) FROM helpdesk_export GROUP BY priority
  When did Nina Roth last open a ticket? => SELECT max(opened_at) FROM helpdesk_export WHERE requester = 'Nina Roth'
  longest wait for a first reply => SELECT max(first_reply_mins) FROM helpdesk_export
  Tickets opened in 2026 per topic => SELECT topic, count(*) FROM helpdesk_export WHERE strftime('%Y', opened_at) = '2026' GROUP BY topic
  Which ticket took the most minutes to handle? => SELECT ticket_no FROM helpdesk_export ORDER BY handle_mins DESC LIMIT 1
  How many tickets did we receive between 10 and 24 March 2024? => SELECT count(*) FROM helpdesk_export WHERE date(opened_at) BETWEEN '2024-03-10' AND '2024-03-24'
  requesters with more than 8 tickets => SELECT requester FROM helpdesk_export GROUP BY requester HAVING count(*) > 8
  How many 1-star ratings has Gina had? => SELECT count(*) FROM helpdesk_export WHERE csat = 1 AND agent = 'Gina'
  Show our average csat for tickets opened each year. => SELECT strftime('%Y', opened_at), avg(csat) FROM helpdesk_export GROUP BY 1
  escalations by topic => SELECT topic, count(*) FROM helpdesk_export WHERE escalated = 1 GROUP BY topic
  Which agent resolved the most tickets in Q4 2023? => SELECT agent FROM helpdesk_export WHERE strftime('%Y-%m', resolved_on) BETWEEN '2023-10' AND '2023-12' GROUP BY agent ORDER BY count(*) DESC LIMIT 1
  how many tickets were opened on weekends => SELECT count(*) FROM helpdesk_export WHERE strftime('%w', opened_at) IN ('0', '6')
  How many login problems were not escalated? => SELECT count(*) FROM helpdesk_export WHERE topic = 'login' AND escalated = 0
  What was the average first response time in 2021? => SELECT avg(first_reply_mins) FROM helpdesk_export WHERE strftime('%Y', opened_at) = '2021'
  channel with the worst satisfaction => SELECT channel FROM helpdesk_export GROUP BY channel ORDER BY avg(csat) LIMIT 1
  how many tickets resolved this month? => SELECT count(*) FROM helpdesk_export WHERE strftime('%Y-%m', resolved_on) = strftime('%Y-%m', 'now')
  How many minutes has Chloe put into email tickets in total? => SELECT sum(handle_mins) FROM helpdesk_export WHERE agent = 'Chloe' AND channel = 'email'
---
name: software_billing
tables:
  accounts:
    id: key
    name: company Quill Systems | Harlow Media | Zenith Dental
    country: one Germany | France | USA | Canada | Japan | Brazil
    billing_email: email?
    employees: int 2 900
  plans:
    id: key
    title: each Solo | Duo | Basic | Plus | Pro | Growth | Scale | Premium | Ultimate
    monthly_price: real 9 499
    storage_gb: int 5 2000
  subscriptions:
    id: key
    account_id: ref accounts
    plan_id: ref plans
    started_on: date
    state: one active | cancelled | trialing | past_due
    licences: int 1 50
    auto_renew: flag
  invoices:
    invoice_no: code INV-
    subscription_id: ref subscriptions
    issued_on: date
    paid_on: later? issued_on
    amount: real 20 4000
    tax: real 0 600
    method: one card | bank_transfer | paypal
questions: |
  What is our revenue? => SELECT sum(amount) FROM invoices
  revenue by country => SELECT country, sum(amount) FROM accounts AND invoices GROUP BY country
  How much did we bill in 2024? => SELECT sum(amount) FROM invoices WHERE strftime('%Y', issued_on) = '2024'
  Who are our five biggest customers by amount invoiced? => SELECT name FROM accounts AND invoices GROUP BY name ORDER BY sum(amount) DESC LIMIT 5
  unpaid invoices? => SELECT invoice_no FROM invoices WHERE paid_on IS NULL
  How many subscriptions are active? => SELECT count(*) FROM subscriptions WHERE state = 'active'
  most popular plan => SELECT title FROM plans AND subscriptions GROUP BY title ORDER BY count(*) DESC LIMIT 1
  How much was Harlow Media invoiced last year? => SELECT sum(amount) FROM invoices AND accounts WHERE name = 'Harlow Media' AND strftime('%Y', issued_on) = strftime('%Y', 'now', '-1 year')
  What does the Pro plan cost per month? => SELECT monthly_price FROM plans WHERE title = 'Pro'
  Which accounts never took out a subscription? => SELECT name FROM accounts WHERE id NOT IN (SELECT account_id FROM subscriptions)
  billings by month in 2025 => SELECT strftime('%Y-%m', issued_on), sum(amount) FROM invoices WHERE strftime('%Y', issued_on) = '2025' GROUP BY 1
  How many days do customers take to pay on average? => SELECT avg(julianday(paid_on) - julianday(issued_on)) FROM invoices
  What proportion of subscriptions auto-renew? => SELECT 100.0 * sum(CASE WHEN auto_renew = 1 THEN 1 ELSE 0 END) / count(*) FROM subscriptions
  cancellations per plan => SELECT title, count(*) FROM plans AND subscriptions WHERE state = 'cancelled' GROUP BY title
  How much tax did we invoice in the second quarter of 2023? => SELECT sum(tax) FROM invoices WHERE strftime('%Y-%m', issued_on) BETWEEN '2023-04' AND '2023-06'
  How many licences does Quill Systems hold across its active subscriptions? => SELECT sum(licences) FROM subscriptions AND accounts WHERE name = 'Quill Systems' AND state = 'active'
  cheapest plan => SELECT title FROM plans ORDER BY monthly_price LIMIT 1
  How many subscriptions did customers in Japan start in 2022? => SELECT count(*) FROM subscriptions AND accounts WHERE country = 'Japan' AND strftime('%Y', started_on) = '2022'
  average invoice amount for the Premium plan => SELECT avg(amount) FROM invoices AND plans WHERE title = 'Premium'
  How much money did we receive last month? => SELECT sum(amount) FROM invoices WHERE strftime('%Y-%m', paid_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many accounts have a past due subscription? => SELECT count(DISTINCT account_id) FROM subscriptions WHERE state = 'past_due'
  Split the invoiced amount by payment method. => SELECT method, sum(amount) FROM invoices GROUP BY method
  Which plan billed the most in 2021? => SELECT title FROM plans AND invoices WHERE strftime('%Y', issued_on) = '2021' GROUP BY title ORDER BY sum(amount) DESC LIMIT 1
  revenue growth 2023 vs 2022 in % => SELECT 100.0 * sum(CASE WHEN strftime('%Y', issued_on) = '2023' THEN amount ELSE 0 END) / sum(CASE WHEN strftime('%Y', issued_on) = '2022' THEN amount ELSE 0 END) - 100 FROM invoices
  What percentage of revenue comes from the US? => SELECT 100.0 * sum(CASE WHEN country = 'USA' THEN amount ELSE 0 END) / sum(amount) FROM accounts AND invoices
  zenith dental billing email => SELECT billing_email FROM accounts WHERE name = 'Zenith Dental'
  How much do our customers still owe us? => SELECT sum(amount) FROM invoices WHERE paid_on IS NULL
  Which client has the most unpaid invoices? => SELECT name FROM accounts AND invoices WHERE paid_on IS NULL GROUP BY name ORDER BY count(*) DESC LIMIT 1
  new subscriptions per year => SELECT strftime('%Y', started_on), count(*) FROM subscriptions GROUP BY 1
  How many German customers have over 200 employees? => SELECT count(*) FROM accounts WHERE country = 'Germany' AND employees > 200
  I'd like the total licences on each plan. => SELECT title, sum(licences) FROM plans AND subscriptions GROUP BY title
  When did we most recently invoice Quill Systems? => SELECT max(issued_on) FROM invoices AND accounts WHERE name = 'Quill Systems'
  Which invoice was the largest, and for how much? => SELECT invoice_no, amount FROM invoices ORDER BY amount DESC LIMIT 1
  Growth plan revenue year to date => SELECT sum(amount) FROM invoices AND plans WHERE title = 'Growth' AND strftime('%Y', issued_on) = strftime('%Y', 'now')
  How many invoices have we sent to Canada? => SELECT count(*) FROM invoices AND accounts WHERE country = 'Canada'
  What was our best year for billing? => SELECT strftime('%Y', issued_on) FROM invoices GROUP BY 1 ORDER BY sum(amount) DESC LIMIT 1
  customers per country => SELECT country, count(*) FROM accounts GROUP BY country
  How many Solo subscriptions were started after 2024? => SELECT count(*) FROM subscriptions AND plans WHERE title = 'Solo' AND strftime('%Y', started_on) > '2024'
  Which country's accounts have the most trials running? => SELECT country FROM accounts AND subscriptions WHERE state = 'trialing' GROUP BY country ORDER BY count(*) DESC LIMIT 1
  amount paid by card in January 2026 => SELECT sum(amount) FROM invoices WHERE method = 'card' AND strftime('%Y-%m', paid_on) = '2026-01'
---
name: crm_sales_team
tables:
  Rep:
    RepId: key
    FirstName: first Helena | Marcus
    LastName: last Voss | Adeyemi
    Territory: one North | South | East | West
    Quota: int 100000 900000
    HireDate: date
  Account:
    AccountId: key
    AccountName: company Vertex Mining | Solace Hotels
    RepId: ref Rep
    Segment: one SMB | Mid-Market | Enterprise
    Phone: phone?
  Opportunity:
    OpportunityId: key
    Reference: code OPP-
    AccountId: ref Account
    Amount: real 1000 120000
    Outcome: one Open | Closed Won | Closed Lost
    DealType: one New Business | Renewal | Upsell
    CreatedDate: date
  Activity:
    ActivityId: key
    OpportunityId: ref Opportunity
    Kind: one Call | Email | Meeting | Demo
    ActivityDate: date
    Minutes: int 5 120
questions: |
  How much is our open pipeline worth? => SELECT sum(Amount) FROM Opportunity WHERE Outcome = 'Open'
  won amount by territory => SELECT Territory, sum(Amount) FROM Rep AND Opportunity WHERE Outcome = 'Closed Won' GROUP BY Territory
  Which rep has won the most deals? => SELECT FirstName, LastName FROM Rep AND Opportunity WHERE Outcome = 'Closed Won' GROUP BY FirstName, LastName ORDER BY count(*) DESC LIMIT 1
  How many calls were made in 2025? => SELECT count(*) FROM Activity WHERE Kind = 'Call' AND strftime('%Y', ActivityDate) = '2025'
  opportunities with no activity => SELECT Reference FROM Opportunity WHERE OpportunityId NOT IN (SELECT OpportunityId FROM Activity)
  What is Helena Voss's quota? => SELECT Quota FROM Rep WHERE FirstName = 'Helena' AND LastName = 'Voss'
  average deal size per segment => SELECT Segment, avg(Amount) FROM Account AND Opportunity GROUP BY Segment
  How many salespeople did we hire since 2024? => SELECT count(*) FROM Rep WHERE strftime('%Y', HireDate) >= '2024'
  What share of renewals were lost? => SELECT 100.0 * sum(CASE WHEN Outcome = 'Closed Lost' THEN 1 ELSE 0 END) / count(*) FROM Opportunity WHERE DealType = 'Renewal'
  top 3 accounts by opportunity value 2023 => SELECT AccountName FROM Account AND Opportunity WHERE strftime('%Y', CreatedDate) = '2023' GROUP BY AccountName ORDER BY sum(Amount) DESC LIMIT 3
  When was our latest meeting with Vertex Mining? => SELECT max(ActivityDate) FROM Activity AND Account WHERE Kind = 'Meeting' AND AccountName = 'Vertex Mining'
  How long is a demo on average? => SELECT avg(Minutes) FROM Activity WHERE Kind = 'Demo'
  number of enterprise accounts => SELECT count(*) FROM Account WHERE Segment = 'Enterprise'
  Show the value of opportunities created, year by year. => SELECT strftime('%Y', CreatedDate), sum(Amount) FROM Opportunity GROUP BY 1
  Who looks after Solace Hotels? => SELECT FirstName, LastName FROM Rep AND Account WHERE AccountName = 'Solace Hotels'
  Which accounts have no phone number on file? => SELECT AccountName FROM Account WHERE Phone IS NULL
  activities by type last month => SELECT Kind, count(*) FROM Activity WHERE strftime('%Y-%m', ActivityDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY Kind
  Who has the highest quota? => SELECT FirstName, LastName FROM Rep ORDER BY Quota DESC LIMIT 1
  How many open deals are there in the West? => SELECT count(*) FROM Opportunity AND Rep WHERE Outcome = 'Open' AND Territory = 'West'
  combined quota of the north team => SELECT sum(Quota) FROM Rep WHERE Territory = 'North'
  How many accounts does each rep manage? => SELECT FirstName, LastName, count(*) FROM Rep AND Account GROUP BY FirstName, LastName
  What were the upsells created from April to September 2022 worth? => SELECT sum(Amount) FROM Opportunity WHERE DealType = 'Upsell' AND strftime('%Y-%m', CreatedDate) BETWEEN '2022-04' AND '2022-09'
  Which territory held the most meetings this year? => SELECT Territory FROM Rep AND Activity WHERE Kind = 'Meeting' AND strftime('%Y', ActivityDate) = strftime('%Y', 'now') GROUP BY Territory ORDER BY count(*) DESC LIMIT 1
  SMB share of opportunity value => SELECT 100.0 * sum(CASE WHEN Segment = 'SMB' THEN Amount ELSE 0 END) / sum(Amount) FROM Account AND Opportunity
  How big was the largest deal we lost? => SELECT max(Amount) FROM Opportunity WHERE Outcome = 'Closed Lost'
  how many emails went out in the last 30 days => SELECT count(*) FROM Activity WHERE Kind = 'Email' AND ActivityDate >= date('now', '-30 days')
  How many different accounts have a won deal? => SELECT count(DISTINCT AccountId) FROM Opportunity WHERE Outcome = 'Closed Won'
  Which client do we spend the most time on? => SELECT AccountName FROM Account AND Activity GROUP BY AccountName ORDER BY sum(Minutes) DESC LIMIT 1
  demos per month, 2024 => SELECT strftime('%Y-%m', ActivityDate), count(*) FROM Activity WHERE Kind = 'Demo' AND strftime('%Y', ActivityDate) = '2024' GROUP BY 1
  Count our opportunities by outcome. => SELECT Outcome, count(*) FROM Opportunity GROUP BY Outcome
  How many mid-market opportunities were opened in 2021? => SELECT count(*) FROM Opportunity AND Account WHERE Segment = 'Mid-Market' AND strftime('%Y', CreatedDate) = '2021'
  bottom 5 reps by won value => SELECT FirstName, LastName FROM Rep AND Opportunity WHERE Outcome = 'Closed Won' GROUP BY FirstName, LastName ORDER BY sum(Amount) LIMIT 5
  How much has Marcus Adeyemi won in total? => SELECT sum(Amount) FROM Opportunity AND Rep WHERE FirstName = 'Marcus' AND LastName = 'Adeyemi' AND Outcome = 'Closed Won'
  Which month had the most sales activity logged? => SELECT strftime('%Y-%m', ActivityDate) FROM Activity GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  minutes on calls by segment => SELECT Segment, sum(Minutes) FROM Account AND Activity WHERE Kind = 'Call' GROUP BY Segment
  How many activities were logged on June 2, 2026? => SELECT count(*) FROM Activity WHERE date(ActivityDate) = '2026-06-02'
  how many deals are above 100k => SELECT count(*) FROM Opportunity WHERE Amount > 100000
  What was the average new business deal created in November 2025 worth? => SELECT avg(Amount) FROM Opportunity WHERE DealType = 'New Business' AND strftime('%Y-%m', CreatedDate) = '2025-11'
  Which deal type has the highest average amount? => SELECT DealType FROM Opportunity GROUP BY DealType ORDER BY avg(Amount) DESC LIMIT 1
  change in number of opportunities from 2021 to 2022 => SELECT sum(CASE WHEN strftime('%Y', CreatedDate) = '2022' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', CreatedDate) = '2021' THEN 1 ELSE 0 END) FROM Opportunity
---
name: support_service_desk
tables:
  organisations:
    org_id: key
    name: company Maple Clinics | Redwood Bank
    sla_tier: one Gold | Silver | Bronze
    support_fee: real 500 20000
  agents:
    agent_id: key
    name: person Tara Quinn | Leo Marsh
    team: one Frontline | Technical | Billing
    remote: one yes | no
    email: email
  products:
    product_id: key
    product: each Payroll | Scheduler | Mobile App | Reports | Gateway | Inventory | Chatbot | Portal | Backup | Invoicing
  tickets:
    ticket_id: key
    org_id: ref organisations
    agent_id: ref agents
    product_id: ref products
    created_at: datetime
    closed_at: later? created_at
    status: one new | pending | on_hold | solved
    severity: one minor | major | critical
    sla_breached: flag
    hours_worked: real 0.2 16
    rating: int? 1 10
questions: |
  tickets per product => SELECT product, count(*) FROM products AND tickets GROUP BY product
  How many tickets are on hold? => SELECT count(*) FROM tickets WHERE status = 'on_hold'
  Which customer raises the most tickets? => SELECT name FROM organisations AND tickets GROUP BY name ORDER BY count(*) DESC LIMIT 1
  How many hours did Tara Quinn work on tickets created in 2024? => SELECT sum(hours_worked) FROM tickets AND agents WHERE name = 'Tara Quinn' AND strftime('%Y', created_at) = '2024'
  sla breach rate for gold customers => SELECT 100.0 * sum(CASE WHEN sla_breached = 1 THEN 1 ELSE 0 END) / count(*) FROM tickets AND organisations WHERE sla_tier = 'Gold'
  Which agents have never been given a ticket? => SELECT name FROM agents WHERE agent_id NOT IN (SELECT agent_id FROM tickets)
  What do we earn in support fees overall? => SELECT sum(support_fee) FROM organisations
  average rating by team => SELECT team, avg(rating) FROM agents AND tickets GROUP BY team
  How many critical tickets were raised in August 2023? => SELECT count(*) FROM tickets WHERE severity = 'critical' AND strftime('%Y-%m', created_at) = '2023-08'
  What's Leo Marsh's email address? => SELECT email FROM agents WHERE name = 'Leo Marsh'
  best rated agent => SELECT name FROM agents AND tickets GROUP BY name ORDER BY avg(rating) DESC LIMIT 1
  For each severity, how many days does it take to close a ticket on average? => SELECT severity, avg(julianday(closed_at) - julianday(created_at)) FROM tickets GROUP BY severity
  How many of our staff work remotely? => SELECT count(*) FROM agents WHERE remote = 'yes'
  tickets closed per month last year => SELECT strftime('%Y-%m', closed_at), count(*) FROM tickets WHERE strftime('%Y', closed_at) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Which three products eat up the most support hours? => SELECT product FROM products AND tickets GROUP BY product ORDER BY sum(hours_worked) DESC LIMIT 3
  What's the average rating Redwood Bank gives us? => SELECT avg(rating) FROM tickets AND organisations WHERE name = 'Redwood Bank'
  how many tickets have no rating => SELECT count(*) FROM tickets WHERE rating IS NULL
  How many Payroll tickets have come in since 2025? => SELECT count(*) FROM tickets AND products WHERE product = 'Payroll' AND strftime('%Y', created_at) >= '2025'
  support fees by tier => SELECT sla_tier, sum(support_fee) FROM organisations GROUP BY sla_tier
  Which agents have dealt with Maple Clinics? => SELECT DISTINCT agents.name FROM agents AND organisations WHERE organisations.name = 'Maple Clinics'
  Which year had the most SLA breaches? => SELECT strftime('%Y', created_at) FROM tickets WHERE sla_breached = 1 GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  avg hours per ticket => SELECT avg(hours_worked) FROM tickets
  How many organisations opened a ticket in 2021? => SELECT count(DISTINCT org_id) FROM tickets WHERE strftime('%Y', created_at) = '2021'
  What percentage of support hours goes to critical issues? => SELECT 100.0 * sum(CASE WHEN severity = 'critical' THEN hours_worked ELSE 0 END) / sum(hours_worked) FROM tickets
  pending tickets for each agent => SELECT name, count(*) FROM agents AND tickets WHERE status = 'pending' GROUP BY name
  Who pays us the highest support fee? => SELECT name FROM organisations ORDER BY support_fee DESC LIMIT 1
  How many tickets did the technical team close in Q1 2026? => SELECT count(*) FROM tickets AND agents WHERE team = 'Technical' AND strftime('%Y-%m', closed_at) BETWEEN '2026-01' AND '2026-03'
  When was the oldest pending ticket created? => SELECT min(created_at) FROM tickets WHERE status = 'pending'
  major tickets on the mobile app, count => SELECT count(*) FROM tickets AND products WHERE severity = 'major' AND product = 'Mobile App'
  Which product got the most tickets in the past 6 months? => SELECT product FROM products AND tickets WHERE created_at >= date('now', '-6 months') GROUP BY product ORDER BY count(*) DESC LIMIT 1
  lowest rating a frontline agent has received => SELECT min(rating) FROM tickets AND agents WHERE team = 'Frontline'
  Can you show tickets created per year? => SELECT strftime('%Y', created_at), count(*) FROM tickets GROUP BY 1
  headcount per team => SELECT team, count(*) FROM agents GROUP BY team
  Who closed the most tickets in 2022, and how many? => SELECT name, count(*) FROM agents AND tickets WHERE strftime('%Y', closed_at) = '2022' GROUP BY name ORDER BY count(*) DESC LIMIT 1
  How many times did we breach the SLA with bronze clients? => SELECT count(*) FROM tickets AND organisations WHERE sla_breached = 1 AND sla_tier = 'Bronze'
  average rating of tickets closed this year => SELECT avg(rating) FROM tickets WHERE strftime('%Y', closed_at) = strftime('%Y', 'now')
  What is the mean support fee in the silver tier? => SELECT avg(support_fee) FROM organisations WHERE sla_tier = 'Silver'
  How many tickets were created before June 2022? => SELECT count(*) FROM tickets WHERE strftime('%Y-%m', created_at) < '2022-06'
  team with the fewest SLA breaches => SELECT team FROM agents AND tickets WHERE sla_breached = 1 GROUP BY team ORDER BY count(*) LIMIT 1
  How many tickets has Maple Clinics opened this month? => SELECT count(*) FROM tickets AND organisations WHERE name = 'Maple Clinics' AND strftime('%Y-%m', created_at) = strftime('%Y-%m', 'now')
