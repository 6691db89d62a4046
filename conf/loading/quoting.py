"""Writes a text as the value of a setting. Quick commands use it, so it imports no Hydra."""

import re


def quoted(text: str) -> str:
    """The text in quotes, so that Hydra and OmegaConf read exactly this text."""
    if re.fullmatch(r"[A-Za-z_/][\w./-]*", text, re.ASCII) and text.lower() not in (
        "true",
        "false",
        "null",
        "nan",
        "inf",
    ):
        return text
    # Hydra: a backslash is one, but before a quote or at the end. OmegaConf: one before ${ makes that plain text.
    plain = re.sub(r"(\\*)\$\{", lambda found: found[1] * 2 + "\\${", text)
    return "'" + re.sub(r"(\\*)('|\Z)", lambda found: found[1] * 2 + ("\\'" if found[2] else ""), plain) + "'"
