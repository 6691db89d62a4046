"""docs/results holds only the evidence of figures that a page reports."""

import re

from tests.support.paths import ROOT

PAGES = (ROOT / "README.md", ROOT / "CHANGELOG.md", *sorted((ROOT / "docs").rglob("*.md")))
MANUAL = tuple(page for page in PAGES if not page.is_relative_to(ROOT / "docs/results"))
"""Without the READMEs beside the result files, which would cite their own folders."""


def linked_paths(pages=PAGES):
    return {
        (page.parent / link).resolve()
        for page in pages
        for link in re.findall(r"\]\(([^)\s#]+)", page.read_text(encoding="utf-8"))
    }


def test_every_folder_of_results_is_cited():
    links = linked_paths(MANUAL)
    folders = sorted((ROOT / "docs/results").iterdir())
    assert folders
    assert [folder.name for folder in folders if not any(link.is_relative_to(folder) for link in links)] == []


def test_every_file_of_results_is_cited_or_its_folder_is():
    links = linked_paths()
    files = sorted((ROOT / "docs/results").glob("*/*"))
    assert files
    assert [file.name for file in files if not {file, file.parent} & links] == []


def test_the_index_lists_every_file_and_folder():
    index = ROOT / "docs/results/README.md"
    links = linked_paths([index])
    entries = sorted(set(index.parent.iterdir()) - {index})
    assert [entry.name for entry in entries if not any(link.is_relative_to(entry) for link in links)] == []


def test_every_picture_is_shown():
    assert set((ROOT / "docs").rglob("*.svg")) - linked_paths() == set()
