"""quorum submit: runs a training or a benchmark as a Ray job.

cluster.address=http://HEAD:8265 selects the cluster. Without it, a Ray head is started on this machine, and the job
runs here.

Examples:
  quorum submit experiment=quickstart --follow
  quorum submit bench demo model.path=FOLDER output=RUN
  quorum submit improve shop pipeline.minutes=30
  quorum submit experiment=quickstart cluster.address=http://HEAD:8265
"""

import argparse
import sys
from pathlib import Path

from conf.arguments import parser
from conf.errors import ConfigError
from conf.own_files import read_command_line
from conf.terminal import coloured, tell_errors, visible
from operate.jobs.client import JobsClient
from operate.jobs.head import running_head, start_head
from operate.jobs.settings import KINDS, prepare, take_address
from operate.jobs.submit import submit

EXAMPLE = "quorum submit experiment=quickstart --follow"
IMPROVE = "improve"


@tell_errors
def main() -> int:
    """Exit codes. 0: submitted (with --follow: succeeded). 1: an error, or the job failed. 2: the configuration is
    wrong.
    """
    arguments = parser("operate.jobs.command").parse_intermixed_args()
    try:
        if not any("=" in word or word == IMPROVE for word in arguments.words):
            raise ConfigError(f"nothing was chosen to submit, for instance experiment=quickstart as in: {EXAMPLE}")
        return _run(arguments)
    except KeyboardInterrupt:
        sys.stderr.write("interrupted; a job that was submitted goes on\n")
        raise


def _run(arguments: argparse.Namespace) -> int:
    words = [word for word in arguments.words if not _is_setting(word)]
    typed = [*filter(_is_setting, arguments.words)]
    if words[:1] == [IMPROVE]:
        from operate.jobs.improve import MODULE, prepare_round  # slow to import

        module, (address, settings) = MODULE, prepare_round(words[1:], typed, arguments.base)
    else:
        kind = KINDS.get(tuple(words) or ("train",))
        if kind is None:
            known = ", ".join(" ".join(verb) for verb in KINDS)
            raise ConfigError(f"{' '.join(words)} cannot be submitted: choose one of {known}, {IMPROVE} PROJECT")
        address, overrides = take_address(read_command_line(typed, kind.primary).settings)
        base = arguments.base or (None if address else Path())
        module, settings = kind.module, prepare(kind, overrides, base.resolve() if base else None)
    python = arguments.python or ("python" if address else sys.executable)
    if address is None:
        address = _local(settings.cpus)
    identity = submit(
        address,
        python=python,
        module=module,
        arguments=settings.arguments,
        name=settings.name,
        folder=settings.folder,
        starter=settings.starter,
        functions=settings.functions,
    )
    sys.stdout.write(f"{identity}\n")
    sys.stderr.write(f"results: {settings.folder}; watch with: quorum jobs logs {identity} --follow\n")
    sys.stdout.flush()
    return follow(JobsClient(address), identity) if arguments.follow else 0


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


def follow(client: JobsClient, identity: str) -> int:
    """Prints the output of the job. Returns 0 when it succeeded."""
    for text in client.follow(identity):
        sys.stdout.write(coloured(text))
        sys.stdout.flush()
    job = client.job(identity)
    ended = f"job {identity} {job.status.lower()}{f': {job.message}' if job.message else ''}"
    sys.stderr.write(f"{visible(ended, lines=True)}\n")
    return 0 if job.status == "SUCCEEDED" else 1


if __name__ == "__main__":
    sys.exit(main())
