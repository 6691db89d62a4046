"""Gives the site its own copy of Mermaid, if `make docs` has fetched one. Otherwise the theme loads it from a CDN."""

import logging
import sys
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

log = logging.getLogger("mkdocs.hooks.diagrams")
MERMAID = Path(sys.prefix) / "docs" / "mermaid.min.js"
ASSET = "assets/mermaid.min.js"


def on_files(files: Files, config: MkDocsConfig) -> None:
    if MERMAID.is_file():
        files.append(File.generated(config, ASSET, abs_src_path=str(MERMAID)))
    else:
        log.info("Browsers will load Mermaid from a CDN, because %s is missing (fetching it needs npm)", MERMAID)


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Only pages with a diagram load the script, which has several megabytes."""
    script = files.get_file_from_path(ASSET)
    if script is None or 'class="mermaid"' not in html:
        return html
    return f'{html}<script src="{script.url_relative_to(page.file)}"></script>'
