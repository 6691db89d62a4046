"""What is found out before a model is downloaded, against a hub on the loopback."""

import json
import shutil
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from rollout.errors import ModelFolderMissing
from rollout.models import hub

NAME = "HuggingFaceTB/SmolLM3-3B"
SIZES = {"model.safetensors": 6 * 10**9, "original/model.safetensors": 10**10, "pytorch_model.bin": 10**10}


class Hub(BaseHTTPRequestHandler):
    """It knows only the branch main."""

    def do_GET(self):
        if "/revision/main" in self.path:
            self.send_response(200)
        else:
            self.send_response(404)
            self.send_header("X-Error-Code", "RevisionNotFound")
        self.end_headers()
        files = [
            {"rfilename": name, "lfs": {"size": size, "sha256": "abc", "pointerSize": 1}}
            for name, size in SIZES.items()
        ]
        self.wfile.write(json.dumps({"id": NAME, "sha": "a" * 40, "siblings": files}).encode())

    def log_message(self, *words):
        pass


@pytest.fixture(autouse=True)
def server(tmp_path, monkeypatch):
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path))
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", False)
    with HTTPServer(("127.0.0.1", 0), Hub) as opened:
        monkeypatch.setattr("huggingface_hub.constants.ENDPOINT", f"http://127.0.0.1:{opened.server_port}")
        threading.Thread(target=opened.serve_forever, args=(0.01,), daemon=True).start()
        yield
        opened.shutdown()


def test_a_missing_pinned_commit_names_the_way_around_it():
    with pytest.raises(ModelFolderMissing, match="which Quorum pins; model.revision=main takes the newest"):
        hub.downloaded(NAME, None)


def test_the_disk_must_hold_the_weights_that_have_not_arrived(tmp_path, monkeypatch):
    usage = shutil.disk_usage(tmp_path)._replace(free=5e9)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    with pytest.raises(ModelFolderMissing, match="it needs 6.0 GB, and .* has 5.0 GB free"):
        hub.downloaded(NAME, "main")
    assert hub._refusal(NAME, "main", hub.WITHOUT_WEIGHTS) is None
    blobs = tmp_path / "models--HuggingFaceTB--SmolLM3-3B" / "blobs"
    blobs.mkdir(parents=True)
    with (blobs / "abc.incomplete").open("wb") as partial:
        partial.truncate(2 * 10**9)
    assert hub._refusal(NAME, "main", None) is None
