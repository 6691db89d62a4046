script: |
  CREATE TABLE artist (artist_id INTEGER PRIMARY KEY, artist_name TEXT, nationality TEXT, birth_year INTEGER);
  CREATE TABLE gallery (gallery_id INTEGER PRIMARY KEY, gallery_name TEXT, floor INTEGER, wall_length REAL);
  CREATE TABLE painting (painting_id INTEGER PRIMARY KEY, title TEXT, medium TEXT, year INTEGER, width REAL,
    insured_value INTEGER, artist_id INTEGER REFERENCES artist, gallery_id INTEGER REFERENCES gallery);
  INSERT INTO artist VALUES (1, 'okafor', 'nigerian', 1931), (2, 'lindqvist', 'swedish', 1888),
    (3, 'moreau', 'french', 1902), (4, 'berger', 'french', 1950), (5, 'tanaka', 'japanese', 1964);
  INSERT INTO gallery VALUES (1, 'east wing', 1, 80), (2, 'rotunda', 2, 45.5), (3, 'attic', 3, 30), (4, 'annex', 1, 22);
  INSERT INTO painting VALUES (1, 'blue harbour', 'oil', 1921, 120, 90000, 2, 1), (2, 'market day', 'oil', 1960, 80, 40000, 1, 1),
    (3, 'two pears', 'watercolour', 1933, 30, 7000, 3, 2), (4, 'night train', 'acrylic', 1988, 200, 55000, 4, 2),
    (5, 'thaw', 'watercolour', 1919, 42, 12000, 2, 3), (6, 'red field', 'oil', 1940, 95, 61000, 3, 1);
questions:
  - question: how many paintings are there
    sql: SELECT count(*) FROM painting
  - question: what is the width of blue harbour
    sql: SELECT width FROM painting WHERE title = 'blue harbour'
  - question: when was moreau born
    sql: SELECT birth_year FROM artist WHERE artist_name = 'moreau'
  - question: which painting is the widest
    sql: SELECT title FROM painting ORDER BY width DESC LIMIT 1
  - question: name the french artists
    sql: SELECT artist_name FROM artist WHERE nationality = 'french'
  - question: who painted two pears
    sql: SELECT artist_name FROM artist JOIN painting ON artist.artist_id = painting.artist_id WHERE title = 'two pears'
  - question: what is the oldest oil painting
    sql: SELECT title FROM painting WHERE medium = 'oil' ORDER BY year LIMIT 1
  - question: What is the total insured value of all paintings?
    sql: SELECT sum(insured_value) FROM painting
  - question: List the different media.
    sql: SELECT DISTINCT medium FROM painting
  - question: How many paintings are there of each medium?
    sql: SELECT medium, count(*) FROM painting GROUP BY medium
  - question: Which nationality has the most artists?
    sql: SELECT nationality FROM artist GROUP BY nationality ORDER BY count(*) DESC LIMIT 1
  - question: Which artists have no painting here?
    sql: SELECT artist_name FROM artist WHERE artist_id NOT IN (SELECT artist_id FROM painting)
  - question: which paintings hang in the rotunda
    sql: SELECT title FROM painting JOIN gallery ON painting.gallery_id = gallery.gallery_id WHERE gallery_name = 'rotunda'
  - question: Show the titles of paintings wider than the average.
    sql: SELECT title FROM painting WHERE width > (SELECT avg(width) FROM painting)
  - question: on which floor is the attic
    sql: SELECT floor FROM gallery WHERE gallery_name = 'attic'
  - question: Give the title and year of the paintings from between 1920 and 1945.
    sql: SELECT title, year FROM painting WHERE year BETWEEN 1920 AND 1945
  - question: how many artists are swedish
    sql: SELECT count(*) FROM artist WHERE nationality = 'swedish'
  - question: What are the smallest and the largest insured value?
    sql: SELECT min(insured_value), max(insured_value) FROM painting
  - question: Which galleries hold at least 2 paintings?
    sql: SELECT gallery_name FROM gallery JOIN painting ON gallery.gallery_id = painting.gallery_id GROUP BY gallery.gallery_id HAVING count(*) >= 2
  - question: List the artists from the youngest to the oldest.
    sql: SELECT artist_name FROM artist ORDER BY birth_year DESC
  - question: what is the medium of the cheapest painting
    sql: SELECT medium FROM painting ORDER BY insured_value LIMIT 1
  - question: Find the paintings whose title contains red.
    sql: SELECT title FROM painting WHERE title LIKE '%red%'
  - question: In which galleries are works of lindqvist?
    sql: SELECT gallery_name FROM artist JOIN painting ON artist.artist_id = painting.artist_id JOIN gallery ON painting.gallery_id = gallery.gallery_id WHERE artist_name = 'lindqvist'
  - question: how long is the wall of the annex
    sql: SELECT wall_length FROM gallery WHERE gallery_name = 'annex'
  - question: What is the average width of the watercolour paintings?
    sql: SELECT avg(width) FROM painting WHERE medium = 'watercolour'
  - question: Which artists are not french?
    sql: SELECT artist_name FROM artist WHERE nationality != 'french'
  - question: which paintings are older than market day
    sql: SELECT title FROM painting WHERE year < (SELECT year FROM painting WHERE title = 'market day')
  - question: How many different nationalities do the artists have?
    sql: SELECT count(DISTINCT nationality) FROM artist
  - question: what gallery has the shortest wall
    sql: SELECT gallery_name FROM gallery ORDER BY wall_length LIMIT 1
  - question: Show the three most valuable paintings with their values.
    sql: SELECT title, insured_value FROM painting ORDER BY insured_value DESC LIMIT 3
  - question: tell me the nationality of tanaka
    sql: SELECT nationality FROM artist WHERE artist_name = 'tanaka'
  - question: Which oil paintings were made after 1930?
    sql: SELECT title FROM painting WHERE medium = 'oil' AND year > 1930
