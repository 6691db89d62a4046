"""quorum contest: made single-table questions, a tuned policy, and a hosted model that it is compared with."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.support.answering.chat_server import Reply, Server
from tests.support.paths import ROOT

pytestmark = pytest.mark.integration

KEY = "sk-secret-of-this-test"


def ran(*command: str) -> str:
    environment = {**os.environ, "OPENAI_API_KEY": KEY}
    ended = subprocess.run(
        [sys.executable, "-m", *command], cwd=ROOT, env=environment, capture_output=True, text=True, timeout=1100
    )
    assert ended.returncode == 0, ended.stdout[-2000:] + ended.stderr[-4000:]
    return ended.stdout


def test_a_policy_is_tuned_on_built_data_and_meets_a_hosted_model(tmp_path: Path) -> None:
    def counts(number: int, body: dict[str, Any]) -> Reply:
        return 200, {"choices": [{"message": {"content": "SELECT count(*) FROM df"}}]}, {}

    server, output = Server(counts), tmp_path / "contest"
    hosted = f"api:big@{server.url}"
    command = (
        *("operate.contest", "demo.questions=60", "demo.tables=6", "build=[executors=1]", f"models=[{hosted}]"),
        f"tune=[sft.cache={tmp_path}/sft,sft.steps=2,sft.batch_size=8,sft.threads=1,model.layers=1]",
        "compare=[limit=4,sampling.max_tokens=16,engine.kv_cache_gib=0.25,engine.max_num_seqs=8,"
        "hosted.requests_per_minute=60000]",
        f"output={output}",
    )
    assert "60 questions read" in ran(*command)
    scores = json.loads((output / "comparison" / "scores.json").read_text())
    assert list(scores["models"]) == [str(output / "tuned"), hosted]
    assert (output / "comparison" / "report.html").is_file()
    ran(*command)
    assert len(server.bodies) == 4
    assert not [file for file in tmp_path.rglob("*") if file.is_file() and KEY.encode() in file.read_bytes()]
    server.http.shutdown()
    server.http.server_close()
