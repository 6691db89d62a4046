"""The chat page in a real browser: it answers, keeps text as text, takes verdicts, and fits a phone."""

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

from tests.support.answering.chat_server import Server
from tests.support.answering.shop_chat import COUNT, LAMPS, carrying, reply, write_shop
from tests.support.paths import ROOT

pytestmark = pytest.mark.integration

LAST = "document.querySelector('.exchange:last-child')"


@pytest.fixture
def page(tmp_path: Path) -> Iterator[tuple[str, subprocess.Popen[str]]]:
    model, shop = carrying(Server(reply)), write_shop(tmp_path / "shop.sqlite")
    words = [model.url, "--db", str(shop), "--train", str(tmp_path / "train.jsonl"), "--web", "--port", "0"]
    process = subprocess.Popen(
        [sys.executable, "-m", "operate.chat", *words],
        cwd=ROOT,
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    )
    assert process.stdout is not None
    yield process.stdout.readline().split()[0], process
    process.kill()
    process.wait(timeout=10)
    model.http.shutdown()
    model.http.server_close()


def test_the_page_answers_and_takes_verdicts(browser, page: tuple[str, subprocess.Popen[str]], tmp_path: Path) -> None:
    def ask(question: str, count: int) -> None:
        browser.js(f"question.value = {json.dumps(question)}, composer.requestSubmit()")
        browser.wait(f"document.querySelectorAll('.exchange[data-id]').length === {count}", limit_s=60)

    def save(action: str, field: str, value: str) -> None:
        browser.js(f"{LAST}.querySelector('[data-do={action}]').click()")
        browser.js(f"{LAST}.querySelector('[name={field}]').value = {json.dumps(value)}")
        browser.js(f"{LAST}.querySelector('.teach button').click()")
        browser.wait(f"{LAST}.querySelector('.filed')?.textContent === 'Added to train.jsonl.'", limit_s=60)

    url, process = page
    browser.open(url, width=390)
    ask("Revenue by city?", 1)
    assert browser.js("[...document.querySelectorAll('.axis i')].map((bar) => bar.style.width)")[::2] == [
        "100%",
        "69.2%",
    ]
    ask("Only lamps", 2)
    save("right", "question", "Revenue of lamps by city?")
    ask("Notes?", 3)
    assert browser.js(f"{LAST}.querySelector('td').textContent") == r'"<img src=x onerror=alert(1)>\x1b[2J"'
    save("correct", "sql", COUNT)
    ask("Revenue by year?", 4)
    ask("The best?", 5)
    browser.js(f"{LAST}.querySelector('[data-do=choose]').click()")
    browser.wait("document.querySelectorAll('.exchange[data-id]').length === 6")
    assert browser.js("document.documentElement.scrollWidth - document.documentElement.clientWidth") == 0
    assert browser.problems == []
    lines = map(json.loads, (tmp_path / "train.jsonl").read_text().splitlines())
    assert [(one["question"], one["sql"]) for one in lines] == [("Revenue of lamps by city?", LAMPS), ("Notes?", COUNT)]

    browser.open(url, width=1280)
    counts = "['.exchange', '.chart', 'img, main b'].map((kind) => document.querySelectorAll(kind).length)"
    assert browser.js(counts) == [6, 1, 0]
    for headers in ({"Origin": "http://other.example"}, {"Host": "other.example"}):
        foreign = httpx.post(f"{url}verdict", json={"id": 1, "verdict": "right"}, headers=headers, trust_env=False)
        assert foreign.status_code == 403
    process.send_signal(signal.SIGINT)
    assert process.wait(timeout=20) == 130
