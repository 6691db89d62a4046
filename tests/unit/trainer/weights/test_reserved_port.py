"""A reserved port stays free until the server for which it was chosen has started."""

import socket
from datetime import timedelta

import pytest
from torch.distributed import TCPStore

from conf.web.address import check_port, reserve_port
from trainer.weights.sender import reserve_address


@pytest.mark.parametrize("address", ["127.0.0.1", "127.0.0.2"])
def test_a_connection_cannot_take_the_port_of_the_learner(address: str) -> None:
    _, port = reserve_address(loopback=True)
    with socket.socket() as outgoing, pytest.raises(OSError, match="Address already in use"):
        outgoing.bind((address, port))


def test_torch_can_listen_on_a_reserved_port() -> None:
    port = reserve_port()
    check_port("127.0.0.1", port, host_setting="--host", port_setting="--port")
    server = TCPStore("127.0.0.1", port, is_master=True, timeout=timedelta(seconds=30))
    server.set("rank", "0")
    assert TCPStore("127.0.0.1", port, timeout=timedelta(seconds=30)).get("rank") == b"0"
