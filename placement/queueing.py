"""How the driver of a job asks the trainer service for its turn. Only the driver knows what its job needs.

The two talk through two files in a folder of the job. So the driver needs neither the service's address nor its token,
and a restart of the service loses no request. A job that went straight to Ray has no such folder, and never waits here.
"""

import asyncio
import os
import secrets
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any, Literal

from pydantic import TypeAdapter, ValidationError

from conf.runtime.errors import QuorumError
from conf.runtime.output import replace_file
from placement.reservations import Resources
from placement.waiting import WaitLog

TURN_FOLDER = "QUORUM_TURN_FOLDER"
"""The environment variable in which the service names the folder."""
REQUEST, REPLY = "request.json", "reply.json"
PROTOCOL = 1
"""It rises when a service of an earlier release can no longer serve the requests. A new field or phase is no reason."""
POLL_S = 0.1
SILENCE_S = 5.0
"""After so long without a reply, the log says that the job waits for the service."""

Phase = Literal["preparing", "asking", "growing", "machines", "stage", "holding"]
"""preparing: it will ask later. asking: it waits for its turn, or for what other jobs hold. growing: the same, while
the autoscaler adds machines. machines: the cluster is too small for it. stage: another job trains its SFT stage."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Request:
    serial: str = ""
    """A random word, which the reply repeats."""
    phase: Phase = "preparing"
    resources: dict[str, float] = field(default_factory=dict)
    shape: str = ""
    """Equal for jobs that fit into the same places."""
    reason: str | None = None
    """For what the job waits, in words."""
    disk_bytes: int = 0
    """The free space for lack of which the driver ends. The job goes on when the disk of its results has that."""
    protocol: int = PROTOCOL


@dataclass(frozen=True, kw_only=True, slots=True)
class Reply:
    serial: str
    may_reserve: bool
    """The job may ask Ray, which also shows its demand to the autoscaler."""
    may_keep: bool
    """The job may start in what Ray has given it."""
    behind: str | None
    """The earlier job that comes first."""
    machines_are_away: bool = False
    """The cluster has had the machines that the job lacks, so the job waits for them without a limit."""


_build_adapter: Callable[[type], TypeAdapter[Any]] = cache(TypeAdapter)
"""Letters are polled, and building an adapter takes much longer than reading a letter."""


def read_letter[Letter](kind: type[Letter], file: Path) -> Letter | None:
    """None if there is none yet, or if a power cut has left it empty."""
    try:
        return _build_adapter(kind).validate_json(file.read_bytes())
    except (FileNotFoundError, ValidationError):
        return None


def write_letter(letter: Request | Reply, file: Path) -> None:
    """Raises OSError."""
    with replace_file(file) as stream:
        stream.write(_build_adapter(type(letter)).dump_json(letter))


class Turn:
    """The turn of this process's job. Its methods raise QuorumError if the service's folder cannot be written."""

    def __init__(self) -> None:
        folder = os.environ.get(TURN_FOLDER)
        self._folder = Path(folder) if folder else None
        self._request = Request()

    @property
    def is_served(self) -> bool:
        """Whether the job is one of the trainer service."""
        return self._folder is not None

    def are_machines_away(self) -> bool:
        """What the service has last said of the machines that the job lacks."""
        reply = None if self._folder is None else read_letter(Reply, self._folder / REPLY)
        return reply is not None and reply.machines_are_away

    def ask_for(self, resources: Resources, shape: str) -> None:
        """From now on, later jobs wait for this one."""
        self._send(Request(phase="asking", resources=dict(resources), shape=shape))

    def ask_for_disk(self, free_bytes: int) -> None:
        """The driver is about to end, because its disk has less free space than this."""
        self._send(Request(disk_bytes=free_bytes))

    def tell(self, phase: Phase, reason: str | None = None) -> None:
        if (phase, reason) != (self._request.phase, self._request.reason):
            self._send(replace(self._request, phase=phase, reason=reason))

    async def wait(self, log: WaitLog) -> None:
        """Returns when the job may reserve. It has no time limit."""
        self.tell("asking")
        while not (reply := await self._read_reply(log)).may_reserve:
            log.tell(f"its turn, after {reply.behind}")
            await asyncio.sleep(POLL_S)

    async def claim(self, log: WaitLog) -> bool:
        """Whether the job may keep what it has just got. Ray serves waiting jobs in any order, so it asks anew."""
        self._send(replace(self._request, phase="asking"))
        reply = await self._read_reply(log)
        if reply.may_keep:
            self.tell("holding")
        else:
            log.tell(f"its turn, after {reply.behind}")
        return reply.may_keep

    async def _read_reply(self, log: WaitLog) -> Reply:
        """The service's present reply to the latest request."""
        if self._folder is None:
            return Reply(serial="", may_reserve=True, may_keep=True, behind=None)
        polls = 0
        while (reply := read_letter(Reply, self._folder / REPLY)) is None or reply.serial != self._request.serial:
            polls += 1
            if polls * POLL_S > SILENCE_S:
                log.tell("a reply of the trainer service")
            await asyncio.sleep(POLL_S)
        return reply

    def _send(self, request: Request) -> None:
        self._request = replace(request, serial=secrets.token_hex(8))
        if self._folder is not None:
            try:
                write_letter(self._request, self._folder / REQUEST)
            except OSError as error:
                raise QuorumError(f"the job cannot ask for its turn in {self._folder}: {error.strerror}") from error
