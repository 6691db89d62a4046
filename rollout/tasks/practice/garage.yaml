script: |
  CREATE TABLE Mechanic (Mechanic_ID INTEGER PRIMARY KEY, Name TEXT, Specialty TEXT, Hourly_Wage REAL, Years_Employed INTEGER);
  CREATE TABLE Vehicle (Vehicle_ID INTEGER PRIMARY KEY, Make TEXT, Colour TEXT, Mileage INTEGER, Model_Year INTEGER, Fuel TEXT);
  CREATE TABLE Repair (Repair_ID INTEGER PRIMARY KEY, Part TEXT, Cost REAL, Hours REAL,
    Vehicle_ID INTEGER REFERENCES Vehicle, Mechanic_ID INTEGER REFERENCES Mechanic);
  INSERT INTO Mechanic VALUES (1, 'Sam', 'Engines', 31, 12), (2, 'Priya', 'Brakes', 27.5, 4), (3, 'Olek', 'Electrics', 35, 9), (4, 'Jo', 'Brakes', 19, 1);
  INSERT INTO Vehicle VALUES (1, 'Volvo', 'Grey', 210000, 2009, 'Diesel'), (2, 'Fiat', 'Red', 64000, 2018, 'Petrol'),
    (3, 'Volvo', 'Black', 18000, 2022, 'Electric'), (4, 'Skoda', 'Red', 132000, 2014, 'Diesel'), (5, 'Kia', 'White', 5000, 2024, 'Petrol');
  INSERT INTO Repair VALUES (1, 'Clutch', 900, 6, 1, 1), (2, 'Battery', 180, 0.5, 2, 3), (3, 'Disc', 320, 2, 4, 2), (4, 'Disc', 350, 2.5, 1, 2),
    (5, 'Pump', 540, 4, 4, 1), (6, 'Sensor', 95, 1, 3, 3);
questions:
  - question: What are the makes of the red vehicles?
    sql: SELECT Make FROM Vehicle WHERE Colour = 'Red'
  - question: Return the name of the mechanic with the highest hourly wage.
    sql: SELECT Name FROM Mechanic ORDER BY Hourly_Wage DESC LIMIT 1
  - question: Count the repairs.
    sql: SELECT count(*) FROM Repair
  - question: Which parts did Priya repair?
    sql: SELECT Part FROM Repair JOIN Mechanic ON Repair.Mechanic_ID = Mechanic.Mechanic_ID WHERE Name = 'Priya'
  - question: What are the average and the highest mileage of diesel vehicles?
    sql: SELECT avg(Mileage), max(Mileage) FROM Vehicle WHERE Fuel = 'Diesel'
  - question: Show the makes with the number of their vehicles.
    sql: SELECT Make, count(*) FROM Vehicle GROUP BY Make
  - question: List the mechanics who have done no repair.
    sql: SELECT Name FROM Mechanic WHERE Mechanic_ID NOT IN (SELECT Mechanic_ID FROM Repair)
  - question: What is the total cost of the repairs of Volvo vehicles?
    evidence: Volvo refers to Make = 'Volvo'
    sql: SELECT sum(Cost) FROM Repair JOIN Vehicle ON Repair.Vehicle_ID = Vehicle.Vehicle_ID WHERE Make = 'Volvo'
  - question: Sort the parts by cost in descending order.
    sql: SELECT Part FROM Repair ORDER BY Cost DESC
  - question: Which part is repaired most often?
    sql: SELECT Part FROM Repair GROUP BY Part ORDER BY count(*) DESC LIMIT 1
  - question: Give the make and colour of the newest vehicle.
    evidence: newest refers to MAX(Model_Year)
    sql: SELECT Make, Colour FROM Vehicle ORDER BY Model_Year DESC LIMIT 1
  - question: How many mechanics have been employed for more than 5 years?
    sql: SELECT count(*) FROM Mechanic WHERE Years_Employed > 5
  - question: Which fuels are used by at least two vehicles?
    sql: SELECT Fuel FROM Vehicle GROUP BY Fuel HAVING count(*) >= 2
  - question: What is the specialty of Olek?
    sql: SELECT Specialty FROM Mechanic WHERE Name = 'Olek'
  - question: Who repaired the Fiat?
    sql: SELECT Name FROM Mechanic JOIN Repair ON Mechanic.Mechanic_ID = Repair.Mechanic_ID JOIN Vehicle ON Repair.Vehicle_ID = Vehicle.Vehicle_ID WHERE Make = 'Fiat'
  - question: What is the cost per hour of the clutch repair?
    evidence: cost per hour = DIVIDE(Cost, Hours)
    sql: SELECT Cost / Hours FROM Repair WHERE Part = 'Clutch'
  - question: Find the distinct colours of vehicles from after 2015.
    sql: SELECT DISTINCT Colour FROM Vehicle WHERE Model_Year > 2015
  - question: Which mechanic has the highest total cost of repairs?
    sql: SELECT Name FROM Mechanic JOIN Repair ON Mechanic.Mechanic_ID = Repair.Mechanic_ID GROUP BY Mechanic.Mechanic_ID ORDER BY sum(Cost) DESC LIMIT 1
  - question: Show the names and wages of all mechanics.
    sql: SELECT Name, Hourly_Wage FROM Mechanic
  - question: How many hours did the quickest repair take?
    sql: SELECT min(Hours) FROM Repair
  - question: Which repairs cost less than the average? Give their parts.
    sql: SELECT Part FROM Repair WHERE Cost < (SELECT avg(Cost) FROM Repair)
  - question: How many vehicles do not run on petrol?
    sql: SELECT count(*) FROM Vehicle WHERE Fuel != 'Petrol'
  - question: What is the mileage of the Skoda?
    sql: SELECT Mileage FROM Vehicle WHERE Make = 'Skoda'
  - question: Which makes have a vehicle from before 2010 and one from after 2020?
    sql: SELECT Make FROM Vehicle WHERE Model_Year < 2010 INTERSECT SELECT Make FROM Vehicle WHERE Model_Year > 2020
  - question: List the colours of the vehicles whose disc was repaired.
    evidence: disc refers to Part = 'Disc'
    sql: SELECT Colour FROM Vehicle JOIN Repair ON Vehicle.Vehicle_ID = Repair.Vehicle_ID WHERE Part = 'Disc'
  - question: What is the average wage for each specialty?
    sql: SELECT Specialty, avg(Hourly_Wage) FROM Mechanic GROUP BY Specialty
  - question: Which vehicle has the lowest mileage? Give its make.
    sql: SELECT Make FROM Vehicle ORDER BY Mileage LIMIT 1
  - question: How many repairs did Sam do?
    sql: SELECT count(*) FROM Repair JOIN Mechanic ON Repair.Mechanic_ID = Mechanic.Mechanic_ID WHERE Name = 'Sam'
  - question: Name the brakes mechanics who earn over 20.
    sql: SELECT Name FROM Mechanic WHERE Specialty = 'Brakes' AND Hourly_Wage > 20
  - question: What is the model year of vehicle 3?
    sql: SELECT Model_Year FROM Vehicle WHERE Vehicle_ID = 3
  - question: Which colour is the least common?
    sql: SELECT Colour FROM Vehicle GROUP BY Colour ORDER BY count(*) LIMIT 1
  - question: Show the parts that cost between 100 and 400.
    sql: SELECT Part FROM Repair WHERE Cost BETWEEN 100 AND 400
