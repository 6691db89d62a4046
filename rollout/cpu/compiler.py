"""Compiles decoder.c for this machine, in one number format."""

import ctypes
import subprocess
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from rollout.errors import EngineStartFailed

SOURCE = Path(__file__).with_name("decoder.c")
BFLOAT16, PORTABLE = "-DBFLOAT16", "-DPORTABLE"
"""Flags: the kernel for bfloat16, and that kernel without the processor's instructions for it."""


def compile_kernel(compiler: str = "cc", machine: str = "native", flags: Sequence[str] = ()) -> ctypes.CDLL:
    """Compiles SOURCE for this machine, or for a processor by the compiler's name for it. Raises EngineStartFailed."""
    with TemporaryDirectory() as folder:
        library = Path(folder) / "decoder.so"
        options = ["-O3", f"-march={machine}", *flags, "-shared", "-fPIC"]
        command = [compiler, *options, str(SOURCE), "-o", str(library), "-lm"]
        try:
            done = subprocess.run(command, check=False, capture_output=True, text=True)
            if done.returncode:
                raise _no_kernel(compiler, done.stderr)
            return ctypes.CDLL(str(library))
        except OSError as error:
            raise _no_kernel(compiler, str(error)) from error


def _no_kernel(compiler: str, reason: str) -> EngineStartFailed:
    lines = reason.splitlines() or ["it gave no reason"]
    first = next((line for line in lines if "error" in line), lines[0])
    return EngineStartFailed(
        "rollout.engine.fused_decoding needs a C compiler (or set it to false), and "
        f"{compiler} did not compile {SOURCE.name}: {first}"
    )
