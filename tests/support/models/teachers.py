"""Tiny students and teachers with one tokenizer, and a server that answers as vLLM 0.32 does."""

import json
import sqlite3
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import torch
from transformers import AutoModelForCausalLM, AutoTokenizer

from tests.support.models.tiny_qwen2 import tiny_qwen2
from tests.support.prompts.byte_tokenizer import byte_tokenizer
from trainer.batch.sequences import TrainingSequence

GOLD = "SELECT age FROM dog"
SHAPE = {"vocab_size": 288, "hidden_size": 64, "intermediate_size": 64, "num_attention_heads": 2}


def write_model(folder: Path, seed: int, **settings: object) -> Path:
    tiny_qwen2(seed=seed, **SHAPE | {"max_position_embeddings": 1024} | settings).save_pretrained(folder)
    byte_tokenizer().save_pretrained(folder)
    return folder


def write_questions(place: Path, labelled: int = 0, unlabelled: int = 8) -> list[str]:
    """Returns the settings of a training on them, with the student in place/student."""
    with closing(sqlite3.connect(place / "dogs.sqlite")) as connection:
        connection.executescript("CREATE TABLE IF NOT EXISTS dog (age INT); INSERT INTO dog VALUES (7)")
    gold = {"sql": GOLD}
    train = [
        {"id": f"q{n}", "question": f"Age {n}?", **(gold if n < labelled else {})} for n in range(labelled + unlabelled)
    ]
    for name, lines in (("train", train), ("heldout", [{"question": "How old?", **gold}])):
        (place / f"{name}.jsonl").write_text(
            "".join(json.dumps(one | {"database": "dogs.sqlite"}) + "\n" for one in lines)
        )
    return [
        *("experiment=quickstart", "sft=none", "model=pretrained", f"model.path={place / 'student'}", "data=jsonl"),
        *(
            f"data.train={place / 'train.jsonl'}",
            f"data.heldout={place / 'heldout.jsonl'}",
            f"run.dir={place / 'runs'}",
        ),
        *("prompt.max_tokens=600", "rollout.sampling.max_tokens=8"),
    ]


@torch.no_grad()
def score_tokens(model, tokens: list[int]) -> list[float]:
    """transformers' log-probability of each token but the first."""
    logp = model(torch.tensor([tokens])).logits[0, :-1].log_softmax(-1)
    return logp.gather(1, torch.tensor(tokens[1:])[:, None])[:, 0].tolist()


def score_sampled(model, sequence: TrainingSequence) -> list[float]:
    after_prompt = score_tokens(model, [*sequence.prompt_ids, *sequence.completion_ids])[len(sequence.prompt_ids) - 1 :]
    return [value for start, end in sequence.sampled_spans for value in after_prompt[start:end]]


@torch.no_grad()
def continue_greedily(model, prompt: list[int], count: int) -> list[int]:
    tokens = list(prompt)
    for _ in range(count):
        tokens.append(int(model(torch.tensor([tokens])).logits[0, -1].argmax()))
    return tokens[len(prompt) :]


class MockVllm(ThreadingHTTPServer):
    """It scores with a model, and its greedy answer is GOLD. Tests change its attributes."""

    def __init__(self, folder: Path) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.model, self.tokenizer = AutoModelForCausalLM.from_pretrained(folder), AutoTokenizer.from_pretrained(folder)
        self.address = f"http://127.0.0.1:{self.server_port}/v1"
        self.name, self.context, self.token_shift, self.logprob_shift = "large", 1024, 0, 0.0
        self.gives_prompt_logprobs, self.end, self.rows = True, "<|e|>", SHAPE["vocab_size"]
        self.adapters: list[str] = []
        self.asked: set[str] = set()
        """The models that requests have named."""
        self.failures: list[int | None] = []
        """What the next requests for completions get: a status, or with 0 a closed connection. None: their answer."""
        self.scored_rows = 0

    def answer(self, route: str, body: dict) -> dict:
        if route == "/v1/models":
            adapters = [{"id": name, "parent": self.name, "max_model_len": None} for name in self.adapters]
            return {"data": [{"id": self.name, "parent": None, "max_model_len": self.context}, *adapters]}
        self.asked.add(body["model"])
        if route == "/tokenize":
            tokens = self.tokenizer.encode(body["prompt"], add_special_tokens=body["add_special_tokens"])
            return {"tokens": [token + self.token_shift for token in tokens]}
        choices = [self._choose(prompt, body) | {"index": index} for index, prompt in enumerate(body["prompt"])]
        return {"choices": choices[::-1]}

    def _choose(self, prompt: list[int], body: dict) -> dict:
        if "prompt_logprobs" not in body:
            return {"token_ids": self.tokenizer.encode(f"{GOLD}{self.end}"), "finish_reason": "stop"}
        self.scored_rows += 1
        pairs = zip(prompt[1:], score_tokens(self.model, prompt), strict=True)
        entries = [None, *({str(token): {"logprob": value + self.logprob_shift, "rank": 1}} for token, value in pairs)]
        return {"prompt_logprobs": entries if self.gives_prompt_logprobs else None}


class _Handler(BaseHTTPRequestHandler):
    server: MockVllm

    def do_GET(self) -> None:
        self._send(200, self.server.answer(self.path, {}))

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        failure = self.server.failures.pop(0) if self.server.failures and "completions" in self.path else None
        if "completions" in self.path and max(map(max, body["prompt"])) >= self.server.rows:
            failure = 400
        if failure is None:
            self._send(200, self.server.answer(self.path, body))
        elif failure:
            self._send(failure, {"error": {"message": "it failed"}})

    def _send(self, status: int, answer: dict) -> None:
        content = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: object) -> None: ...


@contextmanager
def serve_teacher(folder: Path) -> Iterator[MockVllm]:
    with MockVllm(folder) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
