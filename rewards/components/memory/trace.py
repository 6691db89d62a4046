"""What travels between the driver and the memory of a scorer. It is apart from the store, which few runs need."""

from dataclasses import dataclass, field


@dataclass(frozen=True, kw_only=True, slots=True)
class VerifiedTrace:
    """A reasoning that passed the quality check, and whether its answer was right."""

    task_id: str
    db_id: str
    reasoning: str
    correct: bool = True
    """False is only possible with reward.memory.keep_failed."""
    question: str = field(default="", compare=False)
    """The text of the question. It is empty in the stores of earlier releases."""
    vector: bytes | None = field(default=None, compare=False, repr=False)
    """The float32 vector by which the trace is found, if the actor that verified it has computed that. Every actor then
    stores the same one, and none computes it again."""
