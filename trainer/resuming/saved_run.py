"""Checks that a run may continue from its folder, before anything slow starts or is written.

Some inputs and settings give token ids, task positions, adapters, optimizer state and rows their meaning
(records/identity.py, and the settings of the learner's state). If one of them differs, the run is refused and the
difference is named. For a checkpoint without an identity, only the seed, the sampler and the learner's settings can be
checked: `Saved.whole` is False.
"""

import logging
from dataclasses import dataclass, replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from conf.errors import QuorumError, first_line
from conf.events import report
from conf.schema.learner import LearnerConfig
from conf.schema.root import TrainConfig
from records.checkpoint import Checkpoint, damaged, read_as
from records.files import RecordsDamaged
from records.identity import FILE, READERS, SFT_WEIGHTS, Fact, Facts, Identity, differences, setting_fact
from records.run_folder import has_rows
from rollout.tasks import TaskSet
from trainer.learner.spec import LEARNER, META, read_saved
from trainer.resuming.answer_rounding import infer_rounding_fact
from trainer.resuming.earlier_readers import find_newer_file, find_reread
from trainer.resuming.function_releases import infer_function_facts

logger = logging.getLogger(__name__)


class ResumeRefused(QuorumError):
    """The run was made from other inputs. The message has a line for each difference."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Saved:
    """The inputs of the earlier part of the run, to compare with the present ones."""

    where: Path
    facts: dict[str, Fact]
    whole: bool
    """Whether an identity was saved."""
    read_earlier: tuple[Path, float] | None = None
    """If earlier readers made its tasks: the run's folder, and the time at which its identity was written."""

    def check_inputs(self, now: Identity, tasks: TaskSet, config: TrainConfig) -> Identity:
        """Like `check`, but unchanged files that an earlier release read differently are only reported. Returns `now`
        with those facts in `reread`. Raises ResumeRefused, RecordsDamaged.
        """
        if self.read_earlier is not None:
            run, since = self.read_earlier
            now = replace(now, reread=find_reread(self.facts, now.facts, tasks, config.data, run))
            if newer := find_newer_file(config.data, now.reread, since):
                raise ResumeRefused(
                    f"{newer} was written after the run began, and its tasks differ: give back the file that the run "
                    "began with, with its time of modification (cp -p, touch -d), or start another run under another "
                    "run.name"
                )
        self.check(self._omit_reread(now), config.learner)
        if now.reread:
            why = (
                f"an earlier release began {self.where}, and its data is now read differently (docs/upgrading.md): the "
                f"run goes on with today's reading of {', and of '.join(now.reread)}"
            )
            report("identity_unchecked", str(self.where), why)
        return now

    def _omit_reread(self, now: Identity) -> dict[str, Fact]:
        same = {name for name, fact in self.facts.items() if now.reread.get(name) == fact.value}
        return {name: fact for name, fact in now.facts.items() if name not in same}

    def check(self, now: Facts, learner: LearnerConfig) -> None:
        """Raises ResumeRefused when a fact that both have differs."""
        shape = _learner_facts(learner.zero_stage, learner.ranks, learner.lora.rank)
        found = differences(self.facts, {**now, **shape})
        if found:
            kept = f"{self.where} is as it was: undo this to go on from it, or start another run under another run.name"
            raise ResumeRefused("\n".join([*found, kept]))

    def check_policy(self, now: Identity, config: TrainConfig) -> None:
        """Like `check`, after the SFT stage may have run again. If its weights differ, this is only reported when the
        checkpoint has all trained weights. Raises ResumeRefused.
        """
        facts = self._omit_reread(now)
        warm, was = facts.get(SFT_WEIGHTS), self.facts.get(SFT_WEIGHTS)
        if not config.learner.lora.rank and warm and was and warm.value != was.value:
            del facts[SFT_WEIGHTS]
            reference = ", a reference policy (algo.kl) is the new one" if config.algo.kl.coefficient else ""
            why = f"the SFT stage gave other weights than when the run began: the checkpoint's count{reference}"
            report("policy_changed", "SFT", why)
        self.check(facts, config.learner)

    def without_stage(self, config: TrainConfig, checkpoint: Checkpoint | None) -> bool:
        """Whether the run goes on without its SFT stage, which is gone. Says so, or reports why it is trained again.

        Raises ResumeRefused if adapters build on it and nothing could show that a new stage has the same weights.
        """
        gone = f"the SFT stage that the run began with is not in sft.cache={config.sft.cache}"
        if checkpoint is None:
            why = "there is no checkpoint"
        elif config.learner.lora.rank:
            if SFT_WEIGHTS not in self.facts:
                raise ResumeRefused(
                    f"{gone}, and the adapters of {self.where} build on its weights: set sft.cache to the folder that "
                    f"holds it, or start another run with model=pretrained model.path={checkpoint.policy} sft=none"
                )
            why = "the adapters build on it, and the run goes on only if it gives the same weights"
        elif config.algo.kl.coefficient:
            why = "it is the reference policy (algo.kl), which may then be another one"
        else:
            logger.info(f"{gone}: it is not needed, because the checkpoint has all weights")
            return True
        report("policy_changed", "SFT", f"{gone}, and is made again: {why}")
        return False


def saved(run: Path, checkpoint: Checkpoint | None) -> Saved | None:
    """The saved inputs from a run's checkpoint, or from the rows before the first one; None when there is neither.
    Raises CheckpointInvalid, RecordsDamaged.
    """
    if checkpoint is None:
        if not has_rows(run):
            return None
        kept = read_identity(run)
        if kept is None:
            return Saved(where=run, facts=infer_rounding_fact(None), whole=False)
        facts = kept.facts | infer_function_facts(kept, run) | infer_rounding_fact(kept)
        return Saved(where=run, facts=facts, whole=True, read_earlier=_date_reading(kept, run, run / FILE))
    file = checkpoint.folder / FILE
    kept = read_as(Identity, file, checkpoint.folder) if file.is_file() else None
    facts = kept.facts if kept else _without_identity(checkpoint)
    if kept and infer_function_facts(kept, run):
        # A resume that ended before its first checkpoint has rewritten the run's own identity and settings.
        facts = facts | infer_function_facts(read_identity(run) or kept, run)
    return Saved(
        where=checkpoint.folder,
        facts=facts | infer_rounding_fact(kept) | _learner_of(checkpoint),
        whole=kept is not None,
        read_earlier=_date_reading(kept, run, file) if kept else None,
    )


def _date_reading(kept: Identity, run: Path, file: Path) -> tuple[Path, float] | None:
    """The run's own identity is older than a checkpoint's, until the run is resumed."""
    if kept.readers >= READERS:
        return None
    return run, min(one.stat().st_mtime for one in (file, run / FILE) if one.is_file())


def _learner_of(checkpoint: Checkpoint) -> dict[str, Fact]:
    if not (checkpoint.folder / LEARNER / META).is_file():  # the learner reports that when it loads
        return {}
    learner = read_saved(checkpoint.folder)
    return _learner_facts(learner.zero_stage, learner.world_size, learner.lora_rank)


def _learner_facts(zero_stage: int, ranks: int, lora_rank: int) -> dict[str, Fact]:
    facts = {"learner.zero_stage": zero_stage, "learner.lora.rank": lora_rank}
    if zero_stage > 0:  # each rank keeps its own share
        facts["learner.ranks"] = ranks
    return {name: setting_fact(name, value) for name, value in facts.items()}


def read_identity(run: Path) -> Identity | None:
    """The identity in a run's folder, if it has one. Raises RecordsDamaged."""
    file = run / FILE
    if not file.is_file():
        return None
    try:
        return TypeAdapter(Identity).validate_json(file.read_bytes(), strict=True)
    except (OSError, ValidationError) as error:
        reason = first_line(error, otherwise="it cannot be read")
        raise RecordsDamaged(f"{file} is damaged ({reason}): remove it to go on unchecked") from error


def _without_identity(checkpoint: Checkpoint) -> dict[str, Fact]:
    facts = {"seed": setting_fact("seed", checkpoint.state.seed)}
    stream = checkpoint.stream_state()
    if stream is not None:
        if not isinstance(stream.get("sampler"), str):
            raise damaged(checkpoint.stream, checkpoint.folder, "it names no sampler")
        facts["algo.sampler.type"] = setting_fact("algo.sampler.type", stream["sampler"])
    return facts
