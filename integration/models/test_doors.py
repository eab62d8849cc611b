"""A real host: tensors, images and sparse matrices at its doors, and distilgpt2 in a thread."""

import base64
import contextlib
import http.client
import io
import json
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest
from PIL import Image

HERE = Path(__file__).parent
PROGRAM = HERE.parents[1] / "bin" / "snakepit"
PATIENCE = 120


class Host:
    def __init__(self, folder):
        self.folder, self.log = folder, folder / "log"
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.token = ""

    def command(self, *args):
        return [PROGRAM, *args, "--data-dir", self.folder / "data"]

    def run(self, *args):
        return subprocess.check_output(self.command(*args), text=True, timeout=PATIENCE)

    def post(self, path, body, accept="application/json", session=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        headers = {"Content-Type": "application/json", "Accept": accept, "Connection": "close"}
        headers["Authorization"] = f"Bearer {self.token}"
        if session:
            headers["Mcp-Session-Id"] = session
        connection.request("POST", path, json.dumps(body), headers)
        return connection.getresponse()

    def call(self, tool, **arguments):
        with self.post(f"/v1/tools/{tool}", arguments) as answer:
            return json.load(answer)

    def cancel_after_a_chunk(self, tool):
        with self.post(f"/v1/tools/{tool}", {"tokens": 1000}, "application/x-ndjson") as answer:
            assert any(b'"chunk"' in line for line in answer)


def wait_until(fact, seconds=PATIENCE):
    deadline = time.monotonic() + seconds
    while not fact():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@contextlib.contextmanager
def serving(folder, adapter, *knobs):
    host = Host(folder)
    knobs += (f"python={sys.executable}", f"http_listen={host.port}", "pool_profile=model")
    flags = [f"--set={knob}" for knob in knobs]
    command = host.command("serve", HERE / "testdata" / adapter, "--workers=1", *flags)
    with host.log.open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            wait_until(lambda: process.poll() is not None or "ready" in host.log.read_text())
            assert process.poll() is None, host.log.read_text()
            host.token = host.run("token", "create", "test", "--role", "call").strip()
            yield host
        finally:
            process.terminate()


def test_each_door_takes_what_it_gives(tmp_path):
    red, path = Image.new("RGB", (2, 1), "red"), tmp_path / "red.gif"
    red.save(path)
    file = base64.b64encode(path.read_bytes()).decode()
    samples = {
        "tensor": [[1.5, 2.0]],
        "matrix": {"shape": [2, 3], "coords": [[0], [2]], "data": [1.5]},
        "image": [[[255, 0, 0]] * 2],
    }
    with serving(tmp_path, "media.py") as host:
        for tool, x in samples.items():
            assert host.call(tool, x=x) == x
            assert json.loads(host.run("call", tool, f"x={json.dumps(x)}")) == x
            if tool != "image":  # MCP gives an image as a picture, and never its pixels.
                assert over_mcp(host, tool, x)["structuredContent"] == {"result": x}
        host.run("call", "image", f"x=@{path}", "--save", tmp_path / "saved.png")
        with host.post("/v1/tools/image", {"x": file}, "image/png") as answer:
            pictures = [answer.read(), (tmp_path / "saved.png").read_bytes()]
        for x in file, samples["image"]:
            [block] = over_mcp(host, "image", x)["content"]
            pictures.append(base64.b64decode(block["data"]))
    assert [Image.open(io.BytesIO(p)).tobytes() for p in pictures] == [red.tobytes()] * 4


def over_mcp(host, tool, x):
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call"}
    request["params"] = {"name": tool, "arguments": {"x": x}}
    accept, client = "application/json, text/event-stream", {"name": "test", "version": "1"}
    hello = {"protocolVersion": "2025-03-26", "capabilities": {}, "clientInfo": client}
    with host.post("/mcp", request | {"method": "initialize", "params": hello}, accept) as answer:
        answer.read()
    with host.post("/mcp", request, accept, answer.headers["Mcp-Session-Id"]) as answer:
        text = answer.read().decode()
    return json.loads(text[text.index("{") :])["result"]


@pytest.mark.parametrize("knob", ["start=fork", "slots=2"])
def test_generation_in_a_thread_ends_with_its_call(tmp_path, knob):
    with serving(tmp_path, "streamer.py", knob) as host:
        idle, words = host.call("state"), host.call("generate", tokens=5)
        assert isinstance(words, list)
        for _ in range(5):
            host.cancel_after_a_chunk("generate")
            wait_until(lambda: host.call("state") == idle, 10)  # 1000 tokens take far longer
        assert host.call("generate", tokens=-1)["exception"]["type"] == "ValueError"
        wait_until(lambda: "max_new_tokens" in host.log.read_text(), 10)
        assert host.call("generate", tokens=5) == words
