"""Files can be found: folders are small, those of tests mirror the packages, and tests share only tests/support."""

import re
import subprocess
from collections import Counter

import pytest

from tests.support.paths import ROOT

TESTS = ROOT / "tests"
FILES = [file.relative_to(TESTS) for file in TESTS.rglob("*") if file.is_file() and "__pycache__" not in file.parts]
MOST_FILES = 40
MOST_LOOSE_MODULES = 12
TEST_IMPORT = re.compile(r"^ *(?:from|import) (?:\.|tests\.(?:unit|integration|wheel|gpu)\b)", re.MULTILINE)


def test_no_folder_is_crowded():
    sizes = Counter(file.parent for file in FILES)
    assert {folder: size for folder, size in sizes.items() if size > MOST_FILES} == {}


def test_the_modules_of_the_trainer_are_grouped_by_their_job():
    loose = sorted(file.name for file in (ROOT / "trainer").glob("*.py"))
    assert len(loose) <= MOST_LOOSE_MODULES, loose


def test_a_test_is_in_the_folder_of_its_package():
    tests = [file for file in FILES if file.match("test_*.py") and file.parts[0] not in ("wheel", "gpu")]
    assert {file.parts[0] for file in tests} == {"unit", "integration"}
    for file in tests:
        package = "/".join(file.parts[1:-1])
        assert package, file
        assert package == "repository" or (ROOT / package).is_dir(), file


def test_no_file_imports_a_test():
    modules = [file for file in FILES if file.suffix == ".py"]
    assert [file for file in modules if TEST_IMPORT.search((TESTS / file).read_text(encoding="utf-8"))] == []


@pytest.mark.skipif(not (ROOT / ".git").exists(), reason="needs a clone")
def test_git_ignores_no_module():
    """A folder named like one of outputs, such as runs, would be missing from every other clone."""
    command = ["git", "ls-files", "--others", "--ignored", "--exclude-standard", "*.py"]
    assert subprocess.check_output(command, cwd=TESTS, text=True) == ""
