"""Sets up torch's allocator in a process that trains on a GPU. It reads its options from the environment, so these
functions must run before the process imports torch.
"""

import os

VARIABLES = ("PYTORCH_ALLOC_CONF", "PYTORCH_CUDA_ALLOC_CONF")
UNSHAREABLE = ("expandable_segments:True", "backend:cudaMallocAsync")
"""Options with which an engine cannot open the learner's memory by CUDA IPC. With the first it needs the system call
pidfd_getfd, which a container refuses. With the second torch makes no handles."""


def allow_expandable_segments() -> None:
    """Lets the allocator grow its blocks, unless the user has set it up."""
    if "PYTORCH_ALLOC_CONF" not in os.environ:
        os.environ.setdefault("PYTORCH_CUDA_ALLOC_CONF", "expandable_segments:True")


def keep_memory_shareable() -> None:
    """Takes UNSHAREABLE out of the user's options. Only the process itself knows those of its machine's image."""
    for variable in VARIABLES:
        options = _read_options(variable)
        if kept := [option for option in options if option not in UNSHAREABLE]:
            os.environ[variable] = ",".join(kept)
        elif options:
            del os.environ[variable]


def set_up_allocator(*, expandable: bool) -> None:
    """`expandable` is False if engines open the memory of this process."""
    if expandable:
        allow_expandable_segments()
    else:
        keep_memory_shareable()


def describe_unshareable() -> str:
    """A notice if this process has options that `keep_memory_shareable` would take out; otherwise ''."""
    found = [f"{option} of {name}" for name in VARIABLES for option in _read_options(name) if option in UNSHAREABLE]
    if not found:
        return ""
    return f"the process that trains ignores {' and '.join(found)}, because engines could not open its weights by ipc"


def _read_options(variable: str) -> list[str]:
    """torch ignores white space. An option with a list comes apart at its commas, and is whole again when joined."""
    return [option for option in "".join(os.environ.get(variable, "").split()).split(",") if option]
