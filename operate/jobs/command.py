"""quorum submit: runs a training or a benchmark as a Ray job.

cluster.address selects the cluster: the address of its trainer service, such as http://HEAD:8266, or Ray's own, such as
http://HEAD:8265. Without it, the job goes to a service that $RAY_API_SERVER_ADDRESS names. If that is unset or
Ray's own, a Ray head is started on this machine, and the job runs here.

Examples:
  quorum submit experiment=quickstart --follow
  quorum submit --multirun experiment=quickstart learner.learning_rate=1e-4,3e-4
  quorum submit sft experiment=quickstart run.name=tuned
  quorum submit bench demo model.path=FOLDER output=RUN
  quorum submit improve shop pipeline.minutes=30
  quorum submit experiment=quickstart cluster.address=http://HEAD:8266
"""

import argparse
import os
import shlex
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from conf.command_line.arguments import parser
from conf.loading.load import load
from conf.loading.own_files import read_command_line
from conf.loading.quoting import quoted
from conf.loading.stray_words import YAML_SUFFIXES, refuse_stray_words
from conf.runtime.buckets import bucket_key
from conf.runtime.errors import ConfigError, QuorumError
from conf.runtime.terminal import coloured, say, tell_errors, visible
from conf.schema.root import TrainConfig
from conf.web.cluster_token import ADDRESS_VARIABLE
from operate.jobs.client import JobsClient
from operate.jobs.head import running_head, start_head
from operate.jobs.service_client import Client, ServiceClient, choose_cluster, connect
from operate.jobs.settings import KINDS, ON_CLUSTER, JobSettings, choose_base, prepare, take_address
from operate.jobs.submit import SubmitFailed, submit, submit_to_service

EXAMPLE = "quorum submit experiment=quickstart --follow"
IMPROVE = "improve"


@tell_errors
def main() -> int:
    """Exit codes. 0: submitted (with --follow: succeeded). 1: an error, or the job failed. 2: the configuration is
    wrong.
    """
    arguments = parser("operate.jobs.command").parse_intermixed_args()
    try:
        words, typed = split_words(arguments.words)
        if IMPROVE not in words:
            refuse_stray_words(TrainConfig, "train", [word for word in words if word.endswith(YAML_SUFFIXES)])
        if not any("=" in word or word == IMPROVE for word in arguments.words):
            raise ConfigError(f"nothing was chosen to submit, for instance experiment=quickstart as in: {EXAMPLE}")
        command = _submit_sweep if arguments.multirun else _submit_one
        return command(arguments, words, typed)
    except KeyboardInterrupt:
        sys.stderr.write("interrupted; a job that was submitted goes on\n")
        raise


def split_words(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """The words that name the command, and its settings."""
    return [word for word in arguments if not _is_setting(word)], [*filter(_is_setting, arguments)]


def prepare_job(
    words: Sequence[str],
    typed: Sequence[str],
    base: Path | None,
    *,
    choose_address: Callable[[str | None], str | None] = choose_cluster,
) -> tuple[str | None, str, JobSettings]:
    """The address of the cluster, the module to run, and its settings. `choose_address` gets the value of
    cluster.address. Raises QuorumError.
    """
    if words and words[0] == IMPROVE:
        from operate.jobs.improve import MODULE, prepare_round  # slow to import

        address = choose_address(take_address(read_command_line(typed, "train").settings)[0])
        chosen = [f"cluster.address={quoted(address)}"] if address else []
        address, settings = prepare_round(words[1:], [*typed, *chosen], base)
        return address, MODULE, settings
    kind = KINDS.get(tuple(words) or ("train",))
    if kind is None:
        known = ", ".join(" ".join(verb) for verb in KINDS)
        raise ConfigError(f"{' '.join(words)} cannot be submitted: choose one of {known}, {IMPROVE} PROJECT")
    line = read_command_line(typed, kind.primary)
    named, overrides = take_address(line.settings)
    if kind.module == "trainer.sft":
        from trainer.command import check_sft_alone  # slow to import

        check_sft_alone(load(TrainConfig, kind.primary, [*overrides, ON_CLUSTER]), line.typed)
    address = choose_address(named)
    return address, kind.module, prepare(kind, overrides, choose_base(base, address), address)


def _submit_one(arguments: argparse.Namespace, words: Sequence[str], typed: Sequence[str]) -> int:
    address, module, settings = prepare_job(words, typed, arguments.base)
    client = _connect(arguments, address, settings.cpus)
    identity = _send(client, _choose_python(arguments, address), module, settings, afresh=arguments.afresh)
    _write_id(identity)
    results = _find_address(client, identity) or settings.folder
    say(f"results: {results}; watch with: {_write_jobs_command(address, 'logs', identity, '--follow')}")
    return follow(client, identity) if arguments.follow else 0


def _submit_sweep(arguments: argparse.Namespace, words: Sequence[str], typed: Sequence[str]) -> int:
    if list(words) not in ([], ["train"]):
        raise ConfigError(f"only trainings take --multirun: submit {' '.join(words)} once for each value")
    from operate.jobs.sweep import (  # slow to import
        TRAINING,
        check_head_memory,
        find_submitted,
        list_compare_commands,
        prepare_sweep,
    )

    address, sweep = prepare_sweep(typed, arguments.base, afresh=arguments.afresh)
    client = _connect(arguments, address, max(job.settings.cpus for job in sweep))
    python = _choose_python(arguments, address)
    ids = find_submitted(sweep, client.jobs())
    if isinstance(client, JobsClient):  # the service starts only a few drivers at a time
        check_head_memory(client, len(sweep) - len(ids))
    for job in sweep:
        name = job.settings.name
        if name not in ids:
            try:
                ids[name] = _send(client, python, TRAINING.module, job.settings, afresh=arguments.afresh)
            except SubmitFailed as error:
                done = f"{len(ids)} of {len(sweep)} runs have a job, and resume=auto submits the others"
                raise SubmitFailed(f"{error}; {done}") from error
        _write_id(ids[name])
    say(f"watch with: {_write_jobs_command(address, 'list')}")
    addresses = [found for identity in ids.values() if (found := _find_address(client, identity))]
    commands = [shlex.join(["quorum", "runs", "compare", *addresses])] if addresses else list_compare_commands(sweep)
    for command in commands:
        say(f"compare with: {command}")
    if arguments.follow:
        failed = [name for name, identity in ids.items() if follow(client, identity) != 0]
        if failed:
            names = ", ".join(failed)
            raise QuorumError(f"{len(failed)} of {len(ids)} runs did not finish: {names}; resume=auto tries again")
    return 0


def _connect(arguments: argparse.Namespace, address: str | None, cpus: int) -> Client:
    client = None if address is None else connect(address)
    if arguments.afresh and not isinstance(client, ServiceClient):
        raise ConfigError("--afresh needs the trainer service: without it, move the old run, or choose another name")
    return client or connect(_local(cpus))


def _find_address(client: Client, identity: str) -> str | None:
    """The address of a job's run on the service. A run in a bucket is better reached there."""
    if not isinstance(client, ServiceClient):
        return None
    job = client.job(identity)
    return job.address if bucket_key(job.view.results) is None else None


def _choose_python(arguments: argparse.Namespace, address: str | None) -> str:
    return arguments.python or ("python" if address else sys.executable)


def _send(client: Client, python: str, module: str, settings: JobSettings, *, afresh: bool) -> str:
    if isinstance(client, ServiceClient):
        return submit_to_service(client, python=python, module=module, settings=settings, afresh=afresh)
    return submit(
        client.address,
        python=python,
        module=module,
        arguments=settings.arguments,
        name=settings.name,
        folder=settings.folder,
        starters=settings.starters,
        functions=settings.functions,
    )


def _write_id(identity: str) -> None:
    sys.stdout.write(f"{visible(identity)}\n")
    sys.stdout.flush()


def _write_jobs_command(address: str | None, *words: str) -> str:
    """A command of `quorum jobs` that finds the cluster from this shell."""
    option = ["--address", address] if address and address != os.environ.get(ADDRESS_VARIABLE) else []
    return shlex.join(["quorum", "jobs", *words, *option])


def _is_setting(word: str) -> bool:
    """Whether a word is name=value, or ~name, which removes a setting."""
    return "=" in word or word.startswith("~")


def _local(cpus: int) -> str:
    head = running_head()
    if head is None:
        sys.stderr.write("starting a Ray head on this machine ...\n")
        head = start_head(cpus)
        sys.stderr.write(f"Ray head at {head.address}: it stays until `quorum jobs shutdown`\n")
    return head.address


def follow(client: Client, identity: str) -> int:
    """Prints the output of the job. Returns 0 when it succeeded."""
    for text in client.follow(identity):
        sys.stdout.write(coloured(text))
        sys.stdout.flush()
    job = client.job(identity)
    reason = job.message if isinstance(client, JobsClient) else ""  # the service has put its own into the log
    ended = f"job {identity} {job.status.lower()}{f': {reason}' if reason else ''}"
    sys.stderr.write(f"{visible(ended, lines=True)}\n")
    return 0 if job.status == "SUCCEEDED" else 1


if __name__ == "__main__":
    sys.exit(main())
