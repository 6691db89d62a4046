"""Takes back the operator's latest decision, in the training file, its journal and the store of feedback."""

import secrets
from collections.abc import Callable
from dataclasses import dataclass

from conf.errors import QuorumError
from operate.ask.training_file import Contents, TrainingFile
from operate.feedback.store import FeedbackStore, Undecided


@dataclass(frozen=True, kw_only=True, slots=True)
class _Decision:
    token: str
    files_before: Contents
    files_after: Contents
    undecided_before: Undecided
    undecided_after: Undecided


class LatestDecision:
    """It is kept in memory. Not thread-safe."""

    def __init__(self, training: TrainingFile, store: FeedbackStore) -> None:
        self._training, self._store = training, store
        self._latest: _Decision | None = None

    def make(self, decide: Callable[[], str]) -> tuple[str, str]:
        """Returns what `decide` says, and the token that undoes it. Raises QuorumError."""
        files, undecided = self._training.read_contents(), self._store.list_undecided()
        told = decide()
        self._latest = _Decision(
            token=secrets.token_hex(12),
            files_before=files,
            files_after=self._training.read_contents(),
            undecided_before=undecided,
            undecided_after=self._store.list_undecided(),
        )
        return told, self._latest.token

    def undo(self, token: str) -> None:
        """Raises QuorumError if anything was decided since."""
        decision = self._latest
        if decision is None or decision.token != token:
            raise QuorumError("only the latest decision can be undone: give a new verdict on the question instead")
        self._training.restore(decision.files_before, present=decision.files_after)
        self._store.reopen(decision.undecided_before, decision.undecided_after)
        self._latest = None
