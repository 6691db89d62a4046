"""quorum warmup: the earlier form of `quorum sft`. It fills the SFT stage's cache and leaves no run folder.

So `quorum train` with the same settings can follow it. The last line of output is the policy's folder.

Examples:
  quorum warmup experiment=quickstart
"""

import sys
from tempfile import TemporaryDirectory

from conf.cli import run_entrypoint
from conf.notice import warn_once
from conf.schema.root import TrainConfig
from conf.terminal import visible
from conf.verbs import LEFT_OUT
from trainer.command import check_sft_alone


def fill_cache(config: TrainConfig) -> int:
    for argument in sys.argv[1:]:
        if argument.lstrip("+").partition("=")[0].partition(".")[0] in LEFT_OUT["trainer.sft"]:
            warn_once(f"{visible(argument)} has no effect on the SFT stage")
    check_sft_alone(config, ())
    from trainer.run import run

    with TemporaryDirectory(prefix="quorum-sft-") as folder:
        passing = config.run.model_copy(update={"dir": folder, "index": None})
        return run(config.model_copy(update={"run": passing, "resume": "never"}), sft_alone=True)


if __name__ == "__main__":
    sys.exit(run_entrypoint(TrainConfig, "train", fill_cache, __doc__ or "", sys.argv[1:]))
