"""Requests that wait for the teacher share a call."""

import asyncio

from trainer.teacher.batches import Batches


def test_waiting_requests_share_calls_of_limited_size_and_get_their_own_results():
    sizes = []

    async def negate(items):
        sizes.append(len(items))
        await asyncio.sleep(0)
        return [-item for item in items]

    async def ask_all():
        batches = Batches(negate)
        return await asyncio.gather(*(batches.ask(range(first, first + 30)) for first in range(0, 180, 30)))

    assert asyncio.run(ask_all()) == [[-item for item in range(first, first + 30)] for first in range(0, 180, 30)]
    assert sizes == [30, 90, 60]
