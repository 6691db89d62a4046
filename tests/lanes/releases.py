"""Runs the checks of releases in one process: python -m tests.lanes.releases CHECK ...

Most of a check's time goes into imports and into Hydra, for nearly the same command lines as in the other checks. Each
starts with the same working directory, environment variables, import path and temporary folder. One that fails stops
no other.
"""

import gc
import os
import runpy
import sys
import tempfile
import traceback
from collections.abc import Iterator, Sequence
from contextlib import chdir, contextmanager
from importlib import import_module
from pathlib import Path


@contextmanager
def _restore_process() -> Iterator[None]:
    variables, path, temporary = dict(os.environ), list(sys.path), tempfile.tempdir
    try:
        with chdir(Path.cwd()):
            yield
    finally:
        gc.collect()  # what a finalizer prints must not reach the output that the next check reads
        os.environ.clear()
        os.environ.update(variables)
        sys.path[:] = path
        tempfile.tempdir = temporary


def run_check(check: Path) -> bool:
    """Runs a check as a script, and returns whether it has passed."""
    sys.stdout.write(f"release {check.parent.name}\n")
    sys.argv = [str(check)]
    try:
        with _restore_process():
            runpy.run_path(str(check), run_name="__main__")
    except SystemExit as ended:
        return not ended.code
    except Exception:  # whatever a script raises is its failure
        traceback.print_exc()
        return False
    return True


def main(checks: Sequence[Path]) -> int:
    # Merged weights in the user's cache would hide a change. The hub reads this variable once, at its import.
    with tempfile.TemporaryDirectory(prefix="assets-") as assets:
        os.environ["HF_ASSETS_CACHE"] = assets
        import_module("huggingface_hub.constants")
        failed = [check.parent.name for check in checks if not run_check(check)]
    sys.stdout.writelines(f"FAILED release {name}\n" for name in failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main([Path(name).resolve() for name in sys.argv[1:]]))
