"""quorum ask: asks a trained policy one question about a database.

Samples several candidates, runs them, and prints the chosen query, its result, and how many candidates agree on
it. With --log it then asks whether the answer is right, and keeps the question as training data if so. A trained
agent plays one episode instead, which is shown turn by turn. With --server the candidates come from `quorum serve RUN`,
which saves the start of an engine; queries still run here.

Examples:
  quorum ask runs/quickstart --db singers.sqlite "how many singers are there?"
  quorum ask runs/tables --table sales.csv "which month sold most?"
  quorum ask runs/tables --table sales.csv --log accepted.jsonl "which month sold most?"
  quorum ask runs/tables --table sales.csv --server http://127.0.0.1:8000/v1 "which month sold most?"
"""

import argparse
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

from rich.console import Console
from rich.segment import Segment, Segments

from conf.arguments import parser
from conf.errors import QuorumError
from conf.schema.reward import ExecutionReward, RewardConfig
from conf.schema.rollout import PromptConfig
from conf.schema.stages import EvaluationConfig
from conf.terminal import table, tell, visible
from operate.ask.agent import show_episode
from operate.ask.answer import VotedAnswer, choose, sample
from operate.ask.log import check_log, offer
from operate.ask.served import sample_served
from operate.trained_run import TrainedRun, trained_run
from rewards.carriers import SqlTask
from rewards.sql.dialect import dialect_named, dialect_of
from rewards.sql.executor import ExecutorPool
from rewards.sql.files import TABLE_SUFFIXES, engine_of, on_server
from rewards.sql.schema import DatabaseUnreadable
from rollout.carriers import Prompt
from rollout.prompt import PromptRenderer
from rollout.prompt.tokenizer import load_tokenizer

SHOWN_ROWS = 20
SHOWN_COLUMNS = 10
"""Most column names in a sentence."""


def ask(chosen: TrainedRun, arguments: argparse.Namespace) -> VotedAnswer:
    """Raises QuorumError."""
    config, task = chosen.config, task_of(chosen, arguments)
    renderer = PromptRenderer(config.prompt, load_tokenizer(chosen.policy))
    prompt = renderer.render(task)
    sys.stderr.write("".join(f"{line}\n" for line in (renderer.remark, unshown(prompt, config.prompt)) if line))

    n = arguments.n or config.candidates or EvaluationConfig().n
    # Read before the engine starts, because each may be refused.
    voter, size = config.voter, config.executors
    used = {"format": config.format, "execution": ExecutionReward(budget=config.budget)}
    if arguments.server:
        completions = sample_served(chosen, prompt, n=n, seed=arguments.seed, url=arguments.server)
    else:
        completions = sample(chosen, prompt, n=n, seed=arguments.seed, log=None)
    with ExecutorPool(size) as executors:
        return choose(
            completions,
            task=task,
            voter=voter,
            reward=RewardConfig().model_copy(update=used),
            executors=executors,
            opened=prompt.opened,
        )


def task_of(chosen: TrainedRun, arguments: argparse.Namespace) -> SqlTask:
    """The question as a task without a gold query."""
    return SqlTask(
        id="ask",
        db_id=arguments.db.stem,
        question=arguments.question,
        evidence=arguments.evidence,
        gold_sqls=(),
        databases=(str(arguments.db if on_server(arguments.db) else arguments.db.absolute()),),
        dialect=engine_of(arguments.db),
        denotation=chosen.config.denotation,
    )


@contextmanager
def as_df(file: Path) -> Iterator[Path]:
    """A name for a file with one table under which queries call this table `df`. Raises QuorumError."""
    if file.suffix.lower() not in TABLE_SUFFIXES or not file.is_file():
        raise QuorumError(f"--table {file}: a file expected whose name ends in {', '.join(TABLE_SUFFIXES)}")
    with tempfile.TemporaryDirectory(prefix="quorum-table-") as folder:
        link = Path(folder) / f"df{file.suffix}"
        link.symlink_to(file.absolute())
        yield link


def check_database(file: Path) -> None:
    """Raises QuorumError for a database that cannot be queried, before an engine starts."""
    if not on_server(file) and not file.is_file():
        raise QuorumError(f"--db {file}: no such file")
    try:
        schema = dialect_named(engine_of(file)).schema(str(file))
    except DatabaseUnreadable as error:
        raise QuorumError(f"--db: {error}") from error
    if not schema.tables:
        raise QuorumError(f"--db {file} holds no table that can be read")


def unshown(prompt: Prompt, config: PromptConfig) -> str:
    """A sentence about the columns that the policy does not see; '' when it sees all."""
    if not prompt.cut_columns:
        return ""
    quoted = dialect_of(prompt.task).quoted
    names = ", ".join(f"{quoted(table)}.{quoted(column)}" for table, column in prompt.cut_columns[:SHOWN_COLUMNS])
    more = ", ..." if len(prompt.cut_columns) > SHOWN_COLUMNS else ""
    return visible(
        f"the policy does not see {len(prompt.cut_columns)} columns of this database: the prompt would take "
        f"{prompt.whole_tokens} tokens, and the run was trained with prompt.max_tokens={config.max_tokens} (raise it "
        f"in the next one); left out: {names}{more}"
    )


def show(answer: VotedAnswer, console: Console) -> None:
    """Prints the query, the first rows of its result with complete values, and how many candidates agree."""
    execution = answer.execution
    lines = [visible(answer.sql, lines=True), ""]
    lines += table(execution.columns, execution.rows[:SHOWN_ROWS], width=console.width)
    if not execution.rows:
        lines.append("no rows")
    if len(execution.rows) > SHOWN_ROWS:
        lines.append(f"... {len(execution.rows) - SHOWN_ROWS} more rows")
    lines += ["", f"{answer.agreeing} of {answer.candidates} candidates agree on this result; {answer.ran} ran"]
    # Segments are written as they are: nothing in them is markup, and no line is folded, cut or indented anew.
    console.print(Segments([Segment("".join(f"{line}\n" for line in lines))]), end="", crop=False)


def main() -> int:
    arguments = parser("operate.ask").parse_args()
    try:
        if arguments.n is not None and arguments.n < 1:
            raise QuorumError("--n must be at least 1")
        if arguments.log:
            check_log(arguments.log)
        with as_df(arguments.table) if arguments.table else nullcontext(arguments.db) as arguments.db:
            check_database(arguments.db)
            chosen = trained_run(arguments.run, arguments.checkpoint)
            if arguments.server and (arguments.checkpoint != "last" or chosen.folder != arguments.run):
                raise QuorumError("--server answers with the checkpoint that it serves: choose it for `quorum serve`")
            if chosen.config.environment.type == "sql_agent":
                if arguments.log or arguments.n or arguments.server:
                    raise QuorumError(
                        "an agent plays one episode here, without a vote: leave out --n, --log and --server"
                    )
                return show_episode(chosen, task_of(chosen, arguments), seed=arguments.seed)
            answer = ask(chosen, arguments)
            show(answer, Console())
            if arguments.log:
                offer(answer, arguments, chosen.config.name)
    except QuorumError as error:
        return tell(error)
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
