"""The GPUs that a job on this machine will see."""

import os
import subprocess

QUERY = ("nvidia-smi", "--query-gpu=index,uuid,memory.total", "--format=csv,noheader,nounits")
QUERY_S = 30.0


def visible_devices() -> list[float | None]:
    """Memory of each device that CUDA_VISIBLE_DEVICES leaves, bytes. None where nvidia-smi does not say it: for a part
    of a device (MIG), and for one that shares the host's memory.
    """
    try:
        found = subprocess.run(QUERY, capture_output=True, text=True, timeout=QUERY_S, check=True).stdout
    except (OSError, subprocess.SubprocessError):
        return []
    rows = [row for line in found.splitlines() if len(row := [cell.strip() for cell in line.split(",")]) == 3]
    memory = {(index, uuid): float(mib) * 2**20 if mib.isdecimal() else None for index, uuid, mib in rows}
    named = os.environ.get("CUDA_VISIBLE_DEVICES")
    if named is None:
        return list(memory.values())
    visible: list[float | None] = []
    for name in map(str.strip, named.split(",")):
        matches = [
            size
            for (index, uuid), size in memory.items()
            if name == index or (name.startswith("GPU-") and uuid.startswith(name))
        ]
        if name.startswith("MIG-") and memory:
            matches = [None]
        if len(matches) != 1:
            break  # as CUDA does at the first name that is not valid
        visible += matches
    return visible
