"""The chat for visitors, at /.

Guarantees: the page itself holds nothing of the project. It sends the key and the visitor's name as headers, and there
is no cookie, so another site cannot act for a visitor.
"""

import re
import secrets
from collections.abc import Sequence

from fastapi import FastAPI, HTTPException, Request
from fastapi.responses import HTMLResponse

from operate.chat.session import Session
from operate.chat.web import HEADERS, HELPERS, PACKAGE, add_exchanges
from operate.service.service import Service
from operate.service.visitors import Visitors
from records.report.page import render, templates
from rewards.sql.dialect import dialect_named
from rewards.sql.files import engine_of
from selection.wording import text_key

PACKAGES = ("operate.service", PACKAGE)
VISITOR = "X-Visitor"
OFFERED = 5
"""Verified questions on the first screen."""


class _VisitedHost:
    """The `Host` of many visitors, who take turns."""

    def __init__(self, service: Service) -> None:
        def open_session() -> Session:
            return Session(service.current, service.databases, service.desk, verb="serve", first_id=choose_first_id())

        self._visitors = Visitors(open_session)
        self.answer, self.run, self.weigh = service.answer, service.run, self._visitors.weigh

    def find_session(self, request: Request) -> Session:
        if not re.fullmatch(r"[0-9a-f]{32}", name := request.headers.get(VISITOR, "")):
            raise HTTPException(400, f"the header {VISITOR} needs 32 random hexadecimal digits")
        return self._visitors.find(name)


def add_chat(app: FastAPI, service: Service) -> None:
    host = _VisitedHost(service)
    add_exchanges(app, host, below="/chat")

    @app.get("/", include_in_schema=False)
    async def page(request: Request) -> HTMLResponse:
        return render_shell("visit", "Quorum", ("chat.js", "visit.js"), known=service.is_visitor(request))

    @app.get("/chat", include_in_schema=False)
    async def conversation(request: Request) -> HTMLResponse:
        session = host.find_session(request)
        return await service.run(lambda: _render_conversation(service, session), request)


def choose_first_id() -> int:
    """An open page may still show the answers of a conversation that is gone. Their ids must not mean new ones."""
    return secrets.randbelow(2**52)  # JavaScript counts exactly up to 2**53


def render_shell(name: str, title: str, scripts: Sequence[str], *, known: bool) -> HTMLResponse:
    """A page that fetches its content. A browser also shows one with the status 401, and it then asks for the key."""
    own = ("chart.js", "request.js", "key.js", *scripts)
    html = render(f"{name}.html.j2", title=title, package=PACKAGES, scripts=own, live=True)
    return HTMLResponse(html, 200 if known else 401, HEADERS if known else HEADERS | {"WWW-Authenticate": "Bearer"})


def render_part(template: str, **values: object) -> HTMLResponse:
    return HTMLResponse(templates(PACKAGES).get_template(template).render(**values, **HELPERS), headers=HEADERS)


def choose_offered(questions: Sequence[str]) -> list[str]:
    """Short ones, which have as few words in common as possible."""
    by_length = sorted(dict.fromkeys(questions), key=len)
    short = by_length[: max(OFFERED, len(by_length) // 2)]
    words = {question: set(text_key(question).split()) for question in short}
    chosen: list[str] = []
    seen: set[str] = set()
    while words and len(chosen) < OFFERED:
        chosen.append(max(words, key=lambda question: len(words[question] - seen) / (len(words[question]) + 2)))
        seen |= words.pop(chosen[-1])
    return chosen


def _render_conversation(service: Service, session: Session) -> HTMLResponse:
    tables = {name: dialect_named(engine_of(at)).schema(str(at)).tables for name, at in service.databases.items()}
    first = next(iter(service.databases.values()))
    offered = choose_offered(service.current.verified.list_questions(str(first)))
    values = {"session": session, "exchanges": list(session.exchanges), "tables": tables, "offered": offered}
    return render_part("conversation.html.j2", **values)
