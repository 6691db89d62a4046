"""Carries the learner's segment (shared_memory.py) over TCP to engines on other machines.

The learner listens on its node's address, and answers only requests with the token of its handles. Nothing is
encrypted. An engine makes a segment of its own, and then asks for the header once more. So weights that were rewritten
during the transfer are noticed before anything is loaded.
"""

import os
import secrets
import socket
import socketserver
import struct
import threading
from contextlib import suppress

from rollout.weights.handle import SegmentSource

SILENCE_S = 120.0
"""Longest time without a byte, seconds."""
_REQUEST = struct.Struct("<32sq")
"""The token, and the number of bytes that are wanted from the segment's start."""
_BUFFER_BYTES = 2**20


class SegmentServer:
    """Serves the beginning of a file, in threads of its own."""

    def __init__(self, fd: int, address: str) -> None:
        token = secrets.token_bytes(32)

        class Handler(socketserver.StreamRequestHandler):
            timeout = SILENCE_S

            def handle(self) -> None:
                with suppress(OSError):  # an engine that is gone is replaced by its pool
                    while len(request := self.rfile.read(_REQUEST.size)) == _REQUEST.size:
                        given, size = _REQUEST.unpack(request)
                        if not secrets.compare_digest(given, token) or size <= 0:
                            return
                        with open(f"/proc/self/fd/{fd}", "rb") as file:
                            if self.connection.sendfile(file, 0, size) < size:
                                return

        class Server(socketserver.ThreadingTCPServer):
            address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
            daemon_threads = True
            request_queue_size = socket.SOMAXCONN

        self._server = Server((address, 0), Handler)
        self.source = SegmentSource(address=address, port=self._server.server_address[1], token=token)
        threading.Thread(target=self._server.serve_forever, name="weights over TCP", daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


def download(source: SegmentSource, fd: int, sizes: tuple[int, ...]) -> None:
    """For each of `sizes` in turn, copies so many of the segment's first bytes to the start of `fd`. Raises OSError."""
    buffer = memoryview(bytearray(_BUFFER_BYTES))
    with socket.create_connection((source.address, source.port), timeout=SILENCE_S) as connection:
        for size in sizes:
            connection.sendall(_REQUEST.pack(source.token, size))
            offset = 0
            while offset < size:
                count = connection.recv_into(buffer, min(len(buffer), size - offset))
                if not count:
                    raise ConnectionError(f"the connection ended after {offset} of {size} bytes")
                if os.pwrite(fd, buffer[:count], offset) < count:
                    raise OSError("this machine has no memory for them")
                offset += count
