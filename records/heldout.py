"""heldout.jsonl: which held-out questions each evaluation of a run answered rightly, and what follows from that.

The file has one row for each evaluation that scored a question. It is small, and is replaced whole.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from conf.errors import first_line
from records.files import RecordsDamaged, RecordsNotWritten, read_rows, write_atomically

HELDOUT = "heldout.jsonl"


@dataclass(frozen=True, kw_only=True, slots=True)
class Evaluated:
    """The greedy answers of one evaluation, as task ids.

    >>> Evaluated(step=20, right=("a", "b", "c"), wrong=("d",)).accuracy
    0.75
    """

    step: int
    right: tuple[str, ...]
    wrong: tuple[str, ...]

    @property
    def accuracy(self) -> float:
        return len(self.right) / (len(self.right) + len(self.wrong))

    @property
    def verdicts(self) -> dict[str, bool]:
        return dict.fromkeys(self.right, True) | dict.fromkeys(self.wrong, False)


class HeldoutHistory:
    """The evaluations of one run, in the order of their steps."""

    def __init__(self, run: Path) -> None:
        """Reads those that the folder `run` has. Raises RecordsDamaged."""
        self._file = run / HELDOUT
        try:
            self._rows = TypeAdapter(list[Evaluated]).validate_python(list(read_rows(self._file)))
        except ValidationError as error:
            raise RecordsDamaged(f"{self._file} is damaged ({first_line(error, otherwise='')}): remove it") from error

    def rewind(self, step: int | None) -> None:
        """Forgets the evaluations after `step`; None: all. Raises RecordsNotWritten."""
        kept = [row for row in self._rows if step is not None and row.step <= step]
        if kept != self._rows:
            self._write(kept)

    def add(self, step: int, verdicts: Mapping[str, bool]) -> None:
        """`verdicts`: whether the answer was right, by task id. Raises RecordsNotWritten."""
        if verdicts:
            right = tuple(name for name, correct in verdicts.items() if correct)
            wrong = tuple(name for name, correct in verdicts.items() if not correct)
            self._write([*self._rows, Evaluated(step=step, right=right, wrong=wrong)])

    @property
    def best_step(self) -> int | None:
        """The step of the highest accuracy, the later one if two are equal; None without an evaluation."""
        return max((row.accuracy, row.step) for row in self._rows)[1] if self._rows else None

    @property
    def without_gain(self) -> int:
        """The number of evaluations since the first that had the highest accuracy."""
        scores = [row.accuracy for row in self._rows]
        return len(scores) - 1 - scores.index(max(scores)) if scores else 0

    def conclusion(self, step: int, databases: Mapping[str, str]) -> str | None:
        """One sentence that compares the kept checkpoint, of `step`, with the policy before the first step, question by
        question. None if one of them was not evaluated.

        `databases` has the database of each task: questions about one database are not independent. The interval does
        not allow for the choice of the checkpoint on the same questions, and the sentence says among how many it was.
        """
        from records.statistics.intervals import clustered_difference  # with numpy

        by_step = {row.step: row.verdicts for row in self._rows}
        before, after = by_step.get(0, {}), by_step.get(step, {})
        both = [name for name in before if name in after]
        if not both:
            return None
        first, last = (100 * sum(verdicts[name] for name in both) / len(both) for verdicts in (before, after))
        start, kept = f"{first:.1f} % of {len(both)} held-out questions", f"the run's model is that of step {step}"
        if last <= first:
            kept = f"{kept}, which is as good" if step else "the run's model is that one"
            return f"GRPO added nothing: no checkpoint beats the model before it, with {start}; {kept}."
        differences = [float(after[name]) - before[name] for name in both]
        gain, low, high = clustered_difference(differences, [databases.get(name, "") for name in both])
        interval = f"95 % interval {100 * low:.1f} to {100 * high:.1f}"
        found = f"{100 * gain:.1f} points ({interval}), from {start} to {last:.1f} %"
        chosen = f"{kept}, the best of {len(self._rows)} evaluations"
        if low > 0:
            return f"GRPO added {found}; {chosen}."
        return f"GRPO added nothing that chance could not explain: {found}; {chosen}."

    def _write(self, rows: list[Evaluated]) -> None:
        try:
            write_atomically(self._file, "".join(json.dumps(asdict(row)) + "\n" for row in rows))
        except OSError as error:
            raise RecordsNotWritten(f"{self._file} cannot be written: {error.strerror}") from error
        self._rows = rows
