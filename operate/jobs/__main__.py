"""quorum jobs: lists, follows, stops and resumes jobs on a Ray cluster.

Examples:
  quorum jobs list
  quorum jobs logs JOB --follow
  quorum jobs resume JOB
"""

import argparse
import json
import os
import sys
import time
from collections.abc import Callable, Sequence

from conf.arguments import parser
from conf.errors import QuorumError
from conf.events import Lines, listening
from conf.terminal import aligned, coloured, say, tell_errors, visible
from operate.jobs.client import ADDRESS_VARIABLE, ARGUMENTS, CODE, FOLDER, JobInfo, JobsClient, JobsUnavailable
from operate.jobs.head import running_head


def _client(address: str | None) -> JobsClient:
    chosen = address or os.environ.get(ADDRESS_VARIABLE)
    if not chosen:
        head = running_head()
        chosen = head.address if head else None
    if chosen is None:
        raise JobsUnavailable(
            f"no cluster is known: give --address http://HEAD:8265, set {ADDRESS_VARIABLE}, or submit without an "
            "address, which starts a head here"
        )
    return JobsClient(chosen)


def _list(arguments: argparse.Namespace) -> int:
    jobs = _client(arguments.address).jobs()
    rows = [(job.id, job.status, _seconds(job), job.metadata.get(FOLDER, job.entrypoint)) for job in jobs]
    lines = aligned(rows, right=[2]) if rows else ["no jobs"]
    sys.stdout.writelines(f"{line}\n" for line in lines)
    return 0


def _status(arguments: argparse.Namespace) -> int:
    job = _client(arguments.address).job(arguments.job)
    pairs = {
        "id": job.id,
        "status": job.status,
        "message": job.message,
        "time": _seconds(job),
        "results": job.metadata.get(FOLDER, ""),
        "code": job.metadata.get(CODE, ""),
        "command": job.entrypoint,
    }
    sys.stdout.writelines(f"{name:<8} {visible(value)}\n" for name, value in pairs.items() if value)
    return 0


def _logs(arguments: argparse.Namespace) -> int:
    client = _client(arguments.address)
    if arguments.follow:
        return _follow(client, arguments.job)
    sys.stdout.write(coloured(client.logs(arguments.job)))
    return 0


def _stop(arguments: argparse.Namespace) -> int:
    client = _client(arguments.address)
    running = client.stop(arguments.job)
    sys.stdout.write("asked to stop\n" if running else f"it has ended: {client.job(arguments.job).status.lower()}\n")
    return 0


def _resume(arguments: argparse.Namespace) -> int:
    """Resumes a job with the source of this checkout, because the source of an ended job is no longer on the
    cluster.
    """
    client = _client(arguments.address)
    job = client.job(arguments.job)
    identity = resubmit(client, job)
    sys.stdout.write(f"{visible(identity)}\n")
    return _follow(client, identity) if arguments.follow else 0


def resubmit(client: JobsClient, job: JobInfo) -> str:
    """Submits the same command with resume=auto. Returns the new job's id. Raises QuorumError, also for settings that
    this version refuses.
    """
    from conf.load import load
    from operate.jobs.settings import KINDS, find_starter
    from operate.jobs.submit import FUNCTIONS, submit

    if not job.ended:
        raise QuorumError(f"{job.id} is {job.status.lower()}: stop it before it is resumed")
    if ARGUMENTS not in job.metadata:
        raise QuorumError(f"{job.id} was not submitted by quorum: its command is {job.entrypoint}")
    python, module, *settings = json.loads(job.metadata[ARGUMENTS])
    folder, arguments = job.metadata[FOLDER], continued(module, settings)
    starter = None
    for kind in KINDS.values():
        if kind.module == module:
            starter = find_starter(load(kind.schema, kind.primary, arguments))
    return submit(
        client.address,
        python=python,
        module=module,
        arguments=arguments,
        name=job.id.rsplit("-", 3)[0],
        folder=folder,
        starter=starter,
        functions=json.loads(job.metadata.get(FUNCTIONS, "[]")),
    )


def continued(module: str, settings: Sequence[str]) -> list[str]:
    """The settings with which a job continues. A benchmark continues by itself."""
    if module != "trainer":
        return list(settings)
    kept = [setting for setting in settings if setting.lstrip("+").partition("=")[0] != "resume"]
    return [*kept, "resume=auto"]


def _shutdown(arguments: argparse.Namespace) -> int:
    from operate.jobs.shutdown import shut_down

    with listening(Lines(say)):
        ended = shut_down()
    sys.stdout.write("the head has ended\n" if ended else "no head runs here\n")
    return 0


def _follow(client: JobsClient, identity: str) -> int:
    from operate.jobs.command import follow

    return follow(client, identity)


def _seconds(job: JobInfo) -> str:
    if job.started_s is None:
        return "-"
    seconds = int((job.ended_s or time.time()) - job.started_s)
    return f"{seconds // 3600}:{seconds // 60 % 60:02}:{seconds % 60:02}"


VERBS: dict[str, Callable[[argparse.Namespace], int]] = {
    "list": _list,
    "status": _status,
    "logs": _logs,
    "stop": _stop,
    "resume": _resume,
    "shutdown": _shutdown,
}


@tell_errors
def main() -> int:
    arguments = parser("operate.jobs").parse_args()
    try:
        return VERBS[arguments.verb](arguments)
    except KeyboardInterrupt:
        following = arguments.verb in ("logs", "resume")
        sys.stderr.write("interrupted; the job goes on\n" if following else "interrupted\n")
        raise


if __name__ == "__main__":
    sys.exit(main())
