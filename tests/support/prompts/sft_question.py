"""A question of the SFT stage."""

import random

from trainer.sft.example import Example


def question(rng: random.Random, database: int, *, schema_first: bool = True) -> Example:
    schema = [10 + database, *range(20, 20 + 5 * database), 11 + database]
    own = [rng.randrange(3, 50) for _ in range(rng.randrange(1, 9))]
    answer = [rng.randrange(3, 50) for _ in range(rng.randrange(1, 12))]
    prompt = schema + own if schema_first else own + schema
    return Example(input_ids=(*prompt, *answer, 2), prompt_tokens=len(prompt), database=f"d{database}")
