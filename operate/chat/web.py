"""The chat as a local web page.

Guarantees: it listens on the loopback address, and answers neither pages of other sites nor requests under another name
(conf/web/access.py). The server escapes all HTML, and the page may run only its own script. There is no login.
"""

import socket
import sys
from collections.abc import Callable

import uvicorn
from fastapi import FastAPI, Request
from fastapi.exceptions import RequestValidationError
from fastapi.responses import HTMLResponse, JSONResponse
from pydantic import BaseModel, Field

from conf.arguments import LOOPBACK
from conf.errors import QuorumError
from conf.passwords import without_passwords
from conf.terminal import cell, visible
from conf.web.access import Access
from conf.web.address import cannot_listen, check_port
from conf.web.guard import HttpGuard
from operate.ask.http import MOST_CHARS
from operate.chat.chart import choose_bars, choose_lines
from operate.chat.exchange import Exchange, Verdict
from operate.chat.main_thread import MainThread
from operate.chat.session import Session
from operate.serve import MAX_BODY_BYTES
from records.report.page import render, templates
from records.report.samples import highlighted

PACKAGE = "operate.chat"
HEADERS = {
    "Cache-Control": "no-store",
    "X-Content-Type-Options": "nosniff",
    # A page's own policy cannot say this. Another site could otherwise let its visitor click "Right" unawares.
    "Content-Security-Policy": "frame-ancestors 'none'",
}
_HELPERS = {
    "text": lambda text: visible(text, lines=True),
    "cell": cell,
    "highlighted": highlighted,
    "choose_bars": choose_bars,
    "choose_lines": choose_lines,
}


class _Asked(BaseModel):
    question: str = Field(max_length=MOST_CHARS)
    follows: int | None = None


class _Judged(BaseModel):
    id: int
    verdict: Verdict
    sql: str | None = Field(default=None, max_length=MOST_CHARS)
    question: str | None = Field(default=None, max_length=MOST_CHARS)


def build_app(session: Session, main: MainThread) -> FastAPI:
    """The page, and two routes that return the HTML of one exchange."""
    app = FastAPI(openapi_url=None)

    async def fragment(work: Callable[[], Exchange]) -> HTMLResponse:
        template = templates(PACKAGE).get_template("exchange.html.j2")
        return HTMLResponse(template.render(exchange=await main.call(work), **_HELPERS), headers=HEADERS)

    @app.get("/")
    async def page() -> HTMLResponse:
        title, scripts = f"{', '.join(session.databases)} · Quorum", ["chart.js", "chat.js"]
        values = {"session": session, "exchanges": list(session.exchanges), **_HELPERS}
        html = render("chat.html.j2", title=visible(title), package=PACKAGE, scripts=scripts, live=True, **values)
        return HTMLResponse(html, headers=HEADERS)

    @app.post("/ask")
    async def ask(asked: _Asked) -> HTMLResponse:
        return await fragment(lambda: session.ask(asked.question, follows=asked.follows))

    @app.post("/verdict")
    async def judge(said: _Judged) -> HTMLResponse:
        return await fragment(lambda: session.judge(said.id, said.verdict, sql=said.sql, question=said.question))

    @app.exception_handler(QuorumError)
    async def refuse(request: Request, error: QuorumError) -> JSONResponse:
        return JSONResponse({"detail": visible(without_passwords(str(error)))}, status_code=400, headers=HEADERS)

    @app.exception_handler(RequestValidationError)
    async def refuse_body(request: Request, error: RequestValidationError) -> JSONResponse:
        return await refuse(request, QuorumError(error.errors()[0]["msg"]))

    return app


def listen(port: int) -> socket.socket:
    """A socket on the loopback address; port 0 is any free one. Raises AddressInUse."""
    settings = {"host_setting": "the loopback address", "port_setting": "--port"}
    check_port(LOOPBACK, port, **settings)
    try:
        return socket.create_server((LOOPBACK, port))
    except OSError as error:
        raise cannot_listen(LOOPBACK, port, error, **settings) from error


def serve_page(session: Session, listener: socket.socket) -> None:
    """Prints the address, and serves until the process is interrupted."""
    main, port = MainThread(), listener.getsockname()[1]
    app = HttpGuard(build_app(session, main), access=Access(host=LOOPBACK, port=port), max_body_bytes=MAX_BODY_BYTES)
    server = uvicorn.Server(uvicorn.Config(app, log_level="warning", ws="none"))
    sys.stdout.write(f"http://{LOOPBACK}:{port}/  (Ctrl-C ends it)\n")
    sys.stdout.flush()
    main.serve(lambda: server.run([listener]))
