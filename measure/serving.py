"""Measures `POST /ask` of a running `quorum serve`: `python -m measure.serving URL QUESTIONS --users 8`.

Each user asks the questions of a JSON lines file in turn, for greedy answers, and waits for each reply. Status 422 says
that the model's query does not run, so it is counted apart from the errors of the server.
"""

import argparse
import json
import statistics
import sys
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import cycle
from pathlib import Path
from random import Random

import httpx

WAIT_S = 120.0


def ask_until(url: str, questions: Sequence[str], end: float) -> list[tuple[str, float]]:
    """The status and the seconds of each of one user's requests."""
    replies = []
    with httpx.Client(timeout=WAIT_S, trust_env=False) as client:
        for question in cycle(questions):
            started = time.monotonic()
            try:
                status = str(client.post(f"{url}/ask", json={"question": question, "n": 1}).status_code)
            except httpx.HTTPError as error:
                status = type(error).__name__
            replies.append((status, time.monotonic() - started))
            if time.monotonic() >= end:
                break
    return replies


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m measure.serving", description=__doc__)
    parser.add_argument("url")
    parser.add_argument("questions", type=Path)
    parser.add_argument("--users", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=1.0)
    arguments = parser.parse_args()
    url, users = arguments.url.rstrip("/"), arguments.users
    questions = [json.loads(line)["question"] for line in arguments.questions.read_text(encoding="utf-8").splitlines()]
    Random(0).shuffle(questions)  # files often keep questions of one kind together
    ask_until(url, questions[-1:], 0.0)  # the first request reads the schema
    end = time.monotonic() + 60 * arguments.minutes
    with ThreadPoolExecutor(users) as threads:
        each = threads.map(lambda user: ask_until(url, questions[user::users], end), range(users))
        replies = [reply for own in each for reply in own]
    statuses = Counter(status for status, _ in replies)
    errors = {status: count for status, count in statuses.items() if status not in ("200", "422")}
    sys.stdout.write(
        f"{len(replies)} requests of {users} users, median {statistics.median(s for _, s in replies):.2f} s; "
        f"{statuses['422']} without a query that runs; errors: {errors or 0}\n"
    )


if __name__ == "__main__":
    main()
