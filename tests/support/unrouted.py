"""A network of loopback alone, for programs that would call outside addresses unasked, as a head of Ray does."""

import ctypes
import os
import shutil
import subprocess
from contextlib import contextmanager

import pytest

CLONE_NEWNET = 0x40000000


@contextmanager
def without_route():
    """This thread, and what it starts, are in a network namespace of their own. Skips where there can be none."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as before:
        if shutil.which("ip") is None or libc.unshare(CLONE_NEWNET) != 0:
            pytest.skip("needs root and iproute2, for a network namespace")
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            assert subprocess.run(["ip", "route"], check=True, capture_output=True).stdout == b""
            yield
        finally:
            if libc.setns(before.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
