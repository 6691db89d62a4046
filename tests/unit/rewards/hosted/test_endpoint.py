"""A hosted model's client against a real server on this machine: every way in which a server can fail is typed."""

import asyncio
import logging
import threading
import time
from typing import Any

import pytest

from conf.schema.endpoint import EndpointConfig
from rewards.hosted.client import OpenAIEndpoint
from rewards.hosted.endpoint import EndpointError, EndpointMalformed, EndpointRefused, EndpointUnavailable, Reply
from tests.support.answering.chat_server import Serve, Server, choices

KEY = "sk-hunter2"


@pytest.fixture(autouse=True)
def key(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OPENAI_API_KEY", KEY)
    monkeypatch.setattr("rewards.hosted.client.FIRST_PAUSE_S", 0.01)


def ask(server: Server, n: int = 1, **settings: Any) -> Reply:
    usual = {"requests_per_minute": 60000, "retries": 2, "key_variable": "OPENAI_API_KEY"}
    config = EndpointConfig(api=server.url, name="big", **usual | settings)

    async def once() -> Reply:
        async with OpenAIEndpoint(config) as endpoint:
            return await endpoint.complete([{"role": "user", "content": "?"}], n=n, max_tokens=9, temperature=0.5)

    return asyncio.run(once())


def test_a_reply_says_what_it_cost(serve: Serve) -> None:
    server = serve(lambda number, body: choices(body, most=2))
    reply = ask(server, n=3)
    assert [choice.text[-8:] for choice in reply.choices] == ["SELECT 0", "SELECT 1", "SELECT 0"]
    assert (reply.prompt_tokens, reply.requests, [choice.tokens for choice in reply.choices]) == (100, 2, [7, 7, 7])
    asked = {"model": "big", "messages": [{"role": "user", "content": "?"}], "max_tokens": 9, "temperature": 0.5}
    assert server.bodies == [{**asked, "n": 3}, asked]
    assert server.keys == [f"Bearer {KEY}"] * 2


def test_a_pause_that_the_server_asks_for_is_kept(serve: Serve) -> None:
    failures = [(429, {"error": "slow down"}, {"retry-after": "0.3"}), (500, {"error": "oops"}, {})]
    server = serve(lambda number, body: failures[number] if number < 2 else choices(body))
    assert ask(server).requests == 3
    assert server.times[1] - server.times[0] >= 0.3


def test_a_pause_that_is_too_long_ends_the_call(serve: Serve) -> None:
    server = serve(lambda number, body: (429, {"error": "quota"}, {"retry-after": "3600"}))
    with pytest.raises(EndpointUnavailable, match=r"after 1 requests, .*status 429: .*quota.*a pause of 3600 s"):
        ask(server)


@pytest.mark.parametrize(
    ("reply", "kind", "message", "requests"),
    [
        ((500, {"error": "down"}, {}), EndpointUnavailable, "after 3 requests, the last: status 500: .*down", 3),
        ((401, {"error": f"bad key {KEY}"}, {}), EndpointRefused, "variable OPENAI_API_KEY .*bad key [.]{3}", 1),
        ((404, {"error": "no model big"}, {}), EndpointRefused, "refused the request .status 404: .*no model big", 1),
        ((307, b"", {"location": "http://127.0.0.1:9/v1"}), EndpointRefused, "refused the request .status 307", 1),
        ((200, b'{"choices": [', {"content-type": "application/json"}), EndpointMalformed, "JSON expected, found", 3),
        ((200, b"<html>busy</html>", {}), EndpointMalformed, "JSON expected, found '<html>busy", 3),
        ((200, {"choices": [{"message": {}, "x": KEY}]}, {}), None, "", 1),
        ((200, {"choices": [{"x": KEY}]}, {}), EndpointMalformed, "choices with a message .*[.]{3}", 1),
    ],
)
def test_every_failure_has_its_kind_and_no_key_is_repeated(
    reply: Any,
    kind: type[EndpointError] | None,
    message: str,
    requests: int,
    serve: Serve,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.DEBUG)
    server = serve(lambda number, body: reply)
    if kind is None:
        assert ask(server).choices[0].text == ""
    else:
        with pytest.raises(kind, match=message) as caught:
            ask(server)
        assert KEY not in str(caught.value)
        assert caught.value.__cause__ is None
    assert len(server.bodies) == requests
    assert caplog.records
    assert KEY not in caplog.text


def test_a_slow_answer_is_given_up_and_asked_for_again(serve: Serve) -> None:
    """The first answer comes too late, the second in time."""
    over, answered = threading.Event(), []

    def late(number: int, body: dict[str, Any]) -> Any:
        if number == 0:
            over.wait(60.0)
        answered.append(number)
        return choices(body)

    server = serve(late)
    started = time.monotonic()
    assert ask(server, timeout_s=1.0).requests == 2
    assert time.monotonic() - started >= 1.0
    assert answered == [1]
    over.set()


def test_silence_is_unavailable(serve: Serve) -> None:
    over = threading.Event()
    server = serve(lambda number, body: (over.wait(5.0), choices(body))[1])
    with pytest.raises(EndpointUnavailable, match="did not answer after 2 requests, the last: ReadTimeout"):
        ask(server, timeout_s=0.1, retries=1)
    over.set()


def test_a_server_that_asks_for_no_key_gets_none(serve: Serve, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("OPENAI_API_KEY")
    server = serve(lambda number, body: choices(body))
    ask(server, key_variable=None)
    assert server.keys == [None]
