"""A machine for the builder: its own home, package indexes in folders, and a small SDK."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from tiny_backend import write_wheel

ROOT = Path(__file__).parents[2]
UV = os.environ.get("SNAKEPIT_TEST_UV") or str(ROOT / ".bin/clients/venv/bin/uv")
PYTHON = os.path.realpath(sys.executable)
SDK_NEEDS = {"msgspec", "protobuf"}
SDK = """[project]
name = "snakepit-sdk"
version = "1.2.0"
description = "A small SDK"
license = "MIT"
requires-python = ">=3.11"
classifiers = []
dependencies = ["msgspec", "protobuf>=7,<8"]
optional-dependencies = {tls = ["cryptography"]}
scripts = {}
entry-points = {}
"""
BACKEND = '[build-system]\nrequires = ["tiny-backend"]\nbuild-backend = "tiny_backend"\n'
LIST = """import importlib.metadata as m, json
print(json.dumps({d.name: d.version for d in m.distributions()}))"""


class BuildError(Exception):
    """The builder has answered with an error."""


def project(name, *requirements, more="", version="1"):
    head = f'[project]\nname = "{name}"\nversion = "{version}"\nrequires-python = ">=3.11"\n'
    return f"{head}dependencies = {json.dumps(requirements)}\n{more}\n"


def script(*requirements, more=""):
    lines = ["/// script", f"dependencies = {json.dumps(requirements)}", *more.splitlines(), "///"]
    return "".join(f"# {line}\n" for line in lines) + LIST


class Machine:
    def __init__(self, root, pip):
        self.pip = pip
        self.root, self.work, self.cache = root, root / "work", root / "environments"
        self.progress = ""
        self.work.mkdir()
        (root / "bin").mkdir()
        self.env = {
            "HOME": str(root / "home"),
            "PATH": str(root / "bin"),
            "TMPDIR": str(root),  # uv leaves its lock files there
            "XDG_CONFIG_DIRS": str(root / "etc"),
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
            "PIP_INDEX_URL": self.url("public"),
            "UV_DEFAULT_INDEX": self.url("public"),
            "UV_PYTHON_DOWNLOADS": "never",
        }
        self.write({"../sdk/pyproject.toml": SDK, "../sdk/README.md": ""})
        self.write({"../sdk/src/snakepit/__init__.py": ""})
        shutil.copy(ROOT / "python/build_wheel.py", root / "sdk")
        # The builder looks for uv beside its interpreter too.
        self.python = root / "python"
        self.python.symlink_to(PYTHON)
        self.stock("public")

    def stock(self, index):
        """Publishes what the SDK and the projects' builds need."""
        self.publish("msgspec", "1.0", index=index)
        self.publish("protobuf", "7.0", index=index)
        backend = Path(__file__).with_name("tiny_backend.py").read_text()
        self.publish("tiny-backend", "1.0", index=index, files={"tiny_backend.py": backend})

    def with_uv(self):
        (self.root / "bin/uv").symlink_to(UV)
        return self

    def url(self, index):
        return (self.root / index).as_uri()

    def publish(self, name, version, *requires, index="public", files=None, extras=None):
        """Adds a package whose module has the index's name as WORD."""
        files = files or {f"{name}.py": f"WORD = {index!r}\n"}
        folder = self.root / index / name
        wheel = write_wheel(folder, name, version, files, requires, extras)
        links = (
            f'<a href="{w.name}#sha256={sha256(w)}">{w.name}</a>' for w in folder.glob("*.whl")
        )
        (folder / "index.html").write_text("\n".join(links))
        return wheel

    def write(self, files):
        for name, text in files.items():
            path = self.work / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text.replace("ROOT", self.root.as_uri()))

    def files(self):
        """Gives the content of the user's folder."""
        return {path: path.is_file() and sha256(path) for path in self.work.rglob("*")}

    def send(self, request, cwd=".", umask=0o022):
        """Runs the builder as the Go code does, with the request on its standard input."""
        with subprocess.Popen(
            [self.python, Path(__file__).with_name("driver.py"), self.pip],
            cwd=self.work / cwd,
            env=self.env,
            umask=umask,
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        ) as process:
            print(json.dumps(request), file=process.stdin, flush=True)
            self.progress = process.stderr.read()
            assert process.wait() == 0, self.progress
            answer = json.load(process.stdout)
        if "error" in answer:
            raise BuildError(f"{answer['error']}\nhint: {answer['hint']}")
        return answer

    def ask(self, cwd=".", umask=0o022, **fields):
        """Asks the builder for a pool in the folder cwd, where the paths of fields start."""
        request = {
            "cache": str(self.cache),
            "lock": str(self.work / cwd / "the.lock"),
            "named": False,
            "packages": None,
            "setup": False,
            "upgrade": False,
            "sdk": "digest",
            "source": str(self.root / "sdk"),
            **fields,
        }
        for knob in "requirements", "project", "script":
            request[knob] = str(self.work / cwd / fields[knob]) if knob in fields else ""
        return self.send(request, cwd, umask=umask)

    def run(self, *command, cwd="."):
        done = subprocess.run(
            command, cwd=self.work / cwd, env=self.env, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def uv(self, command, *arguments, cwd="."):
        return self.run(UV, *command.split(), "--python", PYTHON, *arguments, cwd=cwd)

    def word(self, environment, module):
        code = f"import {module}; print({module}.WORD)"
        return self.run(f"{environment['dir']}/bin/python", "-B", "-I", "-c", code)


def sha256(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


def own(environment):
    """Gives an environment's packages, without those that the SDK needs."""
    return [p for p in environment["packages"] if p.partition("==")[0] not in SDK_NEEDS]


def publish_uv(machine, index="public"):
    program = {"uv-9.0.data/scripts/uv": f'#!/bin/sh\nexec {UV} "$@"\n'}
    machine.publish("uv", "9.0", index=index, files=program)
