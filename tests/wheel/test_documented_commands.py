"""The commands of README, of the page on where to start and of two tutorials, run in their order from the wheel.

Training gets more settings, which make it small. Tutorials 2 to 4 are followed by
tests/unit/repository/test_tutorial.py, and the commands for jobs by test_jobs_on_ray.py.
"""

import json
import re
import shlex
import signal
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.error import HTTPError, URLError
from urllib.request import urlopen

import pytest

from conf.web.address import reserve_port
from tests.support.commands.tutorial import follow

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1200)]
ROOT = Path(__file__).resolve().parents[2]
FIRST_PAGES = ("README.md", "docs/choosing.md")
PAGES = (*FIRST_PAGES, "docs/tutorial-1-database.md", "docs/tutorial-5-cluster.md")
ELSEWHERE = re.compile(
    r"quorum (jobs|submit|data download|bench (spider|bird)) "
    r"|quorum train .*(cluster=nodes|cluster\.address=|=finer_3b)|http://HEAD| --help$"
)
"""Commands that need a cluster, a GPU or a published data set, and help, which tests/unit/conf/test_help.py reads."""
AFTER_SERVING = (
    "quorum watch mine/runs/mine",
    "quorum chat mine",
    "quorum improve mine",
    "quorum export mine --to exported",
)
"""The verbs for README's project that it leaves to other pages."""

STAGE = ("sft.epochs=null", "sft.steps=2", "sft.batch_size=4", "sft.every=0")
SHORT = (
    *(*STAGE, "sft.evaluate=false"),
    *("pipeline.steps=1", "pipeline.prompts_per_step=2", "rollout.group_size=2", "rollout.workers=1"),
    *("rollout.sampling.max_tokens=32", "evaluation.before=false", "evaluation.every=0", "evaluation.tasks=2"),
    "evaluation.n=0",
)
NO_TIME_FOR_GRPO = (*STAGE, "pipeline.minutes=1", "evaluation.tasks=2")
"""Such a run starts no services. GRPO is run on the same project by `improve`, and with the same recipe on another."""
TINY = (
    *("data.sft_size=1500", "data.train_size=16", "data.heldout_size=4", "sft.steps=150", "sft.batch_size=8"),
    *("sft.learning_rate=6e-3", "pipeline.steps=2", "pipeline.prompts_per_step=4", "rollout.group_size=4"),
    *(
        "model.layers=2",
        "rollout.workers=1",
        "rollout.engine.kv_cache_gib=0.25",
        "evaluation.n=4",
        "evaluation.every=0",
    ),
)
TWIN = (
    *(*STAGE, "data.sft_size=1", "data.train_size=8", "pipeline.steps=2", "pipeline.prompts_per_step=1"),
    *("rollout.group_size=4", "algo.trained_completions=2", "rollout.sampling.max_tokens=64"),
    *("evaluation.before=false", "evaluation.tasks=2", "evaluation.n=2", "logging.wandb.mode=offline"),
)
MORE = {
    # README's project has the default model, which is three times as large.
    "quorum new states": ("--model", "smollm2_135m_sql_v2"),
    "quorum train experiment=finer_small": TWIN,
    "quorum sft": STAGE,
    "quorum train experiment=quickstart": TINY,
    "quorum train config=mine/": NO_TIME_FOR_GRPO,
    "quorum train": SHORT,
    "quorum improve": SHORT,
    "quorum ask": ("--n", "2"),
    "quorum bench": ("workers=1", "sampling.n=2", "sampling.max_tokens=8"),
}
"""More settings by the beginning of a command."""
NO_ANSWER = re.compile("error: the model wrote no query")
"""A model that has hardly been trained may write no query that runs."""


def documented() -> Iterator[tuple[str, str]]:
    """(page, command) in their order."""
    for page in PAGES:
        text = (ROOT / page).read_text(encoding="utf-8")
        for block, inline in re.findall(r"^ {4,}(quorum [^#\n]+)|`(quorum [a-z-]+ [^`\n]+)`", text, re.MULTILINE):
            command = (block or inline).strip()
            if not ELSEWHERE.search(command) and (block or "/" in inline):
                yield page, command
            if (page, command) == ("README.md", "quorum serve mine"):
                yield from ((page, further) for further in AFTER_SERVING)


@pytest.fixture(scope="module")
def places(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """A folder for each page, with the files that it talks about."""
    readme, first, last = (tmp_path_factory.mktemp(name) for name in ("readme", "tutorial", "cluster"))
    follow("tutorial-1-database.md", first)
    subprocess.run([sys.executable, "shop.py"], cwd=first, check=True)
    dogs = [(f"dog {number}", number % 9) for number in range(40)]
    questions = [
        (f"How many dogs are older than {age}?", f"SELECT count(*) FROM dog WHERE age > {age}") for age in range(8)
    ]
    for file in (readme / "dogs.sqlite", readme / "text2sql-data/database/geography/geography.sqlite"):
        file.parent.mkdir(parents=True, exist_ok=True)
        connection = sqlite3.connect(file)
        connection.execute("CREATE TABLE dog (name TEXT, age INTEGER)")
        connection.executemany("INSERT INTO dog VALUES (?, ?)", dogs)
        connection.commit()
        connection.close()
    ages = (f"What is the age of {name}?,,{age}" for name, age in dogs[:12])
    lines = ["question,sql,answer", *(f"{asked},{sql}," for asked, sql in questions), *ages]
    (readme / "questions.csv").write_text("\n".join(lines))
    for name, part in (("train", questions[4:]), ("dev", questions[2:4]), ("test", questions[:2])):
        content = [{"question": asked, "query": sql} for asked, sql in part]
        (readme / f"text2sql-data/{name}.json").write_text(json.dumps(content))
    return dict(zip(PAGES, (readme, readme, first, last), strict=True))


def started(command: str, place: Path, variables: dict[str, str], *more: str) -> subprocess.Popen[str]:
    """The process of a command, which a shell reads. Its output goes to a file."""
    assert re.search(r"[= ][A-Z]{3,}\b(?!\()", re.sub(r'"[^"]*"', "", command)) is None, (
        f"a name without a value: {command}"
    )
    with (place / "output.txt").open("w") as output:
        line = f"exec {command} {shlex.join(more)}"
        return subprocess.Popen(
            ["sh", "-c", line],
            cwd=place,
            env=variables,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            text=True,
        )


@pytest.mark.parametrize(
    ("page", "command"),
    [
        pytest.param(page, command, marks=() if page in FIRST_PAGES else pytest.mark.slow)
        for page, command in documented()
    ],
    ids=str,
)
def test_a_documented_command_runs(page: str, command: str, places: dict[str, Path], installed: dict[str, str]) -> None:
    place = places[page]
    if command.startswith("quorum serve"):
        serves(command, place, installed)
        return
    more = next((settings for start, settings in MORE.items() if command.startswith(start)), ())
    ended = started(command, place, installed, *more).wait(1180)
    output = (place / "output.txt").read_text()
    assert ended == 0 or (command.startswith("quorum ask") and NO_ANSWER.search(output)), output[-4000:]


def serves(command: str, place: Path, variables: dict[str, str]) -> None:
    """The server answers, and Ctrl-C ends it."""
    port = reserve_port()
    process = started(command, place, variables, "--port", str(port))
    try:
        limit = time.monotonic() + 400
        while not answers(f"http://127.0.0.1:{port}/health"):
            assert process.poll() is None, (place / "output.txt").read_text()[-4000:]
            assert time.monotonic() < limit, (place / "output.txt").read_text()[-4000:]
            time.sleep(1)
        process.send_signal(signal.SIGINT)
        process.wait(60)
    finally:
        process.kill()


def answers(address: str) -> bool:
    try:
        with urlopen(address, timeout=5) as answer:
            return bool(answer.status == 200)
    except HTTPError:
        raise
    except (URLError, OSError):
        return False


def test_the_pages_name_commands() -> None:
    found = [command for _, command in documented()]
    assert len(found) >= 17
    assert {"quorum doctor", "quorum plan", "quorum watch", "quorum serve", "quorum export"} <= {
        " ".join(c.split()[:2]) for c in found
    }
