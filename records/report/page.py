"""The base of every HTML page of this project: one skeleton, one style sheet, and the parts in parts.html.j2.

Guarantees: a page is one file that works without a network. Everything written by a model or taken from a data set is
escaped. In addition, a content-security policy allows only the page's own script, and forbids the page to load or send
anything. A package with pages keeps its templates and scripts next to the module that renders them:

    render("study.html.j2", package="benchmarks.report", title="200 questions", chart=draw(chart))
"""

import base64
import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from jinja2 import ChoiceLoader, Environment, PackageLoader, StrictUndefined
from markupsafe import Markup

from records.report.chart import BOTTOM, HEIGHT, LEFT, RIGHT, TOP, WIDTH, Drawn, between, number

SHARED = "records.report"
"""The package with the templates that every page may use."""
Packages = str | tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class Tile:
    """One number in a box.

    >>> tile = Tile(label="Accuracy", value="82.1 %", before="61.0 %", change="+21.1", trend="up")
    """

    label: str
    value: str
    before: str = ""
    """The value before training, if there is one."""
    change: str = ""
    trend: str = "flat"
    """The direction of the change: up, down or flat."""
    note: str = ""


def share(value: float | None) -> str:
    """A share in percent: 0.8512 becomes "85.1 %", and None a dash."""
    return "–" if value is None else number(value, "share")


def interval(low: float, high: float) -> str:
    """An interval of shares in percent, such as "77.2 to 87.6 %"."""
    return between(low, high, "share")


@cache
def templates(package: Packages = SHARED) -> Environment:
    """The templates of one or more packages, and the shared ones. Everything that is not Markup is escaped."""
    own = (package,) if isinstance(package, str) else package
    made = Environment(
        loader=ChoiceLoader([PackageLoader(name, ".") for name in dict.fromkeys((*own, SHARED))]),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    made.globals |= {"chart_width": WIDTH, "chart_left": LEFT, "chart_right": RIGHT}
    made.globals |= {"chart_top": TOP, "chart_bottom": BOTTOM, "usual_height": HEIGHT}
    made.filters["share"] = share
    made.globals["interval"] = interval
    return made


def render(
    template: str,
    *,
    title: str,
    package: Packages = SHARED,
    scripts: Sequence[str] = (),
    live: bool = False,
    frames: bool = False,
    **values: Any,
) -> str:
    """A complete page from a template that extends page.html.j2.

    `scripts` are files next to the templates, run in this order. A page with charts needs chart.js. `live`: the page
    may request more data from its server. `frames`: it may show documents of its server in frames.
    """
    environment = templates(package)
    script = "".join(_text(environment, name) for name in scripts)
    if script:
        script += 'document.documentElement.dataset.ready = "yes";\n'
    return environment.get_template(template).render(
        title=title,
        style=Markup(_text(environment, "page.css")),
        script=Markup(script),
        policy=Markup(_policy(script, live, frames)),
        **values,
    )


def picture(charts: Sequence[Drawn], *, title: str, note: str, columns: int = 1, named: bool = True) -> str:
    """Line charts of the same height as one SVG document. With `named`, each has a legend below it."""
    template = templates().get_template("picture.svg.j2")
    return template.render(charts=charts, title=title, note=note, columns=columns, named=named)


def _policy(script: str, live: bool, frames: bool) -> str:
    """The content-security policy that allows exactly this inline script, and inline styles."""
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    admitted = f"'sha256-{digest}'" if script else "'none'"
    asks = "connect-src 'self'; img-src data:; " if live else ""
    if frames:
        asks += "frame-src 'self'; "
    return (
        f"default-src 'none'; {asks}style-src 'unsafe-inline'; script-src {admitted}; base-uri 'none'; "
        "form-action 'none'"
    )


def _text(environment: Environment, name: str) -> str:
    assert environment.loader is not None
    return environment.loader.get_source(environment, name)[0]
