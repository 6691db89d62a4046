"""Starts a private Ray that ends with this process, or connects to a running cluster. Ray is imported at the first
call.

Guarantees: workers import this process's code, whatever the working directory contains. A private Ray and its workers
listen only on loopback. It also starts when TMPDIR is too long for sockets or the home folder is read-only. On a
cluster, workers have their own copy of the code, and actors compare it with the driver's (placement/same_code.py).
"""

import os
import re
import secrets
import shutil
import signal
import sys
import sysconfig
import tempfile
import threading
from collections.abc import Iterator
from contextlib import ExitStack, chdir, contextmanager, suppress
from functools import cache
from pathlib import Path
from typing import Any

import psutil

from conf.runtime.errors import QuorumError, Terminated
from conf.runtime.processes import ROOT, room_in, short_folder
from placement.same_code import variables

OBJECT_STORE_BYTES = 512 * 2**20
"""Size of Ray's object store. Groups and training sequences are small, and weights never pass through it."""
START_TRIES = 3
STDERR = 2
NICENESS = 5
"""Niceness of workers, unless the user's environment sets another. With Ray's own default, 15, workers get a thirtieth
of a core that another program uses. It would also leave no lower priority for processes that should give way to others,
such as a learner that runs next to engines."""
KEEPALIVE, KEEPALIVE_MS = "RAY_grpc_keepalive_timeout_ms", 60_000
"""How long an actor keeps a silent connection. With Ray's own 20 s, a partition of that length fails the calls that are
under way, and a healthy worker is replaced."""
NO_SPARE_WORKERS = {"enable_worker_prestart": False, "prestart_worker_first_driver": False}
"""Ray would start a worker for each core and wait for them. An actor with variables of its own can use none."""
NO_TASK_EVENTS = {"task_events_report_interval_ms": 0}
"""Ray would keep a record of 3 KB for each call of an actor, for a dashboard that a private Ray does not have."""
ON_LOOPBACK = {
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # on Linux too; without it Ray replaces a node's address 127.0.0.1
    "GLOO_SOCKET_IFNAME": "lo",
    "NCCL_SOCKET_IFNAME": "lo",
    "VLLM_HOST_IP": "127.0.0.1",
}
"""The environment of a Ray that no other machine joins. Its workers inherit it."""
_MANY_WORKERS = re.compile(r"WARNING: \d+ \w+ worker processes have been started")
_LONGEST_SOCKET = "ray/session_2026-01-01_00-00-00_000000_4194304/sockets/plasma_store"
"""Longest path of one of Ray's sockets inside its folder."""


class RayUnavailable(QuorumError):
    """Ray could not be started or reached."""


class RayLate(RayUnavailable):
    """Ray's own processes did not start in time."""


def start_private_ray(cpus: int, *, metrics: bool = False) -> None:
    """Starts a private Ray, which exports metrics only with `metrics`. Ray gives its own processes 30 s to start, which
    may be too short on a busy machine, so there are several tries.

    Raises RayUnavailable.
    """
    from tenacity import RetryCallState, Retrying, retry_if_exception_type, stop_after_attempt

    os.environ.setdefault("RAY_worker_niceness", str(NICENESS))
    give_token()
    if (core := sys.modules.get("ray._raylet")) is not None:
        core.Config.initialize("")  # Ray has read RAY_AUTH_MODE at its import; it refreshes its own default so too
    folder = ray_folder()
    before = set(psutil.Process().children(recursive=True))

    def kill_started(state: RetryCallState) -> None:
        for process in set(psutil.Process().children(recursive=True)) - before:
            with suppress(psutil.NoSuchProcess):
                process.kill()

    is_late = retry_if_exception_type(RayLate)
    for attempt in Retrying(retry=is_late, stop=stop_after_attempt(START_TRIES), after=kill_started, reraise=True):
        with attempt, _omit_helpers(metrics=metrics), _keep_on_loopback():
            _init(
                "on this machine",
                address="local",  # it never joins another Ray that runs on this machine
                num_cpus=cpus,
                include_dashboard=False,
                object_store_memory=OBJECT_STORE_BYTES,
                _system_config=NO_SPARE_WORKERS | NO_TASK_EVENTS | {"enable_metrics_collection": metrics},
                **({} if folder is None else {"_temp_dir": folder}),
            )


def connect_ray(address: str) -> None:
    """Connects to a running cluster. Raises RayUnavailable."""
    patience = {KEEPALIVE: os.environ.setdefault(KEEPALIVE, str(KEEPALIVE_MS))}
    _hide_worker_warning()
    _init(f"at {address}", address=address, runtime_env={"env_vars": variables() | patience})


@cache
def _hide_worker_warning() -> None:
    """A node warns every driver when it has four worker processes for each CPU. Each job has such a process on the
    head, so a queue of jobs is enough for that, and nothing is wrong. Ray's other messages are still shown.

    Ray has no option for this, so one of its private functions is wrapped.
    """
    from ray._private import worker

    show = worker.print_to_stdstream

    def show_others(data: dict[str, Any], ignore_prefix: bool) -> None:
        if lines := [line for line in data["lines"] if not _MANY_WORKERS.match(line)]:
            show(data | {"lines": lines}, ignore_prefix)

    worker.print_to_stdstream = show_others


def ray_folder() -> str | None:
    """A short folder for the files of a Ray on this machine; None if Ray's own choice works. Raises NoShortFolder."""
    own = os.environ.get("RAY_TMPDIR") or os.environ.get("TMPDIR") or "/tmp"
    return None if room_in(own, _LONGEST_SOCKET) else short_folder()


def give_token() -> None:
    """Makes the private Ray of this process ask for a token, unless RAY_AUTH_MODE says otherwise. The process gets a
    token of its own if Ray cannot write one to the home folder.
    """
    # Before 2.59, Ray's default is to ask for none.
    mode = os.environ.setdefault("RAY_AUTH_MODE", "token")
    has_token = any(os.environ.get(name) for name in ("RAY_AUTH_TOKEN", "RAY_AUTH_TOKEN_PATH"))
    if not has_token and mode.lower() != "disabled" and not home_holds_token():
        os.environ["RAY_AUTH_TOKEN"] = secrets.token_hex(32)


def home_holds_token() -> bool:
    """Whether Ray's token is in the user's home folder, or can be written there."""
    try:
        folder = Path.home() / ".ray"
        folder.mkdir(parents=True, exist_ok=True)
    except (OSError, RuntimeError):  # RuntimeError: no HOME, and no such user
        return False
    return os.access(folder / "auth_token", os.R_OK) or os.access(folder, os.W_OK)


@contextmanager
def _omit_helpers(*, metrics: bool) -> Iterator[None]:
    """A Ray that starts in the block has no autoscaler, log monitor and dashboard server, and without `metrics` only
    the agent of a minimal installation. Each takes seconds to import. Even with include_dashboard=False that server
    runs, for usage statistics, and asks the metadata addresses of clouds where it is.

    ray.init has no options for this. A version of Ray without these private names starts its helpers.
    """
    import ray  # noqa: F401

    def omit(*_: object, **__: object) -> None:
        return None

    node, utils = (sys.modules.get(f"ray._private.{name}") for name in ("node", "utils"))
    starts = ("start_monitor", "start_log_monitor", "start_api_server")
    changes: list[tuple[object, str, object]] = [(getattr(node, "Node", None), name, omit) for name in starts]
    if not metrics:
        changes.append((utils, "get_dashboard_dependency_error", ImportError))
    with ExitStack() as changed:
        for owner, name, instead in changes:
            if hasattr(owner, name):
                changed.callback(setattr, owner, name, getattr(owner, name))
                setattr(owner, name, instead)
        yield


@contextmanager
def _keep_on_loopback() -> Iterator[None]:
    """A Ray that starts in the block has the environment ON_LOOPBACK. This process may join a cluster later."""
    with ExitStack() as changed:
        if (constants := sys.modules.get("ray._private.ray_constants")) is not None:  # it has read its variable
            changed.callback(setattr, constants, "ENABLE_RAY_CLUSTER", constants.ENABLE_RAY_CLUSTER)
            vars(constants)["ENABLE_RAY_CLUSTER"] = False
        changed.callback(os.environ.update, {name: os.environ[name] for name in ON_LOOPBACK if name in os.environ})
        for name, value in ON_LOOPBACK.items():
            os.environ[name] = value
            changed.callback(os.environ.pop, name)
        yield


def _init(where: str, **settings: Any) -> None:
    import ray

    handler = signal.getsignal(signal.SIGTERM)
    try:
        # Ray puts the working directory first on its workers' path, where another project's packages may lie.
        with chdir(_import_folder()), _buffered_errors():
            ray.init(**settings, log_to_driver=False, logging_level="ERROR")
    except (RuntimeError, OSError, ValueError) as error:
        raise RayUnavailable(_sentence(where, error)) from error
    except Exception as error:
        # Ray has no class for processes that come up late: it raises a bare Exception. Any other kind is ours to see.
        if type(error) is not Exception:
            raise
        raise RayLate(_sentence(where, error)) from error
    finally:
        if callable(handler) and threading.current_thread() is threading.main_thread():
            # Ray has put its own in the place, which prints the C++ stack.
            signal.signal(signal.SIGTERM, handler)


def _import_folder() -> Path:
    """The first folder on the import path of workers: the checkout. Empty if the code is installed, because Python's
    own modules come first there.
    """
    installed = {Path(sysconfig.get_path(name)).resolve() for name in ("purelib", "platlib")}
    return Path(sys.prefix) if ROOT in installed else ROOT


@contextmanager
def _buffered_errors() -> Iterator[None]:
    """Holds back what is written to stderr while Ray starts.

    If SIGTERM arrives then, Ray writes its C++ stack and exits with the signal's number. In that case nothing is shown,
    and Terminated is raised instead. Otherwise the text is written when the block ends.
    """
    sys.stderr.flush()
    with ExitStack() as opened:
        real = os.dup(STDERR)
        opened.callback(os.close, real)
        held = opened.enter_context(tempfile.TemporaryFile())
        os.dup2(held.fileno(), STDERR)
        shown = True
        try:
            yield
        except SystemExit as error:
            if error.code != signal.SIGTERM:
                raise
            shown = False
            raise Terminated from error
        except Terminated:
            shown = False
            raise
        finally:
            sys.stderr.flush()
            os.dup2(real, STDERR)
            held.seek(0)
            if shown:
                with os.fdopen(os.dup(real), "wb") as output:
                    shutil.copyfileobj(held, output)


def _sentence(where: str, error: Exception) -> str:
    return f"Ray could not be used {where}: {' '.join(str(error).split())}"
