"""A small model-written data set in the layout of WikiTableQuestions. Tables 0 to 2 are for training."""

from pathlib import Path

from rollout.tasks.wtq import files

TABLE = "Dog\tAge\tWeight\tBorn\nRex (NZ)\t17\t9 kg\t3 May 2001\nAce\t4\t30 kg\tApril 2014\n"


def _ask(*tables: int) -> str:
    lines = [
        f"q{table}-{copy}\thow old is rex?\tcsv/1-csv/{table}.csv\t17 years" for table in tables for copy in range(10)
    ]
    return "\n".join(["\t".join(files.HEADER), *lines]) + "\n"


FILES = {
    **{f"csv/1-csv/{table}.tsv": TABLE for table in range(5)},
    files.TRAINING: _ask(0, 1, 2),
    files.TRAIN: _ask(0, 1),
    files.DEV: _ask(2),
    files.TEST: _ask(3, 4),
    files.TAGGED_TEST: "id\ttargetCanon\n"
    + "".join(f"q{table}-{copy}\t17.0\n" for table in (3, 4) for copy in range(10)),
}


def write_wtq(root: Path) -> Path:
    for name, text in FILES.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return root
