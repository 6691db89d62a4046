"""The short form of queries (prompt.language=short): the policy lists the tables, and code writes their joins.

    SELECT name FROM dog AND owner WHERE city = 'Leeds'
    SELECT dog.name FROM dog JOIN owner ON dog.owner_id = owner.id WHERE city = 'Leeds'

No engine accepts AND between tables, so a reply that was not expanded fails, and never runs as a cross product.
"""
