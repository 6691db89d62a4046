"""A real HTTP server on this machine that answers as a hosted model would, or as a broken one."""

import json
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Reply = tuple[int, Any, dict[str, str]]
"""Status, what is sent as JSON (bytes as they are), headers."""
Serve = Callable[[Callable[[int, dict[str, Any]], Reply]], "Server"]


class Server:
    """Answers each POST with what `reply(number of the request, body)` says, and remembers bodies and headers. A GET
    finds the JSON in `pages`, by path.
    """

    def __init__(self, reply: Callable[[int, dict[str, Any]], Reply]) -> None:
        self.bodies: list[dict[str, Any]] = []
        self.keys: list[str | None] = []
        self.headers: list[dict[str, str]] = []
        self.times: list[float] = []
        self.pages: dict[str, Any] = {}
        lock = threading.Lock()
        server = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["content-length"])))
                with lock:
                    number = len(server.bodies)
                    server.bodies.append(body)
                    server.keys.append(self.headers["authorization"])
                    server.headers.append(dict(self.headers))
                    server.times.append(time.monotonic())
                self.answer(*reply(number, body))

            def do_GET(self) -> None:
                self.answer(200 if self.path in server.pages else 404, server.pages.get(self.path), {})

            def answer(self, status: int, answer: Any, headers: dict[str, str]) -> None:
                payload = answer if isinstance(answer, bytes) else json.dumps(answer).encode()
                self.send_response(status)
                for name, value in {**headers, "content-length": str(len(payload))}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(payload)

            def log_message(self, format: str, *args: object) -> None:
                pass

        class Listener(ThreadingHTTPServer):
            def handle_error(self, *_: object) -> None:
                """A client that no longer waits is part of a test."""

        self.http = Listener(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.http.server_address[1]}/v1"
        threading.Thread(target=self.http.serve_forever, kwargs={"poll_interval": 0.02}, daemon=True).start()


def choices(body: dict[str, Any], most: int = 100) -> Reply:
    texts = [f"<think>easy</think>SELECT {i}" for i in range(min(most, body.get("n", 1)))]
    usage = {"prompt_tokens": 50, "completion_tokens": 7 * len(texts)}
    return 200, {"choices": [{"message": {"content": text}} for text in texts], "usage": usage}, {}
