"""One thread a process: tensors are tiny here, and threads that wait for one another hold the cores of other tests."""

import os
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from tests.support.answering.chat_server import Reply, Serve, Server

# Before anything imports torch.
os.environ["OMP_NUM_THREADS"] = "1"


@pytest.fixture
def serve() -> Iterator[Serve]:
    servers: list[Server] = []

    def start(reply: Callable[[int, dict[str, Any]], Reply]) -> Server:
        servers.append(Server(reply))
        return servers[-1]

    yield start
    for server in servers:
        server.http.shutdown()
        server.http.server_close()
