script: |
  CREATE TABLE guests (id INTEGER PRIMARY KEY, name TEXT, email TEXT, country TEXT, loyalty_points INTEGER);
  CREATE TABLE rooms (id INTEGER PRIMARY KEY, room_type TEXT, beds INTEGER, nightly_rate REAL, view TEXT);
  CREATE TABLE bookings (id INTEGER PRIMARY KEY, guest_id INTEGER REFERENCES guests, room_id INTEGER REFERENCES rooms,
    check_in TEXT, nights INTEGER, status TEXT, amount_paid REAL);
  INSERT INTO guests VALUES (1, 'Ines Duarte', 'ines@example.com', 'Portugal', 340), (2, 'Karl Weiss', NULL, 'Austria', 20),
    (3, 'Yuki Mori', 'yuki@example.com', 'Japan', 910), (4, 'Rui Matos', 'rui@example.com', 'Portugal', 0);
  INSERT INTO rooms VALUES (101, 'Single', 1, 70, 'Street'), (102, 'Double', 2, 110, 'Garden'), (201, 'Suite', 3, 260, 'Sea'),
    (202, 'Double', 2, 135, 'Sea');
  INSERT INTO bookings VALUES (1, 1, 102, '2023-05-02', 3, 'Paid', 330), (2, 3, 201, '2023-12-24', 7, 'Paid', 1820),
    (3, 2, 101, '2024-01-10', 1, 'Cancelled', 0), (4, 1, 201, '2024-03-18', 2, 'Open', 100), (5, 3, 102, '2024-06-01', 4, 'Paid', 440);
questions:
  - question: How many bookings are cancelled?
    sql: SELECT count(*) FROM bookings WHERE status = 'Cancelled'
  - question: What is the email of Yuki Mori?
    sql: SELECT email FROM guests WHERE name = 'Yuki Mori'
  - question: Which guests have no email?
    sql: SELECT name FROM guests WHERE email IS NULL
  - question: Show the type and rate of the rooms with a sea view.
    sql: SELECT room_type, nightly_rate FROM rooms WHERE view = 'Sea'
  - question: How much has Ines Duarte paid in all?
    sql: SELECT sum(amount_paid) FROM bookings JOIN guests ON bookings.guest_id = guests.id WHERE name = 'Ines Duarte'
  - question: Who has the most loyalty points?
    sql: SELECT name FROM guests ORDER BY loyalty_points DESC LIMIT 1
  - question: Count the guests of each country.
    sql: SELECT country, count(*) FROM guests GROUP BY country
  - question: What is the average nightly rate for each room type?
    sql: SELECT room_type, avg(nightly_rate) FROM rooms GROUP BY room_type
  - question: Which guests booked a suite?
    sql: SELECT name FROM guests JOIN bookings ON guests.id = bookings.guest_id JOIN rooms ON bookings.room_id = rooms.id WHERE room_type = 'Suite'
  - question: When did the longest stay begin?
    sql: SELECT check_in FROM bookings ORDER BY nights DESC LIMIT 1
  - question: Find the rooms that were never booked.
    sql: SELECT id FROM rooms EXCEPT SELECT room_id FROM bookings
  - question: List the names of all guests in alphabetical order.
    sql: SELECT name FROM guests ORDER BY name
  - question: How many bookings begin since 2024?
    sql: SELECT count(*) FROM bookings WHERE check_in >= '2024-01-01'
  - question: What is the most common status?
    sql: SELECT status FROM bookings GROUP BY status ORDER BY count(*) DESC LIMIT 1
  - question: Which guests have more than one booking?
    sql: SELECT name FROM guests JOIN bookings ON guests.id = bookings.guest_id GROUP BY guests.id HAVING count(*) > 1
  - question: Could you tell me the rate of room 202?
    sql: SELECT nightly_rate FROM rooms WHERE id = 202
  - question: Show all details of the rooms with at least 2 beds.
    sql: SELECT * FROM rooms WHERE beds >= 2
  - question: What is the view of the cheapest room?
    sql: SELECT view FROM rooms ORDER BY nightly_rate LIMIT 1
  - question: Which guests come from Portugal or Japan?
    sql: SELECT name FROM guests WHERE country = 'Portugal' OR country = 'Japan'
  - question: How many different guests have booked?
    sql: SELECT count(DISTINCT guest_id) FROM bookings
  - question: What was the first check in of guest 3?
    sql: SELECT check_in FROM bookings WHERE guest_id = 3 ORDER BY check_in LIMIT 1
  - question: Has guest 2 made a booking?
    sql: SELECT count(*) > 0 FROM bookings WHERE guest_id = 2
  - question: Show the guests' names with the nights of their bookings.
    sql: SELECT name, nights FROM guests JOIN bookings ON guests.id = bookings.guest_id
  - question: What is the largest amount that was paid?
    sql: SELECT max(amount_paid) FROM bookings
  - question: Which guests have at most 20 loyalty points?
    sql: SELECT name FROM guests WHERE loyalty_points <= 20
  - question: From which countries are the guests with an open booking?
    sql: SELECT country FROM guests JOIN bookings ON guests.id = bookings.guest_id WHERE status = 'Open'
  - question: How many beds does the hotel have?
    sql: SELECT sum(beds) FROM rooms
  - question: Find the guests whose name starts with K.
    sql: SELECT name FROM guests WHERE name LIKE 'K%'
  - question: What is the average number of nights of the paid bookings?
    sql: SELECT avg(nights) FROM bookings WHERE status = 'Paid'
  - question: How many nights were booked in double rooms?
    sql: SELECT sum(nights) FROM bookings JOIN rooms ON bookings.room_id = rooms.id WHERE room_type = 'Double'
  - question: List the two dearest rooms.
    sql: SELECT id FROM rooms ORDER BY nightly_rate DESC LIMIT 2
  - question: What is the status of booking 4?
    sql: SELECT status FROM bookings WHERE id = 4
