"""What an SFT stage takes from the folder of a pretrained model, and whether a cached stage took it from this one.

Releases up to 0.8.0 named a stage after a sample of the model's weights, and after none of its other files. Such a
stage has copies of these files, so it can show whether they are still the model's.
"""

import tempfile
from pathlib import Path
from typing import Any

from conf.schema.rollout import PromptConfig
from records.digests import digest_of, files_digest, weights_digest
from rollout.prompt.template_files import write_trained_templates
from rollout.prompt.tokenizer import load_tokenizer, tokenizer_files
from trainer.model_folder import GENERATION, copy_tokenizer

CONFIG = "config.json"
_SET_BY_TRAINING = ("_name_or_path", "architectures", "dtype", "transformers_version", "use_cache")
_SPECIAL_TOKENS = ("bos_token_id", "eos_token_id", "pad_token_id")
"""The trainer puts the tokenizer's ids into these keys of config.json."""


def digest_model(folder: Path) -> str:
    """The digest of every file that a stage reads or copies, each read completely. Raises WeightsUnreadable."""
    others = files_digest(folder, [CONFIG, GENERATION, *tokenizer_files(folder)])
    return digest_of([weights_digest(folder, whole=True), others])


def is_made_from(stage: Path, model: Path, prompt: PromptConfig, *, is_copy: bool) -> bool:
    """Whether the stage has the tokenizer, the templates and the two configs that it would get from `model` now.

    `is_copy`: the stage kept the model that it began with. Raises QuorumError, OSError.
    """
    if files_digest(stage, [GENERATION]) != files_digest(model, [GENERATION]):
        return False
    if not _has_tokenizer_of(stage, model, prompt):
        return False
    if files_digest(stage, [CONFIG]) == files_digest(model, [CONFIG]):
        return True
    return not is_copy and (stage / CONFIG).is_file() and _has_config_of(stage, model)


def _has_tokenizer_of(stage: Path, model: Path, prompt: PromptConfig) -> bool:
    with tempfile.TemporaryDirectory() as place:
        expected = Path(place)
        copy_tokenizer(expected, model)
        if prompt.chat_template == "fitted":
            write_trained_templates(expected, prompt)
        return files_digest(stage, tokenizer_files(stage)) == files_digest(expected, tokenizer_files(expected))


def _has_config_of(stage: Path, model: Path) -> bool:
    """transformers has written the stage's file with its defaults and its present names, so it reads both."""
    trained, given = _read_config(stage), _read_config(model)
    differing = {key for key in trained.keys() | given.keys() if trained.get(key) != given.get(key)}
    if not differing or not differing.issubset(_SPECIAL_TOKENS):
        return not differing
    tokenizer = load_tokenizer(model)
    token_ids = (tokenizer.bos_token_id, tokenizer.eos_token_id, tokenizer.pad_token_id)
    of_tokenizer = dict(zip(_SPECIAL_TOKENS, token_ids, strict=True))
    return all(trained.get(key) == _align_token(given.get(key), of_tokenizer[key]) for key in differing)


def _align_token(given: object, token_id: int | None) -> object:
    """What the trainer makes of a config's value. A list of stop tokens keeps its other ids."""
    if token_id is None:
        return given
    return [token_id, *(one for one in given if one != token_id)] if isinstance(given, list) else token_id


def _read_config(folder: Path) -> dict[str, Any]:
    from trainer.learner.policy import load_config  # it imports torch, and only a stage of an earlier release needs it

    return {key: value for key, value in load_config(folder).to_dict().items() if key not in _SET_BY_TRAINING}
