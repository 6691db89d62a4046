# Model-written. designs.py describes the format.
name: survey_feedback_form
tables:
  form_results:
    Response ID: code R-
    Submitted At: datetime
    Respondent: person Lena Frost | Hugh Carr
    Age: int 18 80
    Gender: one Female | Male | Other
    Branch: one Downtown | Northgate | Seaside | Uptown | Westfield
    Overall Score: int 1 10
    Staff Rating: int 1 5
    Wait Time (min): int 0 45
    Would Recommend: one Yes | No | Maybe
    Heard From: one Friend | Radio | Search | Flyer
    Comments: text?
questions: |
  How many responses have we collected? => SELECT count(*) FROM form_results
  average overall score by branch => SELECT Branch, avg(`Overall Score`) FROM form_results GROUP BY Branch
  What percentage would recommend us? => SELECT 100.0 * sum(CASE WHEN `Would Recommend` = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM form_results
  How many people filled in the survey in 2024? => SELECT count(*) FROM form_results WHERE strftime('%Y', `Submitted At`) = '2024'
  Where do customers wait the longest on average? => SELECT Branch FROM form_results GROUP BY Branch ORDER BY avg(`Wait Time (min)`) DESC LIMIT 1
  mean age of respondents => SELECT avg(Age) FROM form_results
  How many left the comments blank? => SELECT count(*) FROM form_results WHERE Comments IS NULL
  How did women rate our staff on average? => SELECT avg(`Staff Rating`) FROM form_results WHERE Gender = 'Female'
  overall score trend by month => SELECT strftime('%Y-%m', `Submitted At`), avg(`Overall Score`) FROM form_results GROUP BY 1
  How do most people hear about us? => SELECT `Heard From` FROM form_results GROUP BY `Heard From` ORDER BY count(*) DESC LIMIT 1
  Show me Lena Frost's comments. => SELECT Comments FROM form_results WHERE Respondent = 'Lena Frost'
  number of responses with an overall score of 9 or higher => SELECT count(*) FROM form_results WHERE `Overall Score` >= 9
  What was the average wait at Seaside last year? => SELECT avg(`Wait Time (min)`) FROM form_results WHERE Branch = 'Seaside' AND strftime('%Y', `Submitted At`) = strftime('%Y', 'now', '-1 year')
  responses by gender => SELECT Gender, count(*) FROM form_results GROUP BY Gender
  When did the latest response come in? => SELECT max(`Submitted At`) FROM form_results
  How many men over 60 answered? => SELECT count(*) FROM form_results WHERE Gender = 'Male' AND Age > 60
  Which branch had the best staff rating in 2023? => SELECT Branch FROM form_results WHERE strftime('%Y', `Submitted At`) = '2023' GROUP BY Branch ORDER BY avg(`Staff Rating`) DESC LIMIT 1
  share of people who waited more than 30 minutes => SELECT 100.0 * sum(CASE WHEN `Wait Time (min)` > 30 THEN 1 ELSE 0 END) / count(*) FROM form_results
  What was our average overall score in March 2022? => SELECT avg(`Overall Score`) FROM form_results WHERE strftime('%Y-%m', `Submitted At`) = '2022-03'
  Who at Uptown said they would not recommend us? => SELECT DISTINCT Respondent FROM form_results WHERE Branch = 'Uptown' AND `Would Recommend` = 'No'
  longest wait reported => SELECT max(`Wait Time (min)`) FROM form_results
  How many forms came in each year? => SELECT strftime('%Y', `Submitted At`), count(*) FROM form_results GROUP BY 1
  two branches with the lowest overall scores on average => SELECT Branch FROM form_results GROUP BY Branch ORDER BY avg(`Overall Score`) LIMIT 2
  how many responses so far this month => SELECT count(*) FROM form_results WHERE strftime('%Y-%m', `Submitted At`) = strftime('%Y-%m', 'now')
  Tally the yes, no and maybe answers on recommending us. => SELECT `Would Recommend`, count(*) FROM form_results GROUP BY `Would Recommend`
  How many unique respondents are there? => SELECT count(DISTINCT Respondent) FROM form_results
  staff rating average for Q2 2026 => SELECT avg(`Staff Rating`) FROM form_results WHERE strftime('%Y-%m', `Submitted At`) BETWEEN '2026-04' AND '2026-06'
  Which Northgate responses have no comment? => SELECT `Response ID` FROM form_results WHERE Branch = 'Northgate' AND Comments IS NULL
  How old is the youngest person who found us through the radio? => SELECT min(Age) FROM form_results WHERE `Heard From` = 'Radio'
  How many said a friend told them about us in 2021? => SELECT count(*) FROM form_results WHERE `Heard From` = 'Friend' AND strftime('%Y', `Submitted At`) = '2021'
  avg age per branch => SELECT Branch, avg(Age) FROM form_results GROUP BY Branch
  In which year were overall scores highest on average? => SELECT strftime('%Y', `Submitted At`) FROM form_results GROUP BY 1 ORDER BY avg(`Overall Score`) DESC LIMIT 1
  Who has answered the survey most often? => SELECT Respondent FROM form_results GROUP BY Respondent ORDER BY count(*) DESC LIMIT 1
  responses submitted after 1 June 2026 => SELECT `Response ID` FROM form_results WHERE date(`Submitted At`) > '2026-06-01'
  What overall score do under-30s give Downtown on average? => SELECT avg(`Overall Score`) FROM form_results WHERE Age < 30 AND Branch = 'Downtown'
  Count the 2025 responses for each branch. => SELECT Branch, count(*) FROM form_results WHERE strftime('%Y', `Submitted At`) = '2025' GROUP BY Branch
  how many gave the staff a 5 at westfield => SELECT count(*) FROM form_results WHERE `Staff Rating` = 5 AND Branch = 'Westfield'
  What's the average wait been in the last two months? => SELECT avg(`Wait Time (min)`) FROM form_results WHERE `Submitted At` >= date('now', '-2 months')
  Which response came from the oldest person? => SELECT `Response ID` FROM form_results ORDER BY Age DESC LIMIT 1
  For each way of hearing about us, give the average overall score. => SELECT `Heard From`, avg(`Overall Score`) FROM form_results GROUP BY `Heard From`
---
name: coworking_room_diary
tables:
  diary:
    booking_ref: code BK-
    booked_by: company Fern Design | Atlas Legal | Byte Bakery
    room: one Boardroom | Loft | Studio | Library | Greenhouse | Attic | Podcast Booth | Workshop | Terrace
    booked_on: date
    meeting_date: later booked_on
    hrs: int 1 8
    rate_per_hr: real 12 70
    attendees: int 1 20
    catering: one yes | no
    status: one attended | no_show | cancelled
    pay_method: one? Card | Invoice | Credits
questions: |
  room revenue => SELECT sum(hrs * rate_per_hr) FROM diary
  Which room gets booked most often? => SELECT room FROM diary GROUP BY room ORDER BY count(*) DESC LIMIT 1
  How many meetings were scheduled to take place in 2023? => SELECT count(*) FROM diary WHERE strftime('%Y', meeting_date) = '2023'
  no-show rate => SELECT 100.0 * sum(CASE WHEN status = 'no_show' THEN 1 ELSE 0 END) / count(*) FROM diary
  hours booked per room => SELECT room, sum(hrs) FROM diary GROUP BY room
  How much has Atlas Legal spent on rooms? => SELECT sum(hrs * rate_per_hr) FROM diary WHERE booked_by = 'Atlas Legal'
  How far in advance do people book, in days on average? => SELECT avg(julianday(meeting_date) - julianday(booked_on)) FROM diary
  How many cancellations have we had? => SELECT count(*) FROM diary WHERE status = 'cancelled'
  top 5 clients by hours => SELECT booked_by FROM diary GROUP BY booked_by ORDER BY sum(hrs) DESC LIMIT 5
  What did we earn from meetings held in 2025? => SELECT sum(hrs * rate_per_hr) FROM diary WHERE strftime('%Y', meeting_date) = '2025'
  bookings with no payment method => SELECT booking_ref FROM diary WHERE pay_method IS NULL
  How many people does a boardroom meeting have on average? => SELECT avg(attendees) FROM diary WHERE room = 'Boardroom'
  How many bookings were made last month? => SELECT count(*) FROM diary WHERE strftime('%Y-%m', booked_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which room is BK-1310 in? => SELECT room FROM diary WHERE booking_ref = 'BK-1310'
  income by payment method => SELECT pay_method, sum(hrs * rate_per_hr) FROM diary GROUP BY pay_method
  Show meeting hours by month for 2024. => SELECT strftime('%Y-%m', meeting_date), sum(hrs) FROM diary WHERE strftime('%Y', meeting_date) = '2024' GROUP BY 1
  How many Loft bookings included catering? => SELECT count(*) FROM diary WHERE room = 'Loft' AND catering = 'yes'
  Which company fails to show up the most? => SELECT booked_by FROM diary WHERE status = 'no_show' GROUP BY booked_by ORDER BY count(*) DESC LIMIT 1
  highest hourly rate => SELECT max(rate_per_hr) FROM diary
  Which rooms are booked for 18 June 2026? => SELECT DISTINCT room FROM diary WHERE date(meeting_date) = '2026-06-18'
  What percent of booked hours were cancelled? => SELECT 100.0 * sum(CASE WHEN status = 'cancelled' THEN hrs ELSE 0 END) / sum(hrs) FROM diary
  How many companies have used the podcast booth? => SELECT count(DISTINCT booked_by) FROM diary WHERE room = 'Podcast Booth'
  bookings made per year => SELECT strftime('%Y', booked_on), count(*) FROM diary GROUP BY 1
  When did Fern Design first make a booking? => SELECT min(booked_on) FROM diary WHERE booked_by = 'Fern Design'
  Which room makes the least money? => SELECT room FROM diary GROUP BY room ORDER BY sum(hrs * rate_per_hr) LIMIT 1
  avg rate for each room => SELECT room, avg(rate_per_hr) FROM diary GROUP BY room
  How many hours of meetings did the Studio host in September 2022? => SELECT sum(hrs) FROM diary WHERE room = 'Studio' AND strftime('%Y-%m', meeting_date) = '2022-09'
  clients with at least 12 bookings => SELECT booked_by FROM diary GROUP BY booked_by HAVING count(*) >= 12
  What's the value of the bookings that were cancelled? => SELECT sum(hrs * rate_per_hr) FROM diary WHERE status = 'cancelled'
  How many no-shows were there for meetings this year? => SELECT count(*) FROM diary WHERE status = 'no_show' AND strftime('%Y', meeting_date) = strftime('%Y', 'now')
  Give me the number of bookings in each status. => SELECT status, count(*) FROM diary GROUP BY status
  Which month had the most meetings? => SELECT strftime('%Y-%m', meeting_date) FROM diary GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  how many meetings have more than 15 attendees => SELECT count(*) FROM diary WHERE attendees > 15
  Revenue per room for meetings in 2021 => SELECT room, sum(hrs * rate_per_hr) FROM diary WHERE strftime('%Y', meeting_date) = '2021' GROUP BY room
  How long is a catered meeting on average? => SELECT avg(hrs) FROM diary WHERE catering = 'yes'
  Which booking was worth the most? => SELECT booking_ref FROM diary ORDER BY hrs * rate_per_hr DESC LIMIT 1
  count of bookings placed in the last 5 days => SELECT count(*) FROM diary WHERE booked_on >= date('now', '-5 days')
  How many of Byte Bakery's bookings lack a payment method? => SELECT count(*) FROM diary WHERE booked_by = 'Byte Bakery' AND pay_method IS NULL
  What's the total attendance for meetings in the second half of 2024? => SELECT sum(attendees) FROM diary WHERE strftime('%Y-%m', meeting_date) BETWEEN '2024-07' AND '2024-12'
  Who placed the most bookings in 2022? => SELECT booked_by FROM diary WHERE strftime('%Y', booked_on) = '2022' GROUP BY booked_by ORDER BY count(*) DESC LIMIT 1
---
name: it_fleet_and_licences
tables:
  dept:
    dept_id: key
    dept_name: each Accounting | Legal | Engineering | Marketing | Sales | HR | Warehouse | Research | Purchasing
    it_budget: int 10000 200000
  staff:
    staff_id: key
    dept_id: ref dept
    staff_name: person Irene Wolfe | Sam Dutta
    ext: int 100 899
    contractor: flag
  device:
    device_id: key
    staff_id: ref staff
    hostname: code PC-
    os: one Windows | macOS | Linux
    ram_gb: int 4 64
    bought_on: date
    price: real 400 3500
  repair:
    repair_id: key
    device_id: ref device
    reported_on: date
    fixed_on: later? reported_on
    fault: one screen | battery | keyboard | disk | liquid_damage
    repair_cost: real 20 700
    under_warranty: one Y | N
  software:
    sw_id: key
    sw_name: each Photoshop | Slack | Zoom | AutoCAD | Excel | Jira | Figma | Tableau | Notion | Dropbox
    approved: flag
  licence:
    lic_id: key
    sw_id: ref software
    staff_id: ref staff
    granted_on: date
    expires_on: later granted_on
    lic_fee: real 30 1500
    last_used: date?
questions: |
  licence costs by software => SELECT sw_name, sum(lic_fee) FROM software AND licence GROUP BY sw_name
  How many Macs do we have? => SELECT count(*) FROM device WHERE os = 'macOS'
  What did repairs reported in 2024 cost us? => SELECT sum(repair_cost) FROM repair WHERE strftime('%Y', reported_on) = '2024'
  Which department has the most computers? => SELECT dept_name FROM dept AND device GROUP BY dept_name ORDER BY count(*) DESC LIMIT 1
  How many licences have never been used? => SELECT count(*) FROM licence WHERE last_used IS NULL
  Irene Wolfe's extension => SELECT ext FROM staff WHERE staff_name = 'Irene Wolfe'
  What breaks most often? => SELECT fault FROM repair GROUP BY fault ORDER BY count(*) DESC LIMIT 1
  avg repair turnaround in days => SELECT avg(julianday(fixed_on) - julianday(reported_on)) FROM repair
  How much have we spent on devices for Engineering? => SELECT sum(price) FROM device AND dept WHERE dept_name = 'Engineering'
  What percentage of repairs were covered by warranty? => SELECT 100.0 * sum(CASE WHEN under_warranty = 'Y' THEN 1 ELSE 0 END) / count(*) FROM repair
  How many Zoom licences have expired? => SELECT count(*) FROM licence AND software WHERE sw_name = 'Zoom' AND expires_on < date('now')
  computers bought per year => SELECT strftime('%Y', bought_on), count(*) FROM device GROUP BY 1
  Who uses PC-1020? => SELECT staff_name FROM staff AND device WHERE hostname = 'PC-1020'
  Which employees don't have a device? => SELECT staff_name FROM staff WHERE staff_id NOT IN (SELECT staff_id FROM device)
  total IT budget => SELECT sum(it_budget) FROM dept
  Show repair costs for each operating system. => SELECT os, sum(repair_cost) FROM device AND repair GROUP BY os
  top 5 people by licence fees => SELECT staff_name FROM staff AND licence GROUP BY staff_name ORDER BY sum(lic_fee) DESC LIMIT 5
  How many batteries did we fix in 2022? => SELECT count(*) FROM repair WHERE fault = 'battery' AND strftime('%Y', fixed_on) = '2022'
  What's the average price of a Linux machine? => SELECT avg(price) FROM device WHERE os = 'Linux'
  How many contractors work in Marketing? => SELECT count(*) FROM staff AND dept WHERE contractor = 1 AND dept_name = 'Marketing'
  faults reported each month last year => SELECT strftime('%Y-%m', reported_on), count(*) FROM repair WHERE strftime('%Y', reported_on) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Which machine has been repaired the most times? => SELECT hostname FROM device AND repair GROUP BY hostname ORDER BY count(*) DESC LIMIT 1
  What share of licence fees goes on unapproved software? => SELECT 100.0 * sum(CASE WHEN approved = 0 THEN lic_fee ELSE 0 END) / sum(lic_fee) FROM software AND licence
  When did we last buy Sam Dutta a computer? => SELECT max(bought_on) FROM device AND staff WHERE staff_name = 'Sam Dutta'
  staff count per department => SELECT dept_name, count(*) FROM dept AND staff GROUP BY dept_name
  How much did we spend on new machines in Q1 2023? => SELECT sum(price) FROM device WHERE strftime('%Y-%m', bought_on) BETWEEN '2023-01' AND '2023-03'
  How many different people hold a Figma licence? => SELECT count(DISTINCT staff_id) FROM licence AND software WHERE sw_name = 'Figma'
  most we paid for a screen repair => SELECT max(repair_cost) FROM repair WHERE fault = 'screen'
  Which software did we hand out the most licences for in 2021? => SELECT sw_name FROM software AND licence WHERE strftime('%Y', granted_on) = '2021' GROUP BY sw_name ORDER BY count(*) DESC LIMIT 1
  How many licenses expire in July 2026? => SELECT count(*) FROM licence WHERE strftime('%Y-%m', expires_on) = '2026-07'
  department with the smallest IT budget => SELECT dept_name FROM dept ORDER BY it_budget LIMIT 1
  What does each department pay for software licences? => SELECT dept_name, sum(lic_fee) FROM dept AND licence GROUP BY dept_name
  windows PCs with under 8 GB of RAM, how many => SELECT count(*) FROM device WHERE os = 'Windows' AND ram_gb < 8
  How much more did we spend on devices in 2025 compared with 2024? => SELECT sum(CASE WHEN strftime('%Y', bought_on) = '2025' THEN price ELSE 0 END) - sum(CASE WHEN strftime('%Y', bought_on) = '2024' THEN price ELSE 0 END) FROM device
  average repair bill by fault => SELECT fault, avg(repair_cost) FROM repair GROUP BY fault
  How many faults has the Warehouse reported this year? => SELECT count(*) FROM repair AND dept WHERE dept_name = 'Warehouse' AND strftime('%Y', reported_on) = strftime('%Y', 'now')
  Whose devices have cost the most in repairs? => SELECT staff_name FROM staff AND repair GROUP BY staff_name ORDER BY sum(repair_cost) DESC LIMIT 1
  machines purchased in the past 30 days => SELECT hostname FROM device WHERE bought_on >= date('now', '-30 days')
  What does a Tableau licence cost on average? => SELECT avg(lic_fee) FROM licence AND software WHERE sw_name = 'Tableau'
  How many licences were last used before 2024? => SELECT count(*) FROM licence WHERE strftime('%Y', last_used) < '2024'
---
name: survey_research_panel
tables:
  Sponsor:
    SponsorKey: key
    SponsorName: each Crest Foods | Metro Transit | Union Mutual | Bright Energy | Nordic Air | City Council | Vita Pharma | Swift Mobile | Green Grocer
    Industry: one Public | Consumer | Services
  Study:
    StudyKey: key
    SponsorKey: ref Sponsor
    StudyTitle: each Snack Habits | Commuter Pulse | Brand Tracker | Home Heating | Holiday Plans | Trust in Banks | Sleep Study | Price Check | Ad Recall | Pet Owners | Remote Work | Voting Intent
    Method: one Online | Telephone | Face to Face
    TargetSample: int 100 2000
    ContractFee: real 3000 60000
  Panelist:
    PanelistKey: key
    FullName: person Vera Holm | Jamal Reid
    Sex: one M | F
    Area: one Urban | Suburban | Rural
    HouseholdIncome: int? 15000 160000
    EnrolledOn: date
    Email: email
  Invitation:
    InvitationKey: key
    StudyKey: ref Study
    PanelistKey: ref Panelist
    SentOn: date
    Result: one complete | partial | screened_out | ignored
    MinutesTaken: int 1 40
    Reward: real 0 25
    Flagged: flag
questions: |
  completion rate => SELECT 100.0 * sum(CASE WHEN Result = 'complete' THEN 1 ELSE 0 END) / count(*) FROM Invitation
  How many invites went out in 2022? => SELECT count(*) FROM Invitation WHERE strftime('%Y', SentOn) = '2022'
  completes per study => SELECT StudyTitle, count(*) FROM Study AND Invitation WHERE Result = 'complete' GROUP BY StudyTitle
  How much have we paid out in incentives? => SELECT sum(Reward) FROM Invitation
  Which sponsor pays us the most? => SELECT SponsorName FROM Sponsor AND Study GROUP BY SponsorName ORDER BY sum(ContractFee) DESC LIMIT 1
  How many rural women are on the panel? => SELECT count(*) FROM Panelist WHERE Area = 'Rural' AND Sex = 'F'
  panelists who were never invited => SELECT FullName FROM Panelist WHERE PanelistKey NOT IN (SELECT PanelistKey FROM Invitation)
  How long does the Brand Tracker take on average? => SELECT avg(MinutesTaken) FROM Invitation AND Study WHERE StudyTitle = 'Brand Tracker'
  rewards paid by month in 2025 => SELECT strftime('%Y-%m', SentOn), sum(Reward) FROM Invitation WHERE strftime('%Y', SentOn) = '2025' GROUP BY 1
  Who commissioned Pet Owners? => SELECT SponsorName FROM Sponsor AND Study WHERE StudyTitle = 'Pet Owners'
  Which ten panel members have earned the most? => SELECT FullName FROM Panelist AND Invitation GROUP BY FullName ORDER BY sum(Reward) DESC LIMIT 10
  average household income by area => SELECT Area, avg(HouseholdIncome) FROM Panelist GROUP BY Area
  How much did Vera Holm earn last year? => SELECT sum(Reward) FROM Invitation AND Panelist WHERE FullName = 'Vera Holm' AND strftime('%Y', SentOn) = strftime('%Y', 'now', '-1 year')
  Who hasn't told us their income? => SELECT FullName FROM Panelist WHERE HouseholdIncome IS NULL
  number of telephone studies => SELECT count(*) FROM Study WHERE Method = 'Telephone'
  How many people enrolled after 2023? => SELECT count(*) FROM Panelist WHERE strftime('%Y', EnrolledOn) > '2023'
  Which study has the largest target sample? => SELECT StudyTitle FROM Study ORDER BY TargetSample DESC LIMIT 1
  What percent of the panel is male? => SELECT 100.0 * sum(CASE WHEN Sex = 'M' THEN 1 ELSE 0 END) / count(*) FROM Panelist
  how many were screened out in April 2026 => SELECT count(*) FROM Invitation WHERE Result = 'screened_out' AND strftime('%Y-%m', SentOn) = '2026-04'
  What are our contract fees by research method? => SELECT Method, sum(ContractFee) FROM Study GROUP BY Method
  When did we last send Jamal Reid an invitation? => SELECT max(SentOn) FROM Invitation AND Panelist WHERE FullName = 'Jamal Reid'
  average contract size => SELECT avg(ContractFee) FROM Study
  Who ignores our invitations most often? => SELECT FullName FROM Panelist AND Invitation WHERE Result = 'ignored' GROUP BY FullName ORDER BY count(*) DESC LIMIT 1
  How many panelists completed a survey in 2021? => SELECT count(DISTINCT PanelistKey) FROM Invitation WHERE Result = 'complete' AND strftime('%Y', SentOn) = '2021'
  invitations by result => SELECT Result, count(*) FROM Invitation GROUP BY Result
  Which studies are worth over 30000? => SELECT StudyTitle FROM Study WHERE ContractFee > 30000
  panel enrolments per year => SELECT strftime('%Y', EnrolledOn), count(*) FROM Panelist GROUP BY 1
  How many Ad Recall responses were flagged? => SELECT count(*) FROM Invitation AND Study WHERE StudyTitle = 'Ad Recall' AND Flagged = 1
  What did rewards for online studies cost from February to May 2024? => SELECT sum(Reward) FROM Invitation AND Study WHERE Method = 'Online' AND strftime('%Y-%m', SentOn) BETWEEN '2024-02' AND '2024-05'
  quickest survey on average => SELECT StudyTitle FROM Study AND Invitation GROUP BY StudyTitle ORDER BY avg(MinutesTaken) LIMIT 1
  In which month did we send the most invites? => SELECT strftime('%Y-%m', SentOn) FROM Invitation GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  What's the highest household income among urban panelists? => SELECT max(HouseholdIncome) FROM Panelist WHERE Area = 'Urban'
  reward spend for each sponsor => SELECT SponsorName, sum(Reward) FROM Sponsor AND Invitation GROUP BY SponsorName
  How many invitations have gone to suburban members in the last 8 weeks? => SELECT count(*) FROM Invitation AND Panelist WHERE Area = 'Suburban' AND SentOn >= date('now', '-56 days')
  Which study cost the most in rewards in 2023? => SELECT StudyTitle FROM Study AND Invitation WHERE strftime('%Y', SentOn) = '2023' GROUP BY StudyTitle ORDER BY sum(Reward) DESC LIMIT 1
  avg reward for a partial => SELECT avg(Reward) FROM Invitation WHERE Result = 'partial'
  By what percent did reward payouts change between 2021 and 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', SentOn) = '2022' THEN Reward ELSE 0 END) / sum(CASE WHEN strftime('%Y', SentOn) = '2021' THEN Reward ELSE 0 END) - 100 FROM Invitation
  How many completes took under 3 minutes? => SELECT count(*) FROM Invitation WHERE Result = 'complete' AND MinutesTaken < 3
  Which area completes the most surveys, and how many? => SELECT Area, count(*) FROM Panelist AND Invitation WHERE Result = 'complete' GROUP BY Area ORDER BY count(*) DESC LIMIT 1
  Holiday Plans invites this year, count => SELECT count(*) FROM Invitation AND Study WHERE StudyTitle = 'Holiday Plans' AND strftime('%Y', SentOn) = strftime('%Y', 'now')
---
name: coworking_network
tables:
  hubs:
    id: key
    hub_name: each Canal House | The Foundry | Mill Yard | Skyline | Dockside | Corn Exchange | Print Works | Garden Court | Tram Shed
    city: one Dublin | Porto | Ghent
    desks: int 20 220
    monthly_rent: real 4000 30000
  members:
    id: key
    hub_id: ref hubs
    first_name: first Nadia | Colin
    last_name: last Ferris | Yates
    membership: one hot_desk | fixed_desk | private_office | virtual
    member_since: date
    locker_no: int? 1 200
    active: flag
  checkins:
    id: key
    member_id: ref members
    arrived_at: datetime
    hours_stayed: real 0.5 11
    guests: int 0 4
  charges:
    id: key
    member_id: ref members
    charged_on: date
    item: one dues | printing | parking | coffee | meeting_room
    net: real 2 650
    settlement: one PAID | OUTSTANDING | WAIVED
questions: |
  How many active members do we have? => SELECT count(*) FROM members WHERE active = 1
  revenue per hub => SELECT hub_name, sum(net) FROM hubs AND charges GROUP BY hub_name
  What's our busiest location by check-ins? => SELECT hub_name FROM hubs AND checkins GROUP BY hub_name ORDER BY count(*) DESC LIMIT 1
  How much did we charge for parking in 2023? => SELECT sum(net) FROM charges WHERE item = 'parking' AND strftime('%Y', charged_on) = '2023'
  total outstanding => SELECT sum(net) FROM charges WHERE settlement = 'OUTSTANDING'
  Who owes us the most? => SELECT first_name, last_name FROM members AND charges WHERE settlement = 'OUTSTANDING' GROUP BY first_name, last_name ORDER BY sum(net) DESC LIMIT 1
  members without a locker => SELECT first_name, last_name FROM members WHERE locker_no IS NULL
  How long do hot deskers stay on average? => SELECT avg(hours_stayed) FROM checkins AND members WHERE membership = 'hot_desk'
  Show check-ins by month for last year. => SELECT strftime('%Y-%m', arrived_at), count(*) FROM checkins WHERE strftime('%Y', arrived_at) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Which hub does Nadia Ferris belong to? => SELECT hub_name FROM hubs AND members WHERE first_name = 'Nadia' AND last_name = 'Ferris'
  desks per city => SELECT city, sum(desks) FROM hubs GROUP BY city
  What proportion of our income is dues? => SELECT 100.0 * sum(CASE WHEN item = 'dues' THEN net ELSE 0 END) / sum(net) FROM charges
  How many guests came in during October 2024? => SELECT sum(guests) FROM checkins WHERE strftime('%Y-%m', arrived_at) = '2024-10'
  Which members have never checked in? => SELECT first_name, last_name FROM members WHERE id NOT IN (SELECT member_id FROM checkins)
  hub with the highest rent => SELECT hub_name FROM hubs ORDER BY monthly_rent DESC LIMIT 1
  When was Colin Yates last in? => SELECT max(arrived_at) FROM checkins AND members WHERE first_name = 'Colin' AND last_name = 'Yates'
  How many people have a private office in Porto? => SELECT count(*) FROM members AND hubs WHERE membership = 'private_office' AND city = 'Porto'
  annual turnover => SELECT strftime('%Y', charged_on), sum(net) FROM charges GROUP BY 1
  How much rent do we pay each month across all sites? => SELECT sum(monthly_rent) FROM hubs
  Count members by membership type. => SELECT membership, count(*) FROM members GROUP BY membership
  Dublin sales 2022 => SELECT sum(net) FROM charges AND hubs WHERE city = 'Dublin' AND strftime('%Y', charged_on) = '2022'
  Which three members spent the most hours with us in 2025? => SELECT first_name, last_name FROM members AND checkins WHERE strftime('%Y', arrived_at) = '2025' GROUP BY first_name, last_name ORDER BY sum(hours_stayed) DESC LIMIT 3
  What percentage of charges get waived? => SELECT 100.0 * sum(CASE WHEN settlement = 'WAIVED' THEN 1 ELSE 0 END) / count(*) FROM charges
  how many different members came in this month => SELECT count(DISTINCT member_id) FROM checkins WHERE strftime('%Y-%m', arrived_at) = strftime('%Y-%m', 'now')
  Which hubs have more than 100 desks? => SELECT hub_name FROM hubs WHERE desks > 100
  average printing charge => SELECT avg(net) FROM charges WHERE item = 'printing'
  Who joined in 2026? => SELECT first_name, last_name FROM members WHERE strftime('%Y', member_since) = '2026'
  What do we make on each kind of item? => SELECT item, sum(net) FROM charges GROUP BY item
  How many visits lasted over 8 hours? => SELECT count(*) FROM checkins WHERE hours_stayed > 8
  The Foundry's revenue in Q2 2025 => SELECT sum(net) FROM charges AND hubs WHERE hub_name = 'The Foundry' AND strftime('%Y-%m', charged_on) BETWEEN '2025-04' AND '2025-06'
  Which membership type brings the most guests? => SELECT membership FROM members AND checkins GROUP BY membership ORDER BY sum(guests) DESC LIMIT 1
  What was our best month for revenue in 2024? => SELECT strftime('%Y-%m', charged_on) FROM charges WHERE strftime('%Y', charged_on) = '2024' GROUP BY 1 ORDER BY sum(net) DESC LIMIT 1
  avg stay by city => SELECT city, avg(hours_stayed) FROM hubs AND checkins GROUP BY city
  How much has Nadia Ferris spent on coffee? => SELECT sum(net) FROM charges AND members WHERE first_name = 'Nadia' AND last_name = 'Ferris' AND item = 'coffee'
  weekend check-ins, how many => SELECT count(*) FROM checkins WHERE strftime('%w', arrived_at) IN ('0', '6')
  How many meeting room charges are still outstanding? => SELECT count(*) FROM charges WHERE item = 'meeting_room' AND settlement = 'OUTSTANDING'
  Who has been a member the longest? => SELECT first_name, last_name FROM members ORDER BY member_since LIMIT 1
  What have we billed in the last 120 days? => SELECT sum(net) FROM charges WHERE charged_on >= date('now', '-120 days')
  city with the fewest members => SELECT city FROM hubs AND members GROUP BY city ORDER BY count(*) LIMIT 1
  How many check-ins did Mill Yard members make in 2021? => SELECT count(*) FROM checkins AND hubs WHERE hub_name = 'Mill Yard' AND strftime('%Y', arrived_at) = '2021'
---
name: agency_operations
tables:
  clients:
    clientId: key
    clientName: company Halo Cosmetics | Brickwell Homes | Tern Airlines
    sector: one retail | property | travel | charity | tech
    clientCity: one Manchester | Bristol | Glasgow | Cardiff
    onRetainer: flag
    clientSince: date
    paymentTermsDays: int 14 60
    website: text?
  contacts:
    contactId: key
    clientId: ref clients
    contactName: person Paula Grant | Eric Lund
    jobTitle: one CEO | Brand Manager | Buyer
    contactPhone: phone?
    contactEmail: email
    isPrimary: flag
  pitches:
    pitchId: key
    clientId: ref clients
    pitchedOn: date
    decidedOn: later? pitchedOn
    quotedFee: real 2000 90000
    verdict: one won | lost | undecided
    competitors: int 0 6
  services:
    serviceId: key
    serviceName: each Branding | Web Design | SEO | Video | Copywriting | Social Media | PR | Packaging | App Build
    standardDayRate: real 400 1300
    outsourced: flag
  projects:
    projectId: key
    clientId: ref clients
    serviceId: ref services
    projectCode: code PRJ-
    kickoffDate: date
    deadline: later kickoffDate
    budget: real 3000 120000
    phase: one Scoping | In Progress | Delivered | On Hold
    pricing: one fixed | hourly
  milestones:
    milestoneId: key
    projectId: ref projects
    milestoneName: one Brief | Concept | Draft | Launch
    plannedOn: date
    reachedOn: later? plannedOn
    revisionRounds: int 0 6
  teams:
    teamId: key
    teamName: each Creative | Strategy | Development | Motion | Editorial | Accounts | Media | Production | Insights
    floor: int 1 5
    weeklyCapacity: int 80 400
  employees:
    employeeId: key
    teamId: ref teams
    employeeName: person Zoe Hart | Malik Stone
    seniority: one junior | midweight | senior | director
    salary: int 24000 110000
    hiredOn: date
    workEmail: email
    partTime: flag
  timesheets:
    entryId: key
    employeeId: ref employees
    projectId: ref projects
    workDate: date
    hours: real 0.5 9
    hourlyRate: real 45 180
    billable: flag
    note: text?
  absences:
    absenceId: key
    employeeId: ref employees
    absentFrom: date
    daysOff: int 1 12
    absenceType: one holiday | sick | training
    signedOff: flag
  invoices:
    invoiceId: key
    projectId: ref projects
    invoiceNumber: code AI-
    invoiceDate: date
    dueDate: later invoiceDate
    netTotal: real 500 30000
    vat: real 100 6000
    invoiceStatus: one Paid | Overdue | Draft
  suppliers:
    supplierId: key
    supplierName: company Flash Photo | Verso Print
    trade: one photography | print | translation | hosting
    supplierPhone: phone
    preferred: flag
  purchaseOrders:
    poId: key
    projectId: ref projects
    supplierId: ref suppliers
    poNumber: code PO-
    orderedOn: date
    cost: real 60 9000
    recharged: flag
questions: |
  What did we invoice in 2024, net? => SELECT sum(netTotal) FROM invoices WHERE strftime('%Y', invoiceDate) = '2024'
  top 5 clients by revenue => SELECT clientName FROM clients AND invoices GROUP BY clientName ORDER BY sum(netTotal) DESC LIMIT 5
  How many projects are in progress? => SELECT count(*) FROM projects WHERE phase = 'In Progress'
  hours logged per team => SELECT teamName, sum(hours) FROM teams AND timesheets GROUP BY teamName
  What percentage of our hours are billable? => SELECT 100.0 * sum(CASE WHEN billable = 1 THEN hours ELSE 0 END) / sum(hours) FROM timesheets
  How many hours did Zoe Hart log last year? => SELECT sum(hours) FROM timesheets AND employees WHERE employeeName = 'Zoe Hart' AND strftime('%Y', workDate) = strftime('%Y', 'now', '-1 year')
  pitch win rate => SELECT 100.0 * sum(CASE WHEN verdict = 'won' THEN 1 ELSE 0 END) / count(*) FROM pitches
  Which projects have never been invoiced? => SELECT projectCode FROM projects WHERE projectId NOT IN (SELECT projectId FROM invoices)
  Which service earns us the most? => SELECT serviceName FROM services AND invoices GROUP BY serviceName ORDER BY sum(netTotal) DESC LIMIT 1
  What's the deadline for PRJ-1105? => SELECT deadline FROM projects WHERE projectCode = 'PRJ-1105'
  sick days in 2022 => SELECT sum(daysOff) FROM absences WHERE absenceType = 'sick' AND strftime('%Y', absentFrom) = '2022'
  What do our seniors earn on average? => SELECT avg(salary) FROM employees WHERE seniority = 'senior'
  Show monthly billings for this year. => SELECT strftime('%Y-%m', invoiceDate), sum(netTotal) FROM invoices WHERE strftime('%Y', invoiceDate) = strftime('%Y', 'now') GROUP BY 1
  How much have we spent with Flash Photo? => SELECT sum(cost) FROM purchaseOrders AND suppliers WHERE supplierName = 'Flash Photo'
  overdue invoice totals by client => SELECT clientName, sum(netTotal) FROM clients AND invoices WHERE invoiceStatus = 'Overdue' GROUP BY clientName
  How many days does a client take to decide on a pitch, on average? => SELECT avg(julianday(decidedOn) - julianday(pitchedOn)) FROM pitches
  How many milestones haven't been reached yet? => SELECT count(*) FROM milestones WHERE reachedOn IS NULL
  project with the largest budget => SELECT projectCode FROM projects ORDER BY budget DESC LIMIT 1
  How many branding jobs did we kick off in 2023? => SELECT count(*) FROM projects AND services WHERE serviceName = 'Branding' AND strftime('%Y', kickoffDate) = '2023'
  What is all our billable time worth? => SELECT sum(hours * hourlyRate) FROM timesheets WHERE billable = 1
  VAT invoiced Q3 2025 => SELECT sum(vat) FROM invoices WHERE strftime('%Y-%m', invoiceDate) BETWEEN '2025-07' AND '2025-09'
  Who has worked on Tern Airlines projects? => SELECT DISTINCT employeeName FROM employees AND clients WHERE clientName = 'Tern Airlines'
  How many clients are on a retainer? => SELECT count(*) FROM clients WHERE onRetainer = 1
  average project budget by sector => SELECT sector, avg(budget) FROM clients AND projects GROUP BY sector
  Who put in the most hours last month? => SELECT employeeName FROM employees AND timesheets WHERE strftime('%Y-%m', workDate) = strftime('%Y-%m', 'now', 'start of month', '-1 month') GROUP BY employeeName ORDER BY sum(hours) DESC LIMIT 1
  When did we last pitch to Halo Cosmetics? => SELECT max(pitchedOn) FROM pitches AND clients WHERE clientName = 'Halo Cosmetics'
  total payroll => SELECT sum(salary) FROM employees
  How much do we buy in from each supplier trade? => SELECT trade, sum(cost) FROM suppliers AND purchaseOrders GROUP BY trade
  Which client asks for the most revision rounds in total? => SELECT clientName FROM clients AND milestones GROUP BY clientName ORDER BY sum(revisionRounds) DESC LIMIT 1
  hires per year => SELECT strftime('%Y', hiredOn), count(*) FROM employees GROUP BY 1
  How many projects on hold are past their deadline? => SELECT count(*) FROM projects WHERE phase = 'On Hold' AND deadline < date('now')
  How many different suppliers did we order from in 2021? => SELECT count(DISTINCT supplierId) FROM purchaseOrders WHERE strftime('%Y', orderedOn) = '2021'
  What was our revenue growth from 2023 to 2024 in percent? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', invoiceDate) = '2024' THEN netTotal ELSE 0 END) / sum(CASE WHEN strftime('%Y', invoiceDate) = '2023' THEN netTotal ELSE 0 END) - 100 FROM invoices
  highest fee we quoted on a lost pitch => SELECT max(quotedFee) FROM pitches WHERE verdict = 'lost'
  Which team takes the most holiday? => SELECT teamName FROM teams AND absences WHERE absenceType = 'holiday' GROUP BY teamName ORDER BY sum(daysOff) DESC LIMIT 1
  How many part-timers are in the Creative team? => SELECT count(*) FROM employees AND teams WHERE partTime = 1 AND teamName = 'Creative'
  hours spent on Brickwell Homes since January 2026 => SELECT sum(hours) FROM timesheets AND clients WHERE clientName = 'Brickwell Homes' AND strftime('%Y-%m', workDate) >= '2026-01'
  Give me a count of projects for every service. => SELECT serviceName, count(*) FROM services AND projects GROUP BY serviceName
  3 best paid staff and their salaries => SELECT employeeName, salary FROM employees ORDER BY salary DESC LIMIT 3
  What did the purchase orders we raised in August 2022 add up to? => SELECT sum(cost) FROM purchaseOrders WHERE strftime('%Y-%m', orderedOn) = '2022-08'
