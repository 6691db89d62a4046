script: |
  CREATE TABLE species (species_name TEXT PRIMARY KEY, class TEXT, diet TEXT, lifespan INTEGER, top_speed INTEGER);
  CREATE TABLE enclosure (enclosure_name TEXT PRIMARY KEY, climate TEXT, size INTEGER, keeper TEXT);
  CREATE TABLE animal (animal_name TEXT, species_name TEXT, enclosure_name TEXT, weight INTEGER, age INTEGER);
  INSERT INTO species VALUES ('lion', 'mammal', 'meat', 14, 80), ('zebra', 'mammal', 'grass', 25, 65), ('penguin', 'bird', 'fish', 20, 9),
    ('tortoise', 'reptile', 'leaves', 120, 1), ('ostrich', 'bird', 'seeds', 45, 70);
  INSERT INTO enclosure VALUES ('savanna', 'dry', 9000, 'ruth'), ('ice house', 'cold', 600, 'omar'), ('big rock', 'dry', 2500, 'ruth'),
    ('palm hall', 'humid', 400, 'kim');
  INSERT INTO animal VALUES ('simba', 'lion', 'big rock', 190, 7), ('ziggy', 'zebra', 'savanna', 320, 11), ('pip', 'penguin', 'ice house', 5, 3),
    ('dot', 'zebra', 'savanna', 280, 2), ('olga', 'ostrich', 'savanna', 110, 15), ('flo', 'penguin', 'ice house', 4, 9);
questions:
  - question: what does a lion eat
    sql: SELECT diet FROM species WHERE species_name = 'lion'
  - question: how heavy is ziggy
    sql: SELECT weight FROM animal WHERE animal_name = 'ziggy'
  - question: which animals live in the savanna
    sql: SELECT animal_name FROM animal WHERE enclosure_name = 'savanna'
  - question: what is the fastest species
    sql: SELECT species_name FROM species ORDER BY top_speed DESC LIMIT 1
  - question: where does pip live
    sql: SELECT enclosure_name FROM animal WHERE animal_name = 'pip'
  - question: how many animals are in the ice house
    sql: SELECT count(*) FROM animal WHERE enclosure_name = 'ice house'
  - question: what is the lightest zebra
    sql: SELECT animal_name FROM animal WHERE species_name = 'zebra' ORDER BY weight LIMIT 1
  - question: who looks after palm hall
    sql: SELECT keeper FROM enclosure WHERE enclosure_name = 'palm hall'
  - question: which enclosure has the most animals
    sql: SELECT enclosure_name FROM animal GROUP BY enclosure_name ORDER BY count(*) DESC LIMIT 1
  - question: give me the birds
    sql: SELECT species_name FROM species WHERE class = 'bird'
  - question: what do the animals of big rock eat
    sql: SELECT diet FROM species WHERE species_name IN (SELECT species_name FROM animal WHERE enclosure_name = 'big rock')
  - question: what is the size of all enclosures together
    sql: SELECT sum(size) FROM enclosure
  - question: how old is the oldest animal
    sql: SELECT max(age) FROM animal
  - question: which species are not in the zoo
    sql: SELECT species_name FROM species WHERE species_name NOT IN (SELECT species_name FROM animal)
  - question: what is the climate of the smallest enclosure
    sql: SELECT climate FROM enclosure ORDER BY size LIMIT 1
  - question: how long does a tortoise live
    sql: SELECT lifespan FROM species WHERE species_name = 'tortoise'
  - question: which species lives the longest
    sql: SELECT species_name FROM species WHERE lifespan = (SELECT max(lifespan) FROM species)
  - question: how many species are there
    sql: SELECT count(*) FROM species
  - question: what animals weigh more than 150
    sql: SELECT animal_name FROM animal WHERE weight > 150
  - question: what is the average age of the penguin
    sql: SELECT avg(age) FROM animal WHERE species_name = 'penguin'
  - question: list all keepers
    sql: SELECT DISTINCT keeper FROM enclosure
  - question: which species are faster than the zebra
    sql: SELECT species_name FROM species WHERE top_speed > (SELECT top_speed FROM species WHERE species_name = 'zebra')
  - question: what kind of animal is olga
    sql: SELECT species_name FROM animal WHERE animal_name = 'olga'
  - question: how many enclosures does ruth keep
    sql: SELECT count(*) FROM enclosure WHERE keeper = 'ruth'
  - question: name the heaviest animal in the savanna
    sql: SELECT animal_name FROM animal WHERE enclosure_name = 'savanna' ORDER BY weight DESC LIMIT 1
  - question: how big is the ice house
    sql: SELECT size FROM enclosure WHERE enclosure_name = 'ice house'
  - question: show the total weight by species
    sql: SELECT species_name, sum(weight) FROM animal GROUP BY species_name
  - question: what are the names of the animals
    sql: SELECT animal_name FROM animal
  - question: which enclosures are dry
    sql: SELECT enclosure_name FROM enclosure WHERE climate = 'dry'
  - question: what is the top speed of the slowest mammal
    sql: SELECT min(top_speed) FROM species WHERE class = 'mammal'
  - question: who is the youngest animal
    sql: SELECT animal_name FROM animal ORDER BY age LIMIT 1
  - question: how many animals are older than 8
    sql: SELECT count(*) FROM animal WHERE age > 8
