"""The example notebook runs in a Jupyter kernel, with a training of two steps."""

import json

import nbformat
import pytest
from jupyter_client import AsyncKernelManager
from jupyter_client.kernelspec import KernelSpecManager
from nbclient import NotebookClient

from tests.support.paths import ROOT
from tests.support.runs.trainings import rows

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1500)]

NOTEBOOK = ROOT / "examples/own_reward.ipynb"
# Without the SFT stage, the model writes no plan before its query.
SMALL = """sft.enabled=false prompt.thinking=false reward.format.thinking=false
data.sft_size=1 data.train_size=8 data.heldout_size=2
pipeline.minutes=null pipeline.steps=2 pipeline.prompts_per_step=2 rollout.group_size=4 algo.trained_completions=2
rollout.sampling.max_tokens=48 rollout.engine.kv_cache_gib=0.25 evaluation.tasks=2 evaluation.n=0""".split()
INSPECTION = """
plotted = {line.get_label(): line.get_xydata().tolist() for line in axes.lines}
print(json.dumps({"plotted": plotted, "rows": answer.rows}))
"""


def test_it_installs_with_readmes_line():
    """tests/wheel resolves that line. Where Quorum is installed, as here, the notebook skips it."""
    (cell,) = (cell for cell in nbformat.read(NOTEBOOK, as_version=4).cells if cell.id == "install")
    (line,) = (line.strip(" %") for line in cell.source.splitlines() if "[cpu]" in line)
    in_clone = line.replace("{root}/", "").replace("{root}", ".")
    assert f"`{in_clone}`" in (ROOT / "README.md").read_text(encoding="utf-8")


def test_it_trains_with_its_reward_plots_and_answers(tmp_path):
    notebook = nbformat.read(NOTEBOOK, as_version=4)
    cells = {cell.id: cell for cell in notebook.cells}
    cells["settings"].source += f"\nsettings += {SMALL}"
    notebook.cells.append(nbformat.v4.new_code_cell(INSPECTION))
    # Without folders of kernels, python3 is this interpreter, whatever the user has registered under that name.
    kernel = AsyncKernelManager(kernel_spec_manager=KernelSpecManager(kernel_dirs=[]))
    NotebookClient(notebook, km=kernel).execute(cwd=str(tmp_path), cleanup_kc=True)

    found = json.loads(notebook.cells[-1].outputs[0].text)
    steps = [row for row in rows(tmp_path / "runs/concise/metrics.jsonl") if "reward/accuracy" in row]
    rewards = [row["reward/function/concise/mean"] for row in steps]
    assert 0 < sum(rewards) < sum(row["reward/accuracy"] for row in steps)
    assert found["plotted"]["your reward"] == [[1, rewards[0]], [2, rewards[1]]]
    assert {0, 2} <= {step for step, _ in found["plotted"]["validation accuracy"]}
    assert "image/png" in cells["plot"].outputs[-1].data
    assert found["rows"] == [[3]]
