"""ASGI middleware that applies the checks of conf/web/access.py and limits slow and large requests.

Guarantees: the application gets no request that `Access` refuses. It gets no request body that is too large, or
incomplete after the time limit, because the whole body is read before the application is called. The time for the
headers is not limited here; the server does that. HEAD reaches the application as GET (RFC 9110, 9.3.2).
"""

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping, MutableMapping
from typing import Any

from conf.web.access import Access, Refusal
from conf.web.errors import describe_error

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Application = Callable[[MutableMapping[str, Any], Receive, Send], Awaitable[None]]

BODY_TIMEOUT_S = 60.0
"""Longest time from the end of the headers to the end of the body."""


class BodyRefused(Exception):
    """The body is too large or too slow."""

    def __init__(self, refusal: Refusal) -> None:
        super().__init__(refusal.reason)
        self.refusal = refusal


class ClientLeft(Exception):
    """The client disconnected before its body was complete."""


class HttpGuard:
    """The middleware."""

    def __init__(
        self,
        app: Application,
        *,
        access: Access,
        body_timeout_s: float = BODY_TIMEOUT_S,
        max_body_bytes: int | None = None,
        max_bytes_by_path: Mapping[str, int] | None = None,
        streamed_below: str | None = None,
    ) -> None:
        """`max_bytes_by_path` holds in place of `max_body_bytes` for its paths. The routes whose paths begin with
        `streamed_below` read their bodies as they arrive, and must limit size and time themselves.
        """
        self._streamed_below = streamed_below
        self._app = app
        self._access = access
        self._body_timeout_s = body_timeout_s
        self._max_body_bytes = max_body_bytes
        self._max_bytes_by_path = max_bytes_by_path or {}

    async def __call__(self, scope: MutableMapping[str, Any], receive: Receive, send: Send) -> None:
        kind = scope["type"]
        if kind not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return
        refusal = self._refusal(scope)
        if refusal is not None:
            if kind == "http":
                await _refuse(send, scope["path"], refusal)
            else:
                await send({"type": "websocket.close", "code": 1008})
            return
        if kind == "websocket" or (self._streamed_below and scope["path"].startswith(self._streamed_below)):
            await self._app(scope, receive, send)
            return
        try:
            body = await self._body(receive, self._max_bytes_by_path.get(scope["path"], self._max_body_bytes))
        except BodyRefused as error:
            await _refuse(send, scope["path"], error.refusal)
            return
        except ClientLeft:
            return
        if scope["method"] == "HEAD":
            # FastAPI's routes do not take HEAD. This is a copy, so the server still knows to leave out the body.
            scope = {**scope, "method": "GET"}
        await self._app(scope, _whole(body, receive), send)

    def _refusal(self, scope: MutableMapping[str, Any]) -> Refusal | None:
        headers: list[tuple[bytes, bytes]] = list(scope["headers"])

        def every(name: bytes) -> list[bytes]:
            return [value for key, value in headers if key.lower() == name]

        refusal = self._access.refusal(
            # A web socket carries answers to any page that may open it.
            method=scope.get("method", "POST"),
            path=scope["path"],
            hosts=[value.decode("latin-1") for value in every(b"host")],
            origins=[value.decode("latin-1") for value in every(b"origin")],
            authorizations=every(b"authorization"),
            scheme="https" if scope.get("scheme") in ("https", "wss") else "http",
        )
        return refusal or self._access.refuse_other_user(
            path=scope["path"],
            client=scope.get("client"),
            server=scope.get("server"),
            is_forwarded=bool(every(b"x-forwarded-for")),
        )

    async def _body(self, receive: Receive, max_bytes: int | None) -> bytes:
        body = bytearray()
        try:
            async with asyncio.timeout(self._body_timeout_s):
                more = True
                while more:
                    message = await receive()
                    if message["type"] != "http.request":
                        raise ClientLeft
                    body += message.get("body", b"")
                    more = message.get("more_body", False)
                    if max_bytes is not None and len(body) > max_bytes:
                        limit = f"{max_bytes / 2**20:g} MiB"
                        raise BodyRefused(Refusal(status=413, reason=f"the request is larger than {limit}"))
        except TimeoutError:
            reason = f"the request's body did not arrive within {self._body_timeout_s:g} s"
            raise BodyRefused(Refusal(status=408, reason=reason)) from None
        return bytes(body)


def _whole(body: bytes, receive: Receive) -> Receive:
    """A `receive` function that returns the whole body once, and then the further messages of the connection."""
    waiting = [body]

    async def receive_whole() -> Message:
        if waiting:
            return {"type": "http.request", "body": waiting.pop(), "more_body": False}
        return await receive()

    return receive_whole


async def _refuse(send: Send, path: str, refusal: Refusal) -> None:
    body = json.dumps(describe_error(path, refusal.status, refusal.reason)).encode()
    headers = [
        (b"content-type", b"application/json"),
        (b"content-length", str(len(body)).encode()),
        # What the client is still sending is not waited for.
        (b"connection", b"close"),
    ]
    if refusal.status == 401:
        headers.append((b"www-authenticate", b"Bearer"))
    await send({"type": "http.response.start", "status": refusal.status, "headers": headers})
    await send({"type": "http.response.body", "body": body})
