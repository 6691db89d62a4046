"""Puts the routes of the trainer service together, behind the cluster's token."""

import os
import re
from functools import cache, partial
from importlib import metadata
from typing import Any

from fastapi import FastAPI, HTTPException, Request
from fastapi.exceptions import RequestValidationError
from fastapi.openapi.utils import get_openapi
from fastapi.responses import JSONResponse

from conf.runtime.errors import QuorumError
from conf.web.access import Access
from conf.web.guard import Application, HttpGuard
from conf.web.run_address import NAME
from operate.jobs.service.dispatcher import Dispatcher
from operate.jobs.service.housekeeping_routes import add_housekeeping_routes
from operate.jobs.service.job_routes import UPLOADS, add_job_routes, add_list_route, add_upload_routes
from operate.jobs.service.messages import Problem
from operate.jobs.service.ownership import RESULT_FOLDERS
from operate.jobs.service.page.routes import OPEN_PARENTS, OPEN_PATHS, add_page
from operate.jobs.service.queue import JobQueue
from operate.jobs.service.run_routes import add_run_routes
from operate.jobs.service.served_run import FindRun, ServedRun
from operate.jobs.service.uploads import UploadRefused
from operate.jobs.service.views import Views

MAX_BODY_BYTES = 16 * 2**20
"""Of every request but an upload."""
HEALTH, DESCRIPTION = "/health", "/openapi.json"
_PROBLEMS = {
    400: "The request cannot be read.",
    401: "The cluster's token is missing or wrong.",
    404: "There is no such job, run or file.",
    408: "The request did not arrive in time.",
    409: "The request conflicts with a job, a run or the service's disk.",
    413: "The request is too large.",
    422: "A value is unfit.",
}


def build_app(queue: JobQueue, dispatcher: Dispatcher, *, host: str, port: int, token: str) -> Application:
    app = FastAPI(
        title="Quorum's trainer service",
        version=metadata.version("quorum-sql"),
        openapi_url=DESCRIPTION,
        docs_url=None,  # these two pages load their scripts from the internet
        redoc_url=None,
        responses={status: {"model": Problem, "description": text} for status, text in _PROBLEMS.items()},
    )
    for kind in (QuorumError, OSError, RequestValidationError):
        app.add_exception_handler(kind, _describe_refusal)

    @app.get(HEALTH, tags=["service"])
    def check_health() -> dict[str, str]:
        """Answers while the service runs, also if Ray does not."""
        return {"status": "ok"}

    add_list_route(app, queue, dispatcher)
    add_job_routes(app, queue, dispatcher)
    add_upload_routes(app, queue)
    add_housekeeping_routes(app, queue, dispatcher)
    find_run = _build_finder(queue, dispatcher)
    add_run_routes(app, find_run)
    add_page(app, find_run)
    open_paths = (HEALTH, DESCRIPTION, *OPEN_PATHS)
    access = Access(host=host, port=port, tokens=(token,), open_paths=open_paths, open_parents=OPEN_PARENTS)
    app.openapi = cache(partial(_describe_routes, app, access))  # type: ignore[method-assign]
    return HttpGuard(app, access=access, max_body_bytes=MAX_BODY_BYTES, streamed_below=UPLOADS)


def _build_finder(queue: JobQueue, dispatcher: Dispatcher) -> FindRun:
    def find_run(name: str) -> ServedRun:
        views = Views(queue.store.list_jobs(), dispatcher)
        if owner := views.runs.owners.get(name):
            return ServedRun(name=name, folder=owner.folder, state=views.read_state(owner))
        if re.fullmatch(NAME, name):  # a run whose job is lost keeps its address
            for folder in (queue.folder / results / name for results in RESULT_FOLDERS):
                if os.path.isdir(folder):
                    return ServedRun(name=name, folder=folder)
        raise HTTPException(404, f"the service has no run {name}: `quorum jobs list` shows its jobs")

    return find_run


def _describe_refusal(request: Request, error: Exception) -> JSONResponse:
    status, reason = 409, str(error)
    if isinstance(error, UploadRefused):
        status = error.status
    elif isinstance(error, RequestValidationError):
        problems = (f"{'.'.join(map(str, problem['loc']))}: {problem['msg']}" for problem in error.errors())
        status, reason = 422, "; ".join(problems)
    # A reason may quote half of a surrogate pair from the request.
    return JSONResponse({"detail": reason.encode(errors="replace").decode()}, status)


def _describe_routes(app: FastAPI, access: Access) -> dict[str, Any]:
    """FastAPI's description, with the token, of which it does not know."""
    description = get_openapi(title=app.title, version=app.version, routes=app.routes)
    description["components"]["securitySchemes"] = {"token": {"type": "http", "scheme": "bearer"}}
    for path, operations in description["paths"].items():
        for operation in operations.values():
            operation["security"] = [] if access.is_open(path) else [{"token": []}]
    return description
