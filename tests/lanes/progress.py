"""A plugin of pytest that shows a failure when it happens, and writes the duration of every test to a file.

A file beside it gets the reason of each failure, for the summary of all jobs.
"""

import os
from pathlib import Path

import pytest

REASONS = ".reasons"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--durations-file", type=Path, help="gets seconds, CPU seconds, outcome and name of every test")


def pytest_configure(config: pytest.Config) -> None:
    if (file := config.getoption("--durations-file")) is not None:
        config.pluginmanager.register(Progress(config, file))


def _cpu_seconds() -> float:
    """Of this process, and of the children that it has waited for."""
    return sum(os.times()[:4])


class Progress:
    def __init__(self, config: pytest.Config, file: Path) -> None:
        self._config, self._file = config, file
        self._seconds, self._outcome, self._cpu_before = 0.0, "passed", 0.0

    def pytest_runtest_logstart(self) -> None:
        self._seconds, self._outcome, self._cpu_before = 0.0, "passed", _cpu_seconds()

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self._show(f"ERROR {report.nodeid}", report.longreprtext)
            self._keep_reason(report)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._seconds += report.duration
        if not report.passed:
            self._outcome = report.outcome
        if report.failed:
            self._show(f"FAILED {report.nodeid} ({report.when})", report.longreprtext)
            self._keep_reason(report)

    def pytest_runtest_logfinish(self, nodeid: str) -> None:
        with self._file.open("a", encoding="utf-8", errors="backslashreplace") as file:
            file.write(f"{self._seconds:.2f}\t{_cpu_seconds() - self._cpu_before:.2f}\t{self._outcome}\t{nodeid}\n")

    def _keep_reason(self, report: pytest.TestReport | pytest.CollectReport) -> None:
        """The place of the error that ended the test, and the first line of its message."""
        lines = str(getattr(report.longrepr, "reprcrash", None) or "").splitlines()
        reason = lines[0] if lines else report.longreprtext.rpartition("\n")[2]
        with self._file.with_suffix(REASONS).open("a", encoding="utf-8", errors="backslashreplace") as file:
            file.write(f"{report.nodeid}\t{reason[:400]}\n")

    def _show(self, title: str, report: str) -> None:
        """The error's own lines and its place. pytest prints the whole traceback at its end."""
        lines = report.splitlines()
        shown = [line for line in lines[:-1] if line.startswith("E ")][-20:] + lines[-1:]
        terminal = self._config.pluginmanager.get_plugin("terminalreporter")
        terminal.write("\n".join(("", title, *(line[:400] for line in shown), "")), flush=True)
