"""What a trained model carries: the settings with which it is asked, so that its prompt is the one of its training.

An export, a checkpoint's policy and that of an SFT stage hold them in quorum.json. A run of any release has them in its
config.yaml. Nothing about a machine is carried: no engine, no path, no database.
"""

from pathlib import Path
from typing import Any, Literal

from pydantic import FiniteFloat, NonNegativeInt, SerializerFunctionWrapHandler, ValidationError, model_serializer

from conf.errors import first_line
from conf.schema.base import Section
from conf.schema.data import Denotation, Observations
from conf.schema.environment import EnvironmentConfig, PlainAnswer
from conf.schema.reward import BudgetConfig, FormatReward
from conf.schema.rollout import PromptConfig, SamplingConfig
from conf.schema.root import TrainConfig
from conf.schema.stages import EvaluationConfig
from records.files import RecordsDamaged, write_atomically
from records.run_folder import CHECKPOINTS, CONFIG
from records.run_settings import RunSettings, read_settings
from selection.confidence.chance import Confidence
from selection.weighing import CANDIDATES, SIGNALS

CARRIED = "quorum.json"


class Carried(Section):
    """The content of quorum.json. A setting that the file lacks has its default.

    >>> Carried.model_validate({"prompt": {"schema_format": "qualified"}}).prompt.schema_format
    'qualified'
    """

    prompt: PromptConfig = PromptConfig()
    sampling: SamplingConfig = SamplingConfig()
    """How candidates are sampled. A greedy answer uses only `max_tokens`."""
    repair: bool = True
    """Whether a query that fails is repaired."""
    candidates: NonNegativeInt = EvaluationConfig().n
    """Sampled candidates for each question of the run's evaluations; 0: they were greedy."""
    voter: Literal["value_aware", "majority", "first", "log_probability"] = "value_aware"
    """The voter that chooses among the candidates."""
    denotation: Denotation = "value"
    """When two results are equal."""
    format: FormatReward = FormatReward()
    """How the query is found in a completion."""
    budget: BudgetConfig = BudgetConfig()
    """The limits of one query."""
    environment: EnvironmentConfig = PlainAnswer()
    history: Observations | None = None
    """For a model that was trained on conversations: what a comment behind each earlier query says."""
    weights: dict[str, FiniteFloat] | None = None
    """For a model with a look-up of known questions beside it: how their results are weighed, in place of `voter`."""
    lookup_leads: bool = False
    """The look-up is much better than the model, so its queries also answer where none of the model's runs."""
    confidence: Confidence | None = None
    """For a model with a look-up: how its answers are rated."""
    tables: tuple[str, ...] = ()
    """For a model with a look-up and no prompt.database: the tables of the database that the look-up is about."""

    @property
    def takes_likeliest(self) -> bool:
        """Whether the likeliest replies may stand in for samples. With thoughts they would differ in their wording, and
        hardly in their queries.
        """
        return not self.prompt.thinking

    @model_serializer(mode="wrap")
    def _omit_unused_weights(self, dump: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Earlier releases then still read the file of a model without a look-up."""
        unused: tuple[str, ...] = ("weights", "lookup_leads", "confidence") if self.weights is None else ()
        unused += () if self.tables else ("tables",)
        return {name: value for name, value in dump(self).items() if name not in unused}


def read_carried(place: Path) -> Carried | None:
    """What a model carries; None for a plain model. Raises RecordsDamaged.

    `place` is a run, one of its checkpoints, a checkpoint's policy, or a model folder, such as the one that
    `model_folder` returns for an export or a name on the hub.
    """
    for file in (place / CARRIED, place / "policy" / CARRIED):
        if file.is_file():
            return _read_file(file)
    run = find_run(place)
    return None if run is None else carried_by_run(read_settings(run))


def write_carried(folder: Path, carried: Carried) -> None:
    """Writes quorum.json into a model folder. Every setting is written, so no later default changes it. Raises
    OSError.
    """
    write_atomically(folder / CARRIED, carried.model_dump_json(indent=1) + "\n")


def carried_by_run(settings: RunSettings) -> Carried:
    """What the policies of a run carry. Raises RecordsDamaged."""
    values: dict[str, object] = {
        "prompt": settings.prompt,
        "sampling": settings.sampling,
        "candidates": settings.candidates,
        "voter": settings.voter,
        "denotation": settings.denotation,
        "format": settings.format,
        "budget": settings.budget,
        "environment": settings.environment,
        "history": settings.history,
    }
    if settings.saved("evaluation.lookup"):
        values |= {"candidates": settings.candidates or CANDIDATES, "weights": SIGNALS}
    return Carried.model_validate(values)


def carried_by_training(config: TrainConfig) -> Carried:
    """What the policies carry that are trained with `config`."""
    return carried_by_run(RunSettings(file=Path(CONFIG), values=config.model_dump(mode="json")))


def find_run(place: Path) -> Path | None:
    """The run that `place` is, or whose checkpoint or policy it is; None for anything else."""
    # As it is written first: a run's checkpoint may be a link to another disk.
    for folder in (place.absolute(), place.resolve()):
        checkpoint = folder.parent if folder.name == "policy" else folder
        inside = [checkpoint.parent.parent] if checkpoint.parent.name == CHECKPOINTS else []
        for run in (folder, *inside):
            if (run / CONFIG).is_file() and (run / CHECKPOINTS).is_dir():
                return run
    return None


def _read_file(file: Path) -> Carried:
    try:
        return Carried.model_validate_json(file.read_text(encoding="utf-8-sig"))
    except ValidationError as error:
        first = error.errors()[0]
        reason = ": ".join(filter(None, (".".join(map(str, first["loc"])), first["msg"])))
    except (OSError, UnicodeError) as error:
        reason = first_line(error, otherwise=type(error).__name__)
    raise RecordsDamaged(f"{file} is damaged, or was written by a newer version ({reason}): export the run again")
