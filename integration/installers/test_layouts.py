"""Projects and scripts get the packages that `uv sync` and `uv run` give them."""

import json
from dataclasses import dataclass

import pytest
from machine import BACKEND, LIST, SDK_NEEDS, own, project, script

PRIVATE = '[[tool.uv.index]]\nname = "own"\nurl = "ROOT/private"\n'
EXPLICIT = PRIVATE + 'explicit = true\n[tool.uv.sources]\nalpha = {index = "own"}\n'
LIBRARY = {"lib/pyproject.toml": project("lib", "beta", more=BACKEND), "lib/lib.py": "WORD = 'own'"}
WORKSPACE = (
    '[tool.uv.workspace]\nmembers = ["lib", "app"]\n[tool.uv.sources]\nlib.workspace = true\n'
)


@dataclass
class Layout:
    files: dict
    folder: str = "."
    locked: bool = False
    """`uv lock` runs before the index gets newer versions."""
    edited: dict | None = None
    """The files that are written after `uv lock`."""
    pip: bool = False
    """A machine without uv gives the same packages."""


def of_project(*requirements, more="", files=None, **fields):
    text = project("mine", *requirements, more=more)
    return Layout({"pyproject.toml": text, **(files or {})}, **fields)


def of_script(*requirements, more="", files=None, **fields):
    return Layout({"tools.py": script(*requirements, more=more), **(files or {})}, **fields)


LAYOUTS = {
    "plain project": of_project("gamma", "beta<2", pip=True),
    "markers and extras": of_project("delta[more]", "alpha; os_name == 'none'", pip=True),
    "included groups": of_project(
        more='[dependency-groups]\ndev = ["beta", {include-group = "Test"}]\n'
        'test = ["alpha<2"]\ndocs = ["delta"]',
        pip=True,
    ),
    "dev-dependencies": of_project(
        "beta", more='[tool.uv]\ndev-dependencies = ["alpha"]', pip=True
    ),
    "own extras": of_project(
        more='[project.optional-dependencies]\ntest = ["alpha", "mine[deep]"]\ndeep = ["beta"]\n'
        'other = ["delta"]\n[dependency-groups]\ndev = ["mine[test]"]',
        pip=True,
    ),
    "a package requires the project": of_project("plugin", pip=True),
    "default-groups": of_project(
        more='[dependency-groups]\ndev = ["beta"]\ndocs = ["delta"]\n'
        '[tool.uv]\ndefault-groups = ["docs"]'
    ),
    "another group limits a version": of_project(
        "alpha", more='[dependency-groups]\ndocs = ["alpha<2"]'
    ),
    "uv.lock": of_project("gamma", "beta", locked=True, pip=True),
    "stale uv.lock": of_project(
        "alpha", locked=True, edited={"pyproject.toml": project("mine", "alpha", "beta")}, pip=True
    ),
    "explicit index": of_project("alpha", "beta", more=EXPLICIT),
    "first index": of_project("alpha", "beta", more=PRIVATE),
    "flat index": of_project("flat", more='[tool.uv]\nfind-links = ["../loose/flat"]'),
    "uv.toml": of_project("alpha", files={"uv.toml": '[[index]]\nurl = "ROOT/private"'}),
    "overrides": of_project("old", more='[tool.uv]\noverride-dependencies = ["alpha==2.0"]'),
    "constraints": of_project("gamma", more='[tool.uv]\nconstraint-dependencies = ["alpha<2"]'),
    "lowest versions": of_project("alpha>=1", more='[tool.uv]\nresolution = "lowest-direct"'),
    "path": of_project("lib", more='[tool.uv.sources]\nlib.path = "lib"', files=LIBRARY),
    "editable path beside the project": Layout(
        {
            "app/pyproject.toml": project(
                "mine", "lib", more='[tool.uv.sources]\nlib = {path = "../lib", editable = true}'
            ),
            **LIBRARY,
        },
        folder="app",
    ),
    "root of a workspace": of_project("lib", more=WORKSPACE, files=LIBRARY),
    "member of a locked workspace": Layout(
        {"pyproject.toml": WORKSPACE, "app/pyproject.toml": project("mine", "lib"), **LIBRARY},
        folder="app",
        locked=True,
    ),
    "dynamic dependencies": Layout(
        {
            "pyproject.toml": '[project]\nname = "mine"\nversion = "1"\n'
            f'dynamic = ["dependencies"]\n{BACKEND}',
            "requirements.txt": "gamma\n",
        }
    ),
    "older Pythons too": Layout(
        {"pyproject.toml": project("mine", "gamma").replace(">=3.11", ">=3.8")}
    ),
    "plain script": of_script("gamma", "beta<2", pip=True),
    "script with an explicit index": of_script("alpha", "beta", more=EXPLICIT),
    "script with a path": of_script(
        "lib", more='[tool.uv.sources]\nlib.path = "lib"', files=LIBRARY
    ),
    "script with an editable path": of_script(
        "lib", more='[tool.uv.sources]\nlib = {path = "lib", editable = true}', files=LIBRARY
    ),
    "script with overrides": of_script(
        "old", more='[tool.uv]\noverride-dependencies = ["alpha>1"]'
    ),
    "locked script": of_script("gamma", locked=True),
}
CASES = [(name, "uv") for name in LAYOUTS] + [(n, "pip") for n, it in LAYOUTS.items() if it.pip]


def prepare(machine, layout):
    for name in "alpha", "beta", "mine", "lib":
        machine.publish(name, "1.0")
    machine.publish("gamma", "1.0", "alpha")
    machine.publish("old", "1.0", "alpha<2")
    machine.publish("plugin", "1.0", "mine")
    machine.publish("delta", "1.0", extras={"more": ["beta"]})
    machine.publish("alpha", "0.5", index="private")
    machine.publish("flat", "3.0", index="loose")
    machine.write(layout.files)
    if layout.locked:
        target = ["--script", "tools.py"] if "tools.py" in layout.files else []
        machine.uv("lock", *target, cwd=layout.folder)
    machine.write(layout.edited or {})
    for name in "alpha", "beta", "lib":
        machine.publish(name, "2.0")


def by_uv(machine, layout):
    if "tools.py" in layout.files:
        listed = machine.uv("run", "tools.py")
    else:
        machine.env["UV_PROJECT_ENVIRONMENT"] = str(machine.root / "by-uv")
        lock = machine.work / layout.folder / "uv.lock"
        former = lock.read_bytes() if lock.exists() else None
        machine.uv("sync", cwd=layout.folder)
        lock.unlink(missing_ok=True)  # a new lock would change the pool's requirements
        if former:
            lock.write_bytes(former)
        listed = machine.run(machine.root / "by-uv/bin/python", "-I", "-c", LIST)
    # Snakepit puts a project on the import path, and doesn't install it.
    others = json.loads(listed).items()
    return sorted(f"{name}=={v}" for name, v in others if name not in {"mine", *SDK_NEEDS})


@pytest.mark.parametrize(("name", "installer"), CASES)
def test_a_layout_gets_the_packages_that_uv_gives_it_and_its_lock_keeps_them(bare, name, installer):
    machine, layout = bare.with_uv() if installer == "uv" else bare, LAYOUTS[name]
    prepare(machine, layout)
    pool = {"script": "tools.py"} if "tools.py" in layout.files else {"project": "."}
    pool |= {"cwd": layout.folder, "lock": str(machine.root / "the.lock")}
    before = machine.files()

    built = machine.ask(**pool, setup=True)

    assert f"with {installer} and" in machine.progress
    assert "warning" not in built
    assert machine.files() == before
    assert machine.ask(**pool, source="") == {**built, "built": False}
    assert own(built) == by_uv(machine, layout) != []
    if "lib/lib.py" in layout.files:
        assert machine.word(built, "lib") == "own"
    if installer == "uv":
        check_lock(machine, pool, built)


def check_lock(machine, pool, built):
    """Builds once more, as another machine does after the indexes have got newer versions."""
    for package in "alpha", "beta", "delta", "msgspec":
        machine.publish(package, "2.5")
    machine.publish("alpha", "0.6", index="private")
    later = machine.ask(**pool, cache=str(machine.root / "elsewhere"))
    assert (later["packages"], later.get("warning")) == (built["packages"], None)
