"""Shows a run as a local web page that refreshes itself.

Guarantees: the server only answers GET for its two addresses, and only under the names of the address on which it
listens (conf/web/access.py). So a foreign web page cannot read the run through the visitor's browser. A connection is
closed after REQUEST_S. By default the server listens on the loopback address. There is no login.
"""

import hashlib
import json
import socket
import socketserver
import sys
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock, Timer
from typing import Any
from urllib.parse import parse_qs, urlsplit

from conf.errors import QuorumError
from conf.web.access import Access
from conf.web.address import AddressInUse, address_family, authority, cannot_listen, check_port
from operate.watch.live import LiveRun
from records.report.page import render, templates
from records.report.run_page import RunView

__all__ = ["LOOPBACK", "AddressInUse", "WatchServer"]

LOOPBACK = "127.0.0.1"
REQUEST_S = 30.0
"""Longest duration of a connection, which carries one request, seconds."""
PACKAGE = "operate.watch"
PARTS = ("overview", "events", "curves", "answers", "samples")
"""Parts of the page that are refreshed."""


def fragments(run: RunView) -> dict[str, str]:
    """The changing parts of the page as escaped HTML, by their id."""
    template = templates(PACKAGE).get_template("watch_part.html.j2")
    return {part: template.render(run=run, part=part) for part in PARTS}


class WatchServer(ThreadingHTTPServer):
    """Serves one run folder. The threads of the server take turns to read it."""

    daemon_threads = True

    def __init__(self, path: Path, *, host: str = LOOPBACK, port: int = 0) -> None:
        """port 0: any free one. Raises RunFolderError, AddressInUse."""
        self.live = LiveRun(path)
        self.reading = Lock()
        settings = {"host_setting": "--host", "port_setting": "--port"}
        check_port(host, port, **settings)
        self.address_family = address_family(host)
        try:
            super().__init__((host, port), _Handler)
        except OSError as error:
            raise cannot_listen(host, port, error, **settings) from error
        self.access = Access(host=host, port=self.server_port)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores browsers that leave before they have the whole answer."""
        if not isinstance(sys.exception(), ConnectionError | TimeoutError):
            super().handle_error(request, client_address)

    def server_bind(self) -> None:
        """Like HTTPServer's, but does not ask the network for this machine's full name."""
        socketserver.TCPServer.server_bind(self)
        self.server_name, self.server_port = str(self.server_address[0]), int(self.server_address[1])

    @property
    def url(self) -> str:
        return f"http://{authority(self.server_name, self.server_port)}/"

    def page(self) -> str:
        with self.reading:
            run = self.live.refresh()
        title = f"{run.name} · Quorum"
        return render(
            "watch.html.j2",
            title=title,
            package=PACKAGE,
            scripts=["chart.js", "watch.js"],
            live=True,
            run=run,
            parts=PARTS,
        )

    def state(self, seen: str) -> str | None:
        """The changing parts as JSON with a digest; None when the page already has this digest."""
        with self.reading:
            parts = fragments(self.live.refresh())
        digest = hashlib.sha256("".join(parts.values()).encode()).hexdigest()
        return None if digest == seen else json.dumps({"digest": digest, "parts": parts})


class _Handler(BaseHTTPRequestHandler):
    server: WatchServer
    timeout = REQUEST_S
    """Of one read; `setup` limits all of them together."""

    def setup(self) -> None:
        super().setup()
        self._limit = Timer(REQUEST_S, self._give_up)
        self._limit.daemon = True
        self._limit.start()

    def finish(self) -> None:
        self._limit.cancel()
        super().finish()

    def _give_up(self) -> None:
        with suppress(OSError):
            self.connection.shutdown(socket.SHUT_RDWR)

    def do_GET(self) -> None:
        try:
            address = urlsplit(self.path)
        except ValueError:
            self._answer(HTTPStatus.BAD_REQUEST, "text/plain", "This is not an address.")
            return
        # An address that names a host itself counts before the header.
        hosts = [address.netloc] if address.netloc else self.headers.get_all("Host", [])
        refusal = self.server.access.refusal(
            method=self.command, path=address.path, hosts=hosts, origins=self.headers.get_all("Origin", [])
        )
        if refusal is not None:
            self._answer(HTTPStatus(refusal.status), "text/plain", f"Not answered: {refusal.reason}.")
            return
        try:
            if address.path == "/":
                self._answer(HTTPStatus.OK, "text/html", self.server.page())
            elif address.path == "/state":
                (seen,) = parse_qs(address.query).get("seen", [""])[:1]
                state = self.server.state(seen)
                self._answer(HTTPStatus.OK if state else HTTPStatus.NO_CONTENT, "application/json", state or "")
            else:
                self._answer(HTTPStatus.NOT_FOUND, "text/plain", "There is nothing at this address.")
        except QuorumError as error:
            self._answer(HTTPStatus.INTERNAL_SERVER_ERROR, "text/plain", str(error))

    def do_HEAD(self) -> None:
        self.do_GET()

    def _answer(self, status: HTTPStatus, kind: str, text: str) -> None:
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Type", f"{kind}; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        self.send_header("X-Content-Type-Options", "nosniff")
        with suppress(ConnectionError):  # whoever asked may have gone
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Logs nothing for requests."""
