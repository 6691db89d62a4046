"""Ranks the guides first in the site's search."""

from mkdocs.structure.pages import Page

DETAILS = ("reference/quorum-", "design/", "results/", "changelog.md", "contributing.md")
"""Pages that repeat the words of the guides. Many verbs, for example, have the same settings."""


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    if page.file.src_uri.startswith("source/"):
        page.meta["search"] = {"exclude": True}
    elif page.file.src_uri.startswith(DETAILS):
        page.meta["search"] = {"boost": 0.3}
    return markdown
