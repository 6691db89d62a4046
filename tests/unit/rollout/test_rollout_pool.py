"""The pool's start and end, and who gets a group: the worker that owes least, or its caller an error at once."""

import asyncio

import pytest

from conf.schema.rollout import SamplingConfig
from rollout.errors import EngineStartFailed, PoolExhausted, PromptTooLongForEngine, TokensDiffer
from tests.support.workers.fake_workers import Fleet, ask, started


def test_groups_go_to_the_worker_that_owes_least() -> None:
    async def run() -> None:
        fleet = Fleet()
        async with started(fleet, 2) as pool:
            groups = await asyncio.gather(ask(pool, "big", 10), *(ask(pool, f"small{i}", 2) for i in range(4)))
            assert [group.id for group in groups] == ["big", "small0", "small1", "small2", "small3"]
            assert len(groups[0].completions) == 10
            assert groups[1].prompt.text == "small0"
            assert {name for incarnation, name, _ in fleet.begun if incarnation == 0} == {"big"}
        assert sorted(fleet.killed) == [0, 1]

    asyncio.run(run())


def test_a_start_that_fails_ends_all_workers_and_keeps_its_error() -> None:
    async def run() -> None:
        fleet = Fleet(start_errors=[EngineStartFailed("bad settings")])
        with pytest.raises(EngineStartFailed, match="bad settings"):
            async with started(fleet, 2):
                pass
        assert sorted(fleet.killed) == [0, 1]

    asyncio.run(run())


def test_a_cancelled_caller_frees_the_worker() -> None:
    async def run() -> None:
        fleet = Fleet(deaf_incarnations={0})
        async with started(fleet, 1) as pool:
            job = asyncio.create_task(ask(pool, "g"))
            await asyncio.sleep(0.01)
            job.cancel()
            with pytest.raises(asyncio.CancelledError):
                await job
            await asyncio.sleep(0.01)
            assert fleet.aborted == ["g"]
            assert pool.states() == ["ready (0 groups)"]

    asyncio.run(run())


def test_what_cannot_be_asked_is_refused_at_once() -> None:
    async def run() -> None:
        async with started(Fleet(pace_s=0.01), 1) as pool:
            with pytest.raises(PromptTooLongForEngine, match="group g: prompt of 91 tokens plus max_tokens=10"):
                await pool.sample((1,) * 91, id="g", n=1, sampling=SamplingConfig(max_tokens=10))
            first = asyncio.create_task(ask(pool, "twice"))
            await asyncio.sleep(0)
            with pytest.raises(ValueError, match="in flight"):
                await ask(pool, "twice")
            await first
        with pytest.raises(PoolExhausted):
            await asyncio.wait_for(ask(pool, "after"), 5)

    asyncio.run(run())


def test_later_turns_go_where_their_beginning_is_cached() -> None:
    async def run() -> None:
        fleet = Fleet()
        async with started(fleet, 2, engine={"max_num_seqs": 3}) as pool:
            await asyncio.gather(ask(pool, "a", 8), ask(pool, "b"))
            await asyncio.gather(*(ask(pool, f"b/{episode}.1", 1) for episode in range(4)))
            workers = {name: incarnation for incarnation, name, _ in fleet.begun}
            # The fourth would have to queue, and the other worker is idle.
            assert workers == {"a": 0, "b": 1, "b/0.1": 1, "b/1.1": 1, "b/2.1": 1, "b/3.1": 0}
            fleet.deadly_once.add("b/0.2")
            assert len((await ask(pool, "b/0.2", 1)).completions) == 1
            assert (pool.restarts, pool.token_mismatches) == (1, 0)

    asyncio.run(run())


def test_questions_about_a_schema_meet_on_a_worker_until_it_has_too_much_to_do() -> None:
    async def workers(schemas: str) -> list[int]:
        fleet = Fleet()
        async with started(fleet, 2) as pool:
            prompts = [(*[ord(schema)] * 50, number) for number, schema in enumerate(schemas)]
            sampling = SamplingConfig(max_tokens=32)
            await asyncio.gather(*(pool.sample(p, id=str(p[-1]), n=8, sampling=sampling) for p in prompts))
        return [incarnation for incarnation, _, _ in sorted(fleet.begun, key=lambda one: int(one[1]))]

    assert asyncio.run(workers("aaaabbbb")) == [0, 0, 0, 0, 1, 1, 1, 1]
    assert asyncio.run(workers("aaaaaaaa")) == [0, 0, 0, 0, 1, 1, 1, 1]
    assert asyncio.run(workers("aaaa")) == [0, 0, 1, 1], "the other worker would wait for the step to end"
    assert asyncio.run(workers("abcd")) == [0, 1, 0, 1]


def test_a_worker_that_reads_other_tokens_is_counted() -> None:
    async def run() -> None:
        async with started(Fleet(deadly_once={"a"}, death=TokensDiffer), 1) as pool:
            await ask(pool, "a")
            assert pool.token_mismatches == 1

    asyncio.run(run())
