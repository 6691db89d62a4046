"""Streams a file, or the range of it that a request asks for (RFC 9110, 14).

Starlette's FileResponse looks at a path and opens it later. A training replaces its files in between, and the reply
would then have the ETag and the length of another file. Here all of it comes from one open file.
"""

import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import BinaryIO

from fastapi import HTTPException
from fastapi.responses import StreamingResponse
from starlette.types import Receive, Scope, Send

from records.bucket.service_files import FILE_ID

CHUNK_BYTES = 2**20
_RANGE = re.compile(r"bytes=([0-9]{0,19})-([0-9]{0,19})")


class ClosingResponse(StreamingResponse):
    """Closes its files also if the client leaves, or they would keep a removed checkpoint on the disk."""

    def __init__(
        self,
        pieces: Iterator[bytes],
        close: Callable[[], None],
        *,
        status: int,
        headers: dict[str, str],
        media_type: str,
    ) -> None:
        super().__init__(pieces, status, headers, media_type)
        self._close = close

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            await super().__call__(scope, receive, send)
        finally:
            self._close()


def stream_file(path: Path, asked: str | None, if_range: str | None) -> StreamingResponse:
    """`asked` and `if_range` are the headers Range and If-Range. Raises OSError, and HTTPException with status 416."""
    file = path.open("rb")
    status = os.fstat(file.fileno())
    size = status.st_size
    etag = f'"{status.st_ino:x}-{size:x}-{status.st_mtime_ns:x}"'
    headers = {
        "Accept-Ranges": "bytes",
        "ETag": etag,
        FILE_ID: f"{status.st_ino:x}",
        # A browser must never run what a run has written.
        "Content-Disposition": "attachment",
        "X-Content-Type-Options": "nosniff",
    }
    part = parse_range(asked, size) if asked and if_range in (None, etag) else None
    if part is not None and not part:
        file.close()
        raise HTTPException(416, f"the file has {size} bytes", headers={"Content-Range": f"bytes */{size}"})
    if part is not None:
        headers["Content-Range"] = f"bytes {part.start}-{part.stop - 1}/{size}"
    sent = range(size) if part is None else part
    headers["Content-Length"] = str(len(sent))
    code = 200 if part is None else 206
    pieces = _read(file, sent)
    return ClosingResponse(pieces, file.close, status=code, headers=headers, media_type="application/octet-stream")


def parse_range(asked: str, size: int) -> range | None:
    """The bytes of a Range header. None for a header that a server may ignore, such as one with several ranges.

    >>> parse_range("bytes=2-", 5), parse_range("bytes=1-2", 5), parse_range("bytes=-2", 5), parse_range("rows=1", 5)
    (range(2, 5), range(1, 3), range(3, 5), None)
    """
    found = _RANGE.fullmatch(asked.strip())
    if found is None or not any(found.groups()):
        return None
    first, last = found.groups()
    if not first:
        return range(max(0, size - int(last)), size)
    return range(int(first), min(size, int(last) + 1) if last else size)


def _read(file: BinaryIO, part: range) -> Iterator[bytes]:
    with file:
        file.seek(part.start)
        for start in range(part.start, part.stop, CHUNK_BYTES):
            yield file.read(min(CHUNK_BYTES, part.stop - start))
