"""What `quorum serve` adds inside vLLM's server process: access control, and what the model carries.

vLLM creates ServedGuard by its name, without arguments, so the settings come from the environment.
"""

import json
import os
import signal
import threading
import time
from collections.abc import MutableMapping
from typing import Any

from fastapi.responses import Response

from conf.web.access import Access
from conf.web.guard import Application, HttpGuard, Receive, Send
from operate.serve import CARRIES, GUARDED, PARENT
from records.carried import CARRIED


class ServedGuard(HttpGuard):
    """Applies the access rules that `quorum serve` has chosen to vLLM's routes, and adds /v1/quorum.json."""

    def __init__(self, app: Application) -> None:
        carried = os.environ[CARRIES]

        async def route(scope: MutableMapping[str, Any], receive: Receive, send: Send) -> None:
            if carried and scope["type"] == "http" and scope["path"] == f"/v1/{CARRIED}":
                await Response(carried, media_type="application/json")(scope, receive, send)
            else:
                await app(scope, receive, send)

        super().__init__(route, access=_read_access())
        if PARENT in os.environ:
            threading.Thread(target=_end_with, args=(int(os.environ[PARENT]),), daemon=True).start()


def _end_with(parent: int) -> None:
    """Behind our own server, vLLM must not outlive it if that is killed."""
    while os.getppid() == parent:
        time.sleep(1.0)
    os.kill(os.getpid(), signal.SIGTERM)


def _read_access() -> Access:
    settings = json.loads(os.environ[GUARDED])
    settings |= {name: tuple(settings[name]) for name in ("tokens", "open_paths", "open_parents")}
    return Access(**settings)
