"""Lets pages that are written for the repository work in the site.

README becomes the home page. A linked file outside docs/ gets a page, and so does a linked folder. A link to a path
that does not exist stays as it is, so that the strict build reports it.
"""

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
TOP_PAGES = {
    ROOT / "README.md": "index.md",
    ROOT / "CONTRIBUTING.md": "contributing.md",
    ROOT / "CHANGELOG.md": "changelog.md",
}
UNLISTED = ("source/", "results/")
"""Pages that only links lead to: files of the repository, and the trials behind the manual's figures."""
_CODE_OR_LINK = re.compile(r"^(`{3,}).*?^\1|(?<=\]\()(?P<path>[^)\s#:]+)(?=[)#])", re.MULTILINE | re.DOTALL)
_NUMBERED_ITEM = re.compile(r"^\d\. .*(?:\n+   .*)*", re.MULTILINE)


def on_files(files: Files, config: MkDocsConfig) -> None:
    waiting = [*TOP_PAGES, *sorted(DOCS.rglob("*.md"))]
    seen = set(waiting)
    while waiting:
        source = waiting.pop(0)
        uri = _find_uri(source)
        if not uri.endswith(".md"):
            continue
        text, targets = _rewrite_links(source)
        if uri in files.src_uris:
            files.remove(files.src_uris[uri])
        inclusion = InclusionLevel.NOT_IN_NAV if uri.startswith(UNLISTED) else InclusionLevel.INCLUDED
        files.append(File.generated(config, uri, content=text, inclusion=inclusion))
        waiting += sorted(targets - seen)
        seen |= targets


def on_page_markdown(markdown: str, **_: object) -> str:
    """A numbered item of several paragraphs needs three spaces on GitHub, but here four and an empty line after it."""

    def indent(item: re.Match[str]) -> str:
        if "\n\n" not in item[0]:
            return item[0]
        return item[0].replace("\n   ", "\n    ") + "\n"

    return _NUMBERED_ITEM.sub(indent, markdown)


def on_page_content(html: str, **_: object) -> str:
    """GitHub needs a backslash before a bar in a table's code, and Python-Markdown would show it."""
    return re.sub(r"<td\b.*</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def _find_uri(path: Path) -> str:
    """Where a path of the repository is in the site."""
    if path in TOP_PAGES:
        return TOP_PAGES[path]
    if path.is_file() and path.is_relative_to(DOCS):
        return str(path.relative_to(DOCS))
    return f"source/{path.relative_to(ROOT)}.md"


def _rewrite_links(source: Path) -> tuple[str, set[Path]]:
    """The page of a path with links for the site, and the paths to which it links."""
    targets = set()

    def rewrite(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        target = (source.parent / match["path"]).resolve()
        if not target.exists() or ROOT not in target.parents:
            return match[0]
        targets.add(target)
        return os.path.relpath(_find_uri(target), Path(_find_uri(source)).parent)

    return _CODE_OR_LINK.sub(rewrite, _read_as_markdown(source)), targets


def _read_as_markdown(path: Path) -> str:
    title = f"# `{path.relative_to(ROOT)}`\n\n"
    if path.is_dir():
        names = sorted(child.name for child in path.iterdir() if child.name != "__pycache__")
        return title + "".join(f"* [`{name}`]({path.name}/{name})\n" for name in names)
    text = path.read_text(encoding="utf-8")
    return text if path.suffix == ".md" else f"{title}`````{path.suffix[1:]}\n{text}\n`````\n"
