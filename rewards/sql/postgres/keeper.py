"""Starts a private PostgreSQL server and stops it when no process uses it any more, also when the last one was killed.

The processes that use the server hold a shared lock on a file, which the kernel releases when they end. This program
takes the lock when it is free. If this program itself is killed, the kernel stops the server. Only the standard library
is imported here.
"""

import ctypes
import fcntl
import os
import resource
import signal
import subprocess
import sys
import time

MEMORY_MIB = 1024
"""Address space of each server process, MiB. A query that builds a huge value fails, and the machine keeps its
memory."""
PAUSE_S = 0.2
_PARENT_DEATH = 1
"""PR_SET_PDEATHSIG of prctl(2)."""


def _bound() -> None:
    ctypes.CDLL(None).prctl(_PARENT_DEATH, signal.SIGQUIT)
    space, allowed = MEMORY_MIB * 2**20, resource.getrlimit(resource.RLIMIT_AS)[1]
    resource.setrlimit(resource.RLIMIT_AS, (space if allowed == resource.RLIM_INFINITY else min(space, allowed),) * 2)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def main(program: str, home: str, *account: str) -> None:
    """`home` is the folder of the server's files. `account`: user and group to run it as, when root starts it."""
    lock = os.open(f"{home}/users", os.O_RDONLY)
    user, group = (int(account[0]), int(account[1])) if account else (None, None)
    groups: list[int] | None = [] if account else None
    command = [program, "-D", f"{home}/data", "-k", home]
    server = subprocess.Popen(command, preexec_fn=_bound, user=user, group=group, extra_groups=groups)
    while server.poll() is None:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            time.sleep(PAUSE_S)
        else:
            server.send_signal(signal.SIGINT)
            server.wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
