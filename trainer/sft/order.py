"""Decides which questions are in which step of SFT. Pure and seeded, so a stage that continues later makes the same
steps.
"""

import random
from bisect import bisect_right
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate, islice
from math import ceil

from conf.schema.stages import SftConfig
from rollout.tasks.mix import put_new_first, weighted_order
from trainer.batch.tree import tree_size
from trainer.sft.example import Example

_BATCHES_PER_POOL = 4
_NEW_STEPS = 30
"""A few new questions are spread over so many steps, because the learning rate starts at 0."""


def step_count(config: SftConfig, examples: int) -> int:
    """Optimizer steps of a stage with this many examples, unless sft.tokens ends it earlier."""
    return config.steps if config.epochs is None else max(1, round(config.epochs * examples / config.batch_size))


def checkpoint_interval(config: SftConfig, steps: int) -> int:
    """Steps between two checkpoints of a stage of `steps` steps; 0: none."""
    if not config.every or config.most_checkpoints is None:
        return config.every
    return max(config.every, ceil(steps / config.most_checkpoints))


def portion_size(config: SftConfig) -> int:
    """Questions that follow one copy of a schema."""
    return max(1, config.batch_size // config.databases) if config.packing == "shared_prefix" else 1


def steps_of(
    examples: Sequence[Example], config: SftConfig, *, seed: int, weights: Mapping[str, float] | None = None
) -> list[list[int]]:
    """For each step, the places of its `config.batch_size` examples. Every example comes once in each epoch. With the
    `weights` of a mix, the sources have their shares instead.
    """
    steps, shared = step_count(config, len(examples)), config.packing == "shared_prefix"
    # A short stage is the beginning of an epoch. A sample of the questions would leave many portions incomplete.
    count = max(steps * config.batch_size, len(examples) if shared else 0)
    sources = [example.source for example in examples]
    usual = weighted_order(sources, weights or {}, seed=seed)
    drawn = list(islice(put_new_first(sources, usual, seed=seed, least=_NEW_STEPS * config.batch_size), count))
    make = mixed_databases if shared else similar_lengths
    order = make(examples, drawn, config, random.Random(f"sft/{seed}"))
    if config.tokens is None:
        return order
    totals = list(accumulate(count_tokens([examples[place] for place in step], config) for step in order))
    return order[: max(1, bisect_right(totals, config.tokens))]


def count_tokens(step: Sequence[Example], config: SftConfig) -> int:
    """Tokens of a step's prompts and answers. With sft.packing=shared_prefix, a common beginning counts once."""
    texts = [example.input_ids for example in step]
    return tree_size(texts) if config.packing == "shared_prefix" else sum(map(len, texts))


def similar_lengths(
    examples: Sequence[Example], drawn: Sequence[int], config: SftConfig, rng: random.Random
) -> list[list[int]]:
    """Steps with examples of similar lengths, which need less padding. The examples of a few steps at a time are sorted
    by length before they are divided. So the examples of a step are slightly more alike than in a random order.
    """
    pool = config.batch_size * _BATCHES_PER_POOL
    steps: list[list[int]] = []
    for start in range(0, len(drawn), pool):
        part = sorted(drawn[start : start + pool], key=lambda place: len(examples[place].input_ids))
        cut = [part[i : i + config.batch_size] for i in range(0, len(part), config.batch_size)]
        rng.shuffle(cut)
        steps += cut
    return steps


def mixed_databases(
    examples: Sequence[Example], drawn: Sequence[int], config: SftConfig, rng: random.Random
) -> list[list[int]]:
    """Steps with several questions about each of a few databases: at least `config.databases`, if there are as many.

    The questions about a database are divided into equal portions, which are spread evenly over each epoch. What
    remains of each database comes in steps of its own. Otherwise one small portion would shift all later ones, and
    steps would begin and end in the middle of a portion, with one schema more.
    """
    size = portion_size(config)
    begins: dict[tuple[str, int], float] = defaultdict(rng.random)
    portions: list[_Portion] = []
    for epoch, start in enumerate(range(0, len(drawn), len(examples))):
        by_schema: dict[tuple[str, int], list[int]] = defaultdict(list)
        for place in _group_turns(examples, drawn[start : start + len(examples)]):
            by_schema[examples[place].database, examples[place].spelling].append(place)
        for (name, spelling), places in by_schema.items():
            parts = ceil(len(places) / size)
            for part in range(parts):
                own = places[part * size : (part + 1) * size]
                portions.append((epoch + (part + begins[name, spelling]) / parts, name, own))
    chosen = list(_first(sorted(portions), step_count(config, len(examples)) * config.batch_size))
    whole, remaining = [one for one in chosen if len(one[2]) == size], [one for one in chosen if len(one[2]) < size]
    steps: list[_Step] = []
    last: _Step = []
    for kind in (whole, remaining):
        order = [(when, place) for when, _, own in _apart(kind, config.databases) for place in own]
        full = len(order) - len(order) % config.batch_size
        steps += [order[first : first + config.batch_size] for first in range(0, full, config.batch_size)]
        last += order[full:]
    steps += [last[first : first + config.batch_size] for first in range(0, len(last), config.batch_size)]
    return [[place for _, place in step] for step in sorted(steps)]


_Portion = tuple[float, str, list[int]]
"""When it comes, in epochs; its database; the places of its examples."""
_Step = list[tuple[float, int]]
"""When each example comes, and its place."""


def _group_turns(examples: Sequence[Example], drawn: Sequence[int]) -> Iterator[int]:
    """All turns of a conversation come where the first of them was drawn. Each is the beginning of the next one's
    prompt, so a step that has them all computes the history once.
    """
    groups: dict[str | int, list[int]] = defaultdict(list)
    for position, place in enumerate(drawn):
        groups[examples[place].dialog or position].append(place)
    return (place for own in groups.values() for place in sorted(own))


def _first(portions: Sequence[_Portion], count: int) -> Iterator[_Portion]:
    """The portions that hold the first `count` examples."""
    for when, name, own in portions:
        if count > 0:
            yield when, name, own[:count]
        count -= len(own)


def _apart(portions: list[_Portion], databases: int) -> Iterator[_Portion]:
    """The portions in order, except that a database must not be among the last `databases` - 1 ones. Such a portion
    waits for the next possible place.
    """
    recent: deque[str] = deque(maxlen=databases - 1)
    left = Counter(name for _, name, _ in portions)
    while portions:
        # With few databases no portion is apart, and searching for one each time would take minutes.
        possible = any(count and name not in recent for name, count in left.items())
        chosen = next(place for place, (_, name, _) in enumerate(portions) if name not in recent) if possible else 0
        portion = portions.pop(chosen)
        left[portion[1]] -= 1
        recent.append(portion[1])
        yield portion
