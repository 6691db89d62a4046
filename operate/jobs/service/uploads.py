"""Keeps the files that submitters send, each under its SHA-256. A file is there whole or not at all."""

import asyncio
import hashlib
import os
import shutil
from collections.abc import AsyncIterator, Sequence
from contextlib import ExitStack
from pathlib import Path, PurePosixPath

from pydantic import TypeAdapter, ValidationError

from conf.errors import QuorumError, first_line
from conf.output import replace_file, sync_path, write_folder
from conf.web.guard import BODY_TIMEOUT_S
from operate.jobs.service.messages import Digest, FileStamp, Label
from records.files import sync_tree

MAX_UPLOAD_BYTES = 32 * 2**30
SPARE_BYTES = 2**30
"""An upload leaves so much of the disk to the running jobs."""
MAX_LIST_BYTES = 64 * 2**20
INPUTS = "inputs"


class UploadRefused(QuorumError):
    """The file is not kept. `status` is that of HTTP."""

    def __init__(self, message: str, status: int) -> None:
        super().__init__(message)
        self.status = status


class Uploads:
    """Its methods raise UploadRefused and OSError."""

    def __init__(self, files: Path, inputs: Path, *, max_bytes: int = MAX_UPLOAD_BYTES) -> None:
        self._files, self._inputs, self.max_bytes = files, inputs, max_bytes
        for folder in (files, inputs):
            folder.mkdir(parents=True, exist_ok=True)
        # Of a service that was killed.
        for part in files.glob(".*.part"):
            part.unlink()
        for part in inputs.glob(".*.writing"):
            shutil.rmtree(part)

    def list_missing(self, digests: Sequence[str]) -> list[str]:
        return [digest for digest in digests if not (self._files / digest).is_file()]

    def find(self, digest: str) -> Path:
        if self.list_missing([digest]):
            raise UploadRefused(f"no file with the digest {digest} was uploaded", 409)
        return self._files / digest

    async def receive(self, digest: str, pieces: AsyncIterator[bytes], announced_bytes: int) -> None:
        """Keeps the file if its content has this digest."""
        room = shutil.disk_usage(self._files).free - SPARE_BYTES
        self._check_size(announced_bytes, room)
        found, size = hashlib.sha256(), 0
        with ExitStack() as opened:
            file = opened.enter_context(replace_file(self._files / digest, sync=True))
            while (piece := await _await_piece(pieces)) is not None:
                size += len(piece)
                self._check_size(size, room)
                found.update(piece)
                await asyncio.to_thread(file.write, piece)
            if found.hexdigest() != digest:
                raise UploadRefused("the file has another digest than its address: has it changed meanwhile?", 409)
            await asyncio.to_thread(opened.close)  # the disk may take seconds

    def lay_out_inputs(self, digest: str) -> None:
        """Makes the folder of the input files that the uploaded list with this digest names."""
        folder = self._inputs / digest
        if folder.is_dir():
            return
        sources = {name: self.find(content) for name, content in self._read_list(digest).items()}
        with write_folder(folder, shared=True) as part:
            for name, source in sources.items():
                (part / name).parent.mkdir(parents=True, exist_ok=True)
                _place(source, part / name)
            sync_tree(part)
        sync_path(self._inputs)

    def _read_list(self, digest: str) -> dict[str, str]:
        file = self.find(digest)
        if file.stat().st_size > MAX_LIST_BYTES:
            raise UploadRefused(f"the list of inputs is larger than {MAX_LIST_BYTES // 2**20} MiB", 413)
        try:
            listed = TypeAdapter(dict[Label, Digest]).validate_json(file.read_bytes())
        except ValidationError as error:
            raise UploadRefused(f"the list of inputs is unfit: {first_line(error, otherwise='')}", 409) from error
        for name in listed:
            path = PurePosixPath(name)
            if path.is_absolute() or ".." in path.parts or not path.parts:
                raise UploadRefused(f"the input {name} would lie outside the folder of the inputs", 409)
        return listed

    def _check_size(self, size: int, room: int) -> None:
        if size > self.max_bytes:
            advice = "put it on a disk that the cluster sees"
            raise UploadRefused(f"the service takes files of at most {self.max_bytes / 2**30:g} GiB: {advice}", 413)
        if size > room:
            raise UploadRefused(f"the service's disk has room for only {max(0, room) / 2**30:.1f} GiB more", 413)


def has_same_files(stamps: Sequence[FileStamp]) -> bool:
    """Whether this machine has all these files with their sizes and times, as it does on a shared disk."""
    try:
        found = [os.stat(stamp.path) for stamp in stamps]
    except OSError:
        return False
    return [(stat.st_size, int(stat.st_mtime)) for stat in found] == [(s.size, s.changed_s) for s in stamps]


async def _await_piece(pieces: AsyncIterator[bytes]) -> bytes | None:
    try:
        async with asyncio.timeout(BODY_TIMEOUT_S):
            return await anext(pieces, None)
    except TimeoutError:
        raise UploadRefused(f"nothing of the file has arrived for {BODY_TIMEOUT_S:g} s", 408) from None


def _place(source: Path, target: Path) -> None:
    """Weights are linked. Other files are copied, because a job may write to them, as to a memory store."""
    if target.suffix == ".safetensors":
        try:
            os.link(source, target)
            return
        except OSError:  # this disk has no hard links
            pass
    shutil.copyfile(source, target)
