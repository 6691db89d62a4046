"""quorum bench ablation: measures what each reward component is worth.

Trains the reasoning quickstart with the published reward (`finer`), then without each of its components, and with
`reward=ranked` and `reward=near_miss`. The runs follow one another, each in its own process. `settings` may name
another experiment. All runs of a seed start from the same SFT stage. The same command continues where it was stopped.
After every run, ablation.json, the table ablation.md and the plot ablation.svg in the output folder are updated.

Examples:
  quorum bench ablation output=DIR
  quorum bench ablation output=DIR seeds=[0] variants=[ranked,without_atomic]
  quorum bench ablation output=DIR settings=[experiment=smollm2_spider,data.root=DIR]
"""

import json
import sys
from collections.abc import Sequence
from pathlib import Path

from conf.cli import run_entrypoint
from conf.output import replace_text
from conf.schema.measure import AblationConfig
from measure.ablation.results import as_json, compare, markdown, plot, read_run
from measure.ablation.runs import REFERENCE, planned
from trainer.planned_runs import check_earlier_runs, finished, train


def run(config: AblationConfig) -> int:
    """Makes the missing runs and writes the results of all. Raises RunFailed."""
    plans = planned(config)
    check_earlier_runs(plans)
    output = Path(config.output)
    output.mkdir(parents=True, exist_ok=True)
    outcomes = []
    for plan in plans:
        if not finished(plan, config.steps):
            sys.stderr.write(f"training {plan.name}: {plan.log}\n")
            train(plan, steps=config.steps, timeout_s=config.run_timeout_s)
        outcomes.append(read_run(plan.folder, variant=plan.variant, seed=plan.seed))
        comparison = compare(outcomes, reference=REFERENCE)
        replace_text(output / "ablation.json", json.dumps(as_json(comparison), indent=1) + "\n")
        replace_text(output / "ablation.md", markdown(comparison, n=config.n))
        replace_text(output / "ablation.svg", plot(comparison, n=config.n))
    sys.stdout.write(markdown(comparison, n=config.n))
    return 0


def main(arguments: Sequence[str]) -> int:
    return run_entrypoint(AblationConfig, "ablation", run, __doc__ or "", arguments)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
