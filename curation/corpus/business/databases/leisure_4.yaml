# Model-written. designs.py describes the format.
name: restaurant_rota_sheet
tables:
  rota:
    Work Date: date
    Staff Member: person Nina Rossi | Callum Reid | Ade Bello
    Role: one Chef | Waiter | Bartender | Dishwasher | Host
    Site: one Soho | Camden | Chelsea
    Service: one Breakfast | Lunch | Dinner
    Hours Worked: int 3 12
    Hourly Rate: real 10 26
    Tips: real 0 90
    Late: one Yes | No
    Approved By: one? Marta | Greg
questions: |
  total wage bill => SELECT sum(`Hours Worked` * `Hourly Rate`) FROM rota
  How many hours did Nina Rossi work in 2025? => SELECT sum(`Hours Worked`) FROM rota WHERE `Staff Member` = 'Nina Rossi' AND strftime('%Y', `Work Date`) = '2025'
  Who is late most often? => SELECT `Staff Member` FROM rota WHERE Late = 'Yes' GROUP BY `Staff Member` ORDER BY count(*) DESC LIMIT 1
  labour cost by site => SELECT Site, sum(`Hours Worked` * `Hourly Rate`) FROM rota GROUP BY Site
  What do chefs get per hour on average? => SELECT avg(`Hourly Rate`) FROM rota WHERE Role = 'Chef'
  How many shifts has nobody approved? => SELECT count(*) FROM rota WHERE `Approved By` IS NULL
  wages last month => SELECT sum(`Hours Worked` * `Hourly Rate`) FROM rota WHERE strftime('%Y-%m', `Work Date`) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  On what percentage of shifts did someone turn up late? => SELECT 100.0 * sum(CASE WHEN Late = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM rota
  How many different people have worked at Camden? => SELECT count(DISTINCT `Staff Member`) FROM rota WHERE Site = 'Camden'
  hours by month for 2021 => SELECT strftime('%Y-%m', `Work Date`), sum(`Hours Worked`) FROM rota WHERE strftime('%Y', `Work Date`) = '2021' GROUP BY 1
  Which service gets the best tips on average? => SELECT Service FROM rota GROUP BY Service ORDER BY avg(Tips) DESC LIMIT 1
  Who worked on 12 June 2026? => SELECT DISTINCT `Staff Member` FROM rota WHERE date(`Work Date`) = '2026-06-12'
  Break down the hours by role. => SELECT Role, sum(`Hours Worked`) FROM rota GROUP BY Role
  bartender tips in 2022 => SELECT sum(Tips) FROM rota WHERE Role = 'Bartender' AND strftime('%Y', `Work Date`) = '2022'
  Which restaurants has Callum Reid worked at? => SELECT DISTINCT Site FROM rota WHERE `Staff Member` = 'Callum Reid'
  How many dinner shifts were there at Soho? => SELECT count(*) FROM rota WHERE Service = 'Dinner' AND Site = 'Soho'
  top 6 employees by hours => SELECT `Staff Member` FROM rota GROUP BY `Staff Member` ORDER BY sum(`Hours Worked`) DESC LIMIT 6
  When was Ade Bello's last shift? => SELECT max(`Work Date`) FROM rota WHERE `Staff Member` = 'Ade Bello'
  What share of all hours is worked by waiters? => SELECT 100.0 * sum(CASE WHEN Role = 'Waiter' THEN `Hours Worked` ELSE 0 END) / sum(`Hours Worked`) FROM rota
  average shift length => SELECT avg(`Hours Worked`) FROM rota
  What did we pay in wages each year? => SELECT strftime('%Y', `Work Date`), sum(`Hours Worked` * `Hourly Rate`) FROM rota GROUP BY 1
  How many shifts went over 10 hours? => SELECT count(*) FROM rota WHERE `Hours Worked` > 10
  tips per person => SELECT `Staff Member`, sum(Tips) FROM rota GROUP BY `Staff Member`
  How many hours were worked at Chelsea from January to April 2024? => SELECT sum(`Hours Worked`) FROM rota WHERE Site = 'Chelsea' AND strftime('%Y-%m', `Work Date`) BETWEEN '2024-01' AND '2024-04'
  What's the lowest hourly rate we pay a dishwasher? => SELECT min(`Hourly Rate`) FROM rota WHERE Role = 'Dishwasher'
  month with the highest wage cost => SELECT strftime('%Y-%m', `Work Date`) FROM rota GROUP BY 1 ORDER BY sum(`Hours Worked` * `Hourly Rate`) DESC LIMIT 1
  Which staff have unapproved breakfast shifts? => SELECT DISTINCT `Staff Member` FROM rota WHERE `Approved By` IS NULL AND Service = 'Breakfast'
  Which role costs us the most in wages? => SELECT Role FROM rota GROUP BY Role ORDER BY sum(`Hours Worked` * `Hourly Rate`) DESC LIMIT 1
  late arrivals per site this year => SELECT Site, count(*) FROM rota WHERE Late = 'Yes' AND strftime('%Y', `Work Date`) = strftime('%Y', 'now') GROUP BY Site
  How many shifts did Marta sign off? => SELECT count(*) FROM rota WHERE `Approved By` = 'Marta'
  By what percent were tips up in 2024 on 2023? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Work Date`) = '2024' THEN Tips ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Work Date`) = '2023' THEN Tips ELSE 0 END) - 100 FROM rota
  staff with more than 80 hours in total => SELECT `Staff Member` FROM rota GROUP BY `Staff Member` HAVING sum(`Hours Worked`) > 80
  What is the average hourly pay at each location? => SELECT Site, avg(`Hourly Rate`) FROM rota GROUP BY Site
  Who made the most tips in a single shift? => SELECT `Staff Member` FROM rota ORDER BY Tips DESC LIMIT 1
  number of shifts in july 2023 => SELECT count(*) FROM rota WHERE strftime('%Y-%m', `Work Date`) = '2023-07'
  How much have hosts made in tips at lunch? => SELECT sum(Tips) FROM rota WHERE Role = 'Host' AND Service = 'Lunch'
  What was the average hourly rate in 2023? => SELECT avg(`Hourly Rate`) FROM rota WHERE strftime('%Y', `Work Date`) = '2023'
  shifts by service => SELECT Service, count(*) FROM rota GROUP BY Service
  Which site used the fewest hours last year? => SELECT Site FROM rota WHERE strftime('%Y', `Work Date`) = strftime('%Y', 'now', '-1 year') GROUP BY Site ORDER BY sum(`Hours Worked`) LIMIT 1
  How much have we paid Callum Reid in wages? => SELECT sum(`Hours Worked` * `Hourly Rate`) FROM rota WHERE `Staff Member` = 'Callum Reid'
---
name: museum_donations_sheet
tables:
  giving:
    Gift ID: code G
    Donor Name: person Lydia Thorne | Marcus Webb
    Donor Type: one Individual | Corporate | Foundation | Legacy
    Pledge Date: date
    Received Date: later? Pledge Date
    Gift Amount: real 20 20000
    Campaign: one Roof Appeal | New Gallery | Education | Conservation | Annual Fund
    Gift Aid: one Yes | No
    County: one Kent | Surrey | Essex | Devon | Norfolk | Dorset | Suffolk | Cornwall | Somerset | Cumbria
    Thanked: flag
questions: |
  How much have we raised for the roof appeal? => SELECT sum(`Gift Amount`) FROM giving WHERE Campaign = 'Roof Appeal'
  donations by campaign, total amount => SELECT Campaign, sum(`Gift Amount`) FROM giving GROUP BY Campaign
  How much was pledged in 2022? => SELECT sum(`Gift Amount`) FROM giving WHERE strftime('%Y', `Pledge Date`) = '2022'
  How much money did we actually receive in 2025? => SELECT sum(`Gift Amount`) FROM giving WHERE strftime('%Y', `Received Date`) = '2025'
  Who is our most generous donor overall? => SELECT `Donor Name` FROM giving GROUP BY `Donor Name` ORDER BY sum(`Gift Amount`) DESC LIMIT 1
  pledges not received yet => SELECT `Gift ID` FROM giving WHERE `Received Date` IS NULL
  What's the average donation? => SELECT avg(`Gift Amount`) FROM giving
  What percentage of gifts have gift aid? => SELECT 100.0 * sum(CASE WHEN `Gift Aid` = 'Yes' THEN 1 ELSE 0 END) / count(*) FROM giving
  How many donors do we have? => SELECT count(DISTINCT `Donor Name`) FROM giving
  amount received per month in 2024 => SELECT strftime('%Y-%m', `Received Date`), sum(`Gift Amount`) FROM giving WHERE strftime('%Y', `Received Date`) = '2024' GROUP BY 1
  Who hasn't been thanked for a gift over 15000? => SELECT DISTINCT `Donor Name` FROM giving WHERE Thanked = 0 AND `Gift Amount` > 15000
  How long do corporate pledges take to arrive, in days on average? => SELECT avg(julianday(`Received Date`) - julianday(`Pledge Date`)) FROM giving WHERE `Donor Type` = 'Corporate'
  top 3 counties by amount given => SELECT County FROM giving GROUP BY County ORDER BY sum(`Gift Amount`) DESC LIMIT 3
  How many legacies came from Devon? => SELECT count(*) FROM giving WHERE `Donor Type` = 'Legacy' AND County = 'Devon'
  When did Lydia Thorne last make a pledge? => SELECT max(`Pledge Date`) FROM giving WHERE `Donor Name` = 'Lydia Thorne'
  avg gift per donor type => SELECT `Donor Type`, avg(`Gift Amount`) FROM giving GROUP BY `Donor Type`
  What's the largest amount a foundation has given at once? => SELECT max(`Gift Amount`) FROM giving WHERE `Donor Type` = 'Foundation'
  number of pledges this year => SELECT count(*) FROM giving WHERE strftime('%Y', `Pledge Date`) = strftime('%Y', 'now')
  What fraction of the money comes from individuals, in percent? => SELECT 100.0 * sum(CASE WHEN `Donor Type` = 'Individual' THEN `Gift Amount` ELSE 0 END) / sum(`Gift Amount`) FROM giving
  Which campaign attracted the most pledges in 2021? => SELECT Campaign FROM giving WHERE strftime('%Y', `Pledge Date`) = '2021' GROUP BY Campaign ORDER BY count(*) DESC LIMIT 1
  Which campaigns has Marcus Webb supported? => SELECT DISTINCT Campaign FROM giving WHERE `Donor Name` = 'Marcus Webb'
  How much was received in the last 12 months? => SELECT sum(`Gift Amount`) FROM giving WHERE `Received Date` >= date('now', '-12 months')
  gifts per county => SELECT County, count(*) FROM giving GROUP BY County
  What's the value of New Gallery pledges that we haven't received? => SELECT sum(`Gift Amount`) FROM giving WHERE Campaign = 'New Gallery' AND `Received Date` IS NULL
  best year by amount pledged => SELECT strftime('%Y', `Pledge Date`) FROM giving GROUP BY 1 ORDER BY sum(`Gift Amount`) DESC LIMIT 1
  How many donations were under 500? => SELECT count(*) FROM giving WHERE `Gift Amount` < 500
  Show the ten biggest gifts with their amounts. => SELECT `Gift ID`, `Gift Amount` FROM giving ORDER BY `Gift Amount` DESC LIMIT 10
  education money pledged in Q4 2023 => SELECT sum(`Gift Amount`) FROM giving WHERE Campaign = 'Education' AND strftime('%Y-%m', `Pledge Date`) BETWEEN '2023-10' AND '2023-12'
  How many different donors gave to each campaign? => SELECT Campaign, count(DISTINCT `Donor Name`) FROM giving GROUP BY Campaign
  How much more did we receive in 2024 than in 2023? => SELECT sum(CASE WHEN strftime('%Y', `Received Date`) = '2024' THEN `Gift Amount` ELSE 0 END) - sum(CASE WHEN strftime('%Y', `Received Date`) = '2023' THEN `Gift Amount` ELSE 0 END) FROM giving
  total from Kent with gift aid => SELECT sum(`Gift Amount`) FROM giving WHERE County = 'Kent' AND `Gift Aid` = 'Yes'
  How many gifts did we receive in January 2026? => SELECT count(*) FROM giving WHERE strftime('%Y-%m', `Received Date`) = '2026-01'
  Which appeal has raised the least? => SELECT Campaign FROM giving GROUP BY Campaign ORDER BY sum(`Gift Amount`) LIMIT 1
  pledges per year => SELECT strftime('%Y', `Pledge Date`), count(*) FROM giving GROUP BY 1
  How many gifts still need a thank you? => SELECT count(*) FROM giving WHERE Thanked = 0
  How much has each county given to conservation? => SELECT County, sum(`Gift Amount`) FROM giving WHERE Campaign = 'Conservation' GROUP BY County
  smallest donation amount => SELECT min(`Gift Amount`) FROM giving
  Who pledged between 1 and 10 May 2026? => SELECT DISTINCT `Donor Name` FROM giving WHERE date(`Pledge Date`) BETWEEN '2026-05-01' AND '2026-05-10'
  Who has donated the most times? => SELECT `Donor Name` FROM giving GROUP BY `Donor Name` ORDER BY count(*) DESC LIMIT 1
  Please list the total given by each type of donor. => SELECT `Donor Type`, sum(`Gift Amount`) FROM giving GROUP BY `Donor Type`
---
name: tours_boat_trips
tables:
  Boats:
    Id: key
    Name: each Puffin | Sea Otter | Marlin | Osprey | Blue Fin | Albatross | Narwhal | Kittiwake | Starfish
    MaxPassengers: int 12 90
    YearBuilt: int 1985 2020
  Skippers:
    Id: key
    Name: person Erik Strand | Moira Kemp
    LicenceExpiry: date
    Phone: phone
  Sailings:
    Id: key
    BoatId: ref Boats
    SkipperId: ref Skippers
    SailDate: date
    Excursion: one Whale Watching | Sunset Cruise | Seal Safari | Island Hop | Fishing
    Weather: one Calm | Choppy | Rough
    FuelCost: real 40 600
    Miles: int 5 60
  Resellers:
    Id: key
    Name: company Tourist Office | Harbour Hotel
    CommissionRate: int 5 25
  Bookings:
    Id: key
    SailingId: ref Sailings
    ResellerId: ref Resellers
    LeadPassenger: person Anne Doyle
    Seats: int 1 9
    Fare: real 25 540
    Refunded: flag
    Stars: int? 1 5
questions: |
  fuel cost per boat => SELECT Name, sum(FuelCost) FROM Boats AND Sailings GROUP BY Name
  How many passengers did we carry in 2023? => SELECT sum(Seats) FROM Bookings AND Sailings WHERE strftime('%Y', SailDate) = '2023'
  Which excursion earns the most? => SELECT Excursion FROM Sailings AND Bookings GROUP BY Excursion ORDER BY sum(Fare) DESC LIMIT 1
  Whose licence has expired? => SELECT Name FROM Skippers WHERE LicenceExpiry < date('now')
  total fares => SELECT sum(Fare) FROM Bookings
  How many trips has Erik Strand skippered in rough weather? => SELECT count(*) FROM Sailings AND Skippers WHERE Name = 'Erik Strand' AND Weather = 'Rough'
  Which is our oldest boat? => SELECT Name FROM Boats ORDER BY YearBuilt LIMIT 1
  What percentage of bookings were refunded? => SELECT 100.0 * sum(CASE WHEN Refunded = 1 THEN 1 ELSE 0 END) / count(*) FROM Bookings
  sailings by month last year => SELECT strftime('%Y-%m', SailDate), count(*) FROM Sailings WHERE strftime('%Y', SailDate) = strftime('%Y', 'now', '-1 year') GROUP BY 1
  Which resellers have never sent us a booking? => SELECT Name FROM Resellers WHERE Id NOT IN (SELECT ResellerId FROM Bookings)
  How many miles did the Puffin do in 2024? => SELECT sum(Miles) FROM Sailings AND Boats WHERE Name = 'Puffin' AND strftime('%Y', SailDate) = '2024'
  average stars by skipper => SELECT Name, avg(Stars) FROM Skippers AND Bookings GROUP BY Name
  How many people can the Marlin take? => SELECT MaxPassengers FROM Boats WHERE Name = 'Marlin'
  What did we spend on fuel in August 2022? => SELECT sum(FuelCost) FROM Sailings WHERE strftime('%Y-%m', SailDate) = '2022-08'
  top five resellers by seats sold => SELECT Name FROM Resellers AND Bookings GROUP BY Name ORDER BY sum(Seats) DESC LIMIT 5
  How many bookings left no star rating? => SELECT count(*) FROM Bookings WHERE Stars IS NULL
  What's the average fare for whale watching? => SELECT avg(Fare) FROM Bookings AND Sailings WHERE Excursion = 'Whale Watching'
  When did the Osprey last go out? => SELECT max(SailDate) FROM Sailings AND Boats WHERE Name = 'Osprey'
  How much of our fare income is from the Tourist Office, percentage-wise? => SELECT 100.0 * sum(CASE WHEN Name = 'Tourist Office' THEN Fare ELSE 0 END) / sum(Fare) FROM Resellers AND Bookings
  trips by weather => SELECT Weather, count(*) FROM Sailings GROUP BY Weather
  What was our turnover per year? => SELECT strftime('%Y', SailDate), sum(Fare) FROM Sailings AND Bookings GROUP BY 1
  Which boats has Moira Kemp sailed? => SELECT DISTINCT Boats.Name FROM Boats AND Skippers WHERE Skippers.Name = 'Moira Kemp'
  how many boats hold more than 40 passengers => SELECT count(*) FROM Boats WHERE MaxPassengers > 40
  Which captain made the most trips in 2021? => SELECT Name FROM Skippers AND Sailings WHERE strftime('%Y', SailDate) = '2021' GROUP BY Name ORDER BY count(*) DESC LIMIT 1
  sunset cruise revenue May to September 2025 => SELECT sum(Fare) FROM Bookings AND Sailings WHERE Excursion = 'Sunset Cruise' AND strftime('%Y-%m', SailDate) BETWEEN '2025-05' AND '2025-09'
  What commission rate do resellers get on average? => SELECT avg(CommissionRate) FROM Resellers
  How many sailings were there in the past 3 weeks? => SELECT count(*) FROM Sailings WHERE SailDate >= date('now', '-21 days')
  Show me the takings for each boat. => SELECT Name, sum(Fare) FROM Boats AND Bookings GROUP BY Name
  Which month did we burn the most money on fuel? => SELECT strftime('%Y-%m', SailDate) FROM Sailings GROUP BY 1 ORDER BY sum(FuelCost) DESC LIMIT 1
  number of bookings from Harbour Hotel => SELECT count(*) FROM Bookings AND Resellers WHERE Name = 'Harbour Hotel'
  How far was our longest fishing trip? => SELECT max(Miles) FROM Sailings WHERE Excursion = 'Fishing'
  What was the growth in fare revenue from 2024 to 2025 in %? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', SailDate) = '2025' THEN Fare ELSE 0 END) / sum(CASE WHEN strftime('%Y', SailDate) = '2024' THEN Fare ELSE 0 END) - 100 FROM Sailings AND Bookings
  worst rated excursion on average => SELECT Excursion FROM Sailings AND Bookings GROUP BY Excursion ORDER BY avg(Stars) LIMIT 1
  How many different boats have done the Seal Safari? => SELECT count(DISTINCT BoatId) FROM Sailings WHERE Excursion = 'Seal Safari'
  fuel spend so far this year => SELECT sum(FuelCost) FROM Sailings WHERE strftime('%Y', SailDate) = strftime('%Y', 'now')
  How much money have we refunded? => SELECT sum(Fare) FROM Bookings WHERE Refunded = 1
  What's the average distance of each type of trip? => SELECT Excursion, avg(Miles) FROM Sailings GROUP BY Excursion
  Who made the booking with the highest fare? => SELECT LeadPassenger FROM Bookings ORDER BY Fare DESC LIMIT 1
  island hops before June 2022, how many => SELECT count(*) FROM Sailings WHERE Excursion = 'Island Hop' AND strftime('%Y-%m', SailDate) < '2022-06'
  How many one-star bookings were there? => SELECT count(*) FROM Bookings WHERE Stars = 1
---
name: studio_recording_sessions
tables:
  artist:
    artist_id: key
    stage_name: company Velvet Owls | Neon Drift | Low Tide
    genre: one rock | jazz | hip hop | folk | pop
    record_label: one? Bluebird | Sonic | Tandem
    contact_email: email
  engineer:
    engineer_id: key
    engineer_name: person Rick Malone | Suki Tan
    day_rate: int 150 600
    freelance: flag
  session:
    session_id: key
    artist_id: ref artist
    engineer_id: ref engineer
    session_date: date
    room: one Live Room | Vocal Booth | Mix Suite
    purpose: one tracking | mixing | mastering | rehearsal
    hrs: int 1 12
    fee: real 40 1400
    billing: one Paid | Invoiced | Written Off
  gear:
    gear_id: key
    gear_name: each Grand Piano | Drum Kit | Ribbon Mic | Tape Machine | Bass Amp | Synth | Organ | Compressor | Plate Reverb | Valve Mic
    replacement_cost: int 400 30000
    bought_on: date
  gear_use:
    session_id: ref session
    gear_id: ref gear
    surcharge: real 5 120
    damaged: flag
questions: |
  How many studio hours did we sell in 2022? => SELECT sum(hrs) FROM session WHERE strftime('%Y', session_date) = '2022'
  fees by genre => SELECT genre, sum(fee) FROM artist AND session GROUP BY genre
  Which engineer has put in the most hours? => SELECT engineer_name FROM engineer AND session GROUP BY engineer_name ORDER BY sum(hrs) DESC LIMIT 1
  artists with no label => SELECT stage_name FROM artist WHERE record_label IS NULL
  How much have we written off? => SELECT sum(fee) FROM session WHERE billing = 'Written Off'
  What did Velvet Owls' session fees come to in 2025? => SELECT sum(fee) FROM session AND artist WHERE stage_name = 'Velvet Owls' AND strftime('%Y', session_date) = '2025'
  What equipment has never been used? => SELECT gear_name FROM gear WHERE gear_id NOT IN (SELECT gear_id FROM gear_use)
  avg length of a mixing session => SELECT avg(hrs) FROM session WHERE purpose = 'mixing'
  What's Suki Tan's day rate? => SELECT day_rate FROM engineer WHERE engineer_name = 'Suki Tan'
  session fees by month this year => SELECT strftime('%Y-%m', session_date), sum(fee) FROM session WHERE strftime('%Y', session_date) = strftime('%Y', 'now') GROUP BY 1
  What percentage of hours are engineered by freelancers? => SELECT 100.0 * sum(CASE WHEN freelance = 1 THEN hrs ELSE 0 END) / sum(hrs) FROM engineer AND session
  How many times has the grand piano been used? => SELECT count(*) FROM gear_use AND gear WHERE gear_name = 'Grand Piano'
  most booked room => SELECT room FROM session GROUP BY room ORDER BY count(*) DESC LIMIT 1
  How many different artists recorded with us last year? => SELECT count(DISTINCT artist_id) FROM session WHERE strftime('%Y', session_date) = strftime('%Y', 'now', '-1 year')
  Show the surcharges earned by each piece of gear. => SELECT gear_name, sum(surcharge) FROM gear AND gear_use GROUP BY gear_name
  When was Neon Drift's first session? => SELECT min(session_date) FROM session AND artist WHERE stage_name = 'Neon Drift'
  cost to replace all our gear => SELECT sum(replacement_cost) FROM gear
  Which acts have had more than 14 sessions? => SELECT stage_name FROM artist AND session GROUP BY stage_name HAVING count(*) > 14
  How many rehearsals were there in Q1 2023? => SELECT count(*) FROM session WHERE purpose = 'rehearsal' AND strftime('%Y-%m', session_date) BETWEEN '2023-01' AND '2023-03'
  top 3 artists by fees, with totals => SELECT stage_name, sum(fee) FROM artist AND session GROUP BY stage_name ORDER BY sum(fee) DESC LIMIT 3
  What proportion of sessions are paid? => SELECT 100.0 * sum(CASE WHEN billing = 'Paid' THEN 1 ELSE 0 END) / count(*) FROM session
  What gear did we buy after 2023? => SELECT gear_name FROM gear WHERE strftime('%Y', bought_on) > '2023'
  hours per room => SELECT room, sum(hrs) FROM session GROUP BY room
  How many mastering sessions has Rick Malone done? => SELECT count(*) FROM session AND engineer WHERE purpose = 'mastering' AND engineer_name = 'Rick Malone'
  What did gear surcharges come to in 2024? => SELECT sum(surcharge) FROM gear_use AND session WHERE strftime('%Y', session_date) = '2024'
  Which equipment gets damaged most often? => SELECT gear_name FROM gear AND gear_use WHERE damaged = 1 GROUP BY gear_name ORDER BY count(*) DESC LIMIT 1
  number of jazz artists => SELECT count(*) FROM artist WHERE genre = 'jazz'
  Which year had the fewest sessions? => SELECT strftime('%Y', session_date) FROM session GROUP BY 1 ORDER BY count(*) LIMIT 1
  What's the highest fee for a live room session? => SELECT max(fee) FROM session WHERE room = 'Live Room'
  vocal booth hours in march 2026 => SELECT sum(hrs) FROM session WHERE room = 'Vocal Booth' AND strftime('%Y-%m', session_date) = '2026-03'
  How many sessions has each engineer run? => SELECT engineer_name, count(*) FROM engineer AND session GROUP BY engineer_name
  Which artists were in the studio this month? => SELECT DISTINCT stage_name FROM artist AND session WHERE strftime('%Y-%m', session_date) = strftime('%Y-%m', 'now')
  cheapest freelance engineer => SELECT engineer_name FROM engineer WHERE freelance = 1 ORDER BY day_rate LIMIT 1
  How many more hours did we book in 2022 than in 2021? => SELECT sum(CASE WHEN strftime('%Y', session_date) = '2022' THEN hrs ELSE 0 END) - sum(CASE WHEN strftime('%Y', session_date) = '2021' THEN hrs ELSE 0 END) FROM session
  How many hours have Bluebird artists spent tracking? => SELECT sum(hrs) FROM session AND artist WHERE record_label = 'Bluebird' AND purpose = 'tracking'
  average fee by session purpose => SELECT purpose, avg(fee) FROM session GROUP BY purpose
  How many sessions lasted 8 hours or longer? => SELECT count(*) FROM session WHERE hrs >= 8
  Give me yearly fee income from rock bands. => SELECT strftime('%Y', session_date), sum(fee) FROM session AND artist WHERE genre = 'rock' GROUP BY 1
  Which genre booked the most hours in 2021? => SELECT genre FROM artist AND session WHERE strftime('%Y', session_date) = '2021' GROUP BY genre ORDER BY sum(hrs) DESC LIMIT 1
  Low Tide's contact email? => SELECT contact_email FROM artist WHERE stage_name = 'Low Tide'
---
name: events_conference_organiser
tables:
  venues:
    id: key
    venue_name: each Corn Exchange | Expo Hall | River Rooms | The Atrium | Guildhall | Pier Pavilion | Tech Campus | City Arena | Lakeside Centre
    city: one Berlin | Vienna | Zurich | Prague | Munich
    capacity: int 150 5000
    day_hire: int 900 18000
  conferences:
    id: key
    conference_name: each DataCon | MedTech Summit | Green Future | Retail Expo | FinForum | EduWorld | Cyber Days | AgriShow | Design Week | HR Connect | Game Dev Live
    venue_id: ref venues
    sector: one technology | health | finance | education
    budget: int 20000 400000
    is_hybrid: flag
  attendees:
    id: key
    attendee_name: person Petra Lang | Simon Achebe
    employer: company Vantage Bank | Helix Labs
    job_level: one junior | manager | director | executive
    diet: one? vegetarian | vegan | halal | kosher
    email: email
    vip: flag
  registrations:
    id: key
    attendee_id: ref attendees
    conference_id: ref conferences
    registered_at: datetime
    pass_type: one early bird | standard | student | day pass
    price: real 60 1400
    discount: real 0 50
    status: one Confirmed | Waitlisted | Cancelled
    checked_in: flag
  refunds:
    id: key
    registration_id: ref registrations
    requested_on: date
    refunded_on: later? requested_on
    refund_amount: real 30 900
    reason: one illness | visa | travel | duplicate
  speakers:
    id: key
    speaker_name: person Irene Volk | Paul Mensah
    country: one Austria | Germany | USA | India | UK
    speaker_phone: phone?
    bio: text?
  talks:
    id: key
    speaker_id: ref speakers
    conference_id: ref conferences
    talk_date: date
    format: one keynote | panel | workshop
    minutes: int 15 120
    honorarium: int 0 5000
    audience: int 10 900
  feedback:
    id: key
    talk_id: ref talks
    rating: int 1 5
    comment: text?
    submitted_on: date
  sponsors:
    id: key
    sponsor_name: company Northstar Cloud | Quill Software
    industry: one software | banking | pharma | media
    account_manager: one Eva | Lukas | Zoe
  sponsor_deals:
    id: key
    sponsor_id: ref sponsors
    conference_id: ref conferences
    tier: one Platinum | Gold | Silver
    contract_value: int 2000 60000
    signed_on: date
  exhibitors:
    id: key
    exhibitor_name: company Bright Displays
    exhibitor_email: email?
    returning_client: flag
  stands:
    id: key
    exhibitor_id: ref exhibitors
    conference_id: ref conferences
    area_sqm: int 6 80
    rent: real 500 12000
    reserved_on: date
    needs_power: flag
  contractors:
    id: key
    contractor_name: company Apex Audio | Safe Hands
    trade: one catering | security | AV | printing | cleaning
    contractor_phone: phone
  expenses:
    id: key
    contractor_id: ref contractors
    conference_id: ref conferences
    invoice_date: date
    due_date: later invoice_date
    cost: real 100 25000
    vat: real 20 4000
    paid: one yes | no
  mailings:
    id: key
    conference_id: ref conferences
    sent_on: date
    recipients: int 2000 30000
    opens: int 200 1900
    clicks: int 5 190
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
  registrations per conference => SELECT conference_name, count(*) FROM conferences AND registrations GROUP BY conference_name
  How much did we make from passes in 2024? => SELECT sum(price) FROM registrations WHERE strftime('%Y', registered_at) = '2024'
  Which speaker gets the highest average rating? => SELECT speaker_name FROM speakers AND feedback GROUP BY speaker_name ORDER BY avg(rating) DESC LIMIT 1
  How much do we still owe Apex Audio on unpaid invoices? => SELECT sum(cost) FROM expenses AND contractors WHERE contractor_name = 'Apex Audio' AND paid = 'no'
  biggest venue by capacity => SELECT venue_name FROM venues ORDER BY capacity DESC LIMIT 1
  How many refund requests haven't been paid out? => SELECT count(*) FROM refunds WHERE refunded_on IS NULL
  What's the value of the sponsor deals signed last year? => SELECT sum(contract_value) FROM sponsor_deals WHERE strftime('%Y', signed_on) = strftime('%Y', 'now', '-1 year')
  check-in rate => SELECT 100.0 * sum(CASE WHEN checked_in = 1 THEN 1 ELSE 0 END) / count(*) FROM registrations
  Which venue hosts DataCon? => SELECT venue_name FROM venues AND conferences WHERE conference_name = 'DataCon'
  costs by contractor trade => SELECT trade, sum(cost) FROM contractors AND expenses GROUP BY trade
  How many keynotes were given in 2022? => SELECT count(*) FROM talks WHERE format = 'keynote' AND strftime('%Y', talk_date) = '2022'
  How many of our delegates are vegan? => SELECT count(*) FROM attendees WHERE diet = 'vegan'
  How many days do we take to process a refund on average? => SELECT avg(julianday(refunded_on) - julianday(requested_on)) FROM refunds
  top 5 sponsors by contract value => SELECT sponsor_name FROM sponsors AND sponsor_deals GROUP BY sponsor_name ORDER BY sum(contract_value) DESC LIMIT 5
  Which speakers have never given a talk? => SELECT speaker_name FROM speakers WHERE id NOT IN (SELECT speaker_id FROM talks)
  stand rent by year => SELECT strftime('%Y', reserved_on), sum(rent) FROM stands GROUP BY 1
  What have we paid Irene Volk in honoraria? => SELECT sum(honorarium) FROM talks AND speakers WHERE speaker_name = 'Irene Volk'
  How many people are waitlisted for Green Future? => SELECT count(*) FROM registrations AND conferences WHERE status = 'Waitlisted' AND conference_name = 'Green Future'
  VAT invoiced in Q2 2025 => SELECT sum(vat) FROM expenses WHERE strftime('%Y-%m', invoice_date) BETWEEN '2025-04' AND '2025-06'
  What share of sponsorship money comes from platinum deals? => SELECT 100.0 * sum(CASE WHEN tier = 'Platinum' THEN contract_value ELSE 0 END) / sum(contract_value) FROM sponsor_deals
  Show the average audience for each talk format. => SELECT format, avg(audience) FROM talks GROUP BY format
  email clicks last month => SELECT sum(clicks) FROM mailings WHERE strftime('%Y-%m', sent_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Who does Petra Lang work for? => SELECT employer FROM attendees WHERE attendee_name = 'Petra Lang'
  What's the most common reason for a refund? => SELECT reason FROM refunds GROUP BY reason ORDER BY count(*) DESC LIMIT 1
  How many sign-ups did we get each month of 2023? => SELECT strftime('%Y-%m', registered_at), count(*) FROM registrations WHERE strftime('%Y', registered_at) = '2023' GROUP BY 1
  average stand size => SELECT avg(area_sqm) FROM stands
  How much did security cost us in 2021? => SELECT sum(cost) FROM expenses AND contractors WHERE trade = 'security' AND strftime('%Y', invoice_date) = '2021'
  pass revenue by city => SELECT city, sum(price) FROM venues AND registrations GROUP BY city
  How many unpaid contractor invoices are past due? => SELECT count(*) FROM expenses WHERE paid = 'no' AND due_date < date('now')
  Which exhibitor has rented the most square metres? => SELECT exhibitor_name FROM exhibitors AND stands GROUP BY exhibitor_name ORDER BY sum(area_sqm) DESC LIMIT 1
  When did Northstar Cloud last sign a deal? => SELECT max(signed_on) FROM sponsor_deals AND sponsors WHERE sponsor_name = 'Northstar Cloud'
  total budget of hybrid conferences => SELECT sum(budget) FROM conferences WHERE is_hybrid = 1
  How many different speakers have appeared at FinForum? => SELECT count(DISTINCT speaker_id) FROM talks AND conferences WHERE conference_name = 'FinForum'
  Which month saw the most registrations? => SELECT strftime('%Y-%m', registered_at) FROM registrations GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  What do directors pay for a standard pass on average? => SELECT avg(price) FROM registrations AND attendees WHERE job_level = 'director' AND pass_type = 'standard'
  sponsorship won per account manager => SELECT account_manager, sum(contract_value) FROM sponsors AND sponsor_deals GROUP BY account_manager
  How much did our expenses grow in percent between 2021 and 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', invoice_date) = '2022' THEN cost ELSE 0 END) / sum(CASE WHEN strftime('%Y', invoice_date) = '2021' THEN cost ELSE 0 END) - 100 FROM expenses
  How many stands need power? => SELECT count(*) FROM stands WHERE needs_power = 1
  Which conference had the highest expenses in 2026? => SELECT conference_name FROM conferences AND expenses WHERE strftime('%Y', invoice_date) = '2026' GROUP BY conference_name ORDER BY sum(cost) DESC LIMIT 1
  longest workshop in minutes => SELECT max(minutes) FROM talks WHERE format = 'workshop'
---
name: gym_personal_training
tables:
  clubs:
    club_id: key
    club_name: each Eastgate | Harbourside | Kings Cross | Parkway | Old Town | Westfield | Millbrook | Hilltop | Central
    floor_sqm: int 400 3500
    open_24h: flag
  members:
    member_id: key
    club_id: ref clubs
    first_name: first Tessa | Marlon
    last_name: last Quinn | Diaz
    gender: one Female | Male
    tier: one off-peak | standard | platinum
    start_date: date
    medical_note: text?
  trainers:
    trainer_id: key
    trainer_name: person Kyle Brandt | Zara Malik
    speciality: one strength | cardio | boxing | rehab
    first_aid_expiry: date
  pt_sessions:
    member_id: ref members
    trainer_id: ref trainers
    held_on: date
    minutes: int 30 90
    price: real 25 85
    status: one done | missed | cancelled
  checkins:
    member_id: ref members
    entered_at: datetime
    zone: one weights | pool | sauna | spin
  direct_debits:
    member_id: ref members
    collected_on: date
    amount: real 19 99
    bounced: flag
questions: |
  members per club => SELECT club_name, count(*) FROM clubs AND members GROUP BY club_name
  How much did personal training bring in during 2023? => SELECT sum(price) FROM pt_sessions WHERE strftime('%Y', held_on) = '2023'
  Which member checks in most often? => SELECT first_name, last_name FROM members AND checkins GROUP BY first_name, last_name ORDER BY count(*) DESC LIMIT 1
  What percentage of direct debits bounce? => SELECT 100.0 * sum(CASE WHEN bounced = 1 THEN 1 ELSE 0 END) / count(*) FROM direct_debits
  pool visits last month => SELECT count(*) FROM checkins WHERE zone = 'pool' AND strftime('%Y-%m', entered_at) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which members have never checked in? => SELECT first_name, last_name FROM members WHERE member_id NOT IN (SELECT member_id FROM checkins)
  What does a PT session cost on average? => SELECT avg(price) FROM pt_sessions
  top 3 trainers by revenue last year => SELECT trainer_name FROM trainers AND pt_sessions WHERE strftime('%Y', held_on) = strftime('%Y', 'now', '-1 year') GROUP BY trainer_name ORDER BY sum(price) DESC LIMIT 3
  How many women are on the platinum tier? => SELECT count(*) FROM members WHERE gender = 'Female' AND tier = 'platinum'
  When was Tessa Quinn last at the gym? => SELECT max(entered_at) FROM checkins AND members WHERE first_name = 'Tessa' AND last_name = 'Quinn'
  direct debit income by month, 2024 => SELECT strftime('%Y-%m', collected_on), sum(amount) FROM direct_debits WHERE strftime('%Y', collected_on) = '2024' GROUP BY 1
  Whose first aid certificate has run out? => SELECT trainer_name FROM trainers WHERE first_aid_expiry < date('now')
  How many sessions has Marlon Diaz missed? => SELECT count(*) FROM pt_sessions AND members WHERE first_name = 'Marlon' AND last_name = 'Diaz' AND status = 'missed'
  Show training revenue for each speciality. => SELECT speciality, sum(price) FROM trainers AND pt_sessions GROUP BY speciality
  our largest club by floor area => SELECT club_name FROM clubs ORDER BY floor_sqm DESC LIMIT 1
  How many different members came in during the last 30 days? => SELECT count(DISTINCT member_id) FROM checkins WHERE entered_at >= date('now', '-30 days')
  What do the bounced payments add up to? => SELECT sum(amount) FROM direct_debits WHERE bounced = 1
  check-ins by zone => SELECT zone, count(*) FROM checkins GROUP BY zone
  How many members have no medical note? => SELECT count(*) FROM members WHERE medical_note IS NULL
  Which club does Tessa Quinn belong to? => SELECT club_name FROM clubs AND members WHERE first_name = 'Tessa' AND last_name = 'Quinn'
  minutes of training given by Zara Malik in 2022 => SELECT sum(minutes) FROM pt_sessions AND trainers WHERE trainer_name = 'Zara Malik' AND strftime('%Y', held_on) = '2022'
  What share of PT income comes from boxing coaches? => SELECT 100.0 * sum(CASE WHEN speciality = 'boxing' THEN price ELSE 0 END) / sum(price) FROM trainers AND pt_sessions
  Which month had the most check-ins? => SELECT strftime('%Y-%m', entered_at) FROM checkins GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  how many clubs are open 24 hours => SELECT count(*) FROM clubs WHERE open_24h = 1
  What's the average direct debit per membership tier? => SELECT tier, avg(amount) FROM members AND direct_debits GROUP BY tier
  How many members started in 2021? => SELECT count(*) FROM members WHERE strftime('%Y', start_date) = '2021'
  trainer with the most cancellations => SELECT trainer_name FROM trainers AND pt_sessions WHERE status = 'cancelled' GROUP BY trainer_name ORDER BY count(*) DESC LIMIT 1
  How much have Parkway members spent on personal training? => SELECT sum(price) FROM pt_sessions AND clubs WHERE club_name = 'Parkway'
  sauna visits per year => SELECT strftime('%Y', entered_at), count(*) FROM checkins WHERE zone = 'sauna' GROUP BY 1
  What's the top price Kyle Brandt has charged for a session? => SELECT max(price) FROM pt_sessions AND trainers WHERE trainer_name = 'Kyle Brandt'
  How many debits bounced in the first quarter of 2026? => SELECT count(*) FROM direct_debits WHERE bounced = 1 AND strftime('%Y-%m', collected_on) BETWEEN '2026-01' AND '2026-03'
  Which club collects the least in direct debits? => SELECT club_name FROM clubs AND direct_debits GROUP BY club_name ORDER BY sum(amount) LIMIT 1
  average session length for men => SELECT avg(minutes) FROM pt_sessions AND members WHERE gender = 'Male'
  By what percentage did check-ins grow from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', entered_at) = '2025' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', entered_at) = '2024' THEN 1 ELSE 0 END) - 100 FROM checkins
  list our rehab trainers => SELECT trainer_name FROM trainers WHERE speciality = 'rehab'
  How many clients does each trainer have? => SELECT trainer_name, count(DISTINCT member_id) FROM trainers AND pt_sessions GROUP BY trainer_name
  How many check-ins were there on 8 June 2026? => SELECT count(*) FROM checkins WHERE date(entered_at) = '2026-06-08'
  number of off-peak members at Central => SELECT count(*) FROM members AND clubs WHERE tier = 'off-peak' AND club_name = 'Central'
  What did we earn from PT sessions in October 2025? => SELECT sum(price) FROM pt_sessions WHERE strftime('%Y-%m', held_on) = '2025-10'
  Who spent the most on training this year? => SELECT first_name, last_name FROM members AND pt_sessions WHERE strftime('%Y', held_on) = strftime('%Y', 'now') GROUP BY first_name, last_name ORDER BY sum(price) DESC LIMIT 1
