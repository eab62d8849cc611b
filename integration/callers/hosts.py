"""Real hosts, which a test can kill, restart and upgrade."""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

PROGRAM = os.environ["CALLERS_PROGRAM"]
TOOLS = str(Path(__file__).with_name("tools.py"))


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


def until(fact):
    end = time.monotonic() + 60
    while not fact():
        assert time.monotonic() < end
        time.sleep(0.01)


class Log(str):
    """The path of a file in which tools note their runs."""

    def words(self):
        return Path(self).read_text().split() if Path(self).exists() else []

    def wait(self, word):
        until(lambda: word in self.words())

    def open_gate(self):
        Path(f"{self}.go").touch()


class Host:
    def __init__(self, *flags, program=PROGRAM, adapter=None, **knobs):
        self._folder = tempfile.TemporaryDirectory(prefix="sp-", dir="/tmp")
        self._program = program
        self._adapter = adapter or TOOLS
        self.data_dir = self._folder.name
        self.http = free_address()
        usual = {"python": sys.executable, "pool_size": 1, "slots": 8, "http_listen": self.http}
        self._flags = [*flags, *(f"--set={k}={v}" for k, v in (usual | knobs).items())]

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.run("stop")
        self._process.terminate()
        self._process.wait()
        self._folder.cleanup()

    def start(self):
        command = self._command("serve", self._adapter, "-o", "json", *self._flags)
        self._process = subprocess.Popen(command, stdout=subprocess.PIPE)
        self.pid = self._process.pid
        self.socket = json.loads(self._process.stdout.readline())["socket"]

    def kill(self):
        self._process.kill()
        self._process.wait()

    def restart(self):
        self.kill()
        self.start()

    def upgrade(self):
        self.output("upgrade")

    def run(self, *words):
        return subprocess.run(self._command(*words), capture_output=True, text=True, check=False)

    def output(self, *words):
        done = self.run(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def _command(self, *words):
        return [self._program, *words, "--data-dir", self.data_dir]
