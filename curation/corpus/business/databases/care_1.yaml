# Model-written. designs.py describes the format.
name: dentist_daybook
tables:
  daybook:
    Visit Date: date
    Patient Name: person Nora Quill | Sam Okafor | Lena Voss
    Dentist: one Dr Patel | Dr Moss | Dr Yang | Dr Ferreira
    Treatment: one Check-up | Filling | Crown | Extraction | Root Canal | Whitening | X-ray
    Chair Minutes: int 10 120
    Fee (USD): real 40 1400
    Lab Cost: real 0 200
    Insurer: one? Delta | Cigna | Aetna
    Paid: one Yes | No
questions: |
  revenue by dentist => SELECT Dentist, sum(`Fee (USD)`) FROM daybook GROUP BY Dentist
  How much did we take in 2023? => SELECT sum(`Fee (USD)`) FROM daybook WHERE strftime('%Y', `Visit Date`) = '2023'
  How many fillings did we do last year? => SELECT count(*) FROM daybook WHERE Treatment = 'Filling' AND strftime('%Y', `Visit Date`) = strftime('%Y', 'now', '-1 year')
  what do we charge for a crown on average => SELECT avg(`Fee (USD)`) FROM daybook WHERE Treatment = 'Crown'
  top 5 patients by spend => SELECT `Patient Name` FROM daybook GROUP BY `Patient Name` ORDER BY sum(`Fee (USD)`) DESC LIMIT 5
  How much are we still owed? => SELECT sum(`Fee (USD)`) FROM daybook WHERE Paid = 'No'
  visits with no insurer, how many => SELECT count(*) FROM daybook WHERE Insurer IS NULL
  When was Nora Quill last in? => SELECT max(`Visit Date`) FROM daybook WHERE `Patient Name` = 'Nora Quill'
  monthly takings 2025 => SELECT strftime('%Y-%m', `Visit Date`), sum(`Fee (USD)`) FROM daybook WHERE strftime('%Y', `Visit Date`) = '2025' GROUP BY 1
  Which treatment is the most common? => SELECT Treatment FROM daybook GROUP BY Treatment ORDER BY count(*) DESC LIMIT 1
  How many different patients have we seen? => SELECT count(DISTINCT `Patient Name`) FROM daybook
  What percentage of visits are unpaid? => SELECT 100.0 * sum(CASE WHEN Paid = 'No' THEN 1 ELSE 0 END) / count(*) FROM daybook
  lab costs in March 2024 => SELECT sum(`Lab Cost`) FROM daybook WHERE strftime('%Y-%m', `Visit Date`) = '2024-03'
  Show the average time in the chair for each treatment. => SELECT Treatment, avg(`Chair Minutes`) FROM daybook GROUP BY Treatment
  Who was the busiest dentist in 2022? => SELECT Dentist FROM daybook WHERE strftime('%Y', `Visit Date`) = '2022' GROUP BY Dentist ORDER BY count(*) DESC LIMIT 1
  highest fee ever => SELECT max(`Fee (USD)`) FROM daybook
  How many extractions has dr moss done? => SELECT count(*) FROM daybook WHERE Treatment = 'Extraction' AND Dentist = 'Dr Moss'
  Which patients have not paid for a root canal? => SELECT DISTINCT `Patient Name` FROM daybook WHERE Paid = 'No' AND Treatment = 'Root Canal'
  whitening income Q3 2021 => SELECT sum(`Fee (USD)`) FROM daybook WHERE Treatment = 'Whitening' AND strftime('%Y-%m', `Visit Date`) BETWEEN '2021-07' AND '2021-09'
  By what percent did revenue grow from 2024 to 2025? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', `Visit Date`) = '2025' THEN `Fee (USD)` ELSE 0 END) / sum(CASE WHEN strftime('%Y', `Visit Date`) = '2024' THEN `Fee (USD)` ELSE 0 END) - 100 FROM daybook
  number of visits per insurer => SELECT Insurer, count(*) FROM daybook GROUP BY Insurer
  What is our total revenue? => SELECT sum(`Fee (USD)`) FROM daybook
  How many appointments were there in the last 30 days? => SELECT count(*) FROM daybook WHERE `Visit Date` >= date('now', '-30 days')
  Which patient had the single most expensive visit? => SELECT `Patient Name` FROM daybook ORDER BY `Fee (USD)` DESC LIMIT 1
  What share of our income comes from crowns? => SELECT 100.0 * sum(CASE WHEN Treatment = 'Crown' THEN `Fee (USD)` ELSE 0 END) / sum(`Fee (USD)`) FROM daybook
  visits per year => SELECT strftime('%Y', `Visit Date`), count(*) FROM daybook GROUP BY 1
  Who came in on 12 June 2026? => SELECT DISTINCT `Patient Name` FROM daybook WHERE date(`Visit Date`) = '2026-06-12'
  how much has Sam Okafor spent with us => SELECT sum(`Fee (USD)`) FROM daybook WHERE `Patient Name` = 'Sam Okafor'
  unpaid amount by dentist please => SELECT Dentist, sum(`Fee (USD)`) FROM daybook WHERE Paid = 'No' GROUP BY Dentist
  How many visits took longer than 90 minutes? => SELECT count(*) FROM daybook WHERE `Chair Minutes` > 90
  Which dentist brings in the least? => SELECT Dentist FROM daybook GROUP BY Dentist ORDER BY sum(`Fee (USD)`) LIMIT 1
  What has Dr Yang billed so far this year? => SELECT sum(`Fee (USD)`) FROM daybook WHERE Dentist = 'Dr Yang' AND strftime('%Y', `Visit Date`) = strftime('%Y', 'now')
  patients with more than 10 visits => SELECT `Patient Name` FROM daybook GROUP BY `Patient Name` HAVING count(*) > 10
  What was our best month for revenue? => SELECT strftime('%Y-%m', `Visit Date`) FROM daybook GROUP BY 1 ORDER BY sum(`Fee (USD)`) DESC LIMIT 1
  Total fees for the visits where the insurer is blank => SELECT sum(`Fee (USD)`) FROM daybook WHERE Insurer IS NULL
  x-rays since 2024 - how many? => SELECT count(*) FROM daybook WHERE Treatment = 'X-ray' AND strftime('%Y', `Visit Date`) >= '2024'
  Break down lab spend by treatment. => SELECT Treatment, sum(`Lab Cost`) FROM daybook GROUP BY Treatment
  How many Cigna patients do we have? => SELECT count(DISTINCT `Patient Name`) FROM daybook WHERE Insurer = 'Cigna'
  Which three treatments earn the most, and how much? => SELECT Treatment, sum(`Fee (USD)`) FROM daybook GROUP BY Treatment ORDER BY sum(`Fee (USD)`) DESC LIMIT 3
  average fee per visit in 2026 => SELECT avg(`Fee (USD)`) FROM daybook WHERE strftime('%Y', `Visit Date`) = '2026'
---
name: salon_till
tables:
  till:
    Receipt No: code R-
    Date: date
    Client: person Mia Thorn | Jade Wu
    Stylist: one Chloe | Marco | Tasha | Ben | Yara
    Service: one Cut | Colour | Blow Dry | Highlights | Perm | Manicure | Pedicure | Facial | Waxing | Massage
    Price: real 15 180
    Tip: real? 1 30
    Discount %: int 0 25
    Payment Method: one Card | Cash | Voucher
    Walk In: one Y | N
questions: |
  What are our total takings? => SELECT sum(Price) FROM till
  top 3 stylists by tips 2024 => SELECT Stylist FROM till WHERE strftime('%Y', Date) = '2024' GROUP BY Stylist ORDER BY sum(Tip) DESC LIMIT 3
  How much was paid in cash? => SELECT sum(Price) FROM till WHERE `Payment Method` = 'Cash'
  sales by service => SELECT Service, sum(Price) FROM till GROUP BY Service
  How many walk-ins did we get last month? => SELECT count(*) FROM till WHERE `Walk In` = 'Y' AND strftime('%Y-%m', Date) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  What's the average tip Marco gets? => SELECT avg(Tip) FROM till WHERE Stylist = 'Marco'
  most popular service => SELECT Service FROM till GROUP BY Service ORDER BY count(*) DESC LIMIT 1
  How many receipts have no tip recorded? => SELECT count(*) FROM till WHERE Tip IS NULL
  turnover by year => SELECT strftime('%Y', Date), sum(Price) FROM till GROUP BY 1
  What did we make in December 2022? => SELECT sum(Price) FROM till WHERE strftime('%Y-%m', Date) = '2022-12'
  how many manicures => SELECT count(*) FROM till WHERE Service = 'Manicure'
  What percent of sales are walk-ins, by count? => SELECT 100.0 * sum(CASE WHEN `Walk In` = 'Y' THEN 1 ELSE 0 END) / count(*) FROM till
  Which services has Mia Thorn had? => SELECT DISTINCT Service FROM till WHERE Client = 'Mia Thorn'
  average discount per stylist => SELECT Stylist, avg(`Discount %`) FROM till GROUP BY Stylist
  How much did Tasha bring in during the first half of 2025? => SELECT sum(Price) FROM till WHERE Stylist = 'Tasha' AND strftime('%Y-%m', Date) BETWEEN '2025-01' AND '2025-06'
  Who is our biggest spending customer? => SELECT Client FROM till GROUP BY Client ORDER BY sum(Price) DESC LIMIT 1
  unique clients in 2021 => SELECT count(DISTINCT Client) FROM till WHERE strftime('%Y', Date) = '2021'
  How much do we take on weekends? => SELECT sum(Price) FROM till WHERE strftime('%w', Date) IN ('0', '6')
  cheapest facial we ever sold, what price => SELECT min(Price) FROM till WHERE Service = 'Facial'
  How many transactions were there for each payment method? => SELECT `Payment Method`, count(*) FROM till GROUP BY `Payment Method`
  Which receipt has the largest tip? => SELECT `Receipt No` FROM till ORDER BY Tip DESC LIMIT 1
  tips month by month this year => SELECT strftime('%Y-%m', Date), sum(Tip) FROM till WHERE strftime('%Y', Date) = strftime('%Y', 'now') GROUP BY 1
  How many sales had a discount of 20% or more? => SELECT count(*) FROM till WHERE `Discount %` >= 20
  card share of revenue => SELECT 100.0 * sum(CASE WHEN `Payment Method` = 'Card' THEN Price ELSE 0 END) / sum(Price) FROM till
  When did Jade Wu first visit us? => SELECT min(Date) FROM till WHERE Client = 'Jade Wu'
  How much more did we make in 2023 than in 2022? => SELECT sum(CASE WHEN strftime('%Y', Date) = '2023' THEN Price ELSE 0 END) - sum(CASE WHEN strftime('%Y', Date) = '2022' THEN Price ELSE 0 END) FROM till
  List the receipts over 175. => SELECT `Receipt No` FROM till WHERE Price > 175
  How many different clients has each hairdresser served? => SELECT Stylist, count(DISTINCT Client) FROM till GROUP BY Stylist
  Which service has the highest average price? => SELECT Service FROM till GROUP BY Service ORDER BY avg(Price) DESC LIMIT 1
  takings between 1 May 2026 and 15 May 2026 => SELECT sum(Price) FROM till WHERE date(Date) BETWEEN '2026-05-01' AND '2026-05-15'
  how many rows are in this sheet? => SELECT count(*) FROM till
  Which of Ben's receipts are missing a tip? => SELECT `Receipt No` FROM till WHERE Stylist = 'Ben' AND Tip IS NULL
  What did Chloe earn from highlights? => SELECT sum(Price) FROM till WHERE Stylist = 'Chloe' AND Service = 'Highlights'
  busiest month of 2023 => SELECT strftime('%Y-%m', Date) FROM till WHERE strftime('%Y', Date) = '2023' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How many massages were paid for with a voucher? => SELECT count(*) FROM till WHERE Service = 'Massage' AND `Payment Method` = 'Voucher'
  Could you give me last year's revenue for each stylist? => SELECT Stylist, sum(Price) FROM till WHERE strftime('%Y', Date) = strftime('%Y', 'now', '-1 year') GROUP BY Stylist
  the 2 least booked services => SELECT Service FROM till GROUP BY Service ORDER BY count(*) LIMIT 2
  How many perms did we do before 2023? => SELECT count(*) FROM till WHERE Service = 'Perm' AND strftime('%Y', Date) < '2023'
  tips per stylist => SELECT Stylist, sum(Tip) FROM till GROUP BY Stylist
  How many services do we offer? => SELECT count(DISTINCT Service) FROM till
---
name: tutoring_timesheet
tables:
  timesheet:
    lesson_date: date
    tutor: one Alice | Raj | Monique | Pavel | Sven | Hana
    student: person Leo Marsh | Ivy Chen
    subject: one maths | english | physics | chemistry | french | piano
    mode: one online | in_person
    hours: int 1 3
    hourly_rate: real 25 70
    status: one attended | no_show | cancelled
    rating: int? 1 5
questions: |
  hours taught per tutor => SELECT tutor, sum(hours) FROM timesheet GROUP BY tutor
  What is our total income? => SELECT sum(hours * hourly_rate) FROM timesheet
  How many lessons were cancelled in 2025? => SELECT count(*) FROM timesheet WHERE status = 'cancelled' AND strftime('%Y', lesson_date) = '2025'
  no-show rate => SELECT 100.0 * sum(CASE WHEN status = 'no_show' THEN 1 ELSE 0 END) / count(*) FROM timesheet
  Which teacher has the best average rating? => SELECT tutor FROM timesheet GROUP BY tutor ORDER BY avg(rating) DESC LIMIT 1
  How many hours of maths has Leo Marsh had? => SELECT sum(hours) FROM timesheet WHERE subject = 'maths' AND student = 'Leo Marsh'
  revenue by subject 2022 => SELECT subject, sum(hours * hourly_rate) FROM timesheet WHERE strftime('%Y', lesson_date) = '2022' GROUP BY subject
  How many pupils take piano? => SELECT count(DISTINCT student) FROM timesheet WHERE subject = 'piano'
  How many sessions were never rated? => SELECT count(*) FROM timesheet WHERE rating IS NULL
  lessons per month => SELECT strftime('%Y-%m', lesson_date), count(*) FROM timesheet GROUP BY 1
  What is the average hourly rate for online lessons? => SELECT avg(hourly_rate) FROM timesheet WHERE mode = 'online'
  Who teaches French? => SELECT DISTINCT tutor FROM timesheet WHERE subject = 'french'
  How much did Raj earn this month? => SELECT sum(hours * hourly_rate) FROM timesheet WHERE tutor = 'Raj' AND strftime('%Y-%m', lesson_date) = strftime('%Y-%m', 'now')
  top ten students by hours => SELECT student FROM timesheet GROUP BY student ORDER BY sum(hours) DESC LIMIT 10
  online vs in person lesson count => SELECT mode, count(*) FROM timesheet GROUP BY mode
  In which year did we teach the most hours? => SELECT strftime('%Y', lesson_date) FROM timesheet GROUP BY 1 ORDER BY sum(hours) DESC LIMIT 1
  How many face to face chemistry lessons have there been? => SELECT count(*) FROM timesheet WHERE mode = 'in_person' AND subject = 'chemistry'
  total hours September 2024 => SELECT sum(hours) FROM timesheet WHERE strftime('%Y-%m', lesson_date) = '2024-09'
  Which subject gets the most cancellations? => SELECT subject FROM timesheet WHERE status = 'cancelled' GROUP BY subject ORDER BY count(*) DESC LIMIT 1
  What proportion of our hours are taught online? => SELECT 100.0 * sum(CASE WHEN mode = 'online' THEN hours ELSE 0 END) / sum(hours) FROM timesheet
  date of Ivy Chen's latest lesson => SELECT max(lesson_date) FROM timesheet WHERE student = 'Ivy Chen'
  What's Monique's highest rate? => SELECT max(hourly_rate) FROM timesheet WHERE tutor = 'Monique'
  Which students failed to show up more than twice? => SELECT student FROM timesheet WHERE status = 'no_show' GROUP BY student HAVING count(*) > 2
  How many students did we teach in the past 6 months? => SELECT count(DISTINCT student) FROM timesheet WHERE lesson_date >= date('now', '-6 months')
  avg rating by subject => SELECT subject, avg(rating) FROM timesheet GROUP BY subject
  What did we bill in the last quarter of 2023? => SELECT sum(hours * hourly_rate) FROM timesheet WHERE strftime('%Y-%m', lesson_date) BETWEEN '2023-10' AND '2023-12'
  number of 5 star lessons => SELECT count(*) FROM timesheet WHERE rating = 5
  Which tutor brought in the most money last year? => SELECT tutor FROM timesheet WHERE strftime('%Y', lesson_date) = strftime('%Y', 'now', '-1 year') GROUP BY tutor ORDER BY sum(hours * hourly_rate) DESC LIMIT 1
  unrated lessons per tutor => SELECT tutor, count(*) FROM timesheet WHERE rating IS NULL GROUP BY tutor
  How long is a lesson on average? => SELECT avg(hours) FROM timesheet
  What was the percentage growth in lessons from 2021 to 2022? => SELECT 100.0 * sum(CASE WHEN strftime('%Y', lesson_date) = '2022' THEN 1 ELSE 0 END) / sum(CASE WHEN strftime('%Y', lesson_date) = '2021' THEN 1 ELSE 0 END) - 100 FROM timesheet
  how many tutors do we have => SELECT count(DISTINCT tutor) FROM timesheet
  Show our income for each year. => SELECT strftime('%Y', lesson_date), sum(hours * hourly_rate) FROM timesheet GROUP BY 1
  physics hours after 2024 => SELECT sum(hours) FROM timesheet WHERE subject = 'physics' AND strftime('%Y', lesson_date) > '2024'
  Who has taught the fewest lessons? => SELECT tutor FROM timesheet GROUP BY tutor ORDER BY count(*) LIMIT 1
  What is the value of all the cancelled lessons? => SELECT sum(hours * hourly_rate) FROM timesheet WHERE status = 'cancelled'
  Pavel's lessons by status => SELECT status, count(*) FROM timesheet WHERE tutor = 'Pavel' GROUP BY status
  How many lessons did we have on March 3, 2026? => SELECT count(*) FROM timesheet WHERE date(lesson_date) = '2026-03-03'
  Which student was charged the highest hourly rate? => SELECT student FROM timesheet ORDER BY hourly_rate DESC LIMIT 1
  What was the avarage rating in 2021? => SELECT avg(rating) FROM timesheet WHERE strftime('%Y', lesson_date) = '2021'
---
name: vet_practice
tables:
  owners:
    owner_id: key
    owner_name: person Ruth Calder | Omar Said
    phone: phone?
    town: one Ashby | Belton | Corby | Denton
    registered_on: date
  pets:
    pet_id: key
    owner_id: ref owners
    pet_name: first Biscuit | Luna | Rex
    species: one dog | cat | rabbit | horse | bird
    weight_kg: real 1 60
    neutered: flag
    microchip_no: code? MC-
  vets:
    vet_id: key
    vet_name: person Anna Reid | Colin Webb
    salary: int 40000 90000
  consultations:
    id: key
    pet_id: ref pets
    vet_id: ref vets
    seen_at: datetime
    reason: one vaccination | surgery | dental | injury | checkup
    charge: real 30 900
    is_emergency: flag
questions: |
  How many cats are on our books? => SELECT count(*) FROM pets WHERE species = 'cat'
  revenue by species => SELECT species, sum(charge) FROM pets AND consultations GROUP BY species
  Which vet saw the most emergencies? => SELECT vet_name FROM vets AND consultations WHERE is_emergency = 1 GROUP BY vet_name ORDER BY count(*) DESC LIMIT 1
  What did we earn from surgeries in 2024? => SELECT sum(charge) FROM consultations WHERE reason = 'surgery' AND strftime('%Y', seen_at) = '2024'
  Ruth Calder's phone number => SELECT phone FROM owners WHERE owner_name = 'Ruth Calder'
  Which animals have never had a consultation? => SELECT pet_name FROM pets WHERE pet_id NOT IN (SELECT pet_id FROM consultations)
  top 5 owners by total spend => SELECT owner_name FROM owners AND consultations GROUP BY owner_name ORDER BY sum(charge) DESC LIMIT 5
  What does the average dog weigh? => SELECT avg(weight_kg) FROM pets WHERE species = 'dog'
  vaccinations per month in 2023 => SELECT strftime('%Y-%m', seen_at), count(*) FROM consultations WHERE reason = 'vaccination' AND strftime('%Y', seen_at) = '2023' GROUP BY 1
  What percentage of the pets are neutered? => SELECT 100.0 * sum(CASE WHEN neutered = 1 THEN 1 ELSE 0 END) / count(*) FROM pets
  When did we last see Biscuit? => SELECT max(seen_at) FROM consultations AND pets WHERE pet_name = 'Biscuit'
  How many new owners registered last year? => SELECT count(*) FROM owners WHERE strftime('%Y', registered_on) = strftime('%Y', 'now', '-1 year')
  pets without a microchip => SELECT pet_name FROM pets WHERE microchip_no IS NULL
  How much did Anna Reid bill in 2022? => SELECT sum(charge) FROM consultations AND vets WHERE vet_name = 'Anna Reid' AND strftime('%Y', seen_at) = '2022'
  number of pets per town => SELECT town, count(*) FROM owners AND pets GROUP BY town
  Which pet is the heaviest? => SELECT pet_name FROM pets ORDER BY weight_kg DESC LIMIT 1
  How many visits were for horses? => SELECT count(*) FROM consultations AND pets WHERE species = 'horse'
  total wage bill => SELECT sum(salary) FROM vets
  Who owns Luna? => SELECT owner_name FROM owners AND pets WHERE pet_name = 'Luna'
  What's the average charge for each type of visit? => SELECT reason, avg(charge) FROM consultations GROUP BY reason
  emergencies in the last 2 weeks => SELECT count(*) FROM consultations WHERE is_emergency = 1 AND seen_at >= date('now', '-14 days')
  How much have clients from Corby spent? => SELECT sum(charge) FROM consultations AND owners WHERE town = 'Corby'
  Which town brought in the most revenue in 2025? => SELECT town FROM owners AND consultations WHERE strftime('%Y', seen_at) = '2025' GROUP BY town ORDER BY sum(charge) DESC LIMIT 1
  What share of revenue is from dogs? => SELECT 100.0 * sum(CASE WHEN species = 'dog' THEN charge ELSE 0 END) / sum(charge) FROM pets AND consultations
  yearly income => SELECT strftime('%Y', seen_at), sum(charge) FROM consultations GROUP BY 1
  How many different animals has Colin Webb treated? => SELECT count(DISTINCT pet_id) FROM consultations AND vets WHERE vet_name = 'Colin Webb'
  What were the takings on 5 June 2026? => SELECT sum(charge) FROM consultations WHERE date(seen_at) = '2026-06-05'
  consultations per vet => SELECT vet_name, count(*) FROM vets AND consultations GROUP BY vet_name
  Which owners have more than 2 pets? => SELECT owner_name FROM owners AND pets GROUP BY owner_name HAVING count(*) > 2
  How many rabbit visits did we have in Q2 2021? => SELECT count(*) FROM consultations AND pets WHERE species = 'rabbit' AND strftime('%Y-%m', seen_at) BETWEEN '2021-04' AND '2021-06'
  best paid vet => SELECT vet_name FROM vets ORDER BY salary DESC LIMIT 1
  What is the most we have charged for dental work on a cat? => SELECT max(charge) FROM consultations AND pets WHERE reason = 'dental' AND species = 'cat'
  What hour of the day is busiest? => SELECT strftime('%H', seen_at) FROM consultations GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  How much has Omar Said spent since January 2025? => SELECT sum(charge) FROM consultations AND owners WHERE owner_name = 'Omar Said' AND strftime('%Y-%m', seen_at) >= '2025-01'
  dogs over 30 kg count => SELECT count(*) FROM pets WHERE species = 'dog' AND weight_kg > 30
  Give me year to date revenue per vet. => SELECT vet_name, sum(charge) FROM vets AND consultations WHERE strftime('%Y', seen_at) = strftime('%Y', 'now') GROUP BY vet_name
  What's the average bill? => SELECT avg(charge) FROM consultations
  Which month had the most injuries? => SELECT strftime('%Y-%m', seen_at) FROM consultations WHERE reason = 'injury' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1
  average weight by kind of animal => SELECT species, avg(weight_kg) FROM pets GROUP BY species
  How much did we make in Febuary 2026? => SELECT sum(charge) FROM consultations WHERE strftime('%Y-%m', seen_at) = '2026-02'
---
name: library_lending
tables:
  Member:
    MemberId: key
    FirstName: first Edith | Kofi
    LastName: last Lowell | Mensah
    Email: email?
    MemberType: one Adult | Student | Senior | Child
    JoinDate: date
  Book:
    BookId: key
    Title: each Dune | Emma | Matilda | Beloved | Sapiens | Dracula | Rebecca | Cosmos | Ulysses | The Hobbit | Jane Eyre | Persuasion
    Author: person Iris Penn | Walter Roe
    Genre: one Fiction | History | Science | Crime
    Copies: int 1 12
    ReplacementCost: real 8 45
  Branch:
    BranchId: key
    BranchName: each Central | Eastside | Hillview | Riverside | Old Town | Northgate | Parkway | Westfield | Docklands
  Loan:
    LoanId: key
    MemberId: ref Member
    BookId: ref Book
    BranchId: ref Branch
    BorrowedOn: date
    DueOn: later BorrowedOn
    ReturnedOn: later? BorrowedOn
    Renewals: int 0 3
    Fine: real 0 12
questions: |
  most borrowed book => SELECT Title FROM Book AND Loan GROUP BY Title ORDER BY count(*) DESC LIMIT 1
  How many books haven't been returned yet? => SELECT count(*) FROM Loan WHERE ReturnedOn IS NULL
  loans by branch => SELECT BranchName, count(*) FROM Branch AND Loan GROUP BY BranchName
  How much did we charge in fines in 2021? => SELECT sum(Fine) FROM Loan WHERE strftime('%Y', BorrowedOn) = '2021'
  Which members have never borrowed anything? => SELECT FirstName, LastName FROM Member WHERE MemberId NOT IN (SELECT MemberId FROM Loan)
  On average, how many days do people keep a book? => SELECT avg(julianday(ReturnedOn) - julianday(BorrowedOn)) FROM Loan
  Who wrote Rebecca? => SELECT Author FROM Book WHERE Title = 'Rebecca'
  how many student members => SELECT count(*) FROM Member WHERE MemberType = 'Student'
  top 3 readers by number of loans in 2025 => SELECT FirstName, LastName FROM Member AND Loan WHERE strftime('%Y', BorrowedOn) = '2025' GROUP BY FirstName, LastName ORDER BY count(*) DESC LIMIT 3
  How many copies do we hold altogether? => SELECT sum(Copies) FROM Book
  What percent of loans came back late? => SELECT 100.0 * sum(CASE WHEN ReturnedOn > DueOn THEN 1 ELSE 0 END) / count(*) FROM Loan
  new members per year => SELECT strftime('%Y', JoinDate), count(*) FROM Member GROUP BY 1
  How many times was Matilda checked out last year? => SELECT count(*) FROM Loan AND Book WHERE Title = 'Matilda' AND strftime('%Y', BorrowedOn) = strftime('%Y', 'now', '-1 year')
  Show the total fines for each membership type. => SELECT MemberType, sum(Fine) FROM Member AND Loan GROUP BY MemberType
  email for Edith Lowell => SELECT Email FROM Member WHERE FirstName = 'Edith' AND LastName = 'Lowell'
  Which genre do seniors borrow most? => SELECT Genre FROM Book AND Member AND Loan WHERE MemberType = 'Senior' GROUP BY Genre ORDER BY count(*) DESC LIMIT 1
  How many books were returned in July 2023? => SELECT count(*) FROM Loan WHERE strftime('%Y-%m', ReturnedOn) = '2023-07'
  biggest fine => SELECT max(Fine) FROM Loan
  How many loans are overdue and still not returned? => SELECT count(*) FROM Loan WHERE ReturnedOn IS NULL AND DueOn < date('now')
  What do the fines at Riverside add up to? => SELECT sum(Fine) FROM Loan AND Branch WHERE BranchName = 'Riverside'
  titles with fewer than 4 copies => SELECT Title FROM Book WHERE Copies < 4
  Which branch was quietest in 2022? => SELECT BranchName FROM Branch AND Loan WHERE strftime('%Y', BorrowedOn) = '2022' GROUP BY BranchName ORDER BY count(*) LIMIT 1
  checkouts by month, 2024 => SELECT strftime('%Y-%m', BorrowedOn), count(*) FROM Loan WHERE strftime('%Y', BorrowedOn) = '2024' GROUP BY 1
  How many different people have borrowed Dracula? => SELECT count(DISTINCT MemberId) FROM Loan AND Book WHERE Title = 'Dracula'
  What would it cost to replace all the copies we have? => SELECT sum(Copies * ReplacementCost) FROM Book
  average renewals per genre => SELECT Genre, avg(Renewals) FROM Book AND Loan GROUP BY Genre
  What share of the loans go to children? => SELECT 100.0 * sum(CASE WHEN MemberType = 'Child' THEN 1 ELSE 0 END) / count(*) FROM Member AND Loan
  When was The Hobbit last taken out? => SELECT max(BorrowedOn) FROM Loan AND Book WHERE Title = 'The Hobbit'
  How many loans are due this month? => SELECT count(*) FROM Loan WHERE strftime('%Y-%m', DueOn) = strftime('%Y-%m', 'now')
  Which book is the dearest to replace? => SELECT Title FROM Book ORDER BY ReplacementCost DESC LIMIT 1
  Kofi Mensah total fines => SELECT sum(Fine) FROM Loan AND Member WHERE FirstName = 'Kofi' AND LastName = 'Mensah'
  How many more loans did we have in 2024 than in 2023? => SELECT sum(CASE WHEN strftime('%Y', BorrowedOn) = '2024' THEN 1 ELSE 0 END) - sum(CASE WHEN strftime('%Y', BorrowedOn) = '2023' THEN 1 ELSE 0 END) FROM Loan
  Who joined before 2022? => SELECT FirstName, LastName FROM Member WHERE strftime('%Y', JoinDate) < '2022'
  number of titles in each genre => SELECT Genre, count(*) FROM Book GROUP BY Genre
  How many loans were renewed at least twice? => SELECT count(*) FROM Loan WHERE Renewals >= 2
  How many loans did Central make from January to April 2026? => SELECT count(*) FROM Loan AND Branch WHERE BranchName = 'Central' AND strftime('%Y-%m', BorrowedOn) BETWEEN '2026-01' AND '2026-04'
  five most read authors with their loan counts => SELECT Author, count(*) FROM Book AND Loan GROUP BY Author ORDER BY count(*) DESC LIMIT 5
  What is the average fine for adults? => SELECT avg(Fine) FROM Loan AND Member WHERE MemberType = 'Adult'
  How many members have no email address? => SELECT count(*) FROM Member WHERE Email IS NULL
  loans per genre over the last 90 days => SELECT Genre, count(*) FROM Book AND Loan WHERE BorrowedOn >= date('now', '-90 days') GROUP BY Genre
---
name: plumbing_jobs
tables:
  customers:
    id: key
    name: person Gail Foster | Henry Oduya
    area: one North | South | East | West
    cust_type: one domestic | commercial
    mobile: phone?
  plumbers:
    id: key
    name: person Dave Kerr | Nina Blum
    gas_certified: flag
    day_rate: int 150 380
  jobs:
    id: key
    job_no: code J-
    customer_id: ref customers
    plumber_id: ref plumbers
    job_type: one leak | boiler | drain | bathroom | radiator
    booked_on: date
    finished_on: later? booked_on
    labour_hrs: int 1 16
    total: real 70 2500
    state: one PAID | INVOICED | CANCELLED
  parts_used:
    job_id: ref jobs
    part: one valve | pipe | washer | pump | tap | thermostat
    qty: int 1 10
    unit_cost: real 1 120
questions: |
  turnover by job type => SELECT job_type, sum(total) FROM jobs GROUP BY job_type
  Which plumber has brought in the most money? => SELECT name FROM plumbers AND jobs GROUP BY name ORDER BY sum(total) DESC LIMIT 1
  How many boiler jobs were booked in 2023? => SELECT count(*) FROM jobs WHERE job_type = 'boiler' AND strftime('%Y', booked_on) = '2023'
  What have we spent on parts? => SELECT sum(qty * unit_cost) FROM parts_used
  jobs with no finish date => SELECT job_no FROM jobs WHERE finished_on IS NULL
  How long does it take from booking to finishing a job, on average? => SELECT avg(julianday(finished_on) - julianday(booked_on)) FROM jobs
  mobile number of Gail Foster => SELECT mobile FROM customers WHERE name = 'Gail Foster'
  How many of our plumbers are gas certified? => SELECT count(*) FROM plumbers WHERE gas_certified = 1
  What is the revenue from commercial clients? => SELECT sum(total) FROM jobs AND customers WHERE cust_type = 'commercial'
  cancellation rate => SELECT 100.0 * sum(CASE WHEN state = 'CANCELLED' THEN 1 ELSE 0 END) / count(*) FROM jobs
  How many hours did plumber Dave Kerr work on jobs booked in 2025? => SELECT sum(labour_hrs) FROM jobs AND plumbers WHERE name = 'Dave Kerr' AND strftime('%Y', booked_on) = '2025'
  jobs per area => SELECT area, count(*) FROM customers AND jobs GROUP BY area
  Which part do we use the most of? => SELECT part FROM parts_used GROUP BY part ORDER BY sum(qty) DESC LIMIT 1
  How many jobs did we complete last month? => SELECT count(*) FROM jobs WHERE strftime('%Y-%m', finished_on) = strftime('%Y-%m', 'now', 'start of month', '-1 month')
  Which customers have never booked a job? => SELECT name FROM customers WHERE id NOT IN (SELECT customer_id FROM jobs)
  parts cost by month in 2022 => SELECT strftime('%Y-%m', booked_on), sum(qty * unit_cost) FROM jobs AND parts_used WHERE strftime('%Y', booked_on) = '2022' GROUP BY 1
  What's a bathroom job worth on average? => SELECT avg(total) FROM jobs WHERE job_type = 'bathroom'
  Which plumbers have worked for the customer Henry Oduya? => SELECT DISTINCT plumbers.name FROM plumbers AND customers WHERE customers.name = 'Henry Oduya'
  ten best customers by revenue 2024 => SELECT name FROM customers AND jobs WHERE strftime('%Y', booked_on) = '2024' GROUP BY name ORDER BY sum(total) DESC LIMIT 10
  How many valves went into leak jobs? => SELECT sum(qty) FROM parts_used AND jobs WHERE part = 'valve' AND job_type = 'leak'
  Which was our best year? => SELECT strftime('%Y', booked_on) FROM jobs GROUP BY 1 ORDER BY sum(total) DESC LIMIT 1
  labour hours for each plumber => SELECT name, sum(labour_hrs) FROM plumbers AND jobs GROUP BY name
  How many drain jobs have we had in the south? => SELECT count(*) FROM jobs AND customers WHERE job_type = 'drain' AND area = 'South'
  What percentage of turnover comes from domestic customers? => SELECT 100.0 * sum(CASE WHEN cust_type = 'domestic' THEN total ELSE 0 END) / sum(total) FROM customers AND jobs
  sales in November 2021 => SELECT sum(total) FROM jobs WHERE strftime('%Y-%m', booked_on) = '2021-11'
  Which job was the biggest by value, and how much was it? => SELECT job_no, total FROM jobs ORDER BY total DESC LIMIT 1
  How many pumps have we used this year? => SELECT sum(qty) FROM parts_used AND jobs WHERE part = 'pump' AND strftime('%Y', booked_on) = strftime('%Y', 'now')
  lowest day rate => SELECT min(day_rate) FROM plumbers
  What did the parts cost for each kind of job? => SELECT job_type, sum(qty * unit_cost) FROM jobs AND parts_used GROUP BY job_type
  How many cancellations have there been since 15 March 2026? => SELECT count(*) FROM jobs WHERE state = 'CANCELLED' AND date(booked_on) >= '2026-03-15'
  status of job J-1042 => SELECT state FROM jobs WHERE job_no = 'J-1042'
  Revenue by area for Q1 2025, please. => SELECT area, sum(total) FROM customers AND jobs WHERE strftime('%Y-%m', booked_on) BETWEEN '2025-01' AND '2025-03' GROUP BY area
  How many customers have had radiator work? => SELECT count(DISTINCT customer_id) FROM jobs WHERE job_type = 'radiator'
  Which area has the lowest average job value? => SELECT area FROM customers AND jobs GROUP BY area ORDER BY avg(total) LIMIT 1
  revenue growth 2023 vs 2022 in % => SELECT 100.0 * sum(CASE WHEN strftime('%Y', booked_on) = '2023' THEN total ELSE 0 END) / sum(CASE WHEN strftime('%Y', booked_on) = '2022' THEN total ELSE 0 END) - 100 FROM jobs
  When did we take our very first booking? => SELECT min(booked_on) FROM jobs
  count of paid jobs above 1000 => SELECT count(*) FROM jobs WHERE state = 'PAID' AND total > 1000
  How many jobs were booked each year? => SELECT strftime('%Y', booked_on), count(*) FROM jobs GROUP BY 1
  Which plumbers have done more than 14 jobs? => SELECT name FROM plumbers AND jobs GROUP BY name HAVING count(*) > 14
  how many customers per area => SELECT area, count(*) FROM customers GROUP BY area
