"""How POST /ask reaches the engine in its own process."""

import asyncio
from types import SimpleNamespace

import pytest

from conf.schema.rollout import SamplingConfig
from operate.ask.served import ServerUnusable
from operate.served import OwnServer


def test_a_question_under_way_ends_when_the_engine_stops():
    engine = SimpleNamespace(errored=False)

    async def never_answers(scope, receive, send):
        engine.errored = True
        await asyncio.Event().wait()

    async def ask():
        server = OwnServer("model", ())
        server.attach(never_answers, {"app": SimpleNamespace(state=SimpleNamespace(engine_client=engine))})
        await asyncio.to_thread(server.complete, [(1, 2)], n=1, sampling=SamplingConfig())

    with pytest.raises(ServerUnusable, match="engine has stopped"):
        asyncio.run(ask())
