# Model-written. designs.py describes the format.
name: catering_jobs_sheet
tables:
  diary:
    Job No: code J-
    Client: company Oakwood School | Baxter Legal | Town Hall
    Event Date: date
    Date Paid: later? Event Date
    Occasion: one Wedding | Conference | Birthday | Funeral | Gala
    Menu: one Buffet | Canapes | BBQ | Plated | Vegan
    Guests: int 15 350
    Fee (GBP): real 400 15000
    Food Cost: real 100 3800
    Head Chef: one Anton | Bea | Rashid | Colette
    Staff Hours: int 6 140
questions: |
  How many weddings did we cater in 2025? => SELECT count(*) FROM diary WHERE Occasion = 'Wedding' AND strftime('%Y', `Event Date`) = '2025'
  revenue by occasion => SELECT Occasion, sum(`Fee (GBP)`) FROM diary GROUP BY Occasion
  Which jobs haven't been paid yet? => SELECT `Job No` FROM diary WHERE `Date Paid` IS NULL
  What have we spent on food altogether? => SELECT sum(`Food Cost`) FROM diary
  Who is our best client by fees? => SELECT Client FROM diary GROUP BY Client ORDER BY sum(`Fee (GBP)`) DESC LIMIT 1
  How many days after the event do clients pay, on average? => SELECT avg(julianday(`Date Paid`) - julianday(`Event Date`)) FROM diary
  avg guests at a gala => SELECT avg(Guests) FROM diary WHERE Occasion = 'Gala'
  How many people did we feed last year? => SELECT sum(Guests) FROM diary WHERE strftime('%Y', `Event Date`) = strftime('%Y', 'now', '-1 year')
  What percentage of events choose the vegan menu? => SELECT 100.0 * sum(CASE WHEN Menu = 'Vegan' THEN 1 ELSE 0 END) / count(*) FROM diary
  jobs per chef => SELECT `Head Chef`, count(*) FROM diary GROUP BY `Head Chef`
  How much money was paid to us in April 2026? => SELECT sum(`Fee (GBP)`) FROM diary WHERE strftime('%Y-%m', `Date Paid`) = '2026-04'
  Which job had the most guests? => SELECT `Job No` FROM diary ORDER BY Guests DESC LIMIT 1
  How many events had over 200 guests? => SELECT count(*) FROM diary WHERE Guests > 200
  monthly food cost 2023 => SELECT strftime('%Y-%m', `Event Date`), sum(`Food Cost`) FROM diary WHERE strftime('%Y', `Event Date`) = '2023' GROUP BY 1
  Who was the chef on J-1250? => SELECT `Head Chef` FROM diary WHERE `Job No` = 'J-1250'
  How much is still outstanding from Baxter Legal? => SELECT sum(`Fee (GBP)`) FROM diary WHERE Client = 'Baxter Legal' AND `Date Paid` IS NULL
  most popular menu for birthdays => SELECT Menu FROM diary WHERE Occasion = 'Birthday' GROUP BY Menu ORDER BY count(*) DESC LIMIT 1
  What's left of our fees after food costs? => SELECT sum(`Fee (GBP)` - `Food Cost`) FROM diary
  How many staff hours went into events in Q4 2022? => SELECT sum(`Staff Hours`) FROM diary WHERE strftime('%Y-%m', `Event Date`) BETWEEN '2022-10' AND '2022-12'
  What do we charge on average for each menu? => SELECT Menu, avg(`Fee (GBP)`) FROM diary GROUP BY Menu
  number of distinct clients => SELECT count(DISTINCT Client) FROM diary
  When did we first cater for Oakwood School? => SELECT min(`Event Date`) FROM diary WHERE Client = 'Oakwood School'
  conferences as % of turnover => SELECT 100.0 * sum(CASE WHEN Occasion = 'Conference' THEN `Fee (GBP)` ELSE 0 END) / sum(`Fee (GBP)`) FROM diary
  Which chef brought in the most in 2021? => SELECT `Head Chef` FROM diary WHERE strftime('%Y', `Event Date`) = '2021' GROUP BY `Head Chef` ORDER BY sum(`Fee (GBP)`) DESC LIMIT 1
  How many barbecues has Rashid cooked? => SELECT count(*) FROM diary WHERE Menu = 'BBQ' AND `Head Chef` = 'Rashid'
  events per year => SELECT strftime('%Y', `Event Date`), count(*) FROM diary GROUP BY 1
  List the jobs where the food cost more than the fee. => SELECT `Job No` FROM diary WHERE `Food Cost` > `Fee (GBP)`
  What's the lowest fee we took for a plated wedding? => SELECT min(`Fee (GBP)`) FROM diary WHERE Menu = 'Plated' AND Occasion = 'Wedding'
  Which month had the most weddings? => SELECT strftime('%Y-%m', `Event Date`) FROM diary WHERE Occasion = 'Wedding' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  staff hours by type of event => SELECT Occasion, sum(`Staff Hours`) FROM diary GROUP BY Occasion
  How much did food costs go up from 2024 to 2025? => SELECT sum(CASE WHEN strftime('%Y', `Event Date`) = '2025' THEN `Food Cost` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Event Date`) = '2024' THEN `Food Cost` ELSE 0 END) FROM diary
  top 4 clients by number of events => SELECT Client FROM diary GROUP BY Client ORDER BY count(*) DESC LIMIT 4
  How many funerals have we done? => SELECT count(*) FROM diary WHERE Occasion = 'Funeral'
  fees from Town Hall events in 2024 => SELECT sum(`Fee (GBP)`) FROM diary WHERE Client = 'Town Hall' AND strftime('%Y', `Event Date`) = '2024'
  I'd like the number of guests served by each chef. => SELECT `Head Chef`, sum(Guests) FROM diary GROUP BY `Head Chef`
  Which menu is cheapest for us in average food cost? => SELECT Menu FROM diary GROUP BY Menu ORDER BY avg(`Food Cost`) LIMIT 1
  how many events this month => SELECT count(*) FROM diary WHERE strftime('%Y-%m', `Event Date`) = strftime('%Y-%m', 'now')
  How many hours does a buffet need from staff on average? => SELECT avg(`Staff Hours`) FROM diary WHERE Menu = 'Buffet'
  Which clients had an event in December last year? => SELECT DISTINCT Client FROM diary WHERE strftime('%Y-%m', `Event Date`) = strftime('%Y-12', 'now', '-1 year')
  total guests for canapes => SELECT sum(Guests) FROM diary WHERE Menu = 'Canapes'
---
name: ticketing_orders_export
tables:
  export:
    Order ID: code T
    Purchase Date: datetime
    Buyer: person Kate Lowell | Dev Sharma
    Event Name: one Jazz Night | Comedy Gala | Summer Fest | Swan Lake | Rock Legends | Winter Ball | Poetry Slam | Magic Show | Opera Live | Techno Rave
    Seating: one Stalls | Balcony | Standing | VIP
    Tickets: int 1 8
    Amount (USD): real 15 900
    Booking Fee: real 1 25
    Source: one Facebook | Google | Newsletter | Box Office
    Order Status: one COMPLETED | REFUNDED | PENDING
    Voucher Code: one? EARLYBIRD | FRIEND10 | STUDENT
questions: |
  tickets sold per event => SELECT `Event Name`, sum(Tickets) FROM export GROUP BY `Event Name`
  How much have we collected in booking fees? => SELECT sum(`Booking Fee`) FROM export
  How many tickets were bought in 2021? => SELECT sum(Tickets) FROM export WHERE strftime('%Y', `Purchase Date`) = '2021'
  Which show made the most money? => SELECT `Event Name` FROM export GROUP BY `Event Name` ORDER BY sum(`Amount (USD)`) DESC LIMIT 1
  refund rate => SELECT 100.0 * sum(CASE WHEN `Order Status` = 'REFUNDED' THEN 1 ELSE 0 END) / count(*) FROM export
  How many VIP tickets did Swan Lake sell? => SELECT sum(Tickets) FROM export WHERE Seating = 'VIP' AND `Event Name` = 'Swan Lake'
  sales in the past 7 days => SELECT sum(`Amount (USD)`) FROM export WHERE `Purchase Date` >= date('now', '-7 days')
  How many orders came without a voucher? => SELECT count(*) FROM export WHERE `Voucher Code` IS NULL
  Which events has Kate Lowell bought tickets for? => SELECT DISTINCT `Event Name` FROM export WHERE Buyer = 'Kate Lowell'
  What is the average order value by source? => SELECT Source, avg(`Amount (USD)`) FROM export GROUP BY Source
  booking fees by month in 2022 => SELECT strftime('%Y-%m', `Purchase Date`), sum(`Booking Fee`) FROM export WHERE strftime('%Y', `Purchase Date`) = '2022' GROUP BY 1
  How many orders are pending? => SELECT count(*) FROM export WHERE `Order Status` = 'PENDING'
  Name the 20 buyers with the most tickets. => SELECT Buyer FROM export GROUP BY Buyer ORDER BY sum(Tickets) DESC LIMIT 20
  How much did we refund on orders from 2024? => SELECT sum(`Amount (USD)`) FROM export WHERE `Order Status` = 'REFUNDED' AND strftime('%Y', `Purchase Date`) = '2024'
  avg tickets per order => SELECT avg(Tickets) FROM export
  What portion of the tickets sold are standing? => SELECT 100.0 * sum(CASE WHEN Seating = 'Standing' THEN Tickets ELSE 0 END) / sum(Tickets) FROM export
  When was the most recent order for Jazz Night? => SELECT max(`Purchase Date`) FROM export WHERE `Event Name` = 'Jazz Night'
  status of order T1333 => SELECT `Order Status` FROM export WHERE `Order ID` = 'T1333'
  How many unique buyers came from Facebook? => SELECT count(DISTINCT Buyer) FROM export WHERE Source = 'Facebook'
  What did we make on Summer Fest orders placed from March to June 2025? => SELECT sum(`Amount (USD)`) FROM export WHERE `Event Name` = 'Summer Fest' AND strftime('%Y-%m', `Purchase Date`) BETWEEN '2025-03' AND '2025-06'
  revenue by seating area => SELECT Seating, sum(`Amount (USD)`) FROM export GROUP BY Seating
  Which event had the most refunded orders? => SELECT `Event Name` FROM export WHERE `Order Status` = 'REFUNDED' GROUP BY `Event Name` ORDER BY count(*) DESC LIMIT 1
  How many orders did we get on June 15th 2026? => SELECT count(*) FROM export WHERE date(`Purchase Date`) = '2026-06-15'
  What's the total of completed box office orders? => SELECT sum(`Amount (USD)`) FROM export WHERE `Order Status` = 'COMPLETED' AND Source = 'Box Office'
  tickets by year => SELECT strftime('%Y', `Purchase Date`), sum(Tickets) FROM export GROUP BY 1
  Who placed the largest single order by amount? => SELECT Buyer FROM export ORDER BY `Amount (USD)` DESC LIMIT 1
  How often was the earlybird code used? => SELECT count(*) FROM export WHERE `Voucher Code` = 'EARLYBIRD'
  worst month for revenue in 2023 => SELECT strftime('%Y-%m', `Purchase Date`) FROM export WHERE strftime('%Y', `Purchase Date`) = '2023' GROUP BY 1 ORDER BY sum(`Amount (USD)`) LIMIT 1
  How many orders are there in each status? => SELECT `Order Status`, count(*) FROM export GROUP BY `Order Status`
  What has Dev Sharma spent this year? => SELECT sum(`Amount (USD)`) FROM export WHERE Buyer = 'Dev Sharma' AND strftime('%Y', `Purchase Date`) = strftime('%Y', 'now')
  highest booking fee charged => SELECT max(`Booking Fee`) FROM export
  Did booking fees grow from 2022 to 2023? Give me the percentage. => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Purchase Date`) = '2023' THEN `Booking Fee` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Purchase Date`) = '2022' THEN `Booking Fee` ELSE 0 END) - 100 FROM export
  Which marketing source gives us the fewest orders? => SELECT Source FROM export GROUP BY Source ORDER BY count(*) LIMIT 1
  balcony orders with no voucher code => SELECT `Order ID` FROM export WHERE Seating = 'Balcony' AND `Voucher Code` IS NULL
  How many orders were for 6 tickets or more? => SELECT count(*) FROM export WHERE Tickets >= 6
  What was the average order worth before 2023? => SELECT avg(`Amount (USD)`) FROM export WHERE strftime('%Y', `Purchase Date`) < '2023'
  Magic Show tickets by seating => SELECT Seating, sum(Tickets) FROM export WHERE `Event Name` = 'Magic Show' GROUP BY Seating
  What were last year's top three events by tickets sold? => SELECT `Event Name` FROM export WHERE strftime('%Y', `Purchase Date`) = strftime('%Y', 'now', '-1 year') GROUP BY `Event Name` ORDER BY sum(Tickets) DESC LIMIT 3
  whats our total revenu => SELECT sum(`Amount (USD)`) FROM export
  For every event, show the booking fees we earned. => SELECT `Event Name`, sum(`Booking Fee`) FROM export GROUP BY `Event Name`
---
name: sports_court_hire
tables:
  court_log:
    hire_id: key
    played_on: date
    sport: one tennis | padel | squash | badminton
    court: one Centre | Garden | Hall A | Hall B | Rooftop
    hirer: person Phil Dunne | Aisha Khan
    is_member: flag
    mins: int 30 180
    charge_amt: real 6 70
    outcome: one played | no_show | rained_off | cancelled
    coach: one? Stefan | Nadia | Will
questions: |
  How much did court hire bring in during 2026? => SELECT sum(charge_amt) FROM court_log WHERE strftime('%Y', played_on) = '2026'
  bookings by sport => SELECT sport, count(*) FROM court_log GROUP BY sport
  Which court is booked most often? => SELECT court FROM court_log GROUP BY court ORDER BY count(*) DESC LIMIT 1
  How many sessions got rained off in 2023? => SELECT count(*) FROM court_log WHERE outcome = 'rained_off' AND strftime('%Y', played_on) = '2023'
  average charge for non-members => SELECT avg(charge_amt) FROM court_log WHERE is_member = 0
  How many bookings had no coach? => SELECT count(*) FROM court_log WHERE coach IS NULL
  What share of our income is padel? => SELECT 100.0 * sum(CASE WHEN sport = 'padel' THEN charge_amt ELSE 0 END) / sum(charge_amt) FROM court_log
  Who has the most no-shows? => SELECT hirer FROM court_log WHERE outcome = 'no_show' GROUP BY hirer ORDER BY count(*) DESC LIMIT 1
  padel bookings per year => SELECT strftime('%Y', played_on), count(*) FROM court_log WHERE sport = 'padel' GROUP BY 1
  How many minutes has Aisha Khan booked in total? => SELECT sum(mins) FROM court_log WHERE hirer = 'Aisha Khan'
  Show what each court has earned. => SELECT court, sum(charge_amt) FROM court_log GROUP BY court
  takings last month => SELECT sum(charge_amt) FROM court_log WHERE strftime('%Y-%m', played_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  How many different people have hired a squash court? => SELECT count(DISTINCT hirer) FROM court_log WHERE sport = 'squash'
  Which sports has Phil Dunne booked? => SELECT DISTINCT sport FROM court_log WHERE hirer = 'Phil Dunne'
  What was the date of the first hire on the rooftop court? => SELECT min(played_on) FROM court_log WHERE court = 'Rooftop'
  percentage of bookings made by members => SELECT 100.0 * sum(CASE WHEN is_member = 1 THEN 1 ELSE 0 END) / count(*) FROM court_log
  How long is the average session for each sport? => SELECT sport, avg(mins) FROM court_log GROUP BY sport
  How many tennis sessions did Nadia coach? => SELECT count(*) FROM court_log WHERE sport = 'tennis' AND coach = 'Nadia'
  top 8 hirers by spend in 2024 => SELECT hirer FROM court_log WHERE strftime('%Y', played_on) = '2024' GROUP BY hirer ORDER BY sum(charge_amt) DESC LIMIT 8
  What's the value of all the cancelled hires? => SELECT sum(charge_amt) FROM court_log WHERE outcome = 'cancelled'
  How many bookings were there in September 2021? => SELECT count(*) FROM court_log WHERE strftime('%Y-%m', played_on) = '2021-09'
  Which month was quietest in 2025, by bookings? => SELECT strftime('%Y-%m', played_on) FROM court_log WHERE strftime('%Y', played_on) = '2025' GROUP BY 1 ORDER BY count(*) LIMIT 1
  people with more than 10 bookings => SELECT hirer FROM court_log GROUP BY hirer HAVING count(*) > 10
  What's the most we charged for badminton? => SELECT max(charge_amt) FROM court_log WHERE sport = 'badminton'
  income per month => SELECT strftime('%Y-%m', played_on), sum(charge_amt) FROM court_log GROUP BY 1
  How many hires ran longer than 120 minutes? => SELECT count(*) FROM court_log WHERE mins > 120
  Which sport earns least? => SELECT sport FROM court_log GROUP BY sport ORDER BY sum(charge_amt) LIMIT 1
  hall a revenue Q2 2022 => SELECT sum(charge_amt) FROM court_log WHERE court = 'Hall A' AND strftime('%Y-%m', played_on) BETWEEN '2022-04' AND '2022-06'
  How do the bookings split by outcome? => SELECT outcome, count(*) FROM court_log GROUP BY outcome
  What did uncoached tennis sessions earn us? => SELECT sum(charge_amt) FROM court_log WHERE coach IS NULL AND sport = 'tennis'
  How many bookings fall on a weekend? => SELECT count(*) FROM court_log WHERE strftime('%w', played_on) IN ('0', '6')
  change in number of hires, 2025 minus 2024 => SELECT sum(CASE WHEN strftime('%Y', played_on) = '2025' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', played_on) = '2024' THEN 1 ELSE 0 END) FROM court_log
  How many records are there? => SELECT count(*) FROM court_log
  no shows per court => SELECT court, count(*) FROM court_log WHERE outcome = 'no_show' GROUP BY court
  Who booked the longest session? => SELECT hirer FROM court_log ORDER BY mins DESC LIMIT 1
  How many minutes did Stefan coach this year? => SELECT sum(mins) FROM court_log WHERE coach = 'Stefan' AND strftime('%Y', played_on) = strftime('%Y', 'now')
  What do members pay on average for the centre court? => SELECT avg(charge_amt) FROM court_log WHERE is_member = 1 AND court = 'Centre'
  how many cancellations since 10 April 2026 => SELECT count(*) FROM court_log WHERE outcome = 'cancelled' AND date(played_on) >= '2026-04-10'
  Which two courts get rained off the most, and how many times? => SELECT court, count(*) FROM court_log WHERE outcome = 'rained_off' GROUP BY court ORDER BY count(*) DESC LIMIT 2
  revenue from members by sport => SELECT sport, sum(charge_amt) FROM court_log WHERE is_member = 1 GROUP BY sport
---
name: studio_yoga_classes
tables:
  teacher:
    teacherId: key
    teacherName: person Maya Singh | Tom Eriksen
    payPerClass: real 25 80
    certified: flag
  lesson:
    lessonId: key
    teacherId: ref teacher
    heldOn: date
    style: one Hatha | Vinyasa | Yin | Pilates | Prenatal
    level: one beginner | intermediate | advanced
    capacity: int 8 30
  student:
    studentId: key
    studentName: person Chloe Baird | Ian Foster
    sex: one female | male
    dateOfBirth: birth
    signedUp: date
    phone: phone?
    heardVia: one Instagram | friend | flyer | Google
  booking:
    bookingId: key
    lessonId: ref lesson
    studentId: ref student
    paid: real 8 25
    attendance: one Attended | Late Cancel | Absent
    matRented: flag
questions: |
  Which teacher has taught the most classes? => SELECT teacherName FROM teacher AND lesson GROUP BY teacherName ORDER BY count(*) DESC LIMIT 1
  revenue per yoga style => SELECT style, sum(paid) FROM lesson AND booking GROUP BY style
  How many classes did we hold in 2021? => SELECT count(*) FROM lesson WHERE strftime('%Y', heldOn) = '2021'
  How much did the studio earn last year? => SELECT sum(paid) FROM booking AND lesson WHERE strftime('%Y', heldOn) = strftime('%Y', 'now', '-1 year')
  attendance rate => SELECT 100.0 * sum(CASE WHEN attendance = 'Attended' THEN 1 ELSE 0 END) / count(*) FROM booking
  Who signed up but never booked a class? => SELECT studentName FROM student WHERE studentId NOT IN (SELECT studentId FROM booking)
  How many men do we have as students? => SELECT count(*) FROM student WHERE sex = 'male'
  Chloe Baird's date of birth => SELECT dateOfBirth FROM student WHERE studentName = 'Chloe Baird'
  What do we pay certified instructors per class on average? => SELECT avg(payPerClass) FROM teacher WHERE certified = 1
  new students by year => SELECT strftime('%Y', signedUp), count(*) FROM student GROUP BY 1
  How many times was Ian Foster absent? => SELECT count(*) FROM booking AND student WHERE studentName = 'Ian Foster' AND attendance = 'Absent'
  Who is our oldest student? => SELECT studentName FROM student ORDER BY dateOfBirth LIMIT 1
  How many students found us through each source? => SELECT heardVia, count(*) FROM student GROUP BY heardVia
  pilates bookings in 2024 => SELECT count(*) FROM booking AND lesson WHERE style = 'Pilates' AND strftime('%Y', heldOn) = '2024'
  What have Maya Singh's classes brought in? => SELECT sum(paid) FROM booking AND teacher WHERE teacherName = 'Maya Singh'
  students without a phone number => SELECT studentName FROM student WHERE phone IS NULL
  When did Tom Eriksen last teach? => SELECT max(heldOn) FROM lesson AND teacher WHERE teacherName = 'Tom Eriksen'
  top 5 students by classes attended => SELECT studentName FROM student AND booking WHERE attendance = 'Attended' GROUP BY studentName ORDER BY count(*) DESC LIMIT 5
  What percentage of our income comes from women? => SELECT 100.0 * sum(CASE WHEN sex = 'female' THEN paid ELSE 0 END) / sum(paid) FROM student AND booking
  Show bookings month by month for 2025. => SELECT strftime('%Y-%m', heldOn), count(*) FROM lesson AND booking WHERE strftime('%Y', heldOn) = '2025' GROUP BY 1
  number of mat rentals => SELECT count(*) FROM booking WHERE matRented = 1
  What's the largest capacity of a beginner class? => SELECT max(capacity) FROM lesson WHERE level = 'beginner'
  Who teaches prenatal? => SELECT DISTINCT teacherName FROM teacher AND lesson WHERE style = 'Prenatal'
  How many different students booked classes held in the last 3 months? => SELECT count(DISTINCT studentId) FROM booking AND lesson WHERE heldOn >= date('now', '-3 months')
  bookings per instructor => SELECT teacherName, count(*) FROM teacher AND booking GROUP BY teacherName
  Which style gets the most late cancellations? => SELECT style FROM lesson AND booking WHERE attendance = 'Late Cancel' GROUP BY style ORDER BY count(*) DESC LIMIT 1
  income november 2023 => SELECT sum(paid) FROM booking AND lesson WHERE strftime('%Y-%m', heldOn) = '2023-11'
  How much does a student pay per booking on average? => SELECT avg(paid) FROM booking
  How many people signed up through Instagram since 2023? => SELECT count(*) FROM student WHERE heardVia = 'Instagram' AND strftime('%Y', signedUp) >= '2023'
  classes by level => SELECT level, count(*) FROM lesson GROUP BY level
  What was our best year for takings? => SELECT strftime('%Y', heldOn) FROM lesson AND booking GROUP BY 1 ORDER BY sum(paid) DESC LIMIT 1
  How many advanced Vinyasa classes have there been? => SELECT count(*) FROM lesson WHERE level = 'advanced' AND style = 'Vinyasa'
  best paid teacher per class => SELECT teacherName FROM teacher ORDER BY payPerClass DESC LIMIT 1
  How many places did we offer in classes in the first quarter of 2026? => SELECT sum(capacity) FROM lesson WHERE strftime('%Y-%m', heldOn) BETWEEN '2026-01' AND '2026-03'
  How much has Chloe Baird spent on Yin? => SELECT sum(paid) FROM booking AND student AND lesson WHERE studentName = 'Chloe Baird' AND style = 'Yin'
  percent change in classes held from 2022 to 2023 => SELECT 100.0 * sum(CASE WHEN strftime('%Y', heldOn) = '2023' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', heldOn) = '2022' THEN 1 ELSE 0 END) - 100 FROM lesson
  What is the average class capacity for each style? => SELECT style, avg(capacity) FROM lesson GROUP BY style
  Which students were born before 1970? => SELECT studentName FROM student WHERE strftime('%Y', dateOfBirth) < '1970'
  Which instructor earned us the most in 2022? => SELECT teacherName FROM teacher AND booking AND lesson WHERE strftime('%Y', heldOn) = '2022' GROUP BY teacherName ORDER BY sum(paid) DESC LIMIT 1
  total paid for bookings where the student was absent => SELECT sum(paid) FROM booking WHERE attendance = 'Absent'
---
name: sports_club_football
tables:
  teams:
    id: key
    name: each Falcons | Rovers | Tigers | Wanderers | Comets | Sharks | Rangers | Hornets | Lions | Otters
    division: one Premier | Championship | Sunday League
    coach: person Gary Platt | Lina Berg
  players:
    id: key
    team_id: ref teams
    name: person Sam Oduya | Jess Carver
    position: one goalkeeper | defender | midfielder | striker
    joined: date
    emergency_phone: phone?
    injured: flag
  dues:
    id: key
    player_id: ref players
    billed_on: date
    paid_on: later? billed_on
    kind: one subscription | kit | travel | fine
    amount: real 5 180
  fixtures:
    id: key
    team_id: ref teams
    match_date: date
    venue: one home | away
    result: one W | D | L
    goals_for: int 0 6
    goals_against: int 0 5
    crowd: int 20 900
  sponsorships:
    id: key
    team_id: ref teams
    sponsor: company Hill Motors | Pizza Pronto
    signed_on: date
    deal_value: int 200 6000
questions: |
  Which team has won the most games? => SELECT name FROM teams AND fixtures WHERE result = 'W' GROUP BY name ORDER BY count(*) DESC LIMIT 1
  players per team => SELECT teams.name, count(*) FROM teams AND players GROUP BY teams.name
  How many goals did the Falcons score in 2024? => SELECT sum(goals_for) FROM fixtures AND teams WHERE name = 'Falcons' AND strftime('%Y', match_date) = '2024'
  How much in dues is still unpaid? => SELECT sum(amount) FROM dues WHERE paid_on IS NULL
  average home crowd => SELECT avg(crowd) FROM fixtures WHERE venue = 'home'
  What's our win percentage? => SELECT 100.0 * sum(CASE WHEN result = 'W' THEN 1 ELSE 0 END) / count(*) FROM fixtures
  Which team does Sam Oduya play for? => SELECT teams.name FROM teams AND players WHERE players.name = 'Sam Oduya'
  sponsorship money by year => SELECT strftime('%Y', signed_on), sum(deal_value) FROM sponsorships GROUP BY 1
  Who has been fined the most money? => SELECT name FROM players AND dues WHERE kind = 'fine' GROUP BY name ORDER BY sum(amount) DESC LIMIT 1
  How many players joined this year? => SELECT count(*) FROM players WHERE strftime('%Y', joined) = strftime('%Y', 'now')
  injured strikers => SELECT name FROM players WHERE injured = 1 AND position = 'striker'
  How many away matches did we lose? => SELECT count(*) FROM fixtures WHERE venue = 'away' AND result = 'L'
  How quickly are subscriptions paid, in days on average? => SELECT avg(julianday(paid_on) - julianday(billed_on)) FROM dues WHERE kind = 'subscription'
  top 3 sponsors by value => SELECT sponsor FROM sponsorships GROUP BY sponsor ORDER BY sum(deal_value) DESC LIMIT 3
  Which teams have no sponsorship? => SELECT name FROM teams WHERE id NOT IN (SELECT team_id FROM sponsorships)
  How much did we bill for kit in 2022? => SELECT sum(amount) FROM dues WHERE kind = 'kit' AND strftime('%Y', billed_on) = '2022'
  goals conceded by team => SELECT name, sum(goals_against) FROM teams AND fixtures GROUP BY name
  When did the Rovers last win? => SELECT max(match_date) FROM fixtures AND teams WHERE name = 'Rovers' AND result = 'W'
  How many goalkeepers are at the club? => SELECT count(*) FROM players WHERE position = 'goalkeeper'
  What has Jess Carver been billed in total? => SELECT sum(amount) FROM dues AND players WHERE name = 'Jess Carver'
  dues paid in february 2025 => SELECT sum(amount) FROM dues WHERE strftime('%Y-%m', paid_on) = '2025-02'
  What's the total of each kind of dues? => SELECT kind, sum(amount) FROM dues GROUP BY kind
  Fines make up what percent of the amount we bill? => SELECT 100.0 * sum(CASE WHEN kind = 'fine' THEN amount ELSE 0 END) / sum(amount) FROM dues
  matches per month in 2023 => SELECT strftime('%Y-%m', match_date), count(*) FROM fixtures WHERE strftime('%Y', match_date) = '2023' GROUP BY 1
  What's our record attendance? => SELECT max(crowd) FROM fixtures
  How many draws did the Tigers have last year? => SELECT count(*) FROM fixtures AND teams WHERE result = 'D' AND name = 'Tigers' AND strftime('%Y', match_date) = strftime('%Y', 'now', '-1 year')
  how many different sponsors do we have => SELECT count(DISTINCT sponsor) FROM sponsorships
  Which coach's teams score the most goals per game on average? => SELECT coach FROM teams AND fixtures GROUP BY coach ORDER BY avg(goals_for) DESC LIMIT 1
  average crowd by division => SELECT division, avg(crowd) FROM teams AND fixtures GROUP BY division
  How much has Hill Motors given us since 2022? => SELECT sum(deal_value) FROM sponsorships WHERE sponsor = 'Hill Motors' AND strftime('%Y', signed_on) >= '2022'
  In which year did we score the most goals? => SELECT strftime('%Y', match_date) FROM fixtures GROUP BY 1 ORDER BY sum(goals_for) DESC LIMIT 1
  How many Sharks players are there? => SELECT count(*) FROM players AND teams WHERE teams.name = 'Sharks'
  games played in the last 14 days, count => SELECT count(*) FROM fixtures WHERE match_date >= date('now', '-14 days')
  Give me sponsorship income for each team. => SELECT name, sum(deal_value) FROM teams AND sponsorships GROUP BY name
  Who has been at the club the longest? => SELECT name FROM players ORDER BY joined LIMIT 1
  avg sponsorship deal => SELECT avg(deal_value) FROM sponsorships
  How many spectators came to home games in the second half of 2021? => SELECT sum(crowd) FROM fixtures WHERE venue = 'home' AND strftime('%Y-%m', match_date) BETWEEN '2021-07' AND '2021-12'
  What was the percentage increase in sponsorship value in 2025 compared to 2021? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', signed_on) = '2025' THEN deal_value ELSE 0 END) / sum(CASE WHEN strftime('%Y', signed_on) = '2021' THEN deal_value ELSE 0 END) - 100 FROM sponsorships
  team with the lowest average attendance in 2026 => SELECT name FROM teams AND fixtures WHERE strftime('%Y', match_date) = '2026' GROUP BY name ORDER BY avg(crowd) LIMIT 1
  How many goals have the Comets let in away from home? => SELECT sum(goals_against) FROM fixtures AND teams WHERE name = 'Comets' AND venue = 'away'
---
name: bakery_cake_orders
tables:
  cust:
    cust_no: key
    fname: first Olive | Raj
    lname: last Benson | Mehta
    tel: phone?
    suburb: one Fitzroy | Carlton | Richmond | Brunswick | Kew
  cake:
    cake_no: key
    cake_name: each Red Velvet | Black Forest | Carrot Cake | Lemon Drizzle | Cheesecake | Pavlova | Sachertorte | Victoria Sponge | Fruit Cake | Mud Cake
    base_price: real 25 95
    gluten_free: one Y | N
  cake_order:
    order_no: key
    cust_no: ref cust
    cake_no: ref cake
    created_at: datetime
    pickup_dt: later created_at
    qty: int 1 4
    total_amt: real 25 380
    deposit_amt: real? 10 25
    stage: one new | baking | collected | cancelled
  supplier:
    supplier_no: key
    supplier_name: company Stoneground Mills | Valley Dairy
    supplier_email: email
  ingredient:
    ingredient_name: each Flour | Butter | Sugar | Eggs | Cocoa | Cream | Vanilla | Almonds | Yeast | Honey | Raisins
    supplier_no: ref supplier
    stock_kg: int 0 120
    min_kg: int 10 60
    cost_per_kg: real 1 40
questions: |
  best selling cake by quantity => SELECT cake_name FROM cake AND cake_order GROUP BY cake_name ORDER BY sum(qty) DESC LIMIT 1
  Which ingredients are under their minimum stock? => SELECT ingredient_name FROM ingredient WHERE stock_kg < min_kg
  What was the value of orders placed in 2023? => SELECT sum(total_amt) FROM cake_order WHERE strftime('%Y', created_at) = '2023'
  How many orders are due for pickup this month? => SELECT count(*) FROM cake_order WHERE strftime('%Y-%m', pickup_dt) = strftime('%Y-%m', 'now')
  sales by suburb => SELECT suburb, sum(total_amt) FROM cust AND cake_order GROUP BY suburb
  Who supplies our butter? => SELECT supplier_name FROM supplier AND ingredient WHERE ingredient_name = 'Butter'
  What is our ingredient stock worth? => SELECT sum(stock_kg * cost_per_kg) FROM ingredient
  orders with no deposit => SELECT order_no FROM cake_order WHERE deposit_amt IS NULL
  Who are our five best customers by money spent? => SELECT fname, lname FROM cust AND cake_order GROUP BY fname, lname ORDER BY sum(total_amt) DESC LIMIT 5
  How many pavlovas were ordered in December 2024? => SELECT sum(qty) FROM cake_order AND cake WHERE cake_name = 'Pavlova' AND strftime('%Y-%m', created_at) = '2024-12'
  gluten free share of sales => SELECT 100.0 * sum(CASE WHEN gluten_free = 'Y' THEN total_amt ELSE 0 END) / sum(total_amt) FROM cake AND cake_order
  How many orders has Olive Benson placed? => SELECT count(*) FROM cake_order AND cust WHERE fname = 'Olive' AND lname = 'Benson'
  How many days' notice do we get between order and pickup on average? => SELECT avg(julianday(pickup_dt) - julianday(created_at)) FROM cake_order
  average deposit => SELECT avg(deposit_amt) FROM cake_order
  How many orders were placed each month in 2022? => SELECT strftime('%Y-%m', created_at), count(*) FROM cake_order WHERE strftime('%Y', created_at) = '2022' GROUP BY 1
  Is there a cake that no one has ever ordered? => SELECT cake_name FROM cake WHERE cake_no NOT IN (SELECT cake_no FROM cake_order)
  priciest ingredient per kilo => SELECT ingredient_name FROM ingredient ORDER BY cost_per_kg DESC LIMIT 1
  How many orders are at each stage? => SELECT stage, count(*) FROM cake_order GROUP BY stage
  What did Raj Mehta spend on orders placed last year? => SELECT sum(total_amt) FROM cake_order AND cust WHERE fname = 'Raj' AND lname = 'Mehta' AND strftime('%Y', created_at) = strftime('%Y', 'now', '-1 year')
  customers in Kew, how many => SELECT count(*) FROM cust WHERE suburb = 'Kew'
  What percent of orders end up cancelled? => SELECT 100.0 * sum(CASE WHEN stage = 'cancelled' THEN 1 ELSE 0 END) / count(*) FROM cake_order
  How much has each cake earned us? => SELECT cake_name, sum(total_amt) FROM cake AND cake_order GROUP BY cake_name
  Which cakes are being picked up on 19 June 2026? => SELECT DISTINCT cake_name FROM cake AND cake_order WHERE date(pickup_dt) = '2026-06-19'
  kilos of flour in stock => SELECT stock_kg FROM ingredient WHERE ingredient_name = 'Flour'
  Which cake was ordered most often in 2021? => SELECT cake_name FROM cake AND cake_order WHERE strftime('%Y', created_at) = '2021' GROUP BY cake_name ORDER BY count(*) DESC LIMIT 1
  How many different customers have ordered Red Velvet? => SELECT count(DISTINCT cust_no) FROM cake_order AND cake WHERE cake_name = 'Red Velvet'
  deposits taken on orders placed in Q3 2025 => SELECT sum(deposit_amt) FROM cake_order WHERE strftime('%Y-%m', created_at) BETWEEN '2025-07' AND '2025-09'
  What's the total value of collected cheesecake orders? => SELECT sum(total_amt) FROM cake_order AND cake WHERE stage = 'collected' AND cake_name = 'Cheesecake'
  Which month had the most pickups? => SELECT strftime('%Y-%m', pickup_dt) FROM cake_order GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  ingredients per supplier => SELECT supplier_name, count(*) FROM supplier AND ingredient GROUP BY supplier_name
  When was the last Black Forest order placed? => SELECT max(created_at) FROM cake_order AND cake WHERE cake_name = 'Black Forest'
  How many orders were over 300? => SELECT count(*) FROM cake_order WHERE total_amt > 300
  lowest base price of a gluten-free cake => SELECT min(base_price) FROM cake WHERE gluten_free = 'Y'
  Which suburb has the highest average order? => SELECT suburb FROM cust AND cake_order GROUP BY suburb ORDER BY avg(total_amt) DESC LIMIT 1
  cakes ordered per year => SELECT strftime('%Y', created_at), sum(qty) FROM cake_order GROUP BY 1
  How much came in from orders placed in the last 10 days? => SELECT sum(total_amt) FROM cake_order WHERE created_at >= date('now', '-10 days')
  Show how many cakes each customer has ordered. => SELECT fname, lname, sum(qty) FROM cust AND cake_order GROUP BY fname, lname
  How much have we sold in all? => SELECT sum(total_amt) FROM cake_order
  who cancels the most orders => SELECT fname, lname FROM cust AND cake_order WHERE stage = 'cancelled' GROUP BY fname, lname ORDER BY count(*) DESC LIMIT 1
  How many orders came in from Carlton in 2026? => SELECT count(*) FROM cake_order AND cust WHERE suburb = 'Carlton' AND strftime('%Y', created_at) = '2026'
