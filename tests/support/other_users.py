"""Permissions of files, and acting as other users of this machine."""

import os
import stat
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

TEAM, ADA, BEN, STRANGER = 61000, 61001, 61002, 61003
"""The ids of a group, of its two members, and of a user outside it."""
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as other users")


def read_mode(path):
    return stat.S_IMODE(Path(path).stat().st_mode) & 0o777


@pytest.fixture(autouse=True)
def umask():
    """The usual one, which a test may change."""
    before = os.umask(0o022)
    yield
    os.umask(before)


@pytest.fixture
def team_folder():
    """A setgid folder of the team, whose members have the umask 002. Other users cannot enter `tmp_path`."""
    with tempfile.TemporaryDirectory() as folder:
        os.chown(folder, -1, TEAM)
        os.chmod(folder, 0o2775)
        os.umask(0o002)
        yield Path(folder)


@contextmanager
def acting_as(user):
    groups, group = os.getgroups(), os.getegid()
    os.setgroups([TEAM] if user in (ADA, BEN) else [])
    os.setegid(user)
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(group)
        os.setgroups(groups)
