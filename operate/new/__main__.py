"""quorum new: starts a project from your database and your questions.

It checks every line of the questions, holds out a part, and writes FOLDER with quorum.yaml, train.jsonl and
heldout.jsonl. Templates make questions about what yours leave out, for grown.jsonl. It prints what it read, one whole
prompt, what the training will need, and the next commands. A question has `sql`, `answer` or both (docs/data.md).
Without questions, the made ones are trained on and held out.

It reads the model's tokenizer, but not its weights. A folder with content is never changed.

Examples:
  quorum new shop --db shop.sqlite --questions questions.csv
  quorum new shop --db shop.sqlite --questions log.xlsx --column question=Prompt --column sql=Query
  quorum new shop --db shop.sqlite --model Qwen/Qwen2.5-Coder-0.5B-Instruct
"""

import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from conf.arguments import parser
from conf.errors import QuorumError
from conf.events import Lines, listening
from conf.terminal import say, tell_errors, visible
from curation.folders import fill_folder
from operate.new.answers import review_answers
from operate.new.outlook import (
    choose_recipe,
    describe_needs,
    describe_precision,
    describe_prompt,
    open_model,
    open_renderer,
)
from operate.new.project import ONE_DATABASE, Project
from operate.new.questions import check_questions, cover_gaps, make_questions, read_schema, split_questions
from operate.new.report import describe_database, describe_next, describe_questions
from rewards.sql.executor import ExecutorPool


def start_project(project: Project, questions: Path | None, columns: Mapping[str, str]) -> list[str]:
    """Writes the project and returns the lines to print. Raises QuorumError, and then leaves nothing behind."""
    if columns and questions is None:
        raise QuorumError("--column names a column of --questions: give that file too")
    project.check()
    schema, existed = read_schema(project.database), project.folder.exists()
    try:
        with fill_folder(project.folder):
            return [describe_database(project, schema), *_fill(project, questions, columns)]
    finally:
        if not existed:
            with suppress(OSError):  # it has content unless something failed
                project.folder.rmdir()


def _fill(project: Project, file: Path | None, columns: Mapping[str, str]) -> Iterator[str]:
    project.write_settings()
    config = project.read_settings()
    with ExecutorPool(config.reward.server.executors) as pool:
        if file is None:
            found = make_questions(project.database, config, pool)
        else:
            found = check_questions(file, project.database, columns, config, pool)
        found, remarks = review_answers(found, project.folder, config.reward.execution.budget, pool)
    policy = open_model(config)
    recipe = choose_recipe(config, policy)
    project.write_settings(recipe)
    config = project.read_settings()
    found, prompts = found.with_prompts(open_renderer(config, policy))
    train, heldout = split_questions(found)
    project.write_splits(train, heldout, found.problems)
    made = cover_gaps(project.database, train, heldout, config) if file and recipe is ONE_DATABASE else []
    if made:
        project.write_grown(made)
        project.write_settings(recipe, grown=True)
    yield from describe_questions(project, found, len(train), len(heldout), len(made))
    yield from remarks
    yield from ("", *describe_prompt(prompts, train[0].task, config), "")
    yield from describe_needs(config, policy)
    yield describe_precision(len(heldout))
    yield from ("", *describe_next(project, found, len(train) + len(made), heldout[0].task.question))


@tell_errors
def main() -> int:
    arguments = parser("operate.new").parse_args()
    project = Project(folder=arguments.folder, database=arguments.db, model=arguments.model)
    with listening(Lines(say)):
        lines = start_project(project, arguments.questions, dict(arguments.column))
    sys.stdout.writelines(f"{visible(line, lines=True)}\n" for line in lines)
    return 0


if __name__ == "__main__":
    sys.exit(main())
