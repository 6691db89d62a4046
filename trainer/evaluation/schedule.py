"""When a run evaluates, and which of its evaluations sample candidates beside the greedy answer. Pure."""

from collections.abc import Sequence

from conf.schema.stages import EvaluationConfig

CANDIDATE_COST = 0.17
"""The time of a sampled candidate, in greedy answers. Candidates share their prompt, and on a CPU most of their
tokens. This is the figure of finer_small."""
VOTE_SHARE = 0.05
"""With evaluation.points, the share of pipeline.minutes that the candidates may take."""
LEAST_VOTED = 30
"""So many questions get candidates, however long that takes."""


def count_evaluations(config: EvaluationConfig, steps: int) -> tuple[int, int]:
    """For a run of all its `steps`: the evaluations with evaluation.n candidates, and those that are only greedy."""
    if config.curve_points:
        return 1, config.before + min(config.curve_points - 2, steps - 1)
    between = (steps - 1) // config.every if config.every else 0
    return config.before + config.after + between, 0


class EvaluationSchedule:
    """The evaluations between the first and the last step of a run."""

    def __init__(
        self, config: EvaluationConfig, *, steps: int, minutes: float | None = None, evaluated: Sequence[int] = ()
    ) -> None:
        """`steps`, `minutes`: those of the pipeline. `evaluated`: the steps that a resumed run has evaluated."""
        self._config = config
        self._steps = steps
        self._minutes = minutes
        self.voted_questions: int | None = None
        """The number of questions that get candidates; None: all."""
        self._evaluated = [step for step in evaluated if step]
        self._trained_s = 0.0
        """Seconds of the steps since the latest evaluation."""

    def advance(self, step: int, step_s: float, left_s: float) -> bool:
        """Counts a step, and returns whether an evaluation follows it. `left_s`: seconds left for further steps."""
        if self._config.every:
            return step % self._config.every == 0
        missing = self._config.curve_points - 2 - len(self._evaluated)
        if missing <= 0:
            return False
        self._trained_s += step_s
        trained_steps = step - max(self._evaluated, default=0)
        # As many intervals as points are missing follow this one, which ends when it is as long as they will be.
        if missing * trained_steps < self._steps - step and missing * (self._trained_s + step_s) < left_s:
            return False
        self._evaluated.append(step)
        self._trained_s = 0.0
        return True

    def count_candidates(self, *, last: bool) -> int:
        """The sampled candidates for each question of an evaluation."""
        return self._config.n if last or not self._config.curve_points else 0

    def plan_last(self, seconds: float, *, questions: int, candidates: int) -> float:
        """Sets `voted_questions` from an evaluation that took `seconds`. Returns the expected time of the last one."""
        vote_s = seconds * CANDIDATE_COST * (self._config.n - candidates)
        if self._minutes is None or not vote_s or not questions:
            return seconds + vote_s
        affordable = int(questions * VOTE_SHARE * 60 * self._minutes / vote_s)
        self.voted_questions = min(questions, max(LEAST_VOTED, affordable))
        return seconds + vote_s * self.voted_questions / questions
