"""Finds the user at the other end of a TCP connection within this machine, in Linux's tables of sockets."""

import struct
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path

Endpoint = tuple[str, int]
"""An IP address and a port."""

_IPV4_TABLE = Path("/proc/net/tcp")
_IPV6_TABLE = Path("/proc/net/tcp6")


def find_peer_user(client: Endpoint, server: Endpoint) -> int | None:
    """Returns the id of the user who has opened the client's socket. None means that the client is on another machine,
    or has closed it. Raises OSError.
    """
    client_address, server_address = ip_address(client[0]), ip_address(server[0])
    places = [(_IPV4_TABLE if client_address.version == 4 else _IPV6_TABLE, client_address, server_address)]
    if client_address.version == 4 and _IPV6_TABLE.exists():  # Java reaches IPv4 addresses through IPv6 sockets
        places.append((_IPV6_TABLE, ip_address(f"::ffff:{client_address}"), ip_address(f"::ffff:{server_address}")))

    for table, local, remote in places:
        connection = f" {_spell(local, client[1])} {_spell(remote, server[1])} "
        with table.open(encoding="ascii") as lines:
            for line in lines:
                if connection not in line:
                    continue
                user, _, inode = line.split()[7:10]
                if inode != "0":  # a closed socket has none, and is listed as root's
                    return int(user)
    return None


def _spell(address: IPv4Address | IPv6Address, port: int) -> str:
    """The tables have hexadecimal words of 32 bits, in the processor's byte order."""
    words = "".join(f"{word:08X}" for (word,) in struct.iter_unpack("=I", address.packed))
    return f"{words}:{port:04X}"
