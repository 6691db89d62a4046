"""quorum export --gguf, read back by transformers, and --push-to-hub, against a hub on this machine."""

import base64
import json
import os
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from conf.errors import QuorumError
from conf.processes import module_command
from conf.schema.learner import TinyModel
from operate.export.folder import export
from operate.export.hub import check_push
from records.trained_run import trained_run
from tests.unit.test_after_the_run import run  # noqa: F401 (a fixture)

TEXT = "SELECT name FROM item WHERE price > 120"


@pytest.mark.parametrize(("architecture", "kind", "error"), [("llama", "f16", 0.02), ("qwen2", "q8_0", 0.3)])
def test_a_gguf_file_holds_the_same_model(run, tmp_path, architecture, kind, error):  # noqa: F811
    import torch
    from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer

    from rollout.models.convert import convert
    from trainer.sft.base_model import train_tokenizer

    chosen = trained_run(run)
    tokenizer = train_tokenizer([TEXT] * 20, TinyModel().vocabulary, 256)
    tokenizer.save_pretrained(chosen.policy)
    sizes = {"hidden_size": 32, "intermediate_size": 48, "num_attention_heads": 4, "num_key_value_heads": 2}
    more = {"vocab_size": len(tokenizer) + 3, "num_hidden_layers": 2, "initializer_range": 0.2}
    torch.manual_seed(0)
    model = AutoModelForCausalLM.from_config(AutoConfig.for_model(architecture, **sizes, **more))
    model.save_pretrained(chosen.policy)
    folder = export(chosen, tmp_path / "out", gguf=kind)

    convert(folder / f"model-{kind}.gguf", tmp_path / "back")
    ids = tokenizer.encode(TEXT, add_special_tokens=False)
    assert AutoTokenizer.from_pretrained(tmp_path / "back").encode(TEXT, add_special_tokens=False) == ids
    back = AutoModelForCausalLM.from_pretrained(tmp_path / "back")
    assert (back(torch.tensor([ids])).logits - model(torch.tensor([ids])).logits).abs().max() < error
    asked = [{"role": "user", "content": "{{ .Prompt }}"}]
    template = tokenizer.apply_chat_template(asked, tokenize=False, add_generation_prompt=True)
    assert (folder / "Modelfile").read_text().startswith(f'FROM ./model-{kind}.gguf\nTEMPLATE """{template}"""\n')


def test_another_architecture_is_refused_and_leaves_no_folder(run, tmp_path):  # noqa: F811
    (trained_run(run).policy / "config.json").write_text('{"model_type": "gemma2"}')
    with pytest.raises(QuorumError, match="this model is gemma2"):
        export(trained_run(run), tmp_path / "out", gguf="f16")
    assert [path.name for path in tmp_path.iterdir()] == ["runs"]


@pytest.fixture
def hub():
    """Takes small files as the hub does. Yields its address, and the body of each POST by its path."""
    posted: dict[str, bytes] = {}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = posted[self.path] = self.rfile.read(int(self.headers["content-length"]))
            files = json.loads(body)["files"] if "/preupload/" in self.path else []
            reply = {
                "url": f"{address}/me/shop",
                "commitUrl": f"{address}/me/shop/commit/1",
                "commitOid": "1",
                "files": [{"path": one["path"], "uploadMode": "regular", "shouldIgnore": False} for one in files],
            }
            self.send_response(200 if self.headers["authorization"] == "Bearer hf_right" else 401)
            self.end_headers()
            self.wfile.write(json.dumps(reply).encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        address = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield address, posted
        server.shutdown()


def test_a_push_makes_a_private_repository_with_every_file(run, tmp_path, hub):  # noqa: F811
    address, posted = hub

    def push(token: str) -> subprocess.CompletedProcess[str]:
        command = module_command("operate.export", str(run), "--to", str(tmp_path / token), "--push-to-hub", "me/shop")
        own = {"HF_ENDPOINT": address, "HF_HOME": str(tmp_path / "home"), "HF_TOKEN": token, "no_proxy": "127.0.0.1"}
        own |= {"HF_HUB_OFFLINE": "0", "HF_HUB_DISABLE_TELEMETRY": "1"}
        return subprocess.run(command, env=os.environ | own, capture_output=True, text=True, timeout=120)

    done = push("hf_right")
    assert done.stdout.endswith(f"{address}/me/shop\n"), done.stderr
    assert json.loads(posted["/api/repos/create"])["visibility"] == "private"
    lines = [json.loads(line) for line in posted["/api/models/me/shop/commit/main"].splitlines()]
    sent = {one["value"]["path"]: base64.b64decode(one["value"]["content"]) for one in lines if one["key"] == "file"}
    assert sent == {file.name: file.read_bytes() for file in (tmp_path / "hf_right").iterdir()}
    assert "quorum.json" in sent
    refused = push("hf_wrong")
    assert (refused.returncode, "the hub did not take me/shop" in refused.stderr) == (1, True)
    assert (tmp_path / "hf_wrong/model.safetensors").is_file()


def test_a_name_without_an_owner_is_refused():
    with pytest.raises(QuorumError, match="OWNER/NAME expected"):
        check_push("shop")
