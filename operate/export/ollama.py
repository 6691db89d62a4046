"""The Modelfile with which Ollama runs an exported GGUF file: the chat template, and greedy decoding."""

from pathlib import Path

from conf.schema.wording import places_in
from operate.export.gguf import GgufRefused
from records.carried import Carried
from rewards.carriers import SqlTask
from rollout.prompt.chat import Chat
from rollout.prompt.messages import TEMPLATES
from rollout.prompt.tokenizer import load_tokenizer

PROMPT = "{{ .Prompt }}"
"""The user's message in Ollama's templates."""
_MARK = "QUORUM_USER_MESSAGE"


def write_modelfile(folder: Path, gguf: str, carried: Carried) -> None:
    """The template is the text of training around the user's message, with the system message for SQLite if the prompt
    has one. Raises QuorumError, OSError.
    """
    if carried.environment.type != "none":
        raise GgufRefused("--gguf writes a template for single questions, and this model is an agent")
    if set(places_in(carried.prompt.system or "")) - {"dialect"}:
        raise GgufRefused("--gguf writes one system message for all questions, and this model's has places for data")
    tokenizer = load_tokenizer(folder)
    task = SqlTask(id="", db_id="", question="", gold_sqls=(), databases=())
    *before, user = TEMPLATES[carried.prompt.template](carried.prompt, task, "")
    text = Chat(tokenizer, thinking=carried.prompt.thinking).render([*before, user | {"content": _MARK}]).text
    if '"""' in text:
        raise GgufRefused("a Modelfile cannot hold this model's chat template, which writes three quotation marks")
    template = text.replace("{{", '{{ "{{" }}').replace(_MARK, PROMPT)
    parameters = {
        "temperature": 0,
        "repeat_penalty": 1,  # Ollama's default punishes a query for naming a table twice
        "num_ctx": carried.prompt.max_tokens + carried.sampling.max_tokens,
        "num_predict": carried.sampling.max_tokens,
        "stop": f'"{tokenizer.eos_token}"',
    }
    lines = [f"FROM ./{gguf}", f'TEMPLATE """{template}"""', *(f"PARAMETER {k} {v}" for k, v in parameters.items())]
    (folder / "Modelfile").write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
