"""Changes that no requirement shows, after which an environment mustn't be reused."""

import shutil
from pathlib import Path

import pytest
from machine import BACKEND, UV, own, project, script


def test_a_missing_program_is_damage(either):
    either.publish("alpha", "1.0", files={"alpha-1.0.data/scripts/alpha": "#!/bin/sh\n"})
    Path(either.ask(packages=["alpha"])["dir"], "bin/alpha").unlink()
    assert Path(either.ask(packages=["alpha"])["dir"], "bin/alpha").exists()


def test_a_patch_in_the_same_version_reaches_no_other_project(with_uv):
    with_uv.publish("alpha", "1.0")
    patch = with_uv.publish("alpha", "1.0", index="patched")
    with_uv.write({"other/a.py": ""})
    first = with_uv.ask(packages=["alpha"])
    with_uv.run(UV, "pip", "install", "--python", first["dir"], patch)
    assert with_uv.word(first, "alpha") == "patched"
    assert with_uv.word(with_uv.ask("other", packages=["alpha"]), "alpha") == "public"


def test_a_version_from_git_follows_commits_and_tags(with_uv):
    def is_built_after(*command):
        with_uv.run(shutil.which("git"), "-c", "user.name=a", "-c", "user.email=a@b", *command)
        return with_uv.ask(packages=["./corp"], setup=True)["built"]

    files = project("corp", more=BACKEND + "[tool.setuptools_scm]")
    files = files.replace('version = "1"', 'dynamic = ["version"]')
    with_uv.write({"corp/pyproject.toml": files, "corp/corp.py": "WORD = 1"})
    assert is_built_after("init")
    assert is_built_after("commit", "--allow-empty", "-m", "first")
    assert is_built_after("tag", "v2")
    assert not is_built_after("pack-refs", "--all")
    shutil.rmtree(with_uv.work / ".git")
    assert not with_uv.ask(packages=["./corp"])["built"]


def test_an_editable_package_follows_a_moved_link(either):
    for name in "one", "two":
        files = {"pyproject.toml": project("lib", more=BACKEND), "lib.py": f"WORD = {name!r}"}
        either.write({f"{name}/{file}": text for file, text in files.items()})
        either.write({"r.txt": "-e ./current"})
        (either.work / "current").unlink(missing_ok=True)
        (either.work / "current").symlink_to(name)
        assert either.word(either.ask(requirements="r.txt", setup=True), "lib") == name


def run_behind_a_link(machine):
    """Makes the environment of another pool the machine's interpreter, as `setup` does."""
    machine.publish("alpha", "2.0")
    link = machine.work / ".venv"
    link.symlink_to(machine.ask(packages=["alpha"])["dir"])
    machine.python = link / "bin/python"
    return link


def test_a_script_in_another_pools_environment_is_told_or_gets_its_lock(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.write({"a.py": script("alpha"), "locked.py": script("alpha")})
    with_uv.uv("lock --script locked.py")
    run_behind_a_link(with_uv)
    assert "built for another pool" in with_uv.ask(script="a.py")["warning"]
    assert own(with_uv.ask(script="locked.py")) == ["alpha==1.0"]


def test_a_repair_does_not_stand_on_the_damaged_environment(with_uv):
    link = run_behind_a_link(with_uv)
    (link / "pyvenv.cfg").unlink()
    repaired = with_uv.ask(packages=["alpha"])
    link.unlink()
    assert with_uv.word(repaired, "alpha") == "public"


@pytest.mark.parametrize("line", ["-e ./lib", "./lib"])
def test_what_a_package_names_in_its_cache_keys_counts(with_uv, line):
    keys = '\n[tool.uv]\ncache-keys = [{file = "**/*.{in,tmpl}"}, {env = "FLAVOUR"}]'
    with_uv.write({"lib/pyproject.toml": project("lib", more=BACKEND + keys), "r.txt": line})
    with_uv.write({"lib/lib.py": "", "lib/gen/a.tmpl": "1"})

    def is_built():
        return with_uv.ask(requirements="r.txt", setup=True)["built"]

    assert [is_built(), is_built()] == [True, False]
    with_uv.write({"lib/gen/a.tmpl": "2"})
    assert is_built()
    with_uv.env["FLAVOUR"] = "cuda"
    assert is_built()
    del with_uv.env["FLAVOUR"]  # a host may lack what only the build had
    assert not with_uv.ask(requirements="r.txt")["built"]
