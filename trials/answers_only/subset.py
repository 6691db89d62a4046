"""python -m trials.answers_only.subset: a copy of WikiTableQuestions with a part of one split."""

import sys
from argparse import ArgumentParser
from pathlib import Path
from random import Random

from benchmarks.wtq import SPLITS
from conf.runtime.errors import QuorumError
from conf.runtime.output import refuse_existing, write_folder
from conf.runtime.terminal import tell_errors
from measure.chaos.ledgers import read_ledger
from records.run.run_folder import LEDGER
from rollout.tasks.wtq.files import HEADER, Cells, read_tsv


def choose_rows(rows: Cells, count: int, *, whole_tables: bool) -> Cells:
    """Returns the rows of `count` random questions or tables, in their order. Raises QuorumError."""
    column = HEADER.index("context" if whole_tables else "id")
    names = sorted({row[column] for row in rows})
    if not 0 < count <= len(names):
        raise QuorumError(f"a number from 1 to {len(names)} is expected, not {count}")
    chosen = set(Random(0).sample(names, count))
    return [row for row in rows if row[column] in chosen]


def keep_trained_rows(rows: Cells, run: Path) -> Cells:
    """Returns the rows of the questions with a group that the run trained on, in their order. Raises QuorumError."""
    trained = {group.task for group in read_ledger(run / LEDGER) if group.trained}
    column = HEADER.index("id")
    kept = [row for row in rows if row[column] in trained]
    if not kept:
        raise QuorumError(f"{run} is no run that has trained on a question of this split")
    return kept


def write_subset(root: Path, output: Path, split: str, rows: Cells) -> None:
    """The tables and the other splits are linked, and not copied. Raises QuorumError."""
    refuse_existing("output", output)
    with write_folder(output) as folder:
        file = folder / SPLITS[split]
        file.parent.mkdir()
        file.write_text("".join("\t".join(row) + "\n" for row in rows), encoding="utf-8")
        others = (name for name in SPLITS.values() if name != SPLITS[split])
        for name in ("csv", "tagged", *others):
            (folder / name).symlink_to(root.resolve() / name)


@tell_errors
def main() -> int:
    parser = ArgumentParser(prog="python -m trials.answers_only.subset", description=__doc__)
    parser.add_argument("root", type=Path, help="the data set")
    parser.add_argument("output", type=Path, help="the new folder, which serves as data.root")
    parser.add_argument("split", choices=list(SPLITS))
    part = parser.add_mutually_exclusive_group(required=True)
    part.add_argument("--questions", type=int, help="so many random questions")
    part.add_argument("--tables", type=int, help="all questions about so many random tables")
    part.add_argument("--trained-in", type=Path, metavar="RUN", help="the questions whose groups this run trained on")
    options = parser.parse_args()
    header, *rows = read_tsv(options.root / SPLITS[options.split])
    if options.trained_in is not None:
        kept = keep_trained_rows(rows, options.trained_in)
    elif options.tables is not None:
        kept = choose_rows(rows, options.tables, whole_tables=True)
    else:
        kept = choose_rows(rows, options.questions, whole_tables=False)
    write_subset(options.root, options.output, options.split, [header, *kept])
    return 0


if __name__ == "__main__":
    sys.exit(main())
