"""A private PostgreSQL server for databases that come as files. The first process that needs it starts it.

What it guarantees: it belongs to one user, and its socket is in a folder that only this user (and root) can open; it
listens to no network; it runs as long as a process uses it (keeper.py), and one that crashed is started again. Root
cannot run PostgreSQL: the server then belongs to the user `postgres`. Its data are a cache in the system's temporary
files. They are written without waiting for the disk, so they are made again after a restart of the machine.
"""

import fcntl
import os
import pwd
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from functools import cache
from hashlib import blake2b
from pathlib import Path
from typing import IO

from conf.processes import PLACES, room_in
from rewards.sql.postgres import keeper
from rewards.sql.schema import DatabaseUnreadable

OWNER, LOADER, READER = "quorum", "quorum_loader", "quorum_reader"
"""The roles of the server: its superuser, the one that fills databases, and the one that runs queries."""
START_S = 120.0
"""Longest wait for the server to start, seconds. It takes less than one on an idle machine."""
CRASH_S = 10.0
"""A server that ends at once is started again for this many seconds."""
ACCOUNT = "postgres"
"""The user that runs the server for root."""
SOCKET = ".s.PGSQL.5432"
TEMPORARY_MIB = 128
"""Most that one query may write into temporary files, MiB."""
SETTINGS = f"""
listen_addresses = ''
max_connections = 200
shared_buffers = 64MB
fsync = off
synchronous_commit = off
full_page_writes = off
wal_level = minimal
max_wal_senders = 0
autovacuum = off
timezone = 'UTC'
log_min_messages = fatal
log_min_error_statement = panic
temp_file_limit = {TEMPORARY_MIB}MB
"""
"""autovacuum would take samples of its own, and planner costs would change with them."""
ROLES = f"CREATE ROLE {LOADER} LOGIN;\nCREATE ROLE {READER} LOGIN;\n"
MISSING = (
    "a PostgreSQL server is needed for databases that come as files: install it (apt-get install postgresql), or put "
    "its program folder on the PATH"
)
_VERSION = re.compile(r"\d+")
_held: dict[Path, IO[str]] = {}
"""The lock of this process for each server that it uses."""
_starting = threading.Lock()


@cache
def programs() -> Path | None:
    """The folder with `initdb` and `postgres`, or None. Debian keeps it off the PATH."""
    found = shutil.which("initdb")
    if found is not None:
        return Path(found).resolve().parent
    places = [place.parent for place in Path("/usr/lib/postgresql").glob("*/bin/initdb")]
    return max(places, key=lambda place: int(_VERSION.findall(place.parent.name)[0]), default=None)


def socket_folder() -> str:
    """The folder of the server's socket. Starts the server unless it runs. Raises DatabaseUnreadable."""
    with _starting:
        found = programs()
        if found is None:
            raise DatabaseUnreadable(MISSING)
        home = _home(found)
        if home not in _held or not _runs(home):
            try:
                _start(home, found)
            except OSError as error:
                raise DatabaseUnreadable(f"no PostgreSQL server can be started in {home}: {error}") from error
        return str(home)


def started(folder: str) -> str:
    """Process id and start of the server with this socket folder. Raises DatabaseUnreadable."""
    try:
        return "".join((Path(folder) / "data" / "postmaster.pid").read_text().splitlines(keepends=True)[:3])
    except OSError as error:
        raise DatabaseUnreadable(f"the PostgreSQL server in {folder} has just ended") from error


@cache
def _home(found: Path) -> Path:
    """Its name hangs on all that its content hangs on."""
    boot = Path("/proc/sys/kernel/random/boot_id").read_text()
    made_from = blake2b(
        repr((SETTINGS, ROLES, keeper.MEMORY_MIB, str(found), boot)).encode(), digest_size=4
    ).hexdigest()
    name = f"quorum-postgres-{os.getuid()}/{made_from}"
    places = (tempfile.gettempdir(), *PLACES)
    return Path(next((place for place in places if room_in(place, f"{name}/{SOCKET}")), places[1])) / name


def _runs(home: Path) -> bool:
    """Whether the server accepts connections."""
    try:
        lines = (home / "data" / "postmaster.pid").read_text().splitlines()
        # A killed process has no command line any more, but its name until it is collected.
        return lines[7].strip() == "ready" and b"postgres" in Path(f"/proc/{lines[0]}/cmdline").read_bytes()
    except (OSError, IndexError):
        return False


def _start(home: Path, found: Path) -> None:
    """Raises OSError and DatabaseUnreadable."""
    for folder in (home.parent, home):
        folder.mkdir(mode=0o700, exist_ok=True)
        if os.getuid() == 0:
            os.chown(folder, *_account())
        elif folder.is_symlink() or folder.stat().st_uid != os.getuid():
            raise PermissionError(f"{folder} belongs to another user")
    with open(home / "starting", "a") as starting:
        fcntl.flock(starting, fcntl.LOCK_EX)  # one process starts it, the others wait here
        if home not in _held:
            users = open(home / "users", "a")  # noqa: SIM115 (held until this process ends)
            fcntl.flock(users, fcntl.LOCK_SH)  # waits for the end of a server that is being stopped
            _held[home] = users
        if _runs(home):
            return
        if not (home / "data").is_dir():
            _make(home, found)
        _launch(home, found)


def _make(home: Path, found: Path) -> None:
    """Makes the server's files."""
    scratch = home / "making"
    shutil.rmtree(scratch, ignore_errors=True)
    _run(
        *(str(found / "initdb"), "-D", str(scratch), "-U", OWNER, "--auth=trust", "--encoding=UTF8"),
        *("--locale=C.UTF-8", "--no-sync", "--no-instructions"),
    )
    with open(scratch / "postgresql.conf", "a") as settings:
        settings.write(SETTINGS)
    _run(str(found / "postgres"), "--single", "-D", str(scratch), "postgres", text=ROLES)
    os.replace(scratch, home / "data")


def _run(*command: str, text: str = "") -> None:
    user, group = _account() if os.getuid() == 0 else (None, None)
    groups: list[int] | None = None if user is None else []
    done = subprocess.run(
        command, input=text, capture_output=True, text=True, cwd="/", user=user, group=group, extra_groups=groups
    )
    if done.returncode:
        raise DatabaseUnreadable(f"{Path(command[0]).name} failed: {(done.stderr or done.stdout).strip()[-300:]}")


def _launch(home: Path, found: Path) -> None:
    """Starts the server. After a crash it only starts when the last process of the old one has ended."""
    account = map(str, _account()) if os.getuid() == 0 else ()
    command = [sys.executable, "-I", "-S", keeper.__file__, str(found / "postgres"), str(home), *account]
    process: subprocess.Popen[bytes] | None = None
    begun = time.monotonic()
    while not _runs(home):
        waited = time.monotonic() - begun
        ended = process is not None and process.poll() is not None
        if (ended and waited > CRASH_S) or waited > START_S:
            reason = (home / "log").read_text().strip()[-300:] or f"it did not start within {START_S:.0f} s"
            raise DatabaseUnreadable(f"the PostgreSQL server does not start: {reason}")
        if process is None or ended:
            with open(home / "log", "w") as log:
                # In a session of its own, because Ctrl-C must not reach it before those who use it.
                process = subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/", start_new_session=True
                )
        time.sleep(0.01)


def _account() -> tuple[int, int]:
    """User and group of the server when root starts it. Raises DatabaseUnreadable."""
    try:
        entry = pwd.getpwnam(ACCOUNT)
    except KeyError:
        raise DatabaseUnreadable(f"root cannot run PostgreSQL, and there is no user {ACCOUNT} to run it") from None
    return entry.pw_uid, entry.pw_gid
