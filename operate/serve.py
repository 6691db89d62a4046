"""quorum serve: serves a trained policy with vLLM's OpenAI server.

Everything after -- is passed to vLLM. On the loopback address, only requests that name this machine are answered. Any
other address needs a key, in VLLM_API_KEY or as --api-key among vLLM's options. Every path except /health then asks for
the key; vLLM alone would ask only on some paths. This process becomes vLLM's, so signals go to vLLM, and the exit code
is vLLM's.

Examples:
  quorum serve runs/quickstart
  quorum serve runs/quickstart --port 9000 -- --max-num-seqs 64
"""

import json
import math
import os
import sys
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from ipaddress import ip_address

from conf.arguments import parser
from conf.errors import QuorumError
from conf.installation import check_engines, hiding_environment
from conf.processes import new_short_folder, room_in
from conf.terminal import tell
from conf.web.access import Access, is_loopback, usable_token
from conf.web.address import check_port
from operate.trained_run import TrainedRun, trained_run
from rollout.vllm_backend import SOCKET

LOOPBACK = "127.0.0.1"
KEY = "VLLM_API_KEY"
OWN = ("--host", "--port")
"""Options of vLLM that this command sets."""
UNGUARDED = ("--uds", "--grpc", "--grpc-port")
"""Options with which vLLM would also listen where no key is needed."""
FILE = "--config"
"""An option for a file of options, which could not be checked here."""
GUARD, GUARDED = "operate.served.ServedGuard", "QUORUM_SERVED"
"""The class that checks requests in vLLM's process, and the variable with its settings."""


class ServeRefused(QuorumError):
    """The server would be open to others, or vLLM is not installed."""


def split(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """The arguments of this command, and those of vLLM, which follow the first --."""
    words = list(arguments)
    if "--" not in words:
        return words, []
    place = words.index("--")
    return words[:place], words[place + 1 :]


def check_options(more: Sequence[str]) -> None:
    """Raises ServeRefused for options of vLLM that would override this command's."""
    for word in more:
        name = _option(word)
        if name == "--":
            raise ServeRefused("a second -- is no option of vLLM's server")
        # vLLM takes an option's beginning for the whole.
        for own in OWN:
            if _is_beginning(name, own):
                raise ServeRefused(f"{word} is this command's own option: write {own} before the --")
        if any(_is_beginning(name, one) for one in UNGUARDED):
            raise ServeRefused(f"{word}: vLLM would listen where nothing asks for a key, so it is not passed on")
        if _is_beginning(name, FILE):
            raise ServeRefused(f"{word}: a file may open the server unseen; write its options themselves after the --")


def keys(more: Sequence[str], environment: Mapping[str, str]) -> tuple[str, ...]:
    """The keys that clients may send. vLLM takes those of --api-key, or else that of the environment."""
    written: list[str] = []
    listening = False
    for word in more:
        if word.startswith("--"):
            listening = _is_beginning(_option(word), "--api-key")
            written += [word.partition("=")[2]] if listening and "=" in word else []
        elif listening:
            written.append(word)
    if written:
        found = (usable_token("--api-key", {"--api-key": one}) for one in written)
        return tuple(key for key in found if key)
    key = usable_token(KEY, environment)
    return (key,) if key else ()


def _option(word: str) -> str:
    return word.partition("=")[0].replace("_", "-") if word.startswith("--") else ""


def _is_beginning(name: str, option: str) -> bool:
    return len(name) > len("--x") and option.startswith(name)


def command(chosen: TrainedRun, *, host: str, port: int, more: Sequence[str] = ()) -> list[str]:
    """The command that starts vLLM's OpenAI server for a trained policy, with the engine settings of its training."""
    engine = chosen.config.engine
    length = engine.max_model_len or chosen.config.longest_sequence
    line = [
        # What `vllm serve` runs, without the working directory on its path; that command itself needs a distribution
        # named vllm, and the CPU build's is not.
        *(sys.executable, "-P", "-m", "vllm.entrypoints.openai.api_server", "--model", str(chosen.policy.resolve())),
        *("--served-model-name", chosen.config.name, "--host", host, "--port", str(port)),
        *("--dtype", engine.dtype, "--max-model-len", str(length), "--max-num-seqs", str(engine.max_num_seqs)),
        *("--tensor-parallel-size", str(engine.tensor_parallel_size)),
        # Sampling is the client's to choose, as in training.
        *("--generation-config", "vllm", "--middleware", GUARD),
    ]
    return [*line, *(["--enforce-eager"] if engine.enforce_eager else []), *more]


def environment(chosen: TrainedRun) -> dict[str, str]:
    """Environment variables in addition to the user's own. Raises NoShortFolder."""
    engine = chosen.config.engine
    common = {"VLLM_NO_USAGE_STATS": "1"} | hiding_environment()
    if not room_in(tempfile.gettempdir(), SOCKET):
        common["VLLM_RPC_BASE_PATH"] = os.environ.get("VLLM_RPC_BASE_PATH") or new_short_folder()
    if chosen.config.accelerator == "gpu":
        return common
    cpu = common | {
        "VLLM_CPU_KVCACHE_SPACE": str(math.ceil(engine.kv_cache_gib)),
        "VLLM_CPU_OMP_THREADS_BIND": "nobind",
        "OMP_NUM_THREADS": str(engine.threads),
        "CUDA_VISIBLE_DEVICES": "",
    }
    # An eager engine on the CPU would still compile parts of its sampler for half a minute.
    return cpu | {"TORCHDYNAMO_DISABLE": "1"} if engine.enforce_eager else cpu


def access(host: str, port: int, more: Sequence[str], environment: Mapping[str, str]) -> Access:
    """The access rules of the server. Raises ServeRefused for a server that others can reach without a key."""
    tokens = keys(more, environment)
    check_host(host, tokens[0] if tokens else None)
    # Pages of other sites are vLLM's own to admit, where it is told to.
    own_rules = any(_is_beginning(_option(word), "--allowed-origins") for word in more)
    return Access(host=host, port=port, tokens=tokens, open_paths=("/health",), check_origin=not own_rules)


def check_host(host: str, key: str | None) -> None:
    """Raises ServeRefused for a server that others can reach without a key."""
    if not is_loopback(host) and not _is_address(host):
        raise ServeRefused(f"--host {host} is no IP address")
    if not is_loopback(host) and not key:
        raise ServeRefused(
            f"--host {host} opens the server to other machines, and no key is set: set {KEY} to a key of your own, or "
            "end the command with -- --api-key KEY"
        )


def _is_address(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def main() -> int:
    own, more = split(sys.argv[1:])
    arguments = parser("operate.serve").parse_args(own)
    try:
        check_options(more)
        guard = access(arguments.host, arguments.port, more, os.environ)
        chosen = trained_run(arguments.run, arguments.checkpoint)
        check_port(arguments.host, arguments.port, host_setting="--host", port_setting="--port")
        check_engines(chosen.config.accelerator)
        line = command(chosen, host=arguments.host, port=arguments.port, more=more)
        variables = os.environ | environment(chosen)
    except QuorumError as error:
        return tell(error)
    variables |= {GUARDED: json.dumps(asdict(guard))}
    if KEY in variables:
        variables[KEY] = variables[KEY].strip()
    os.execve(line[0], line, variables)


if __name__ == "__main__":
    sys.exit(main())
