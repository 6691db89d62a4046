"""Reads YAML that people type, so that a word stays a word and no entry is lost.

YAML 1.1 takes NO for false and 2024 for a number, and lets the later of two equal keys win. Here every key and value
is a text, or None where it is empty or null. A schema converts those that it declares as numbers.
"""

from collections.abc import Hashable
from typing import Any

import yaml

_TAG = "tag:yaml.org,2002:"


class _Loader(yaml.SafeLoader):
    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Hashable, Any]:
        seen: dict[str, tuple[int, object]] = {}
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode) or key.tag == f"{_TAG}merge":
                continue
            key.tag, line = f"{_TAG}str", key.start_mark.line + 1
            first, earlier = seen.setdefault(key.value, (line, value.value))
            if earlier != value.value:
                raise ValueError(f"{key.value[:80]!r} stands twice, in lines {first} and {line}: keep one")
        return super().construct_mapping(node, deep)


for _kind in ("bool", "int", "float", "timestamp", "value"):
    _Loader.add_constructor(_TAG + _kind, _Loader.construct_yaml_str)


def load_yaml(text: str) -> Any:
    """Raises yaml.YAMLError, and ValueError for a key that has two values.

    >>> load_yaml("NO: 010\\n2024:")
    {'NO': '010', '2024': None}
    """
    return yaml.load(text, _Loader)
