"""What several files share: a headless Chromium, and one finished training run with its databases and SFT stage."""

import base64
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.support.databases.dogs import write_dogs
from tests.support.paths import read_programs

_SWITCHES = (
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--remote-debugging-pipe",
)
_LIMIT_S = 60.0
SCRIPT_RAN = "document.documentElement?.dataset.ready === 'yes'"


class Navigated(AssertionError):
    """The page was left while it evaluated an expression."""


class Browser:
    """One page, driven through Chromium's debugging pipe: no driver package, no port.

    `size` emulates a screen, so that widths below a window's minimum are real.
    """

    def __init__(self, binary: str, profile: Path) -> None:
        from_us, to_browser = os.pipe()
        from_browser, to_us = os.pipe()
        # Chromium reads commands from descriptor 3 and answers on 4.
        shell = f'exec 3<&{from_us} 4>&{to_us}; exec "$0" "$@"'
        self._process = subprocess.Popen(
            ["/bin/bash", "-c", shell, binary, *_SWITCHES, f"--user-data-dir={profile}", "about:blank"],
            pass_fds=(from_us, to_us),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        os.close(from_us)
        os.close(to_us)
        self._out = os.fdopen(to_browser, "wb", buffering=0)
        self._in = os.fdopen(from_browser, "rb")
        self._buffer = b""
        self._number = 0
        self._session: str | None = None
        self.problems: list[str] = []
        """Uncaught exceptions, console errors and dialogs since the page was opened."""
        self._target: str | None = None

    def _message(self, deadline: float) -> dict[str, Any]:
        while b"\0" not in self._buffer:
            if time.monotonic() > deadline:
                raise TimeoutError("chromium did not answer")
            chunk = os.read(self._in.fileno(), 1 << 16)
            if not chunk:
                raise ConnectionError("chromium ended")
            self._buffer += chunk
        line, _, self._buffer = self._buffer.partition(b"\0")
        return json.loads(line)

    def _new_page(self) -> None:
        """What the page before goes on doing is told under another session, and not noticed."""
        before, self._session = self._target, None
        self._target = self._call("Target.createTarget", url="about:blank")["targetId"]
        if before is not None:
            self._call("Target.closeTarget", targetId=before)
        self._session = self._call("Target.attachToTarget", targetId=self._target, flatten=True)["sessionId"]
        self.problems.clear()
        for domain in ("Page", "Runtime", "Log"):
            self._call(f"{domain}.enable")

    def _notice(self, event: dict[str, Any]) -> None:
        if event.get("sessionId") != self._session:
            return
        method, values = event.get("method", ""), event.get("params", {})
        if method == "Runtime.exceptionThrown":
            self.problems.append(values["exceptionDetails"]["exception"].get("description", "exception"))
        elif method == "Log.entryAdded" and values["entry"]["level"] == "error":
            self.problems.append(values["entry"]["text"])
        elif method == "Page.javascriptDialogOpening":
            self.problems.append(f"dialog: {values['message']}")

    def _call(self, method: str, **params: Any) -> dict[str, Any]:
        self._number += 1
        command: dict[str, Any] = {"id": self._number, "method": method, "params": params}
        if self._session:
            command["sessionId"] = self._session
        self._out.write(json.dumps(command).encode() + b"\0")
        deadline = time.monotonic() + _LIMIT_S
        while (message := self._message(deadline)).get("id") != self._number:
            self._notice(message)
        if "navigated" in message.get("error", {}).get("message", ""):
            raise Navigated(message)
        assert "error" not in message, message
        return message["result"]

    def open(
        self, url: str, *, width: int = 1280, height: int = 900, dark: bool = False, ready: str = SCRIPT_RAN
    ) -> None:
        """Opens a new page on a screen of this size and waits until its script has run, or until `ready` holds."""
        self._new_page()
        self._call(
            "Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 600
        )
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        # A smooth scroll would still move the page while a test measures it, even after a jump to another place.
        motion = {"name": "prefers-reduced-motion", "value": "reduce"}
        self._call("Emulation.setEmulatedMedia", features=[scheme, motion])
        self._call("Page.navigate", url=url)
        self.wait(ready)

    def js(self, expression: str) -> Any:
        """The value of an expression in the page."""
        answer = self._call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def wait(self, condition: str, limit_s: float = 20.0) -> None:
        """Waits until an expression is true."""
        deadline = time.monotonic() + limit_s
        while not self._holds(condition):
            assert time.monotonic() < deadline, f"{condition} stayed false for {limit_s} s; problems: {self.problems}"
            time.sleep(0.05)

    def _holds(self, condition: str) -> bool:
        """A page that is being loaded again is asked once more later."""
        try:
            return bool(self.js(condition))
        except Navigated:
            return False

    def download_to(self, folder: Path) -> None:
        self._call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(folder))

    def screenshot(self, path: Path, *, full: bool = True) -> None:
        """A PNG of the whole page, or of what is in sight."""
        data = self._call("Page.captureScreenshot", captureBeyondViewport=full)["data"]
        path.write_bytes(base64.b64decode(data))

    def close(self) -> None:
        self._out.close()
        try:
            self._process.wait(timeout=10)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait(timeout=10)
        self._in.close()


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    """A headless Chromium; tests that need one are skipped where none is installed."""
    binary = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
    if binary is None:
        pytest.skip("no chromium on this machine")
    opened = Browser(binary, tmp_path_factory.mktemp("profile"))
    yield opened
    opened.close()


@dataclass(frozen=True)
class Runs:
    """Small training runs of one seed, real in every part. They lie in `place`/runs."""

    place: Path
    steps: int = 6

    @property
    def shared(self) -> tuple[str, ...]:
        """Settings that let other commands use these databases and this SFT stage."""
        return (f"data.root={self.place}/demo", f"sft.cache={self.place}/sft")

    @property
    def stage(self) -> tuple[str, ...]:
        """The data and the SFT stage. One thread: another job of the tests has the other core."""
        sizes = ("data.sft_size=400", "data.train_size=64", "data.heldout_size=12")
        return (*self.shared, *sizes, "sft.steps=40", "sft.threads=1", "model.layers=2")

    @property
    def settings(self) -> tuple[str, ...]:
        return (
            *self.stage,
            *(f"pipeline.steps={self.steps}", "pipeline.prompts_per_step=4", "rollout.group_size=8"),
            *("evaluation.every=0", "evaluation.tasks=4", "evaluation.n=4"),
            *("checkpoint.every=2", "logging.samples_every=2"),
            # The precision in which engine and learner agree to 1e-4.
            *("learner.dtype=float32", "rollout.engine.dtype=float32"),
            *("learner.threads=1", "rollout.workers=1", "rollout.engine.kv_cache_gib=0.25"),
        )

    def command(self, name: str, *overrides: str) -> list[str]:
        """With the settings of the run `finished`."""
        return [
            *(sys.executable, "-m", "trainer", "experiment=quickstart", "learner.learning_rate=1e-4"),
            *(f"run.dir={self.place}/runs", f"run.name={name}", *self.settings, *overrides),
        ]


@pytest.fixture(scope="session")
def runs(tmp_path_factory: pytest.TempPathFactory) -> Runs:
    return Runs(tmp_path_factory.mktemp("project"))


_SMALL = """
import quorum

def with_more(function, more):
    return lambda *settings, **keywords: function(*settings, *more, **keywords)

quorum.sft = with_more(quorum.sft, {sft})
quorum.load_config = with_more(quorum.load_config, {train})
quorum.bench = with_more(quorum.bench, {bench})
"""
_AFTER = """
import rewards, trainer
assert rewards.MINE and trainer.MINE
assert (tuned.policy / "config.json").is_file() and tuned.summary["status"] == "finished"
assert (config.resume, config.learner.learning_rate) == ("auto", 1e-4)
assert quorum.train(config) == run
"""


@pytest.fixture(scope="session")
def examples() -> str:
    """The programs of docs/python.md."""
    return read_programs("docs/python.md")


@pytest.fixture(scope="session")
def script(runs: Runs, examples: str) -> subprocess.CompletedProcess[str]:
    """The examples, made small, as they have ended beside a user's modules of our names."""
    write_dogs(runs.place / "dogs.sqlite", [("Rex", 3), ("Bo", 5)])
    (runs.place / "conf").mkdir()
    for name in ("querying", "placement", "rewards", "rollout", "trainer", "benchmarks"):
        (runs.place / f"{name}.py").write_text("MINE = True\n")
    bench = ("data.root=demo", "data.sft_size=32", "data.train_size=8", "data.heldout_size=2")
    bench += ("workers=1", "engine.kv_cache_gib=0.25", "sampling.n=1", "sampling.max_tokens=8")
    small = _SMALL.format(sft=runs.stage, train=runs.settings, bench=bench)
    (runs.place / "script.py").write_text(small + examples + _AFTER)
    return subprocess.run([sys.executable, "script.py"], cwd=runs.place, capture_output=True, text=True, timeout=1120)


@pytest.fixture(scope="session")
def finished(runs: Runs, script: subprocess.CompletedProcess[str]) -> Path:
    """The folder of a run that nothing has disturbed: that of the examples. Tests read it, and none writes there."""
    folder = runs.place / "runs" / "quickstart"
    assert (folder / "summary.json").is_file(), script.stdout[-2000:] + script.stderr[-4000:]
    return folder
