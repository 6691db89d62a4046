"""Gives a query the period that its English question names, such as "last quarter" or "on weekends in 2025".

* days.py: days and periods, which are fixed or counted from today;
* mentions.py and asked.py: the grammar that reads them from a question;
* conditions.py: the days that a query's own condition accepts;
* columns.py: the date column for a period that the query lacks;
* writing.py: a period as a condition in the words of each engine;
* rewrite.py: the query with that condition;
* null_bounds.py: a date that the engine could not compute;
* bounds.py: the months at which the periods of a question begin and end, for the translation.

dateutil reads dates and does the calendar's arithmetic. The grammar is our own, because dateparser and parsedatetime
give single days instead of ranges. Recognizers-Text gives ranges, but as fixed dates, and a query that is stored for
"yesterday" must go on reading the clock.
"""
