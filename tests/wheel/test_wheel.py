"""The wheel holds the whole product, and a program outside the checkout can use it."""

import subprocess
import zipfile

import pytest

from conf import PACKAGES
from tests.support.databases.dogs import write_dogs

pytestmark = pytest.mark.integration


def test_the_wheel_holds_every_file_of_the_packages_and_nothing_else(wheel, sources):
    with zipfile.ZipFile(wheel) as packed:
        found = {name for name in packed.namelist() if ".dist-info/" not in name}
    assert found == {name for name in sources if name.partition("/")[0] in PACKAGES}


PROGRAM = """
import quorum, rewards
with quorum.open_scorer() as scorer:
    score = scorer.score("SELECT count(name) FROM dog", gold="SELECT count(*) FROM dog", database="dogs.sqlite")
print(rewards.OWNER, score.correct, "site-packages" in quorum.__file__)
"""


def test_a_program_with_modules_of_our_names_scores_a_query(installed, tmp_path):
    write_dogs(tmp_path / "dogs.sqlite", [("Rex", 4), ("Ida", 2)])
    (tmp_path / "rewards.py").write_text("OWNER = 'user'")
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf" / "config.yaml").write_text("seed: 1")
    (tmp_path / "program.py").write_text(PROGRAM)
    ended = subprocess.run(["python", "program.py"], cwd=tmp_path, env=installed, capture_output=True, text=True)
    assert ended.stdout == "user True True\n", ended.stderr
