"""The routes that only the page needs. It reads everything else from the routes that the command uses."""

from itertools import chain
from typing import Annotated

from fastapi import FastAPI, HTTPException, Path, Query
from fastapi.responses import HTMLResponse, RedirectResponse, StreamingResponse

from conf.web.run_address import NAME
from operate.jobs.service.file_stream import ClosingResponse
from operate.jobs.service.messages import Message, Problem
from operate.jobs.service.page.archive import PolicyArchive, plan_archive
from operate.jobs.service.page.shell import FRAME_POLICY, PAGE_POLICY, render_frame, render_page
from operate.jobs.service.page.tickets import Tickets
from operate.jobs.service.run_routes import explain_faults
from operate.jobs.service.served_run import FindRun

OPEN_PATHS = ("/", "/frame", "/download")
"""The first two hold no data. A download needs a ticket, which only the token gets."""
OPEN_PARENTS = ("/runs",)
"""A run's address only leads to the page, whether or not the run exists."""

CHECKPOINT = r"(best|last|[0-9]{1,12})"
TAR = "application/x-tar"
HEADERS = {"Cache-Control": "no-store", "Referrer-Policy": "no-referrer", "X-Content-Type-Options": "nosniff"}


class Download(Message):
    path: str
    """Below the service's address. It needs no token, and works once, within a minute."""
    file: str
    bytes: int


def _stream_archive(archive: PolicyArchive) -> StreamingResponse:
    pieces = archive.stream()
    # The first piece opens the files, while an error can still be told by the status.
    first = next(pieces)
    about = {
        "Content-Length": str(archive.size),
        "Content-Disposition": f'attachment; filename="{archive.name}.tar"',
    }
    return ClosingResponse(chain([first], pieces), pieces.close, status=200, headers=HEADERS | about, media_type=TAR)


def add_page(app: FastAPI, find_run: FindRun) -> None:
    _add_documents(app)
    _add_downloads(app, find_run)


def _add_documents(app: FastAPI) -> None:
    @app.get("/", response_class=HTMLResponse, tags=["page"])
    def show_page() -> HTMLResponse:
        """The page of the team's jobs."""
        return HTMLResponse(render_page(), headers=HEADERS | {"Content-Security-Policy": PAGE_POLICY})

    @app.get("/frame", response_class=HTMLResponse, tags=["page"])
    def show_frame() -> HTMLResponse:
        """The empty sandbox in which the page shows a report."""
        return HTMLResponse(render_frame(), headers=HEADERS | {"Content-Security-Policy": FRAME_POLICY})

    @app.get("/runs/{run}", response_class=RedirectResponse, status_code=303, tags=["page"])
    def lead_to_run(run: Annotated[str, Path(pattern=f"^{NAME}(@{CHECKPOINT})?$")]) -> RedirectResponse:
        """Leads a browser from a run's address to that run on the page."""
        name = run.partition("@")[0]
        # The address is relative, so that it also holds behind a proxy that serves the page below a path.
        return RedirectResponse(f"../#run={name}&compare={name}", status_code=303)


def _add_downloads(app: FastAPI, find_run: FindRun) -> None:
    tickets: Tickets[PolicyArchive] = Tickets()
    no_run = {"model": Problem, "description": "There is no such run."}
    no_checkpoint = {"model": Problem, "description": "The checkpoint is missing or damaged."}
    no_ticket = {"model": Problem, "description": "The ticket is unknown, used or expired."}
    archived = {"content": {TAR: {}}, "description": "A tar file with one folder."}

    @app.post("/api/runs/{run}/download", tags=["page"], responses={404: no_run, 409: no_checkpoint})
    def prepare_download(
        run: str, checkpoint: Annotated[str | None, Query(pattern=f"^{CHECKPOINT}$")] = None
    ) -> Download:
        """A link to the policy of a checkpoint. Without `checkpoint` it is the best evaluated one, or else the last."""
        served = find_run(run)
        with explain_faults(run):
            archive = plan_archive(served, checkpoint)
        ticket = tickets.issue(archive)
        return Download(path=f"/download?ticket={ticket}", file=f"{archive.name}.tar", bytes=archive.size)

    @app.get(
        "/download",
        response_class=StreamingResponse,
        tags=["page"],
        responses={200: archived, 403: no_ticket, 409: no_checkpoint},
    )
    def send_archive(ticket: str) -> StreamingResponse:
        """The policy for which the ticket was issued."""
        archive = tickets.redeem(ticket)
        if archive is None:
            raise HTTPException(403, "this link was used or has expired: begin the download again on the page")
        return _stream_archive(archive)
