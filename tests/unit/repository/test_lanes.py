"""The runner of CI loses no test file and no failure, and knows which tests a change can affect."""

import subprocess
import sys
from pathlib import Path

import pytest

from conf import PACKAGES
from tests.lanes import parts
from tests.lanes.__main__ import conclude, merge_durations, read_reasons
from tests.lanes.affected import NoSuchRevision, find_affected, list_changes
from tests.lanes.parts import PARTS, ROOT, Job, deal_files, list_files_after_quick, list_jobs
from tests.lanes.quick import QUICK
from tests.lanes.runner import Ended, run_jobs


def write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


@pytest.mark.parametrize("lanes", [1, 2, 3])
@pytest.mark.parametrize("quick_first", [False, True])
def test_every_test_file_is_in_one_job(lanes, quick_first):
    jobs = list_jobs(PARTS, lanes=lanes)
    if quick_first:
        jobs = list_jobs(["quick"], lanes=lanes) + list_jobs(PARTS, lanes=lanes, only=list_files_after_quick())
    named = [ROOT / word for job in jobs for word in job.command if word.startswith("tests/")]
    assert sorted(named) == sorted(file for file in ROOT.glob("tests/**/test_*.py") if file.parent.name != "gpu")
    assert len({job.name for job in jobs}) == len(jobs)


def test_files_are_dealt_out_so_that_later_jobs_are_shorter():
    assert [len(job) for job in deal_files("abcdefghijkl", {}, 3)] == [6, 4, 2]
    assert deal_files("abcd", {"a": 10, "b": 10, "c": 46}, 2) == [["c"], ["a", "b", "d"]]


def test_the_slowest_files_are_named_at_the_end(capsys):
    rows = [
        ["5", "1", "passed", "a.py::first"],
        ["4", "1", "passed", "b.py::first"],
        ["3", "1", "passed", "b.py::last"],
    ]
    conclude([], rows, 12.0, filtered=False)
    assert "     7 s  b.py\n     5 s  a.py\n" in capsys.readouterr().out


def test_the_quick_tests_exist_and_cover_every_package():
    patterns = [pattern for job in QUICK.values() for pattern in job]
    assert [pattern for pattern in patterns if not any((ROOT / "tests").glob(pattern))] == []
    assert {pattern.split("/")[1] for pattern in patterns} >= set(PACKAGES)


def test_the_slow_tests_have_a_job():
    (job,) = list_jobs(["slow"], lanes=2)
    assert "not gpu and slow" in job.command
    assert {"test_chaos.py", "test_documented_commands.py"} <= {Path(word).name for word in job.command}


@pytest.mark.parametrize(("ending", "code"), [("sys.exit(0)", 0), ("sys.exit(True)", 1), ("1 / 0", 1)])
def test_every_release_is_checked_from_the_same_start(tmp_path, monkeypatch, ending, code):
    shows = "import os, sys, tempfile; print(sys.argv[1:], os.getcwd(), 'LEFT_BEHIND' in os.environ)"
    shows += "; tempfile.TemporaryFile().close()"
    untidy = f"{shows}; os.chdir('/'); os.environ['LEFT_BEHIND'] = '1'; tempfile.tempdir = 'gone'; {ending}"
    write(tmp_path, {"63f86c71/check.py": "", "early/check.py": untidy, "later/check.py": shows, "README.md": ""})
    monkeypatch.setattr(parts, "RELEASES", tmp_path)
    resuming, job = list_jobs(["releases"], lanes=2)
    assert resuming.command[1:] == (f"{tmp_path}/63f86c71/check.py", "--resume")
    ended = subprocess.run(job.command, cwd=ROOT, capture_output=True, text=True)
    expected = ["release early", f"[] {ROOT} False", "release later", f"[] {ROOT} False"]
    assert ended.stdout.splitlines()[:4] == expected
    assert ended.returncode == code


def test_lanes_run_side_by_side_and_go_on_after_a_failure(tmp_path, capsys):
    def job(name: str, program: str) -> Job:
        return Job(name, (sys.executable, "-S", "-c", program), light=name != "first")

    waits = f"import os, time\nwhile not os.path.exists('{tmp_path}/sign'): time.sleep(0.01)\nprint('seen', end='')"
    jobs = [job("first", waits), job("middle", "raise SystemExit('bad')"), job("last", f"open('{tmp_path}/sign', 'w')")]
    ended = run_jobs(jobs, lanes=1, logs=tmp_path)
    assert {one.job.name: one.code for one in ended} == {"first": 0, "middle": 1, "last": 0}
    lines = capsys.readouterr().out.splitlines()
    assert lines.index("[middle] bad") < lines.index("[last] begins") < lines.index("[first] seen")
    assert conclude(ended, [], 1.0, filtered=False) == 1
    assert "FAILED: middle;" in capsys.readouterr().out


def test_the_further_lane_takes_no_job_of_many_processes(tmp_path, capsys):
    run_jobs([Job(name, ("true",), light=name == "c") for name in "abc"], lanes=1, logs=tmp_path)
    told = [line[:8] for line in capsys.readouterr().out.splitlines()]
    assert told.index("[c] begi") < told.index("[a] ends") < told.index("[b] begi")


@pytest.mark.parametrize(
    ("codes", "ran", "filtered", "expected"),
    [
        ((0, 0), True, False, 0),
        ((0, -9), True, False, 1),
        ((0, 5), True, False, 1),
        ((0, 5), True, True, 0),
        ((5, 5), False, True, 1),
    ],
)
def test_a_job_without_tests_passes_only_where_the_user_chose_others(codes, ran, filtered, expected):
    ended = [Ended(Job(f"job{number}", (), tests=True), code, 1.0) for number, code in enumerate(codes)]
    assert conclude(ended, [["1.0", "1.0", "passed", "test"]] * ran, 2.0, filtered=filtered) == expected


def test_a_failure_is_shown_before_the_next_test_and_every_duration_is_kept(tmp_path, monkeypatch):
    tests = "import time\ndef test_bad(): assert 1 + 1 == 3\ndef test_long(): print('next'); time.sleep(1)\n"
    write(tmp_path, {"test_two.py": tests})
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    command = [sys.executable, "-m", "pytest", "-qs", "-p", "tests.lanes.progress", "--durations-file=job.tsv"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stdout
    assert output.index("FAILED test_two.py::test_bad") < output.index("assert (1 + 1) == 3") < output.index("next")
    rows = merge_durations(tmp_path)
    found = {test: (outcome, float(seconds)) for seconds, _, outcome, test in rows}
    assert found.keys() == {"test_two.py::test_bad", "test_two.py::test_long"}
    assert found["test_two.py::test_bad"][0] == "failed"
    assert found["test_two.py::test_long"] >= ("passed", 1.0)
    assert (tmp_path / "durations.tsv").read_text().splitlines()[1:] == ["\t".join(row) for row in rows]
    assert merge_durations(tmp_path) == rows


def test_the_summary_says_why_a_test_has_failed(tmp_path, monkeypatch, capsys):
    write(tmp_path, {"test_a.py": "def test_bad():\n    raise OSError('no\\nmore')\n", "test_b.py": "import absent"})
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    options = ["--continue-on-collection-errors", "-p", "tests.lanes.progress", "--durations-file=job.tsv"]
    subprocess.run([sys.executable, "-m", "pytest", *options], cwd=tmp_path, capture_output=True)
    conclude([], merge_durations(tmp_path), 1.0, filtered=False, reasons=read_reasons(tmp_path))
    assert [line for line in capsys.readouterr().out.splitlines() if line.startswith("FAILED")] == [
        "FAILED test_b.py - E   ModuleNotFoundError: No module named 'absent'",
        f"FAILED test_a.py::test_bad - {tmp_path}/test_a.py:2: OSError: no",
    ]


def product(name: str) -> str:
    """Not written out, because tests/unit/repository/test_named_commands.py would look for the file."""
    return f"records/{name}"


PROJECT = {
    product("low.py"): "",
    product("high.py"): "def later():\n    from . import low",
    product("page/__main__.py"): "from records.gone import name",
    product("page/page.css"): "",
    "conf/command_line/verbs.py": "VERBS = ['records.page']",
    "conf/front.py": "import conf.command_line.verbs",
    "tests/a/conftest.py": "",
    "tests/a/test_high.py": "from records.high import later",
    "tests/test_command.py": "MODULE = 'records.page'",
    "tests/test_front.py": "from conf import front",
    "tests/test_table.py": "'''records.low'''\nimport conf.command_line.verbs",
    "tests/test_manual.py": "PAGES = ROOT / 'docs'",
}


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        (product("low.py"), "high"),
        (product("gone.py"), "command front"),
        (product("page/page.css"), "command front"),
        ("conf/command_line/verbs.py", "front table"),
        ("tests/a/conftest.py", "high"),
        ("tests/test_table.py", "table"),
        ("docs/new.md", "manual"),
        ("requirements/cpu-dev.txt", "command front high manual table"),
        ("NOTICE", ""),
    ],
)
def test_a_change_affects_the_tests_that_reach_it(tmp_path, changed, expected):
    write(tmp_path, PROJECT)
    found = find_affected(tmp_path, [changed])
    assert sorted(Path(name).stem.removeprefix("test_") for name in found) == expected.split()


def test_changes_are_edited_removed_and_new_files(tmp_path):
    write(tmp_path, {"same": "1", "edited": "2", "removed": "3", ".gitignore": "ignored"})
    who = ("-c", "user.name=Test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false")
    for arguments in (("init",), ("add", "."), (*who, "commit", "--message=first")):
        subprocess.run(["git", *arguments], cwd=tmp_path, check=True, capture_output=True)
    write(tmp_path, {"edited": "22", "new file": "", "ignored": ""})
    (tmp_path / "removed").unlink()
    assert list_changes(tmp_path, "HEAD") == {"edited", "removed", "new file"}
    with pytest.raises(NoSuchRevision, match="nowhere"):
        list_changes(tmp_path, "nowhere")
