# 1 for a right result and 0 for anything else, also for an answer that does not use the database.
format: {enabled: false}
execution: {weight: 0.5, wrong_result: 0.0, constant_answer: wrong}
atomic: {enabled: false}
memory: {enabled: false}
