"""Compares the samples of a run on questions that have only an answer with those that a gain has taken."""

from conf.schema.root import TrainConfig
from rollout.tasks import TaskSet

MEASURED = (
    "on WikiTableQuestions, GRPO added 5.8 points with 91,000 samples, "
    "and SFT for the same time added 4.2 (docs/answers_only.md)"
)


def describe_samples(config: TrainConfig, tasks: TaskSet) -> str:
    """Two lines, or '' unless most training questions have only an answer."""
    questions = tasks.list_training()
    if 2 * sum(task.answer_only for task in questions) <= len(questions):
        return ""
    pipeline, group_size = config.pipeline, config.rollout.group_size
    samples = pipeline.steps * pipeline.prompts_per_step * group_size
    planned = f"{samples:,} samples"
    if pipeline.minutes is not None:
        planned = f"the samples that fit into pipeline.minutes={pipeline.minutes:g} (at most {samples:,})"
    elif config.evaluation.patience is not None:
        planned = f"at most {planned}"
    one_pass = f"a pass over the {len(questions):,} questions takes {len(questions) * group_size:,}"
    return f"from answers alone: GRPO gets {planned}, and {one_pass}\n{MEASURED}\n"
