"""Where the checkout is, for tests at any depth of folders."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def read_programs(page: str) -> str:
    """The Python examples of a page, as one program."""
    text = (ROOT / page).read_text(encoding="utf-8")
    return "".join(re.findall(r"^```python\n(.*?)^```", text, re.MULTILINE | re.DOTALL))
