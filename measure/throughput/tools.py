"""The questions and the policy of workload=tools, whose environment and reward are those of examples/glossary.py.

TRL needs a chat template that knows tools, and a small model hardly ever calls one. So the model gets TRL's copy of
Qwen2.5's template, and a short SFT stage teaches it to look up a term before it answers.
"""

import json
import runpy
import shutil
from importlib.metadata import distribution
from pathlib import Path
from typing import Any

from conf.loading.quoting import quoted
from conf.runtime.errors import QuorumError
from conf.runtime.output import replace_text
from records.files import read_rows

EXAMPLE = Path(__file__).parents[2] / "examples" / "glossary.py"
TEMPLATE = "trl/chat_templates/qwen2_5.jinja"


def write_questions(folder: Path) -> Path:
    """Writes the example's data, and returns its file of questions. Raises QuorumError."""
    if not EXAMPLE.is_file():
        raise QuorumError("workload=tools trains with examples/glossary.py: run it in a clone of the repository")
    runpy.run_path(str(EXAMPLE))["write_data"](folder)
    return folder / "train.jsonl"


def prepare_teaching(model: Path, questions: Path) -> tuple[str, ...]:
    """Writes what the SFT stage needs beside the questions, and returns the settings for `quorum sft`."""
    base = questions.with_name(f"base-{model.name}")
    _link_with_template(model, base)
    transcripts = questions.with_name("transcripts.jsonl")
    environment = runpy.run_path(str(EXAMPLE))["Glossary"]()
    rows = [_play_episode(environment, row) for row in read_rows(questions)]
    replace_text(transcripts, "".join(json.dumps(row) + "\n" for row in rows))
    return (
        *("experiment=grpo", "cluster=local", "evaluation=none", "prompt.thinking=false"),
        *("model=pretrained", f"model.path={quoted(str(base))}", f"data.train={quoted(str(transcripts))}"),
        *("sft.enabled=true", "sft.steps=20", "sft.batch_size=3", "sft.packing=shared_prefix"),
        *("sft.learning_rate=2.0e-3", "learner.lora.rank=16"),
    )


def _link_with_template(model: Path, folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    for file in model.iterdir():
        link = folder / file.name
        link.unlink(missing_ok=True)
        link.symlink_to(file.resolve())
    own = folder / "chat_template.jinja"
    own.unlink(missing_ok=True)  # it may be a link to the model's file
    shutil.copyfile(str(distribution("trl").locate_file(TEMPLATE)), own)


def _play_episode(environment: Any, row: dict[str, Any]) -> dict[str, Any]:
    """A row of messages in which the assistant looks up the term, and answers with the gold query."""
    from transformers.utils import get_json_schema

    system, question = row["prompt"]
    call = {"type": "function", "function": {"name": "look_up", "arguments": {"term": row["term"]}}}
    messages = [
        system,
        question | {"content": question["content"] + environment.reset(**row)},
        {"role": "assistant", "content": "", "tool_calls": [call]},
        {"role": "tool", "content": environment.look_up(row["term"])},
        {"role": "assistant", "content": row["sql"]},
    ]
    return {"messages": messages, "tools": [get_json_schema(environment.look_up)]}
