script: |
  CREATE TABLE Team (TeamID INTEGER PRIMARY KEY, TeamName TEXT, HomeTown TEXT, Founded INTEGER, Budget INTEGER);
  CREATE TABLE Player (PlayerID INTEGER PRIMARY KEY, FirstName TEXT, LastName TEXT, Position TEXT, Height INTEGER,
    Salary INTEGER, JoinDate TEXT, TeamID INTEGER REFERENCES Team);
  CREATE TABLE Goal (GoalID INTEGER PRIMARY KEY, Minute INTEGER, IsPenalty INTEGER, PlayerID INTEGER REFERENCES Player);
  INSERT INTO Team VALUES (1, 'Otters', 'Derby', 1904, 500), (2, 'Comets', 'Leeds', 1950, 820), (3, 'Anvils', 'Leeds', 1899, 310),
    (4, 'Herons', 'Bath', 2001, 150);
  INSERT INTO Player VALUES (1, 'Mia', 'Novak', 'Striker', 171, 52, '2019-07-01', 1), (2, 'Tom', 'Reyes', 'Keeper', 193, 38, '2021-01-15', 1),
    (3, 'Ana', 'Silva', 'Striker', 165, 75, '2021-08-03', 2), (4, 'Ben', 'Okoro', 'Defender', 188, 41, '2016-06-20', 2),
    (5, 'Eva', 'Marsh', 'Defender', 176, 29, '2022-02-11', 3), (6, 'Leo', 'Novak', 'Winger', 180, 60, '2018-09-09', 2);
  INSERT INTO Goal VALUES (1, 12, 0, 1), (2, 88, 1, 3), (3, 45, 0, 3), (4, 67, 0, 6), (5, 90, 1, 1), (6, 3, 0, 3);
questions:
  - question: What is the position of Mia Novak?
    sql: SELECT Position FROM Player WHERE FirstName = 'Mia' AND LastName = 'Novak'
  - question: Give the full name of the tallest player.
    evidence: full name refers to FirstName, LastName; tallest refers to MAX(Height)
    sql: SELECT FirstName, LastName FROM Player ORDER BY Height DESC LIMIT 1
  - question: How many goals were penalties?
    evidence: penalties refers to IsPenalty = 1
    sql: SELECT count(*) FROM Goal WHERE IsPenalty = 1
  - question: For which team does Ana Silva play?
    sql: SELECT TeamName FROM Team JOIN Player ON Team.TeamID = Player.TeamID WHERE FirstName = 'Ana' AND LastName = 'Silva'
  - question: How many players joined in 2021?
    evidence: joined in 2021 refers to the year of JoinDate
    sql: SELECT count(*) FROM Player WHERE strftime('%Y', JoinDate) = '2021'
  - question: List the teams from Leeds.
    evidence: from Leeds refers to HomeTown = 'Leeds'
    sql: SELECT TeamName FROM Team WHERE HomeTown = 'Leeds'
  - question: What is the average salary of the players of the Comets?
    evidence: Comets is a TeamName
    sql: SELECT avg(Salary) FROM Player JOIN Team ON Player.TeamID = Team.TeamID WHERE TeamName = 'Comets'
  - question: Who scored the most goals? Give the last name.
    sql: SELECT LastName FROM Player JOIN Goal ON Player.PlayerID = Goal.PlayerID GROUP BY Player.PlayerID ORDER BY count(*) DESC LIMIT 1
  - question: Which team is the oldest?
    evidence: oldest refers to MIN(Founded)
    sql: SELECT TeamName FROM Team ORDER BY Founded LIMIT 1
  - question: How many goals did the Otters score?
    sql: SELECT count(*) FROM Team JOIN Player ON Team.TeamID = Player.TeamID JOIN Goal ON Player.PlayerID = Goal.PlayerID WHERE TeamName = 'Otters'
  - question: State the budget of the Anvils.
    sql: SELECT Budget FROM Team WHERE TeamName = 'Anvils'
  - question: Among the defenders, how many are taller than 180?
    evidence: defenders refers to Position = 'Defender'; taller than 180 refers to Height > 180
    sql: SELECT count(*) FROM Player WHERE Position = 'Defender' AND Height > 180
  - question: What is the difference between the highest and the lowest salary?
    evidence: difference = SUBTRACT(MAX(Salary), MIN(Salary))
    sql: SELECT max(Salary) - min(Salary) FROM Player
  - question: Please list the last names of the strikers.
    sql: SELECT LastName FROM Player WHERE Position = 'Striker'
  - question: Show each position and its highest salary.
    sql: SELECT Position, max(Salary) FROM Player GROUP BY Position
  - question: Which teams have no players?
    sql: SELECT TeamName FROM Team WHERE TeamID NOT IN (SELECT TeamID FROM Player)
  - question: When did Ben Okoro join?
    sql: SELECT JoinDate FROM Player WHERE FirstName = 'Ben' AND LastName = 'Okoro'
  - question: In which town is the team of the best paid player?
    evidence: best paid refers to MAX(Salary)
    sql: SELECT HomeTown FROM Team JOIN Player ON Team.TeamID = Player.TeamID ORDER BY Salary DESC LIMIT 1
  - question: List the first names of those who scored after minute 80.
    evidence: after minute 80 refers to Minute > 80
    sql: SELECT FirstName FROM Player JOIN Goal ON Player.PlayerID = Goal.PlayerID WHERE Minute > 80
  - question: What is the height of player 4?
    sql: SELECT Height FROM Player WHERE PlayerID = 4
  - question: Which towns have more than one team?
    sql: SELECT HomeTown FROM Team GROUP BY HomeTown HAVING count(*) > 1
  - question: Name the teams that were founded before 1910 or have a budget above 800.
    sql: SELECT TeamName FROM Team WHERE Founded < 1910 OR Budget > 800
  - question: What percentage of the goals are penalties?
    evidence: percentage = DIVIDE(SUM(IsPenalty), COUNT(*)) * 100
    sql: SELECT sum(IsPenalty) * 100.0 / count(*) FROM Goal
  - question: Give the ids of the players named Novak.
    sql: SELECT PlayerID FROM Player WHERE LastName = 'Novak'
  - question: How many players does each team have? Show its name.
    sql: SELECT TeamName, count(*) FROM Team JOIN Player ON Team.TeamID = Player.TeamID GROUP BY Team.TeamID
  - question: Who joined most recently?
    evidence: most recently refers to MAX(JoinDate)
    sql: SELECT FirstName, LastName FROM Player ORDER BY JoinDate DESC LIMIT 1
  - question: What is the total budget of the teams in Leeds?
    sql: SELECT sum(Budget) FROM Team WHERE HomeTown = 'Leeds'
  - question: In which minute was the earliest goal?
    sql: SELECT min(Minute) FROM Goal
  - question: Provide the name and home town of the team with id 2.
    sql: SELECT TeamName, HomeTown FROM Team WHERE TeamID = 2
  - question: How many players earn less than 40?
    evidence: earn less than 40 refers to Salary < 40
    sql: SELECT count(*) FROM Player WHERE Salary < 40
  - question: Which positions are played both in team 1 and in team 2?
    sql: SELECT Position FROM Player WHERE TeamID = 1 INTERSECT SELECT Position FROM Player WHERE TeamID = 2
  - question: List the salaries of the players of the Otters.
    sql: SELECT Salary FROM Player JOIN Team ON Player.TeamID = Team.TeamID WHERE TeamName = 'Otters'
