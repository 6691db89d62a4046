"""Shows a geometry of PostGIS to a policy. The server sends it as hexadecimal EWKB, which no model can read, and which
takes about 60 tokens a cell.
"""

import re
import struct

_SHAPES = ("POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION")
_EWKB = re.compile(r"010(?P<shape>[1-7])0000(?P<flags>[02468ACE]0)(?P<body>(?:[0-9A-F]{2}){16,}+)")
"""Little-endian, with room for at least one point."""
_HAS_Z, _HAS_M, _HAS_SRID = 0x80, 0x40, 0x20


def show_geometry(cell: object) -> str | None:
    """A point with its coordinates, and only the kind of any other shape. None for a cell that is no geometry.

    >>> show_geometry("0101000000000000000000F83F00000000000000C0")
    'POINT(1.5 -2)'
    """
    found = _EWKB.fullmatch(cell) if isinstance(cell, str) else None
    if found is None:
        return None
    shape = _SHAPES[int(found["shape"]) - 1]
    if shape != "POINT":
        return f"{shape}(...)"
    flags, body = int(found["flags"], 16), bytes.fromhex(found["body"])
    layout = "<4x2d" if flags & _HAS_SRID else "<2d"
    layout += "".join("d" for flag in (_HAS_Z, _HAS_M) if flags & flag)
    if len(body) != struct.calcsize(layout):
        return None
    coordinates = " ".join(f"{number:.12g}" for number in struct.unpack(layout, body))
    return f"POINT({coordinates})"
