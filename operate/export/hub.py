"""Uploads an exported folder to the Hugging Face hub, as one commit. A new repository is private."""

from pathlib import Path

from conf.errors import QuorumError, first_line
from rollout.models.hub import NAME


class PushFailed(QuorumError):
    """The name or the token is missing, or the hub refuses."""


def check_push(name: str) -> None:
    """Raises PushFailed for what is known without asking the hub."""
    from huggingface_hub import get_token

    if "/" not in name or not NAME.fullmatch(name):
        raise PushFailed(f"--push-to-hub {name}: OWNER/NAME expected")
    if get_token() is None:
        raise PushFailed("--push-to-hub needs a token that may write: set HF_TOKEN, or run `hf auth login`")


def push_folder(folder: Path, name: str, *, message: str) -> str:
    """Returns the address of the repository. Raises PushFailed; the folder stays."""
    from huggingface_hub import CommitOperationAdd, HfApi

    hub, files = HfApi(), sorted(file for file in folder.rglob("*") if file.is_file())
    try:
        address = hub.create_repo(name, private=True, exist_ok=True)
        added = [CommitOperationAdd(file.relative_to(folder).as_posix(), file) for file in files]
        hub.create_commit(name, added, commit_message=message)
    except Exception as error:  # an HTTP client's errors among others, and the client changes with the releases
        reason = first_line(error, otherwise=type(error).__name__)
        again = f"{folder} is complete, and `hf upload --private {name} {folder}` tries again"
        raise PushFailed(f"the hub did not take {name} ({reason}); {again}") from error
    return str(address)
