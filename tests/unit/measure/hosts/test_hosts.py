"""The hosts on which clusters are tested."""

import os
import socket

import psutil
import pytest
import yaml

from measure.hosts import cluster
from measure.hosts.network import HostFailed, NoNamespaces, open_network, wait_for
from tests.support.paths import ROOT

DOCKER = ROOT / "docker"
CONNECT = "import socket; socket.create_connection(('head', 7000), timeout=2)"


def test_the_cluster_starts_as_the_containers_do():
    services = yaml.safe_load((DOCKER / "compose.yaml").read_text())["services"]
    assert (services["head"]["command"], services["worker"]["command"]) == (cluster.HEAD, cluster.WORKER)
    assert services["head"]["healthcheck"]["test"][1:] == cluster.HEALTH.split()
    image = (DOCKER / "Dockerfile").read_text()
    assert [name for name, value in cluster.VARIABLES.items() if f"{name}={value}" not in image] == []


@pytest.fixture
def network(tmp_path):
    try:
        with open_network(tmp_path) as opened:
            yield opened
    except NoNamespaces as error:
        pytest.skip(str(error))


@pytest.mark.integration
def test_hosts_share_a_network_and_no_files(network):
    interfaces, name = socket.if_nameindex(), socket.gethostname()
    head, client = network.add("head"), network.add("client")
    assert head.run("sh", "-c", "id -u; hostname; pwd; touch /tmp/mine ~/mine").split() == [
        *("1000", "head", "/home/head/work")
    ]
    assert client.run("sh", "-c", "ls /home; ls /tmp/mine || true").split() == ["client"]
    with pytest.raises(HostFailed, match="Read-only file system"):
        client.run("touch", "/var/tmp/mine")
    server = head.start("python", "-m", "http.server", "7000")
    wait_for(lambda: client.run("python", "-c", CONNECT), server)
    before = head.received()
    client.run("python", "-c", f"{CONNECT}.sendall(b'GET / HTTP/1.0\\n' + bytes(50_000))")
    assert 10_000 < head.received() - before < 100_000
    network.cut("head")
    with pytest.raises(HostFailed, match="timed out|No route"):
        client.run("python", "-c", CONNECT)
    network.connect("head")
    wait_for(lambda: client.run("python", "-c", CONNECT), server)
    inside = [process for process in psutil.Process().children(recursive=True) if head.holds(process)]
    head.kill()
    assert len(inside) == 2
    assert not any(process.is_running() for process in inside)
    assert (socket.if_nameindex(), socket.gethostname()) == (interfaces, name)


def test_without_the_rights_there_is_a_reason(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(NoNamespaces, match="hosts need"), open_network(tmp_path):
        pass
