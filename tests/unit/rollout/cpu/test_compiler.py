"""A compiled library is loaded where the system allows it."""

import ctypes
import tempfile
from pathlib import Path

import pytest

from rollout.cpu.compiler import NotCompiled, compile_source


@pytest.fixture
def source(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "tmp").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "tmp"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    file = tmp_path / "answer.c"
    file.write_text("int answer(void) { return 42; }")
    return file


def forbid_loading(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What glibc says below a noexec mount, which only root could make."""
    load = ctypes.CDLL

    def load_elsewhere(name: str) -> ctypes.CDLL:
        if Path(name).is_relative_to(folder):
            raise OSError(f"{name}: failed to map segment from shared object")
        return load(name)

    monkeypatch.setattr(ctypes, "CDLL", load_elsewhere)


def test_with_a_noexec_temporary_folder_a_new_and_a_kept_library_load_from_the_cache(source, tmp_path, monkeypatch):
    forbid_loading(tmp_path / "tmp", monkeypatch)
    assert [compile_source(source).answer() for _ in range(2)] == [42, 42]
    assert [one.name for one in (tmp_path / "cache" / "quorum").iterdir()] == ["kernels"]


def test_a_library_that_loads_nowhere_is_not_blamed_on_the_compiler(source, tmp_path, monkeypatch):
    forbid_loading(tmp_path, monkeypatch)
    with pytest.raises(NotCompiled, match=r"^answer\.so was compiled, but .*failed to map.*noexec, set TMPDIR"):
        compile_source(source)
