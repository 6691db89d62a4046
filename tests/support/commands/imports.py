"""Finds the slow packages that a command imports."""

import subprocess
import sys

from tests.support.paths import ROOT

ENGINES = ("torch", "ray", "vllm", "deepspeed", "transformers", "trl", "datasets", "peft", "openai")
SLOW = (*ENGINES, "httpx", "matplotlib", "numpy", "pandas", "scipy", "sqlglot")


def started(module: str, *arguments: str) -> tuple[str, set[str]]:
    """Runs a command, and returns its output and the packages that it imported.

    Imports decide how long a command takes to start. Unlike its seconds, they are the same on every machine.
    """
    command = [sys.executable, "-X", "importtime", "-m", module, *arguments]
    answer = subprocess.run(command, capture_output=True, text=True, timeout=120, cwd=ROOT)
    assert answer.returncode == 0, answer.stderr
    lines = (line for line in answer.stderr.splitlines() if line.startswith("import time:"))
    packages = {line.rpartition("|")[2].strip().partition(".")[0] for line in lines}
    assert "conf" in packages
    return answer.stdout, packages
