"""The memory that this process may use. psutil tells the host's, also in a container that has less.

A limit may stand on the process's own cgroup or on any above it, in version 1 or 2. Swap is not counted.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

import psutil

MEMBERSHIP = Path("/proc/self/cgroup")
CGROUPS = Path("/sys/fs/cgroup")


@dataclass(frozen=True, kw_only=True, slots=True)
class _Controller:
    """What one version of cgroups calls the parts of its memory controller."""

    mount: str
    limit: str
    usage: str
    reclaimable: tuple[str, ...]
    """Lines of memory.stat: caches that count as used, but that the kernel drops before it kills."""


_VERSION_1 = _Controller(
    mount="memory",
    limit="memory.limit_in_bytes",
    usage="memory.usage_in_bytes",
    reclaimable=("total_active_file", "total_inactive_file"),
)
_VERSION_2 = _Controller(
    mount="",
    limit="memory.max",
    usage="memory.current",
    reclaimable=("active_file", "inactive_file", "slab_reclaimable"),
)


def total_memory() -> int:
    """The machine's memory, or the container's limit. Bytes."""
    limits = [limit for limit, _ in _read_limits()]
    return min([int(psutil.virtual_memory().total), *limits])


def free_memory() -> int:
    """What this process can still take before the machine or its container runs out. Bytes."""
    rooms = [max(0, limit - used) for limit, used in _read_limits()]
    return min([int(psutil.virtual_memory().available), *rooms])


def _read_limits() -> Iterator[tuple[int, int]]:
    """The limit and the used bytes of each cgroup that limits this process."""
    for folder, controller in _list_cgroups():
        limit = _read(folder / controller.limit)
        if not limit.isdecimal():  # "max", or no such cgroup
            continue
        counts = dict(line.split() for line in _read(folder / "memory.stat").splitlines())
        caches = sum(int(counts.get(name, 0)) for name in controller.reclaimable)
        usage = int(_read(folder / controller.usage) or 0)
        yield int(limit), max(0, usage - caches)


def _list_cgroups() -> Iterator[tuple[Path, _Controller]]:
    """The own cgroup and all above it. A container may see its own as the root, while its path is still the host's."""
    for line in _read(MEMBERSHIP).splitlines():
        _, names, path = line.split(":", 2)
        if names and "memory" not in names.split(","):
            continue
        controller = _VERSION_1 if names else _VERSION_2
        own = PurePosixPath(path.lstrip("/"))
        for below in (own, *own.parents):
            yield CGROUPS / controller.mount / below, controller


def _read(file: Path) -> str:
    """Empty where the system has no such file, or hides it."""
    try:
        return file.read_text().strip()
    except OSError:
        return ""
