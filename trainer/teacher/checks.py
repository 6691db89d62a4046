"""Refuses a teacher that cannot score the student's tokens. It loads and downloads no weights."""

import asyncio
import logging
from pathlib import Path

from conf.errors import DataError
from conf.schema.root import TrainConfig
from conf.shipped import is_shipped
from conf.web.run_address import names_run
from records.carried import read_carried
from records.model_folder import read_shipped
from rollout.errors import ContextTooSmall
from rollout.models.hub import WITHOUT_WEIGHTS
from rollout.preflight import check_context, check_model_folder
from rollout.prompt.tokenizer import load_tokenizer
from rollout.tasks import TaskSet
from rollout.tasks.records import evenly_spaced
from trainer.batch.sequences import TrainingSequence
from trainer.teacher.server import ServerAway, TeacherServer
from trainer.teacher.source import TeacherUnfit, count_context, find_folder
from trainer.teacher.teacher import TeacherFailed, check_logprobs

logger = logging.getLogger(__name__)

PROBED_TOKENS = 400
ANSWER_S = 60.0
OF_PROMPT = ("template", "schema_format", "linking", "language", "thinking")
"""The settings of a prompt that change what a trained model is expected to write."""


def check_questions(config: TrainConfig, tasks: TaskSet) -> None:
    """Says how many questions only the teacher judges. Raises DataError."""
    count = sum(task.unlabelled for task in tasks.train)
    if count == len(tasks.train) and config.evaluation.lookup:
        raise DataError("evaluation.lookup retrieves known answers, and no training question has one: set it to false")
    if count:
        logger.info(f"{count:,} of {len(tasks.train):,} training questions have no query or answer, and so no reward")


def check_model(config: TrainConfig, name: str, student: Path, tasks: TaskSet) -> None:
    """For a teacher that is a model. Raises QuorumError."""
    folder = find_folder(name, WITHOUT_WEIGHTS)
    known, own = load_tokenizer(folder).get_vocab(), load_tokenizer(student).get_vocab()
    if other := [token for token, number in own.items() if known.get(token) != number]:
        raise TeacherUnfit(
            f"algo.teacher={name} has other tokens than the student: {len(other):,} of {len(own):,} differ, such as "
            f"{min(other)!r}. Choose a teacher of the student's family{_advise_teach(tasks, f'model.path={name}')}"
        )
    shape = check_model_folder(folder, weights=False)
    try:
        check_context(folder, shape, count_context(config))
    except ContextTooSmall as error:
        raise TeacherUnfit(_describe_context(config, shape["max_position_embeddings"])) from error
    carried = read_shipped(name) if is_shipped(name) else read_carried(folder)
    trained = carried.prompt.model_dump(include={*OF_PROMPT}) if carried else {}
    used = config.prompt.model_dump(include={*OF_PROMPT})
    if differing := [f"prompt.{key}={value}" for key, value in trained.items() if used[key] != value]:
        logger.warning(f"the teacher reads the student's prompts, but was trained with {' '.join(differing)}")


def check_server(config: TrainConfig, address: str, student: Path, tasks: TaskSet) -> str:
    """For a teacher on a server. Returns the name of its model. Raises QuorumError."""
    if names_run("algo.teacher", address):
        raise TeacherUnfit(f"algo.teacher={address}: only a job of the trainer service can read a run by its address")
    instead = _advise_teach(tasks, f"model.api={address} model.name=NAME")
    tokenizer = load_tokenizer(student)
    spread = evenly_spaced(range(len(tokenizer)), PROBED_TOKENS)
    text = tokenizer.decode([*spread, *tokenizer.added_tokens_decoder])
    tokens = tuple(tokenizer.encode(text, add_special_tokens=False))
    probe = TrainingSequence(group_index=0, prompt_ids=tokens[:2], completion_ids=tokens[2:4], logprobs=(), advantage=0)

    async def ask(server: TeacherServer) -> str:
        try:
            await server.start()
            if tuple(await server.tokenize(text)) != tokens:
                raise TeacherUnfit(
                    f"algo.teacher={address} has other tokens than the student. Serve a model of its family{instead}"
                )
            if server.context is not None and server.context < count_context(config):
                raise TeacherUnfit(_describe_context(config, server.context))
            check_logprobs(probe, (await server.logprobs([probe]))[0])
            return server.name
        except ServerAway:
            raise
        except TeacherFailed as error:
            raise TeacherUnfit(
                f"{error}. algo.teacher needs a vLLM server, which gives the probabilities of a prompt{instead}"
            ) from error
        finally:
            await server.close()

    return asyncio.run(ask(TeacherServer(address, timeout_s=ANSWER_S, patience_s=0.0)))


def _describe_context(config: TrainConfig, held: int) -> str:
    return (
        f"algo.teacher={config.algo.teacher} holds {held:,} tokens, and must read {count_context(config):,}: lower "
        "prompt.max_tokens or rollout.sampling.max_tokens, or give the teacher a longer context"
    )


def _advise_teach(tasks: TaskSet, settings: str) -> str:
    """That command keeps only answers that it can verify."""
    if all(task.unlabelled for task in tasks.train):
        return ""
    return f", or let this one write examples for SFT with `quorum data teach {settings}`"
