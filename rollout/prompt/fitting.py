"""Fits a chat template to training (prompt.chat_template=fitted), by a few lines of Jinja around its own text.

Guarantees: a switch that a fitted template reads in a message, such as /think, counts only as a word of its own, so
</think> and a path in the data stay as they are. Without a system message it leaves out its default one, if it has a
switch for that. If it asks for tool calls in our form and would not show them in earlier turns, it shows them. A
template that needs none of this is not changed. It writes the real date, until `fix_date` gives it that of a run.

The result is a template like any other, so transformers and chat servers give the same text with it. What a template
does is found by rendering it, never by the model's name.
"""

import json
import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from functools import lru_cache
from typing import Any

from rollout.prompt.jinja import FAULTS, compile_template, remove_generation_tags
from rollout.tools.calls import BEGIN, END

_FITTED = "{# Fitted by Quorum: the same prompt on every day, with the messages as they are. #}\n"
"""Stored templates are known by these words."""
_FIXED_DATE = re.compile(r"\{% macro strftime_now\(format\) %\}\{\{ format[^{}]* \}\}\{% endmacro %\}\n")
_THINKING_DEFAULT = (
    "{# Quorum: the mode of training, unless the caller chooses one. #}\n"
    "{% if enable_thinking is not defined %}{% set enable_thinking = MODE %}{% endif %}\n"
)
_SWITCH_LITERAL = re.compile(r"""["']\s?(/[A-Za-z_][\w-]*)\s?["']""")
_SWITCH_LIST = re.compile(r"\{% set quorum_switches = (\[.*\]) %\}")
_DATE_DIRECTIVE = re.compile(r"%-?[aAbBcCdDeFgGHIjmMpRSTuUVwWxXyYzZf]")
_SLASH = "quorumslash5f1c"
"""Hides a slash from the template. It is put back in the template's output."""
_HIDE_SWITCHES = """\
{% set quorum_switches = SWITCHES %}
{% set quorum = namespace(messages=[], word="") %}
{% for message in messages %}
  {% if message["role"] in ["system", "user"] and message["content"] is string %}
    {% set quorum_text %}
      {% for line in message["content"].split("\\n") %}
        {% for word in (line.split(" ") if "/" in line else [line]) %}
          {% set quorum.word = word %}
          {% for switch in quorum_switches if switch in word and word.strip() not in quorum_switches %}
            {% set quorum.word = quorum.word.replace(switch, "SLASH" ~ switch[1:]) %}
          {% endfor %}
          {{- quorum.word ~ ("" if loop.last else " ") -}}
        {% endfor %}
        {{- "" if loop.last else "\\n" -}}
      {% endfor %}
    {% endset %}
    {% set quorum.messages = quorum.messages + [dict(message, content=quorum_text)] %}
  {% else %}
    {% set quorum.messages = quorum.messages + [message] %}
  {% endif %}
{% endfor %}
{% set messages = quorum.messages %}
"""
"""Only lines with a slash are taken apart: Jinja's sandbox checks every call, so a loop over all words is slow."""
_NO_DEFAULT_SYSTEM = """\
{% if messages[0]["role"] != "system" and not tools %}
  {% set messages = [{"role": "system", "content": "SWITCH"}] + messages %}
{% endif %}
"""
_SHOW_CALLS = """\
{% set quorum = namespace(messages=[]) %}
{% for message in messages %}
  {% if message["tool_calls"] %}
    {% set quorum_text %}
      {{- message["content"] or "" -}}
      {% for call in message["tool_calls"] %}
        {% set called = call["function"] or call %}
        {% set arguments = called["arguments"] if called["arguments"] is string else called["arguments"] | tojson %}
        {{- "\\n" if message["content"] or not loop.first else "" -}}
        {{- '<tool_call>\\n{"name": "' ~ called["name"] ~ '", "arguments": ' ~ arguments ~ '}\\n</tool_call>' -}}
      {% endfor %}
    {% endset %}
    {% set quorum.messages = quorum.messages + [dict(message, content=quorum_text)] %}
  {% else %}
    {% set quorum.messages = quorum.messages + [message] %}
  {% endif %}
{% endfor %}
{% set messages = quorum.messages %}
"""
_QUESTION = {"role": "user", "content": "quorumquestion"}
_TOOL = {
    "type": "function",
    "function": {"name": "quorumtool", "description": "", "parameters": {"type": "object", "properties": {}}},
}
_CALL = {"id": "call00000", "type": "function", "function": {"name": "quorumtool", "arguments": {"x": "quorumvalue"}}}
_ASKED_CALL = re.compile(rf'{BEGIN}\s*\{{(?=[^{{}}]*"name")(?=[^{{}}]*"arguments").*?{END}', re.DOTALL)


@lru_cache(maxsize=16)
def fit_template(source: str) -> str:
    """The fitted template; `source` itself if it needs no change or is fitted already."""
    if _FITTED in source:
        return source
    before = _SHOW_CALLS if _drops_asked_calls(source) else ""
    switches = _find_switches(source)
    if not switches:
        return _FITTED + before + source if before else source
    before += _HIDE_SWITCHES.replace("SWITCHES", json.dumps(switches)).replace("SLASH", _SLASH)
    if switch := _find_way_out(source, switches):
        before += _NO_DEFAULT_SYSTEM.replace("SWITCH", switch)
    # Inside a filter, transformers would take the wrong tokens for the assistant's, without a word.
    body = remove_generation_tags(source).removesuffix("\n")  # as Jinja drops a last line break
    return f'{_FITTED}{before}{{% filter replace("{_SLASH}", "/") %}}\n{body}{{%+ endfilter %}}\n'


def list_switches(source: str) -> tuple[str, ...]:
    """The words that a fitted template takes out of a system message; none for any other template."""
    found = _SWITCH_LIST.search(source)
    return tuple(json.loads(found[1])) if found else ()


def set_thinking_default(source: str, *, thinking: bool) -> str:
    """A template that is in this mode where the caller passes no enable_thinking; `source` if it is already."""
    for mode in ("true", "false"):
        source = source.replace(_THINKING_DEFAULT.replace("MODE", mode), "")
    if "enable_thinking" not in source:
        return source
    steady = fix_date(fit_template(source), datetime.now())  # the date must not make the two texts differ
    chats = ([_QUESTION], [_system("quorumsystem"), _QUESTION])
    if all(_try(steady, chat) == _try(steady, chat, enable_thinking=thinking) for chat in chats):
        return source
    return _THINKING_DEFAULT.replace("MODE", json.dumps(thinking)) + source


def reads_date(source: str) -> bool:
    """Whether the template asks for the real date."""
    return "strftime_now" in source and _FIXED_DATE.search(source) is None


def fix_date(source: str, now: datetime) -> str:
    """Returns a template that writes this date on every day, by a macro in place of the function strftime_now.

    >>> compile_template(fix_date("Today is {{ strftime_now('%d %B %Y') }}.", datetime(2031, 2, 3))).render()
    'Today is 03 February 2031.'
    """
    source = release_date(source)
    if not reads_date(source):
        return source
    directives = sorted(set(_DATE_DIRECTIVE.findall(source)))
    filters = "".join(f' | replace("{directive}", "{now.strftime(directive)}")' for directive in directives)
    return f"{{% macro strftime_now(format) %}}{{{{ format{filters} }}}}{{% endmacro %}}\n{source}"


def release_date(source: str) -> str:
    """Returns a template that writes the real date, if `source` has a fixed one."""
    return _FIXED_DATE.sub("", source)


def _drops_asked_calls(source: str) -> bool:
    """Whether the template asks for calls in the JSON form of rollout/tools/calls.py, and shows only the content of a
    turn that made one.
    """
    if BEGIN not in source:
        return False
    turn = {"role": "assistant", "content": "", "tool_calls": [_CALL]}
    text = _try(source, [_QUESTION, turn], tools=[_TOOL])
    return _ASKED_CALL.search(text) is not None and "quorumvalue" not in text


def _find_switches(source: str) -> list[str]:
    """The words of the form /word that the template names, and takes out of a system message that it shows."""
    if "before after" not in _try(source, [_system("before after"), _QUESTION]):
        return []
    named = sorted(set(_SWITCH_LITERAL.findall(source)))
    probes = {word: f"before {word} after" for word in named}
    return [word for word, text in probes.items() if text not in _try(source, [_system(text), _QUESTION])]


def _find_way_out(source: str, switches: Sequence[str]) -> str | None:
    """A switch that, as the whole system message, shortens the text before the question in both modes of thinking,
    and changes nothing after it.
    """

    def shortens(switch: str, thinking: bool) -> bool:
        usual = _try(source, [_QUESTION], enable_thinking=thinking).partition(_QUESTION["content"])
        switched = _try(source, [_system(switch), _QUESTION], enable_thinking=thinking).partition(_QUESTION["content"])
        return len(switched[0]) < len(usual[0]) and switched[1:] == usual[1:]

    return next((switch for switch in switches if shortens(switch, True) and shortens(switch, False)), None)


def _system(content: str) -> dict[str, str]:
    return {"role": "system", "content": content}


def _try(source: str, messages: Sequence[Mapping[str, Any]], **variables: Any) -> str:
    """The prompt for the messages; '' if the template fails. Whoever renders a real prompt reports that."""
    tokens = dict.fromkeys(("bos_token", "eos_token", "pad_token", "unk_token"), "")
    given = {"tools": None, "add_generation_prompt": True, **tokens, **variables}
    try:
        template = compile_template(remove_generation_tags(source))
        return template.render(messages=messages, **given)
    except FAULTS:
        return ""
