# Model-written. designs.py describes the format.
name: ads_performance_report
tables:
  report:
    Day: date
    Campaign Name: one Spring Sale | Black Friday | Brand Awareness | Retargeting | Back to School | Free Trial | Holiday Gifts | New Arrivals | Loyalty Push | Clearance
    Platform: one Google | Facebook | Instagram | TikTok | LinkedIn
    Ad Format: one Video | Carousel | Image | Text
    Device: one Mobile | Desktop | Tablet
    Impressions: int 2000 90000
    Clicks: int 20 1900
    Conversions: int 0 20
    Amount Spent: real 10 1500
    Conversion Value: real 0 6000
    Audience: one? Lookalike | Broad | Past Buyers
questions: |
  total ad spend => SELECT sum(`Amount Spent`) FROM report
  How much did we spend on Facebook in 2023? => SELECT sum(`Amount Spent`) FROM report WHERE Platform = 'Facebook' AND strftime('%Y', Day) = '2023'
  clicks by platform => SELECT Platform, sum(Clicks) FROM report GROUP BY Platform
  Which campaign got the most conversions? => SELECT `Campaign Name` FROM report GROUP BY `Campaign Name` ORDER BY sum(Conversions) DESC LIMIT 1
  What's our click-through rate in percent? => SELECT 100.0 * sum(Clicks) / sum(Impressions) FROM report
  How many impressions did we get last month? => SELECT sum(Impressions) FROM report WHERE strftime('%Y-%m', Day) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  monthly spend 2025 => SELECT strftime('%Y-%m', Day), sum(`Amount Spent`) FROM report WHERE strftime('%Y', Day) = '2025' GROUP BY 1
  How many campaigns have we run? => SELECT count(DISTINCT `Campaign Name`) FROM report
  How much revenue did the Black Friday ads bring in? => SELECT sum(`Conversion Value`) FROM report WHERE `Campaign Name` = 'Black Friday'
  What part of our spend goes to mobile, in percent? => SELECT 100.0 * sum(CASE WHEN Device = 'Mobile' THEN `Amount Spent` ELSE 0 END) / sum(`Amount Spent`) FROM report
  3 most expensive campaigns => SELECT `Campaign Name` FROM report GROUP BY `Campaign Name` ORDER BY sum(`Amount Spent`) DESC LIMIT 3
  How many rows have no audience? => SELECT count(*) FROM report WHERE Audience IS NULL
  How many clicks did video ads get on TikTok? => SELECT sum(Clicks) FROM report WHERE `Ad Format` = 'Video' AND Platform = 'TikTok'
  conversions year to date => SELECT sum(Conversions) FROM report WHERE strftime('%Y', Day) = strftime('%Y', 'now')
  Show me what each campaign cost us. => SELECT `Campaign Name`, sum(`Amount Spent`) FROM report GROUP BY `Campaign Name`
  Which platform delivered the most impressions in 2022? => SELECT Platform FROM report WHERE strftime('%Y', Day) = '2022' GROUP BY Platform ORDER BY sum(Impressions) DESC LIMIT 1
  When did the clearance campaign last run? => SELECT max(Day) FROM report WHERE `Campaign Name` = 'Clearance'
  cost per click overall => SELECT sum(`Amount Spent`) / sum(Clicks) FROM report
  campaigns that have cost more than 70000 in total => SELECT `Campaign Name` FROM report GROUP BY `Campaign Name` HAVING sum(`Amount Spent`) > 70000
  By how many percent did our ad spend rise between 2021 and 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', Day) = '2022' THEN `Amount Spent` ELSE 0 END) / sum(CASE WHEN strftime('%Y', Day) = '2021' THEN `Amount Spent` ELSE 0 END) - 100 FROM report
  average conversions for each ad format => SELECT `Ad Format`, avg(Conversions) FROM report GROUP BY `Ad Format`
  How many entries had zero conversions? => SELECT count(*) FROM report WHERE Conversions = 0
  What did we spend on 12 June 2026? => SELECT sum(`Amount Spent`) FROM report WHERE date(Day) = '2026-06-12'
  Which device gets the fewest clicks? => SELECT Device FROM report GROUP BY Device ORDER BY sum(Clicks) LIMIT 1
  instagram revenue Q4 2024 => SELECT sum(`Conversion Value`) FROM report WHERE Platform = 'Instagram' AND strftime('%Y-%m', Day) BETWEEN '2024-10' AND '2024-12'
  On which platforms did we run Free Trial? => SELECT DISTINCT Platform FROM report WHERE `Campaign Name` = 'Free Trial'
  What was our best month for conversions? => SELECT strftime('%Y-%m', Day) FROM report GROUP BY 1 ORDER BY sum(Conversions) DESC LIMIT 1
  spend and clicks per device => SELECT Device, sum(`Amount Spent`), sum(Clicks) FROM report GROUP BY Device
  How much did we spend where the audience is blank? => SELECT sum(`Amount Spent`) FROM report WHERE Audience IS NULL
  On how many different days did we advertise on LinkedIn? => SELECT count(DISTINCT Day) FROM report WHERE Platform = 'LinkedIn'
  clicks in the last 4 weeks => SELECT sum(Clicks) FROM report WHERE Day >= date('now', '-28 days')
  Which format earns the most, and how much? => SELECT `Ad Format`, sum(`Conversion Value`) FROM report GROUP BY `Ad Format` ORDER BY sum(`Conversion Value`) DESC LIMIT 1
  Give me the impressions for every year. => SELECT strftime('%Y', Day), sum(Impressions) FROM report GROUP BY 1
  highest number of clicks in a single row => SELECT max(Clicks) FROM report
  What did Google ads cost us in March this year? => SELECT sum(`Amount Spent`) FROM report WHERE Platform = 'Google' AND strftime('%Y-%m', Day) = strftime('%Y-03', 'now')
  conversion value by audience => SELECT Audience, sum(`Conversion Value`) FROM report GROUP BY Audience
  How many carousel entries have over 50000 impressions? => SELECT count(*) FROM report WHERE `Ad Format` = 'Carousel' AND Impressions > 50000
  Top 5 campaigns by clicks in 2024 => SELECT `Campaign Name` FROM report WHERE strftime('%Y', Day) = '2024' GROUP BY `Campaign Name` ORDER BY sum(Clicks) DESC LIMIT 5
  Which campaign converts best with past buyers, by total conversions? => SELECT `Campaign Name` FROM report WHERE Audience = 'Past Buyers' GROUP BY `Campaign Name` ORDER BY sum(Conversions) DESC LIMIT 1
  How many conversions did retargeting produce in 2021? => SELECT sum(Conversions) FROM report WHERE `Campaign Name` = 'Retargeting' AND strftime('%Y', Day) = '2021'
---
name: web_traffic_export
tables:
  traffic:
    visitId: key
    visitedAt: datetime
    landingPage: one Home | Pricing | Blog | Careers | Docs | Contact | Features | Signup | About | Changelog
    trafficSource: one organic | direct | paid | social | referral
    browser: one Chrome | Safari | Firefox | Edge
    country: one Spain | India | Mexico | Poland | Kenya | Norway | Italy | Australia | Ireland | Chile
    pageViews: int 1 25
    durationSec: int 2 1500
    bounced: flag
    visitorType: one New | Returning
    utmCampaign: one? launch | webinar | newsletter
questions: |
  How many visits did the site get in 2024? => SELECT count(*) FROM traffic WHERE strftime('%Y', visitedAt) = '2024'
  bounce rate => SELECT 100.0 * sum(CASE WHEN bounced = 1 THEN 1 ELSE 0 END) / count(*) FROM traffic
  visits by source => SELECT trafficSource, count(*) FROM traffic GROUP BY trafficSource
  What are our top 5 landing pages by visits? => SELECT landingPage FROM traffic GROUP BY landingPage ORDER BY count(*) DESC LIMIT 5
  How long does the average visit last? => SELECT avg(durationSec) FROM traffic
  total pageviews => SELECT sum(pageViews) FROM traffic
  How many page views did we have in September 2025? => SELECT sum(pageViews) FROM traffic WHERE strftime('%Y-%m', visitedAt) = '2025-09'
  How many sessions came from India using Chrome? => SELECT count(*) FROM traffic WHERE country = 'India' AND browser = 'Chrome'
  most used browser => SELECT browser FROM traffic GROUP BY browser ORDER BY count(*) DESC LIMIT 1
  Show organic visits month by month. => SELECT strftime('%Y-%m', visitedAt), count(*) FROM traffic WHERE trafficSource = 'organic' GROUP BY 1
  how many visits have no campaign tag => SELECT count(*) FROM traffic WHERE utmCampaign IS NULL
  From how many countries do we get traffic? => SELECT count(DISTINCT country) FROM traffic
  Pages per visit, new vs returning => SELECT visitorType, avg(pageViews) FROM traffic GROUP BY visitorType
  What's the bounce rate of each landing page? => SELECT landingPage, 100.0 * sum(CASE WHEN bounced = 1 THEN 1 ELSE 0 END) / count(*) FROM traffic GROUP BY landingPage
  visits this month => SELECT count(*) FROM traffic WHERE strftime('%Y-%m', visitedAt) = strftime('%Y-%m', 'now')
  Visitors from which country stay the longest on average? => SELECT country FROM traffic GROUP BY country ORDER BY avg(durationSec) DESC LIMIT 1
  Which year did we get the most traffic? => SELECT strftime('%Y', visitedAt) FROM traffic GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  Which page did visit 315 land on? => SELECT landingPage FROM traffic WHERE visitId = 315
  How many visits landed on the pricing page last year? => SELECT count(*) FROM traffic WHERE landingPage = 'Pricing' AND strftime('%Y', visitedAt) = strftime('%Y', 'now', '-1 year')
  longest session in seconds => SELECT max(durationSec) FROM traffic
  What percentage of 2026 visits were from social? => SELECT 100.0 * sum(CASE WHEN trafficSource = 'social' THEN 1 ELSE 0 END) / count(*) FROM traffic WHERE strftime('%Y', visitedAt) = '2026'
  traffic by hour of day => SELECT strftime('%H', visitedAt), count(*) FROM traffic GROUP BY 1
  How many people bounced off the blog? => SELECT count(*) FROM traffic WHERE bounced = 1 AND landingPage = 'Blog'
  page views per country => SELECT country, sum(pageViews) FROM traffic GROUP BY country
  What's the earliest visit date we have on record? => SELECT min(visitedAt) FROM traffic
  countries with fewer than 85 visits => SELECT country FROM traffic GROUP BY country HAVING count(*) < 85
  How many visits did we get in the second half of 2021? => SELECT count(*) FROM traffic WHERE strftime('%Y-%m', visitedAt) BETWEEN '2021-07' AND '2021-12'
  Which source sends us the least traffic? => SELECT trafficSource FROM traffic GROUP BY trafficSource ORDER BY count(*) LIMIT 1
  avg time on site for returning Safari users => SELECT avg(durationSec) FROM traffic WHERE visitorType = 'Returning' AND browser = 'Safari'
  How many more page views did we have in 2025 than in 2024? => SELECT sum(CASE WHEN strftime('%Y', visitedAt) = '2025' THEN pageViews ELSE 0 END) - sum(CASE WHEN strftime('%Y', visitedAt) = '2024' THEN pageViews ELSE 0 END) FROM traffic
  List the paid visits that are missing a UTM campaign. => SELECT visitId FROM traffic WHERE trafficSource = 'paid' AND utmCampaign IS NULL
  browser breakdown of visits in 2022 => SELECT browser, count(*) FROM traffic WHERE strftime('%Y', visitedAt) = '2022' GROUP BY browser
  How many sessions viewed 10 or more pages? => SELECT count(*) FROM traffic WHERE pageViews >= 10
  Which visit had the most page views? => SELECT visitId FROM traffic ORDER BY pageViews DESC LIMIT 1
  How many new visitors came in the last 10 days? => SELECT count(*) FROM traffic WHERE visitorType = 'New' AND visitedAt >= date('now', '-10 days')
  how many pages did the webinar campaign's visitors view in total => SELECT sum(pageViews) FROM traffic WHERE utmCampaign = 'webinar'
  Top three countries by sessions in 2023, with counts => SELECT country, count(*) FROM traffic WHERE strftime('%Y', visitedAt) = '2023' GROUP BY country ORDER BY count(*) DESC LIMIT 3
  How many direct visits have there been since 15 April 2026? => SELECT count(*) FROM traffic WHERE trafficSource = 'direct' AND date(visitedAt) >= '2026-04-15'
  yearly page views => SELECT strftime('%Y', visitedAt), sum(pageViews) FROM traffic GROUP BY 1
  Compare the average session length across traffic sources. => SELECT trafficSource, avg(durationSec) FROM traffic GROUP BY trafficSource
---
name: telecom_phone_bill
tables:
  itemised:
    Call Date: datetime
    Employee: person Joan Petty | Samir Khan | Olga Berg
    Department: one Sales | Support | Finance | Field Service | Management
    Number Dialled: phone
    Call Type: one Local | National | International | Premium
    Carrier: one Vodafone | Orange | Telia
    Duration (min): int 1 95
    Charge: real 0.05 38
    Roaming: one Y | N
    Cost Centre: one? CC10 | CC20 | CC30
questions: |
  What have our calls cost in total? => SELECT sum(Charge) FROM itemised
  phone costs by department => SELECT Department, sum(Charge) FROM itemised GROUP BY Department
  Who talks on the phone the most, in minutes? => SELECT Employee FROM itemised GROUP BY Employee ORDER BY sum(`Duration (min)`) DESC LIMIT 1
  How many international calls were made in 2022? => SELECT count(*) FROM itemised WHERE `Call Type` = 'International' AND strftime('%Y', `Call Date`) = '2022'
  average call length => SELECT avg(`Duration (min)`) FROM itemised
  How much did we pay for roaming last year? => SELECT sum(Charge) FROM itemised WHERE Roaming = 'Y' AND strftime('%Y', `Call Date`) = strftime('%Y', 'now', '-1 year')
  How many calls has Samir Khan made? => SELECT count(*) FROM itemised WHERE Employee = 'Samir Khan'
  charges per month => SELECT strftime('%Y-%m', `Call Date`), sum(Charge) FROM itemised GROUP BY 1
  Which number was dialled on the most expensive call? => SELECT `Number Dialled` FROM itemised ORDER BY Charge DESC LIMIT 1
  What share of the bill is premium calls? => SELECT 100.0 * sum(CASE WHEN `Call Type` = 'Premium' THEN Charge ELSE 0 END) / sum(Charge) FROM itemised
  charges not assigned to a cost centre, total => SELECT sum(Charge) FROM itemised WHERE `Cost Centre` IS NULL
  How many minutes did the sales department use in April 2024? => SELECT sum(`Duration (min)`) FROM itemised WHERE Department = 'Sales' AND strftime('%Y-%m', `Call Date`) = '2024-04'
  calls per carrier => SELECT Carrier, count(*) FROM itemised GROUP BY Carrier
  Which numbers has Olga Berg called? => SELECT DISTINCT `Number Dialled` FROM itemised WHERE Employee = 'Olga Berg'
  top 5 staff by phone charges 2025 => SELECT Employee FROM itemised WHERE strftime('%Y', `Call Date`) = '2025' GROUP BY Employee ORDER BY sum(Charge) DESC LIMIT 5
  How many calls ran longer than an hour? => SELECT count(*) FROM itemised WHERE `Duration (min)` > 60
  What does a local call on Orange cost on average? => SELECT avg(Charge) FROM itemised WHERE `Call Type` = 'Local' AND Carrier = 'Orange'
  Which month was the most expensive? => SELECT strftime('%Y-%m', `Call Date`) FROM itemised GROUP BY 1 ORDER BY sum(Charge) DESC LIMIT 1
  minutes by type of call => SELECT `Call Type`, sum(`Duration (min)`) FROM itemised GROUP BY `Call Type`
  How many employees have used roaming? => SELECT count(DISTINCT Employee) FROM itemised WHERE Roaming = 'Y'
  date of Joan Petty's most recent call => SELECT max(`Call Date`) FROM itemised WHERE Employee = 'Joan Petty'
  What percent of calls were made while roaming? => SELECT 100.0 * sum(CASE WHEN Roaming = 'Y' THEN 1 ELSE 0 END) / count(*) FROM itemised
  What did we spend with Vodafone from January to March 2023? => SELECT sum(Charge) FROM itemised WHERE Carrier = 'Vodafone' AND strftime('%Y-%m', `Call Date`) BETWEEN '2023-01' AND '2023-03'
  cheapest carrier by average charge => SELECT Carrier FROM itemised GROUP BY Carrier ORDER BY avg(Charge) LIMIT 1
  How many calls were placed on May 29th, 2026? => SELECT count(*) FROM itemised WHERE date(`Call Date`) = '2026-05-29'
  Who has made calls with no cost centre? => SELECT DISTINCT Employee FROM itemised WHERE `Cost Centre` IS NULL
  How long was the longest international call? => SELECT max(`Duration (min)`) FROM itemised WHERE `Call Type` = 'International'
  talk time per year => SELECT strftime('%Y', `Call Date`), sum(`Duration (min)`) FROM itemised GROUP BY 1
  Which department makes the fewest calls? => SELECT Department FROM itemised GROUP BY Department ORDER BY count(*) LIMIT 1
  How much have we been charged over the last three months? => SELECT sum(Charge) FROM itemised WHERE `Call Date` >= date('now', '-3 months')
  Tell me the average call duration in every department. => SELECT Department, avg(`Duration (min)`) FROM itemised GROUP BY Department
  employees whose charges exceed 200 in total => SELECT Employee FROM itemised GROUP BY Employee HAVING sum(Charge) > 200
  What was the 2021 bill for each carrier? => SELECT Carrier, sum(Charge) FROM itemised WHERE strftime('%Y', `Call Date`) = '2021' GROUP BY Carrier
  no. of premium calls by management => SELECT count(*) FROM itemised WHERE `Call Type` = 'Premium' AND Department = 'Management'
  How did phone charges change from 2023 to 2024, in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Call Date`) = '2024' THEN Charge ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Call Date`) = '2023' THEN Charge ELSE 0 END) - 100 FROM itemised
  How many minutes are on this bill altogether? => SELECT sum(`Duration (min)`) FROM itemised
  field service calls so far this year, how many => SELECT count(*) FROM itemised WHERE Department = 'Field Service' AND strftime('%Y', `Call Date`) = strftime('%Y', 'now')
  Roaming charges for each cost centre, please => SELECT `Cost Centre`, sum(Charge) FROM itemised WHERE Roaming = 'Y' GROUP BY `Cost Centre`
  Who made the single longest call, and how long was it? => SELECT Employee, `Duration (min)` FROM itemised ORDER BY `Duration (min)` DESC LIMIT 1
  What were our national call charges after 2023? => SELECT sum(Charge) FROM itemised WHERE `Call Type` = 'National' AND strftime('%Y', `Call Date`) > '2023'
---
name: marketing_lead_gen
tables:
  campaign:
    camp_id: key
    camp_name: each Winter Promo | Partner Week | Cloud Summit | Refer a Friend | Podcast Tour | Product Launch | Year End Offer | Student Drive | Roadshow | Win Back | City Posters
    medium: one email | events | search | print
    budget: real 5000 80000
    manager: one Bea | Anton | Shirin
  vendor:
    vendor_id: key
    vendor_name: company Inkwell Print | Loud Media
    contact_tel: phone?
  expense:
    exp_id: key
    camp_id: ref campaign
    vendor_id: ref vendor
    exp_dt: date
    amt: real 40 5000
    exp_type: one media | design | printing | travel | catering
    approved: flag
  lead:
    lead_id: key
    camp_id: ref campaign
    full_name: person Ruth Okafor | Dean Lowe
    email: email?
    captured_dt: date
    contacted_dt: later? captured_dt
    score: int 1 100
    lead_status: one NEW | QUALIFIED | CONVERTED | REJECTED
    est_value: real 200 15000
questions: |
  leads per campaign => SELECT camp_name, count(*) FROM campaign AND lead GROUP BY camp_name
  What's our overall marketing budget? => SELECT sum(budget) FROM campaign
  How much did we spend in 2022? => SELECT sum(amt) FROM expense WHERE strftime('%Y', exp_dt) = '2022'
  Which campaign converted the most leads? => SELECT camp_name FROM campaign AND lead WHERE lead_status = 'CONVERTED' GROUP BY camp_name ORDER BY count(*) DESC LIMIT 1
  lead conversion rate => SELECT 100.0 * sum(CASE WHEN lead_status = 'CONVERTED' THEN 1 ELSE 0 END) / count(*) FROM lead
  How many leads have never been contacted? => SELECT count(*) FROM lead WHERE contacted_dt IS NULL
  How much have we paid Inkwell Print? => SELECT sum(amt) FROM expense AND vendor WHERE vendor_name = 'Inkwell Print'
  top 5 suppliers by spend last year => SELECT vendor_name FROM vendor AND expense WHERE strftime('%Y', exp_dt) = strftime('%Y', 'now', '-1 year') GROUP BY vendor_name ORDER BY sum(amt) DESC LIMIT 5
  How many days pass on average before we contact a lead? => SELECT avg(julianday(contacted_dt) - julianday(captured_dt)) FROM lead
  Who manages the Cloud Summit? => SELECT manager FROM campaign WHERE camp_name = 'Cloud Summit'
  spend by medium => SELECT medium, sum(amt) FROM campaign AND expense GROUP BY medium
  How many leads did the roadshow generate in 2025? => SELECT count(*) FROM lead AND campaign WHERE camp_name = 'Roadshow' AND strftime('%Y', captured_dt) = '2025'
  campaign with the biggest budget => SELECT camp_name FROM campaign ORDER BY budget DESC LIMIT 1
  How many expenses are not approved yet? => SELECT count(*) FROM expense WHERE approved = 0
  Show new leads by month for this year. => SELECT strftime('%Y-%m', captured_dt), count(*) FROM lead WHERE strftime('%Y', captured_dt) = strftime('%Y', 'now') GROUP BY 1
  What are our qualified leads estimated to be worth? => SELECT sum(est_value) FROM lead WHERE lead_status = 'QUALIFIED'
  vendors we have never used => SELECT vendor_name FROM vendor WHERE vendor_id NOT IN (SELECT vendor_id FROM expense)
  Which medium gives us the highest average lead score? => SELECT medium FROM campaign AND lead GROUP BY medium ORDER BY avg(score) DESC LIMIT 1
  travel costs in July 2024 => SELECT sum(amt) FROM expense WHERE exp_type = 'travel' AND strftime('%Y-%m', exp_dt) = '2024-07'
  How many campaigns does Shirin run? => SELECT count(*) FROM campaign WHERE manager = 'Shirin'
  What percentage of our spending is on design? => SELECT 100.0 * sum(CASE WHEN exp_type = 'design' THEN amt ELSE 0 END) / sum(amt) FROM expense
  List the new leads scoring above 95. => SELECT full_name FROM lead WHERE lead_status = 'NEW' AND score > 95
  budget per manager => SELECT manager, sum(budget) FROM campaign GROUP BY manager
  When did the first Podcast Tour lead come in? => SELECT min(captured_dt) FROM lead AND campaign WHERE camp_name = 'Podcast Tour'
  What did Anton's campaigns spend in Q3 2023? => SELECT sum(amt) FROM expense AND campaign WHERE manager = 'Anton' AND strftime('%Y-%m', exp_dt) BETWEEN '2023-07' AND '2023-09'
  average catering bill => SELECT avg(amt) FROM expense WHERE exp_type = 'catering'
  How many different vendors worked on Product Launch? => SELECT count(DISTINCT vendor_id) FROM expense AND campaign WHERE camp_name = 'Product Launch'
  marketing spend year by year => SELECT strftime('%Y', exp_dt), sum(amt) FROM expense GROUP BY 1
  Who is our most valuable lead? => SELECT full_name FROM lead ORDER BY est_value DESC LIMIT 1
  Break down the Winter Promo costs by type. => SELECT exp_type, sum(amt) FROM expense AND campaign WHERE camp_name = 'Winter Promo' GROUP BY exp_type
  how many leads did we contact last month => SELECT count(*) FROM lead WHERE strftime('%Y-%m', contacted_dt) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which campaign cost the least in 2021? => SELECT camp_name FROM campaign AND expense WHERE strftime('%Y', exp_dt) = '2021' GROUP BY camp_name ORDER BY sum(amt) LIMIT 1
  best lead score from Refer a Friend => SELECT max(score) FROM lead AND campaign WHERE camp_name = 'Refer a Friend'
  What was the percentage growth in leads from 2022 to 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', captured_dt) = '2023' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', captured_dt) = '2022' THEN 1 ELSE 0 END) - 100 FROM lead
  How many of the leads from events were rejected? => SELECT count(*) FROM lead AND campaign WHERE medium = 'events' AND lead_status = 'REJECTED'
  unapproved amount for each vendor => SELECT vendor_name, sum(amt) FROM vendor AND expense WHERE approved = 0 GROUP BY vendor_name
  What is the estimated value of leads captured in the last 60 days? => SELECT sum(est_value) FROM lead WHERE captured_dt >= date('now', '-60 days')
  Which 3 suppliers bill us most often? => SELECT vendor_name FROM vendor AND expense GROUP BY vendor_name ORDER BY count(*) DESC LIMIT 3
  Which month of 2024 brought the most leads? => SELECT strftime('%Y-%m', captured_dt) FROM lead WHERE strftime('%Y', captured_dt) = '2024' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  Loud Media spend since October 2025 => SELECT sum(amt) FROM expense AND vendor WHERE vendor_name = 'Loud Media' AND strftime('%Y-%m', exp_dt) >= '2025-10'
---
name: web_product_analytics
tables:
  users:
    id: key
    displayName: person Mona Reyes | Kit Walsh
    email: email
    tier: one free | plus | pro
    registeredAt: date
    isVerified: flag
  sessions:
    id: key
    userId: ref users
    startedAt: datetime
    device: one phone | tablet | desktop
    referrer: one? google | reddit | youtube | newsletter
    lengthMinutes: int 1 90
  pages:
    id: key
    title: each Dashboard | Checkout | Search | Profile | Settings | Help Center | Gallery | Cart | Reviews | Offers
    section: one shop | account | content
  hits:
    id: key
    sessionId: ref sessions
    pageId: ref pages
    loadMs: int 80 6000
    scrollPct: int 0 100
    hadError: flag
  purchases:
    id: key
    sessionId: ref sessions
    purchasedAt: date
    orderValue: real 4 320
    coupon: one? WELCOME | SAVE10 | VIP
questions: |
  most viewed page => SELECT title FROM pages AND hits GROUP BY title ORDER BY count(*) DESC LIMIT 1
  How many users registered in 2025? => SELECT count(*) FROM users WHERE strftime('%Y', registeredAt) = '2025'
  What are our online sales by device? => SELECT device, sum(orderValue) FROM sessions AND purchases GROUP BY device
  average page load time => SELECT avg(loadMs) FROM hits
  Which users have never had a session? => SELECT displayName FROM users WHERE id NOT IN (SELECT userId FROM sessions)
  How many users were active in the last 30 days? => SELECT count(DISTINCT userId) FROM sessions WHERE startedAt >= date('now', '-30 days')
  3 slowest pages on average => SELECT title FROM pages AND hits GROUP BY title ORDER BY avg(loadMs) DESC LIMIT 3
  What's the error rate on the checkout page? => SELECT 100.0 * sum(CASE WHEN hadError = 1 THEN 1 ELSE 0 END) / count(*) FROM hits AND pages WHERE title = 'Checkout'
  turnover 2023 => SELECT sum(orderValue) FROM purchases WHERE strftime('%Y', purchasedAt) = '2023'
  How much has Mona Reyes spent with us? => SELECT sum(orderValue) FROM purchases AND users WHERE displayName = 'Mona Reyes'
  sessions per referrer => SELECT referrer, count(*) FROM sessions GROUP BY referrer
  When was Kit Walsh last on the site? => SELECT max(startedAt) FROM sessions AND users WHERE displayName = 'Kit Walsh'
  How many pro users are verified? => SELECT count(*) FROM users WHERE tier = 'pro' AND isVerified = 1
  Give me monthly active users for 2024. => SELECT strftime('%Y-%m', startedAt), count(DISTINCT userId) FROM sessions WHERE strftime('%Y', startedAt) = '2024' GROUP BY 1
  How many purchases were made without a coupon? => SELECT count(*) FROM purchases WHERE coupon IS NULL
  Top ten spenders => SELECT displayName FROM users AND purchases GROUP BY displayName ORDER BY sum(orderValue) DESC LIMIT 10
  What is the average session length in each tier? => SELECT tier, avg(lengthMinutes) FROM users AND sessions GROUP BY tier
  How much did visitors from reddit buy in 2026? => SELECT sum(orderValue) FROM purchases AND sessions WHERE referrer = 'reddit' AND strftime('%Y', purchasedAt) = '2026'
  emails of unverified free users => SELECT email FROM users WHERE isVerified = 0 AND tier = 'free'
  What is the average order value? => SELECT avg(orderValue) FROM purchases
  what % of sessions are on a phone => SELECT 100.0 * sum(CASE WHEN device = 'phone' THEN 1 ELSE 0 END) / count(*) FROM sessions
  How many sessions did we have in December 2022? => SELECT count(*) FROM sessions WHERE strftime('%Y-%m', startedAt) = '2022-12'
  page hits by section => SELECT section, count(*) FROM pages AND hits GROUP BY section
  Which month had the highest sales? => SELECT strftime('%Y-%m', purchasedAt) FROM purchases GROUP BY 1 ORDER BY sum(orderValue) DESC LIMIT 1
  How many page loads took over 5000 ms on tablets? => SELECT count(*) FROM hits AND sessions WHERE loadMs > 5000 AND device = 'tablet'
  Who has had more than 14 sessions? => SELECT displayName FROM users AND sessions GROUP BY displayName HAVING count(*) > 14
  sales with the VIP coupon last year => SELECT sum(orderValue) FROM purchases WHERE coupon = 'VIP' AND strftime('%Y', purchasedAt) = strftime('%Y', 'now', '-1 year')
  How far down do people scroll on the Help Center on average? => SELECT avg(scrollPct) FROM hits AND pages WHERE title = 'Help Center'
  Which page throws the most errors, and how many? => SELECT title, count(*) FROM pages AND hits WHERE hadError = 1 GROUP BY title ORDER BY count(*) DESC LIMIT 1
  registrations by year => SELECT strftime('%Y', registeredAt), count(*) FROM users GROUP BY 1
  How many purchases did we take between 1 February and 15 March 2025? => SELECT count(*) FROM purchases WHERE date(purchasedAt) BETWEEN '2025-02-01' AND '2025-03-15'
  biggest order value on desktop => SELECT max(orderValue) FROM purchases AND sessions WHERE device = 'desktop'
  How many times was the Gallery viewed in 2021? => SELECT count(*) FROM hits AND pages AND sessions WHERE title = 'Gallery' AND strftime('%Y', startedAt) = '2021'
  How many people are on each tier? => SELECT tier, count(*) FROM users GROUP BY tier
  Who spent the most minutes on the site this year? => SELECT displayName FROM users AND sessions WHERE strftime('%Y', startedAt) = strftime('%Y', 'now') GROUP BY displayName ORDER BY sum(lengthMinutes) DESC LIMIT 1
  number of youtube sessions shorter than 5 minutes => SELECT count(*) FROM sessions WHERE referrer = 'youtube' AND lengthMinutes < 5
  What's the difference in sales between 2022 and 2021? => SELECT sum(CASE WHEN strftime('%Y', purchasedAt) = '2022' THEN orderValue ELSE 0 END) - sum(CASE WHEN strftime('%Y', purchasedAt) = '2021' THEN orderValue ELSE 0 END) FROM purchases
  Which tier makes the most purchases? => SELECT tier FROM users AND purchases GROUP BY tier ORDER BY count(*) DESC LIMIT 1
  avg session minutes in Q2 2024 => SELECT avg(lengthMinutes) FROM sessions WHERE strftime('%Y-%m', startedAt) BETWEEN '2024-04' AND '2024-06'
  Who is our newest user? => SELECT displayName FROM users ORDER BY registeredAt DESC LIMIT 1
---
name: telecom_operator
tables:
  regions:
    region_id: key
    region_name: each Highlands | Lakeside | Capital | Coast | Valley | Islands | Borders | Midlands | Plains
    population: int 80000 3000000
    coverage_pct: int 70 100
    regional_head: person Ulla Stein
  customers:
    customer_id: key
    region_id: ref regions
    customer_name: person Gwen Archer | Pavel Sokol | Amira Nasser
    gender: one F | M
    date_of_birth: birth
    contact_email: email?
    customer_type: one consumer | business
    joined_on: date
    credit_score: int 300 850
    paperless: flag
  tariffs:
    tariff_id: key
    tariff_name: each Talk Lite | Talk Max | Data Saver | Unlimited | Family | Senior | Youth | Traveller | Office | Weekender
    monthly_fee: real 6 70
    included_gb: int 1 200
    included_minutes: int 100 5000
    contract_months: int 1 24
    has_5g: flag
  lines:
    line_id: key
    customer_id: ref customers
    tariff_id: ref tariffs
    msisdn: phone
    activated_on: date
    line_status: one active | suspended | terminated
    sim_type: one eSIM | physical
    ported_in: flag
  calls:
    call_id: key
    line_id: ref lines
    called_at: datetime
    call_minutes: int 1 80
    destination: one mobile | landline | abroad
    call_cost: real 0 14
    dropped: flag
  data_usage:
    usage_id: key
    line_id: ref lines
    usage_date: date
    megabytes: int 5 9000
    network: one 3G | 4G | 5G
    is_roaming: flag
  topups:
    topup_id: key
    line_id: ref lines
    topped_up_on: date
    topup_amount: int 5 60
    topup_channel: one app | voucher | kiosk
    bonus_credit: int 0 10
  bills:
    bill_id: key
    customer_id: ref customers
    bill_no: code B-
    bill_date: date
    due_date: later bill_date
    bill_total: real 10 260
    late_fee: real 0 12
    bill_status: one Paid | Unpaid | Disputed
  complaints:
    complaint_id: key
    customer_id: ref customers
    filed_on: date
    settled_on: later? filed_on
    reason: one coverage | overcharge | speed | service
    compensation: real 0 80
  towers:
    tower_id: key
    region_id: ref regions
    tower_code: code TW-
    height_m: int 15 90
    annual_rent: real 2000 24000
    site_type: one rooftop | mast | indoor
  outages:
    outage_id: key
    tower_id: ref towers
    began_at: datetime
    downtime_minutes: int 5 900
    cause: one power | storm | fibre_cut | hardware
    repair_cost: real 100 9000
  handsets:
    handset_id: key
    model: each Nova 5 | Nova 7 | Pixel 8 | Galaxy S24 | iPhone 15 | iPhone 13 | Moto G | Xperia 10 | Fairphone 5
    list_price: real 150 1200
    stock_qty: int 0 90
    reorder_level: int 10 40
    storage_gb: int 64 512
  shops:
    shop_id: key
    shop_name: each Airport | High Street | Central Station | Riverside Mall | Old Town | University | Harbour | Market Square | Retail Park
    floor_sqm: int 30 240
    staff_count: int 2 14
    franchise: flag
  handset_sales:
    sale_id: key
    handset_id: ref handsets
    shop_id: ref shops
    customer_id: ref customers
    sold_on: date
    sale_price: real 100 1200
    financing: one upfront | instalments
    insured: flag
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
  How many active lines do we have? => SELECT count(*) FROM lines WHERE line_status = 'active'
  billed amount by region => SELECT region_name, sum(bill_total) FROM regions AND bills GROUP BY region_name
  Which tariff has the most lines? => SELECT tariff_name FROM tariffs AND lines GROUP BY tariff_name ORDER BY count(*) DESC LIMIT 1
  How much did we bill customers in 2025? => SELECT sum(bill_total) FROM bills WHERE strftime('%Y', bill_date) = '2025'
  dropped call rate => SELECT 100.0 * sum(CASE WHEN dropped = 1 THEN 1 ELSE 0 END) / count(*) FROM calls
  What's our best selling phone? => SELECT model FROM handsets AND handset_sales GROUP BY model ORDER BY count(*) DESC LIMIT 1
  How much does Pavel Sokol owe on unpaid bills? => SELECT sum(bill_total) FROM bills AND customers WHERE customer_name = 'Pavel Sokol' AND bill_status = 'Unpaid'
  downtime by cause in 2023 => SELECT cause, sum(downtime_minutes) FROM outages WHERE strftime('%Y', began_at) = '2023' GROUP BY cause
  Which handsets are below their reorder level? => SELECT model FROM handsets WHERE stock_qty < reorder_level
  How many complaints are still not settled? => SELECT count(*) FROM complaints WHERE settled_on IS NULL
  How many megabytes went over 5G last month? => SELECT sum(megabytes) FROM data_usage WHERE network = '5G' AND strftime('%Y-%m', usage_date) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  top 3 shops by takings in 2024 => SELECT shop_name FROM shops AND handset_sales WHERE strftime('%Y', sold_on) = '2024' GROUP BY shop_name ORDER BY sum(sale_price) DESC LIMIT 3
  How many of our customers are women? => SELECT count(*) FROM customers WHERE gender = 'F'
  What do we pay in rent for rooftop towers per year? => SELECT sum(annual_rent) FROM towers WHERE site_type = 'rooftop'
  top-up income per month this year => SELECT strftime('%Y-%m', topped_up_on), sum(topup_amount) FROM topups WHERE strftime('%Y', topped_up_on) = strftime('%Y', 'now') GROUP BY 1
  towers that never had an outage => SELECT tower_code FROM towers WHERE tower_id NOT IN (SELECT tower_id FROM outages)
  How many days do we need to settle a complaint, on average? => SELECT avg(julianday(settled_on) - julianday(filed_on)) FROM complaints
  Show data usage for each tariff. => SELECT tariff_name, sum(megabytes) FROM tariffs AND data_usage GROUP BY tariff_name
  Who complains the most? => SELECT customer_name FROM customers AND complaints GROUP BY customer_name ORDER BY count(*) DESC LIMIT 1
  monthly fee of the Family tariff => SELECT monthly_fee FROM tariffs WHERE tariff_name = 'Family'
  How many outages hit the Highlands in 2022? => SELECT count(*) FROM outages AND regions WHERE region_name = 'Highlands' AND strftime('%Y', began_at) = '2022'
  What's the average bill of a business customer? => SELECT avg(bill_total) FROM bills AND customers WHERE customer_type = 'business'
  What share of handset revenue is paid in instalments? => SELECT 100.0 * sum(CASE WHEN financing = 'instalments' THEN sale_price ELSE 0 END) / sum(sale_price) FROM handset_sales
  eSIM activations by year => SELECT strftime('%Y', activated_on), count(*) FROM lines WHERE sim_type = 'eSIM' GROUP BY 1
  How many minutes of calls abroad were there in the first quarter of 2021? => SELECT sum(call_minutes) FROM calls WHERE destination = 'abroad' AND strftime('%Y-%m', called_at) BETWEEN '2021-01' AND '2021-03'
  compensation paid per complaint reason => SELECT reason, sum(compensation) FROM complaints GROUP BY reason
  How many iPhone 15 did the Airport shop sell? => SELECT count(*) FROM handset_sales AND handsets AND shops WHERE model = 'iPhone 15' AND shop_name = 'Airport'
  tallest tower => SELECT tower_code FROM towers ORDER BY height_m DESC LIMIT 1
  When did Gwen Archer last top up? => SELECT max(topped_up_on) FROM topups AND customers WHERE customer_name = 'Gwen Archer'
  How many unpaid bills are past their due date? => SELECT count(*) FROM bills WHERE bill_status = 'Unpaid' AND due_date < date('now')
  What did storm damage cost us to repair? => SELECT sum(repair_cost) FROM outages WHERE cause = 'storm'
  number of towers in each region => SELECT region_name, count(*) FROM regions AND towers GROUP BY region_name
  Which region had the most downtime last year? => SELECT region_name FROM regions AND outages WHERE strftime('%Y', began_at) = strftime('%Y', 'now', '-1 year') GROUP BY region_name ORDER BY sum(downtime_minutes) DESC LIMIT 1
  total late fees => SELECT sum(late_fee) FROM bills
  How many customers have disputed a bill? => SELECT count(DISTINCT customer_id) FROM bills WHERE bill_status = 'Disputed'
  percent growth in handset revenue from 2024 to 2025 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', sold_on) = '2025' THEN sale_price ELSE 0 END) / sum(CASE WHEN strftime('%Y', sold_on) = '2024' THEN sale_price ELSE 0 END) - 100 FROM handset_sales
  Do men or women make longer calls? Show the average for each. => SELECT gender, avg(call_minutes) FROM customers AND calls GROUP BY gender
  Which five customers use the most roaming data? => SELECT customer_name FROM customers AND data_usage WHERE is_roaming = 1 GROUP BY customer_name ORDER BY sum(megabytes) DESC LIMIT 5
  count of speed complaints filed in March 2026 => SELECT count(*) FROM complaints WHERE reason = 'speed' AND strftime('%Y-%m', filed_on) = '2026-03'
  What's the largest top-up made with a voucher? => SELECT max(topup_amount) FROM topups WHERE topup_channel = 'voucher'
