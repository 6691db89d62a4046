# The templates, which a model wrote. A kind is drawn by its weight. slots.py explains each {slot}, and (a|b) is a
# choice of wordings. Of <a|b>, a question and its query take the same side.
look_up:
  weight: 6
  sql: SELECT {other} FROM {table} WHERE {a}
  questions:
    - (what is|what was|name|tell me) the {other} (of|for) {a}
    - (what|which) {other} (did|does) {a} have
    - "{a} (had|is listed with) (what|which) {other}"
amount:
  weight: 3
  sql: SELECT {measure} FROM {table} WHERE {a}
  questions:
    - (how many|how many total|what number of) {measure} (did|does) {a} (have|get|earn)
    - what (is|was) the (total |)(number|amount) of {measure} (for|of|in) {a}
only:
  weight: 5
  sql: SELECT {label} FROM {table} WHERE {rare}
  questions:
    - "{what} only {label} (with|from|in|that had|to have) {rare}"
    - "{which} (had|has|was|was from|was in) {rare}"
without:
  weight: 2
  sql: SELECT <{label}|count(*)> FROM {table} WHERE {blank} IS NULL
  questions:
    - <{which}|{how_many} {labels}> (had no|did not have a|did not have any) {blank}( listed|)
filled:
  weight: 1
  sql: SELECT count(*) FROM {table} WHERE {blank} IS NOT NULL
  questions:
    - "{how_many} {labels} (have|had) (a |any |){blank}( listed|)"
zero:
  weight: 2
  sql: SELECT <{label}|count(*)> FROM {table} WHERE {measure} = 0
  questions:
    - <{which}|{how_many} {labels}> (had no|did not have any|did not win any|got zero|never had a) {measure}
end:
  weight: 4
  sql: SELECT {shown} FROM {table} ORDER BY {position}<| DESC> LIMIT 1
  questions:
    - (what is|what was|name) the <(first|top|earliest)|(last|final|latest|most recent)> {shown}( listed| on the chart|)
    - (which|what) {shown} is (listed |)<(first|at the top)|(last|at the bottom)>
    - what (is|was) the {shown} of the <first|last> (one|entry|{label})
end_among:
  weight: 4
  sql: SELECT {label} FROM {table} WHERE {filter} ORDER BY {position}<| DESC> LIMIT 1
  questions:
    - "{what} <(first|first|top|earliest)|(last|last|latest|most recent)> {label} (with|to have|in|from) {filter}"
second:
  weight: 1
  sql: SELECT {label} FROM {table} ORDER BY {measure}< DESC|> LIMIT 1 OFFSET 1
  questions:
    - "{which} (has|had) the second <(most|highest|largest)|(least|lowest|smallest)> {measure}"
neighbour:
  weight: 8
  sql: SELECT {label} FROM {table} WHERE {position} = (SELECT {position} FROM {table} WHERE {a}) <+|-> 1
  questions:
    - "{which} (is listed|came|comes|was|finished|ranked) (right |directly |||)<(after|after|below|behind)|(before|above|previous to|prior to)> {a}"
    - "{what} <next {label} after|(previous |){label} before> {a}"
    - "{which} <(followed|succeeded)|preceded> {a}"
    - <after|before> {a}, {which} (came|was) <next|previous>
count_beyond:
  weight: 2
  sql: SELECT count(*) FROM {table} WHERE {position} <{gt}|{lt}> (SELECT {position} FROM {table} WHERE {a})
  questions:
    - "{how_many} {labels} (came|are listed|were there|finished) <(after|after|below)|(before|above|prior to)> {a}"
extreme:
  weight: 4
  sql: SELECT {label} FROM {table} ORDER BY {measure}< DESC| NULLS LAST> LIMIT 1
  questions:
    - "{which} (has|had|got) the <(most|highest|largest|greatest|top)|(least|lowest|smallest|fewest)> (number of |amount of ||){measure}"
extreme_among:
  weight: 2
  sql: SELECT {label} FROM {table} WHERE {common} ORDER BY {measure}< DESC| NULLS LAST> LIMIT 1
  questions:
    - (which|what) ({common} {label}|{label} from {common}|{label} in {common}) had the <(most|highest)|(least|lowest)> {measure}
longest_span:
  weight: 2
  sql: SELECT {label} FROM {table} ORDER BY {span}< DESC| NULLS LAST> LIMIT 1
  questions:
    - "{which} (served|lasted|was active|was there) (for |)the <(longest|most years|longest time)|(shortest time|least amount of time)>"
span:
  weight: 2
  sql: SELECT {span} FROM {table} WHERE {a}
  questions:
    - (how long|how many years|for how many years) (did {a} last|did {a} serve|was {a} active)
years_between:
  weight: 2
  sql: SELECT max({year}) - min({year}) FROM {table}< WHERE {a_or_b}|>
  questions:
    - (how many years|how long) <(passed between {a} and {b}|after {a} was {b})|(passed between the first and last {label}|does the table span)>
either:
  weight: 6
  sql: SELECT {label} FROM {table} WHERE {a_or_b} ORDER BY {measure}< DESC|> LIMIT 1
  questions:
    - "{which} (has|had) <(more|more|a higher|a larger|the most)|(less|fewer|a lower|a smaller)> {measure}(,|,|:|) {a} or {b}"
    - (did|does) {a} or {b} have <(more|a higher)|(less|fewer|a lower)> {measure}
either_first:
  weight: 3
  sql: SELECT {label} FROM {table} WHERE {a_or_b} ORDER BY {position}<| DESC> LIMIT 1
  questions:
    - "{which} (came|was|finished|ranked|placed) <(first|first|earlier|higher|better)|(last|later|lower)>, {a} or {b}"
either_more_often:
  weight: 2
  sql: SELECT {category} FROM {table} WHERE {two_categories} GROUP BY {category} ORDER BY count(*)< DESC|> LIMIT 1
  questions:
    - (which|which {category}|who) (had|has) <more|(fewer|less)> {labels}, {two_categories}
    - (were|are) there <more|fewer> {labels} (in|from|with) {two_categories}
difference:
  weight: 6
  sql: SELECT max({measure}) - min({measure}) FROM {table} WHERE {a_or_b}
  questions:
    - what (is|was) the difference (in|in the number of|of) {measure} between {a} and {b}
    - how many (more|more|fewer|less) {measure} (did|does) {a} have (than|compared to) {b}
    - how much (higher|larger|lower) (is|was) the {measure} of {a} than {b}
difference_of_places:
  weight: 2
  sql: SELECT max({measure}) - min({measure}) FROM {table}< WHERE {position} IN (1, 2)|>
  questions:
    - what (is|was) the difference in {measure} between the <(first and second|1st and 2nd|top two)|(highest and lowest|most and least)> {label}
difference_of_columns:
  weight: 2
  sql: SELECT abs({measure} - {second_measure}) FROM {table} WHERE {a}
  questions:
    - how many more {measure} than {second_measure} did {a} have
    - what (is|was) the difference between (the |){measure} and {second_measure} (for|of|in) {a}
difference_of_counts:
  weight: 2
  sql: SELECT abs(count(*) FILTER (WHERE {category_a}) - count(*) FILTER (WHERE {category_b})) FROM {table}
  questions:
    - how many more {labels} (were|are) (in |from |){category_a} than {category_b}
    - what is the difference (in|between) the number of {labels} (in|from|of) {category_a} and {category_b}
combined:
  weight: 2
  sql: SELECT sum({measure}) FROM {table} WHERE {a_or_b}
  questions:
    - how many {measure} (did|do) {a} and {b} have (combined|together|in total)
    - what (is|was) the (combined|total|sum of the) {measure} (of|for) {a} and {b}
total:
  weight: 3
  sql: SELECT <sum|avg>({measure}) FROM {table}
  questions:
    - what (is|was) the <total|average> (number of |amount of |){measure}
    - how many {measure} were there <(in total|altogether|overall)|on average>
total_among:
  weight: 2
  sql: SELECT <sum|avg>({measure}) FROM {table} WHERE {common}
  questions:
    - what (is|was) the <total|average> (number of |){measure} (in|for|of) {common}
same:
  weight: 4
  sql: SELECT {label} FROM {table} WHERE {twin} = (SELECT {twin} FROM {table} WHERE {a}) AND NOT {a}
  questions:
    - "{which} (has|had|shares) the same {twin} as {a}"
    - name (a|another) {label} with the same {twin} as {a}
besides:
  weight: 3
  sql: SELECT {label} FROM {table} WHERE {twin_value} AND NOT {a}
  questions:
    - (other than|besides|apart from) {a}, {which} (had|was|also had|is from) {twin_value}
    - "{which} (had|was|is from) {twin_value} (other than|besides) {a}"
    - "{a} (had|was) {twin_value}. (which|what) other {label} (did|was)"
than_row:
  weight: 3
  sql: SELECT {listed_or_counted} FROM {table} WHERE {measure} <{gt}|{lt}> (SELECT {measure} FROM {table} WHERE {a})
  questions:
    - "{listed_or_counted} (had|got) <(more|a higher)|(less|fewer|a lower)> {measure} than {a}"
limited:
  weight: 5
  sql: SELECT {listed_or_counted} FROM {table} WHERE {limit}
  questions:
    - "{listed_or_counted} (had|got|have) {limit}"
dated:
  weight: 3
  sql: SELECT {listed_or_counted} FROM {table} WHERE {period}
  questions:
    - "{listed_or_counted} (came|took place|were there|came out|started) {period}"
count:
  weight: 9
  sql: SELECT count(*) FROM {table} WHERE {common}
  questions:
    - "{how_many} {labels} (were|are|had|were in|are from|were by|were with) {common}"
    - "{how_many} times (is|was) {common} (listed|there|mentioned)"
    - "{how_many} {common} {labels} (are there|are listed|were there)"
count_others:
  weight: 1
  sql: SELECT count(*) FROM {table} WHERE NOT {common}
  questions:
    - "{how_many} {labels} (were not|are not|did not have|are not from) {common}"
count_different:
  weight: 1
  sql: SELECT count(DISTINCT {category}) FROM {table}
  questions:
    - "{how_many} (different|unique|distinct) {category} (are there|are listed|were there)"
count_results:
  weight: 6
  sql: SELECT count(*) FROM {table} WHERE {result} LIKE '<W|L>%'
  questions:
    - "{how_many} (games|matches|times) (did they <win|lose>|were <won|lost>)"
    - "{how_many} <wins|losses>( did the team have| were there|)"
margin:
  weight: 2
  sql: SELECT {label} FROM {table} ORDER BY <abs({score} - {score_against})|{score} + {score_against}> DESC LIMIT 1
  questions:
    - "{which} had the <(largest margin|biggest difference in score)|(most total points|most goals scored|highest combined score)>"
margin_of_row:
  weight: 2
  sql: SELECT <abs({score} - {score_against})|{score} + {score_against}> FROM {table} WHERE {a}
  questions:
    - <(what was the difference in score|by how many points did they win)|how many (total points|goals) were scored> (against|on|in) {a}
commonest:
  weight: 3
  sql: SELECT {category} FROM {table} GROUP BY {category} ORDER BY count({category})< DESC|> LIMIT 1
  questions:
    - (which|what) {category} (appears|is listed|was used) the <most|least>( often|)
    - (which|what) {category} (has|had) the <(most|largest number of)|(least|fewest)> {labels}
repeated:
  weight: 2
  sql: SELECT {category} FROM {table} GROUP BY {category} HAVING count({category}) <{gt}|=> 1
  questions:
    - (which|what) {category} (appears|is listed|was there) <(more than once|multiple times)|only once>
more_or_less:
  weight: 1
  sql: SELECT CASE WHEN {measure} {gt} {number} THEN <'more' ELSE 'less'|'above' ELSE 'below'> END FROM {table} WHERE {a}
  questions:
    - (did|does) {a} have <more or less than|above or below> {number} {measure}
before_or_after:
  weight: 1
  sql: SELECT CASE WHEN {a} THEN <'before' ELSE 'after'|'above' ELSE 'below'> END FROM {table} WHERE {a_or_b} ORDER BY {position} LIMIT 1
  questions:
    - (is {a} listed|did {a} come|was {a}) <before or after|above or below> {b}
yes_or_no:
  weight: 1
  sql: SELECT CASE WHEN {a} THEN 'yes' ELSE 'no' END FROM {table} WHERE {a_or_b} ORDER BY {measure}< DESC|> LIMIT 1
  questions:
    - (did|does) {a} have <(more|a higher)|(less|a lower)> {measure} than {b}
