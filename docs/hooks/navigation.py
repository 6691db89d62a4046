"""Makes the site's navigation from the table of pages in README, so that the pages are listed in one place."""

import re

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import Files

_ROW = re.compile(r"^\| (.+?) \|(.*)$", re.MULTILINE)
_PAGE = re.compile(r"\]\(([^)#]+\.md)\)")


def on_files(files: Files, config: MkDocsConfig) -> None:
    """A page that README does not list goes into a section named after its folder."""
    table = files.src_uris["index.md"].content_string.partition("\n## Documentation\n")[2]
    sections = {topic: pages for topic, cell in _ROW.findall(table) if (pages := _PAGE.findall(cell))}
    if not sections:
        raise PluginError("README.md needs a table of pages under the heading 'Documentation'")
    listed = {"index.md"}.union(*sections.values())
    for file in files.documentation_pages():
        if file.src_uri not in listed and file.inclusion.is_in_nav():
            folder = file.src_uri.rpartition("/")[0]
            sections.setdefault(folder.replace("/", ": ") or "more", []).append(file.src_uri)
    config.nav = [{"Home": "index.md"}]
    config.nav += [{topic[0].upper() + topic[1:]: pages} for topic, pages in sections.items()]
