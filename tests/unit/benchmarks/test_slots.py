"""A long benchmark gives its first answers before it has taken its later prompts."""

import asyncio

from benchmarks.generation.slots import work_through


def test_work_begins_with_few_items_and_grows_to_the_limit():
    taken, running, seen = [], set(), []

    def items():
        for item in range(100):
            taken.append(item)
            yield item

    async def work(item):
        running.add(item)
        await asyncio.sleep(0)
        seen.append((item, len(taken), len(running)))
        running.remove(item)

    asyncio.run(work_through(items(), work, first=2, most=8))
    assert seen[0] == (0, 3, 2)
    assert [item for item, _, _ in seen] == list(range(100))
    assert max(count for _, _, count in seen) == 8
