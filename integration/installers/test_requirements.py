"""What the real installers make of requirements, locks and local paths."""

import json
import re
import shutil
from pathlib import Path

import pytest
from machine import BACKEND, LIST, SDK, BuildError, own, project, publish_uv, script, sha256
from tiny_backend import write_wheel

EXPLICIT = """[[tool.uv.index]]
name = "own"
url = "ROOT/private"
explicit = true
[tool.uv.sources]
alpha = {index = "own"}"""


@pytest.mark.parametrize("source", [{"packages": ["alpha"]}, {"script": "a.py"}])
def test_an_environment_that_uv_builds_has_bytecode(with_uv, source):
    with_uv.publish("alpha", "1.0")
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.write({"a.py": script("alpha", more=EXPLICIT)})
    folder = Path(with_uv.ask(**source)["dir"])
    assert list(folder.glob("lib/*/site-packages/__pycache__/alpha.*.pyc"))


def test_uv_is_fetched_once_and_only_for_what_pip_cannot_honour(bare):
    publish_uv(bare)
    bare.publish("alpha", "9.0")
    bare.publish("alpha", "1.0", index="private")
    bare.write({"a.py": script("alpha", more=EXPLICIT), "b.py": script("alpha>0", more=EXPLICIT)})
    assert bare.word(bare.ask(script="a.py"), "alpha") == "private"
    assert "fetching uv" in bare.progress
    assert bare.word(bare.ask(script="b.py"), "alpha") == "private"
    assert "fetching uv" not in bare.progress
    bare.ask(packages=["alpha"])
    assert "with pip and" in bare.progress
    assert re.search(r"(?m)^  (Collecting|Processing) .*alpha", bare.progress)


def test_without_any_uv_a_script_with_sources_is_refused_by_name(bare):
    bare.publish("alpha", "9.0")
    bare.write({"a.py": script("alpha", more=EXPLICIT)})
    with pytest.raises(BuildError, match=r"only uv can honour tool.uv.index, tool.uv.sources of"):
        bare.ask(script="a.py")


def test_without_any_uv_a_project_that_pip_can_list_starts_with_a_warning(bare):
    bare.publish("alpha", "1.0")
    bare.write(
        {"pyproject.toml": project("mine", "alpha", more='[tool.uv]\nresolution = "lowest"')}
    )
    built = bare.ask(project=".")
    assert own(built) == ["alpha==1.0"]
    assert "only uv can honour tool.uv.resolution" in built["warning"]
    assert bare.ask(project=".", source="")["warning"] == built["warning"]


def test_a_project_that_uv_cannot_sync_starts_with_its_lists_and_a_warning(with_uv):
    with_uv.publish("alpha", "1.0")
    groups = '[dependency-groups]\ndocs = ["absent"]'
    with_uv.write({"pyproject.toml": project("mine", "alpha", more=groups)})
    built = with_uv.ask(project=".")
    assert own(built) == ["alpha==1.0"]
    assert "absent" in built["warning"]


def test_a_project_with_sources_never_falls_back_to_the_default_index(with_uv):
    with_uv.publish("alpha", "9.0")
    with_uv.publish("other", "1.0", index="private")
    with_uv.write({"pyproject.toml": project("mine", "alpha", more=EXPLICIT)})
    with pytest.raises(BuildError, match="alpha"):
        with_uv.ask(project=".")


@pytest.mark.parametrize("pool", [{"project": "."}, {"script": "a.py"}])
def test_the_sdk_is_the_programs_own_and_gets_its_extras(either, pool):
    either.publish("snakepit-sdk", "9.0", files={"stranger.py": ""})
    either.publish("cryptography", "1.0")
    either.publish("protobuf", "8.0")
    needs = "snakepit-sdk[tls]>=0.1", "protobuf"
    either.write({"pyproject.toml": project("mine", *needs), "a.py": script(*needs)})
    built = either.ask(**pool)
    assert built["packages"] == ["cryptography==1.0", "msgspec==1.0", "protobuf==7.0"]
    assert "warning" not in built
    either.run(f"{built['dir']}/bin/python", "-c", "import snakepit")


def test_all_sources_of_a_pool_are_combined(with_uv):
    for name in "alpha", "beta", "gamma", "delta":
        with_uv.publish(name, "1.0")
        with_uv.publish(name, "2.0")
    with_uv.publish("alpha", "0.5", index="private")
    with_uv.write(
        {
            "pyproject.toml": project("mine", "beta", "gamma"),
            "a.py": script("alpha", "delta", more=EXPLICIT),
            "requirements.txt": "gamma<2\n",
        }
    )
    built = with_uv.ask(
        project=".", script="a.py", packages=["beta<2"], requirements="requirements.txt"
    )
    assert own(built) == ["alpha==0.5", "beta==1.0", "delta==2.0", "gamma==1.0"]


def test_a_plain_script_limits_the_versions_of_its_project(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.publish("alpha", "2.0")
    with_uv.write({"pyproject.toml": project("mine", "alpha"), "a.py": script("alpha<2")})
    built = with_uv.ask(project=".", script="a.py")
    assert (own(built), built.get("warning")) == (["alpha==1.0"], None)


def test_a_uv_lock_that_the_sdk_cannot_run_with_names_the_command_that_mends_it(either):
    either.publish("protobuf", "6.0")
    either.write({"pyproject.toml": project("mine", "protobuf<7")})
    either.uv("lock")
    either.write({"pyproject.toml": project("mine", "protobuf")})
    with pytest.raises(BuildError, match=r"hint: run `uv lock -P protobuf`"):
        either.ask(project=".", setup=True, upgrade=True)
    either.uv("lock", "-P", "protobuf")
    assert "protobuf==7.0" in either.ask(project=".")["packages"]


def test_the_command_for_an_old_core_of_pydantic_moves_pydantic(with_uv):
    with_uv.write({"../sdk/pyproject.toml": SDK.replace('"msgspec"', '"pydantic-core>=2"')})
    with_uv.write({"pyproject.toml": project("mine", "pydantic")})
    for version in "1.0", "2.0":
        with_uv.publish("pydantic-core", version, files={"pydantic_core.py": ""})
        with_uv.publish("pydantic", version, f"pydantic-core=={version}")
        with_uv.uv("lock")  # the second one keeps the versions of the first
    with pytest.raises(BuildError, match=r"hint: run `uv lock -P pydantic`"):
        with_uv.ask(project=".", setup=True)
    with_uv.uv("lock", "-P", "pydantic")
    assert "pydantic==2.0" in with_uv.ask(project=".")["packages"]


def test_the_lock_of_a_workspace_gives_way_to_the_sdk_with_a_warning(either):
    either.publish("protobuf", "6.0")
    either.publish("alpha", "1.0")
    root = '[tool.uv.workspace]\nmembers = ["app", "old"]\n[tool.uv.sources]\nold.workspace = true'
    either.write({"pyproject.toml": root, "app/pyproject.toml": project("mine", "alpha")})
    either.write({"old/pyproject.toml": project("old", "protobuf<7")})
    either.uv("lock")
    either.publish("alpha", "2.0")
    built = either.ask("app", project=".")
    assert built["packages"] == ["alpha==1.0", "msgspec==1.0", "protobuf==7.0"]
    assert "run `uv lock -P protobuf`" in built["warning"]


def test_a_path_among_the_requirements_satisfies_a_name_in_the_project(with_uv):
    with_uv.publish("lib", "9.0")
    with_uv.write({"lib/pyproject.toml": project("lib", more=BACKEND), "lib/lib.py": "WORD = 1"})
    with_uv.write({"pyproject.toml": project("mine", "lib"), "requirements.txt": "./lib"})
    built = with_uv.ask(project=".", requirements="requirements.txt")
    assert (own(built), built.get("warning")) == (["lib==1"], None)


def test_a_uv_lock_keeps_its_versions_on_a_mirror_of_its_index(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    with_uv.uv("lock")
    with_uv.publish("alpha", "2.0")
    shutil.copytree(with_uv.root / "public", with_uv.root / "mirror")
    del with_uv.env["UV_DEFAULT_INDEX"]
    with_uv.env["PIP_INDEX_URL"] = with_uv.url("mirror")
    assert own(with_uv.ask(project=".")) == ["alpha==1.0"]


def test_a_changed_uv_lock_wins_over_the_pools_lock(either):
    either.publish("alpha", "1.0")
    either.write({"pyproject.toml": project("mine", "alpha")})
    either.uv("lock")
    either.ask(project=".", setup=True)
    either.publish("alpha", "2.0")
    either.uv("lock", "--upgrade")
    assert own(either.ask(project=".", setup=True)) == ["alpha==2.0"]


def test_a_host_follows_a_changed_uv_lock_and_keeps_the_other_pins(either):
    for name in "alpha", "beta", "extra":
        either.publish(name, "1.0")
    either.write({"pyproject.toml": project("mine", "alpha")})
    either.uv("lock")
    pool = {"project": ".", "packages": ["extra"]}
    either.ask(**pool, setup=True)
    for name in "alpha", "extra":
        either.publish(name, "2.0")
    either.write({"pyproject.toml": project("mine", "alpha>=2", "beta")})
    with pytest.raises(BuildError, match="have changed"):  # uv.lock lacks the change too
        either.ask(**pool)
    either.uv("lock")
    before = either.files()
    assert own(either.ask(**pool)) == ["alpha==2.0", "beta==1.0", "extra==1.0"]
    assert not either.ask(**pool)["built"]
    assert either.files() == before
    with pytest.raises(BuildError, match="have changed"):
        either.ask(project=".", packages=["extra>=2"])


def test_a_pack_decides_nothing_for_the_pools_hosts(either):
    either.publish("alpha", "1.0")
    either.write({"pyproject.toml": project("mine", more='[dependency-groups]\ndev = ["alpha"]')})
    developers = either.ask(project=".", setup=True)
    either.env["UV_NO_DEV"] = "1"
    assert own(either.ask(project=".", setup=True, for_pack=True)) == []
    del either.env["UV_NO_DEV"]
    assert either.ask(project=".")["dir"] == developers["dir"]


@pytest.mark.parametrize("option", ["", "--require-hashes\n"])
def test_hashes_are_checked_and_the_files_index_serves_the_sdk_too(either, option):
    either.stock("private")
    wheel = either.publish("alpha", "1.0", index="private")
    for variable in "PIP_INDEX_URL", "UV_DEFAULT_INDEX":
        del either.env[variable]
    lines = f"{option}--index-url ROOT/private\nalpha==1.0 \\\n    --hash=sha256:"
    either.write({"right.txt": lines + sha256(wheel), "wrong.txt": lines + "0" * 64})
    assert either.word(either.ask(requirements="right.txt"), "msgspec") == "private"
    with pytest.raises(BuildError, match=r"(?i)hash"):
        either.ask(requirements="wrong.txt")


@pytest.mark.parametrize("file", ["pylock.toml", "requirements.txt"])
def test_what_uv_exports_is_installed(either, file):
    publish_uv(either)
    either.publish("beta", "1.0")
    sources = '[tool.uv.sources]\nlib = {path = "lib", editable = true}'
    either.write({"pyproject.toml": project("mine", "lib", more=sources)})
    either.write({"lib/pyproject.toml": project("lib", "beta", more=BACKEND)})
    either.uv("export", "-o", file)
    either.publish("beta", "2.0")
    assert own(either.ask(requirements=file, setup=True)) == ["beta==1.0", "lib==1"]


@pytest.mark.parametrize("source", ["packages", "project"])
def test_a_changed_requirement_moves_only_the_pins_that_no_longer_fit(either, source):
    def set_up(*requirements):
        either.write({"pyproject.toml": project("mine", *requirements)})
        pool = {"packages": requirements} if source == "packages" else {"project": "."}
        return own(either.ask(**pool, setup=True))

    for name in "alpha", "beta", "gone":
        either.publish(name, "1.0")
    either.publish("user", "1.0", "beta")
    set_up("alpha", "user", "gone")
    for name in "alpha", "beta", "user":
        either.publish(name, "2.0")
    either.publish("new", "1.0", "beta>=2")
    expected = ["alpha==1.0", "beta==2.0", "new==1.0", "user==1.0"]
    assert set_up("alpha", "user", "new") == expected
    assert "have moved: beta==1.0\n" in either.progress
    assert set(expected) < set((either.work / "the.lock").read_text().split())


def test_a_lock_whose_version_is_gone_is_an_error(either):
    either.publish("alpha", "1.0")
    either.ask(packages=["alpha"], setup=True)
    shutil.rmtree(either.root / "public/alpha")
    shutil.rmtree(either.cache)
    either.publish("alpha", "2.0")
    with pytest.raises(BuildError, match="alpha"):
        either.ask(packages=["alpha"])


def test_each_project_runs_its_own_wheel_and_a_replaced_wheel_is_installed(either):
    for folder, word in ("a", "first"), ("b", "second"), ("a", "third"):
        write_wheel(either.work / folder / "vendor", "lib", "1", {"lib.py": f"WORD = {word!r}"})
        either.write({f"{folder}/requirements.txt": "vendor/lib-1-py3-none-any.whl"})
        assert either.word(either.ask(folder, requirements="requirements.txt"), "lib") == word


def test_a_local_project_is_not_pinned_and_its_changes_are_installed(either):
    either.write({"lib/pyproject.toml": project("lib", more=BACKEND), "lib/lib.py": "WORD = 1"})
    either.write({"requirements.txt": "./lib"})
    pool = {"requirements": "requirements.txt"}
    either.ask(**pool, setup=True)
    lock = either.work / "the.lock"
    assert "lib" not in lock.read_text()
    either.write({"lib/lib.py": "WORD = 2"})
    assert either.word(either.ask(**pool), "lib") == "2"
    lock.write_text(lock.read_text() + "lib==1\n")  # as earlier versions of Snakepit wrote it
    either.write({"lib/pyproject.toml": project("lib", more=BACKEND, version="2")})
    assert own(either.ask(**pool)) == ["lib==2"]


def test_an_editable_source_is_imported_where_it_is(with_uv):
    sources = '[tool.uv.sources]\nlib = {path = "my lib", editable = true}'
    with_uv.write({"pyproject.toml": project("mine", "lib", more=sources)})
    with_uv.write({"my lib/pyproject.toml": project("lib", more=BACKEND)})
    built = with_uv.ask(project=".")
    with_uv.write({"my lib/lib.py": "WORD = 'new'"})
    assert with_uv.ask(project=".", source="")["dir"] == built["dir"]
    assert with_uv.word(built, "lib") == "new"


def test_uv_is_fetched_from_the_index_of_the_requirements(bare):
    bare.stock("private")
    publish_uv(bare, index="private")
    bare.publish("uv", "10.0", files={"uv-10.0.data/scripts/uv": "#!/bin/sh\nexit 1\n"})
    more = '[tool.uv]\nconstraint-dependencies = ["alpha<5"]'
    bare.write({"pyproject.toml": project("mine", more=more), "r.txt": "-i ROOT/private"})
    assert "warning" not in bare.ask(project=".", requirements="r.txt")


@pytest.mark.parametrize("folder", [".", "app"])
def test_the_lists_of_a_project_are_installed_from_the_indexes_of_its_uv_toml(with_uv, folder):
    with_uv.publish("alpha", "9.0")
    with_uv.publish("alpha", "1.0", index="private")
    extras = '[project.optional-dependencies]\ngpu = ["absent"]'
    with_uv.write({f"{folder}/pyproject.toml": project("mine", "alpha", more=extras)})
    with_uv.write({f"{folder}/uv.toml": 'extra-index-url = ["ROOT/private"]'})
    built = with_uv.ask(project=folder)
    assert (own(built), "absent" in built["warning"]) == (["alpha==1.0"], True)


def test_a_project_with_a_uv_toml_is_resolved_together_with_the_other_sources(with_uv):
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.publish("alpha", "2.0", index="private")
    with_uv.publish("beta", "1.0", "alpha<2")
    wheel = with_uv.publish("lib", "1.0", index="wheels")
    with_uv.write({"pyproject.toml": project("mine", "alpha", "lib"), "r.txt": str(wheel)})
    with_uv.write({"uv.toml": 'extra-index-url = ["ROOT/private"]'})
    built = with_uv.ask(project=".", packages=["beta"], requirements="r.txt")
    assert (own(built), built.get("warning")) == (["alpha==1.0", "beta==1.0", "lib==1.0"], None)


def test_pip_builds_a_member_that_needs_none_of_its_workspaces_indexes(bare):
    bare.publish("beta", "1.0")
    root = f'[tool.uv.workspace]\nmembers = ["app"]\n{EXPLICIT}'
    bare.write({"pyproject.toml": root, "app/pyproject.toml": project("mine", "beta")})
    assert own(bare.ask("app", project=".")) == ["beta==1.0"]


def test_uv_writes_nothing_into_a_workspace_of_which_it_alone_knows(with_uv):
    with_uv.publish("alpha", "1.0")
    root = project("root", more='[tool.uv.workspace]\nmembers = ["a[!x]*p"]')
    with_uv.write({"pyproject.toml": root, "all/app/pyproject.toml": project("mine", "alpha")})
    with_uv.uv("lock")
    before = with_uv.files()
    assert own(with_uv.ask("all/app", project=".")) == ["alpha==1.0"]
    assert with_uv.files() == before


def test_a_package_that_requires_the_project_gets_no_strangers_package(either):
    either.publish("my-app", "9.0", "stranger")
    either.publish("stranger", "1.0")
    either.publish("alpha", "1.0")
    either.publish("plugin", "1.0", "my-app[more]>=1")
    extras = '[project.optional-dependencies]\nmore = ["alpha"]'
    either.write({"pyproject.toml": project("My.App", more=extras)})
    assert own(either.ask(project=".", packages=["plugin"])) == ["alpha==1.0", "plugin==1.0"]


def test_a_path_among_the_requirements_installs_the_project_itself(either):
    either.write({"pyproject.toml": project("mine", more=BACKEND), "r.txt": ".", "mine.py": ""})
    assert own(either.ask(project=".", requirements="r.txt")) == ["mine==1"]


def test_only_setup_moves_an_earlier_lock_to_the_versions_of_a_workspace(either):
    either.publish("a", "1.0")
    either.publish("b", "1.0")
    root = '[tool.uv.workspace]\nmembers = ["none/../app"]'
    either.write({"pyproject.toml": root, "app/pyproject.toml": project("mine", "a", "b")})
    either.write({"none/empty": ""})
    either.uv("lock")
    either.publish("a", "2.0")
    heading = "# Written by `snakepit setup`, for the requirements 3ce97be9c7c15c62"
    either.write({"app/the.lock": f"{heading}\na==2.0\nb==1.0\n"})
    assert own(either.ask("app", project=".")) == ["a==2.0", "b==1.0"]
    assert own(either.ask("app", project=".", setup=True)) == ["a==1.0", "b==1.0"]
    assert own(either.ask("app", project=".", source="")) == ["a==1.0", "b==1.0"]


@pytest.mark.parametrize("pool", [{"packages": ["mine[gpu]"]}, {"requirements": "r.txt"}])
@pytest.mark.parametrize("more", ["", EXPLICIT], ids=["plain", "sources"])
def test_the_projects_name_in_another_source_stands_for_its_extras(with_uv, pool, more):
    with_uv.publish("mine", "9.0", "absent")
    with_uv.publish("alpha", "9.0")
    with_uv.publish("alpha", "1.0", index="private")
    extras = f'[project.optional-dependencies]\ngpu = ["alpha"]\n{more}'
    with_uv.write({"pyproject.toml": project("mine", more=extras), "r.txt": "mine[gpu]"})
    assert own(with_uv.ask(project=".", **pool)) == ["alpha==1.0" if more else "alpha==9.0"]


def test_the_commit_of_a_uv_lock_is_installed(either):
    def commit(word):
        either.write({"../repository/lib.py": f"WORD = {word!r}"})
        either.run("git", "add", ".", cwd="../repository")
        who = "-c", "user.name=a", "-c", "user.email=a@a.test"
        either.run("git", *who, "commit", "-m", word, cwd="../repository")

    publish_uv(either)
    either.publish("alpha", "1.0")
    for program in "git", "basename", "sed", "uname":  # Git's scripts need the others
        (either.root / "bin" / program).symlink_to(shutil.which(program))
    either.write({"../repository/pyproject.toml": project("lib", more=BACKEND)})
    either.run("git", "init", "-b", "main", cwd="../repository")
    commit("locked")
    either.write({"pyproject.toml": project("mine", "lib @ git+ROOT/repository@main")})
    either.uv("lock")
    commit("later")
    assert either.word(either.ask(project=".", packages=["alpha"]), "lib") == "locked"


@pytest.mark.parametrize("where", ["variables", "file"])
def test_uv_gets_the_constraints_and_pre_releases_of_pip(with_uv, where):
    for name in "alpha", "beta":
        with_uv.publish(name, "1.0")
        with_uv.publish(name, "2.0rc1")
    with_uv.write({"c.txt": "alpha<1.5", "r.txt": "--pre" if where == "file" else ""})
    with_uv.env |= {"PIP_CONSTRAINT": "c.txt", "PIP_PRE": str(int(where == "variables"))}
    built = with_uv.ask(packages=["alpha", "beta"], requirements="r.txt")
    assert (own(built), built.get("warning")) == (["alpha==1.0", "beta==2.0rc1"], None)
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    assert "uv has ignored constraint" in with_uv.ask(project=".")["warning"]


def test_a_replaced_wheel_in_a_folder_of_links_is_installed(either):
    either.write({"r.txt": "-f wheels\nlib"})
    for word in "first", "other":
        write_wheel(either.work / "wheels", "lib", "1", {"lib.py": f"WORD = {word!r}"})
        assert either.word(either.ask(requirements="r.txt", setup=True), "lib") == word


def corp_behind_lib(machine, lib):
    """Writes the local packages lib and corp. The index has another corp."""
    machine.publish("corp", "1")
    machine.write({"corp/pyproject.toml": project("corp", more=BACKEND)})
    machine.write({"corp/corp.py": "WORD = 'own'", "lib/pyproject.toml": lib})


SOURCE = '[tool.uv.sources]\ncorp = {path = "../corp"}\n'


def test_variables_that_stop_uv_sync_have_no_effect(with_uv):
    corp_behind_lib(with_uv, project("lib", "corp", more=SOURCE))
    for name in "SYNC", "INSTALL_PROJECT", "INSTALL_WORKSPACE", "INSTALL_LOCAL":
        with_uv.env[f"UV_NO_{name}"] = "1"
    assert with_uv.word(with_uv.ask(project="lib"), "corp") == "own"


@pytest.mark.parametrize("lacks", ["", "uv", "the folder"])
def test_uv_is_fetched_for_the_sources_of_a_local_package(bare, lacks):
    corp_behind_lib(bare, project("lib", "corp", more=SOURCE + BACKEND))
    if lacks != "uv":
        publish_uv(bare)
    if lacks == "the folder":
        shutil.rmtree(bare.work / "corp")
    found = bare.ask(packages=["./lib"])
    assert bare.word(found, "corp") == ("public" if lacks else "own")
    assert ("tool.uv.sources of" in found.get("warning", "")) == bool(lacks)


@pytest.mark.parametrize("pool", [{"packages": ["./lib"]}, {"project": "lib"}])
def test_a_path_that_only_the_build_backend_names_is_followed(with_uv, pool):
    head = '[project]\nname = "lib"\nversion = "1"\ndynamic = ["dependencies"]\n'
    corp_behind_lib(with_uv, head + BACKEND)
    with_uv.write({"lib/requirements.txt": "corp@ROOT/work/corp"})
    assert with_uv.word(with_uv.ask(**pool), "corp") == "own"
    assert not with_uv.ask(**pool)["built"]
    with_uv.write({"corp/corp.py": "WORD = 'edited'"})
    assert with_uv.word(with_uv.ask(**pool), "corp") == "edited"
    shutil.rmtree(with_uv.work / "corp")
    assert not with_uv.ask(**pool)["built"]


@pytest.mark.parametrize("folder", ["prompts", "../outside", "link"])
def test_a_file_that_the_backend_copies_from_anywhere_is_followed(with_uv, folder):
    more = f'{BACKEND}[tool.tiny]\ncopy = ["{folder}"]'
    with_uv.write({"lib/pyproject.toml": project("lib", more=more), "lib/state.yaml": "1"})
    real = "shared" if folder == "link" else f"lib/{folder}"
    with_uv.write({f"{real}/deep/a.txt": "one"})
    (with_uv.work / "lib/link").symlink_to("../shared")
    with_uv.ask(packages=["./lib"])
    with_uv.write({"lib/state.yaml": "2", "lib/out/new.json": "{}"})
    assert not with_uv.ask(packages=["./lib"])["built"]
    for name in "a.txt", "b.txt":
        with_uv.write({f"{real}/deep/{name}": "two"})
        (copy,) = Path(with_uv.ask(packages=["./lib"])["dir"]).rglob(name)
        assert copy.read_text() == "two"


def test_a_file_that_the_backend_compiles_is_followed_and_a_result_is_not(either):
    more = f'{BACKEND}[tool.tiny]\ncompile = "include/v.inc"'
    either.write({"pyproject.toml": project("lib", more=more), "include/v.inc": "one"})
    (either.root / "bin/git").symlink_to(shutil.which("git"))
    either.run("git", "init")
    results = "results.json", "run.log", "ignored/state.bin"
    either.write({".gitignore": "ignored/", **dict.fromkeys(results, "1")})
    either.ask(packages=["."])
    either.write(dict.fromkeys([*results, "new.bin"], "2"))
    assert not either.ask(packages=["."])["built"]
    either.write({"include/v.inc": "two"})
    assert either.word(either.ask(packages=["."]), "made") == "two"
    either.write({"include/w.inc": "three"})
    assert either.ask(packages=["."])["built"]


def test_code_deep_behind_a_link_is_followed(with_uv):
    more = f'{BACKEND}[tool.tiny]\ncopy = ["python"]'
    with_uv.write({"lib/pyproject.toml": project("lib", more=more)})
    (with_uv.work / "lib/python").symlink_to("../shared")
    for name in "first", "second":
        with_uv.write({f"shared/{name}/{name}.py": f"WORD = {name!r}"})
        assert with_uv.word(with_uv.ask(packages=["./lib"]), name) == name


def test_a_package_that_the_adapter_installs_stays_without_a_build(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.publish("model", "1.0")
    first = with_uv.ask(packages=["alpha"])["dir"]
    with_uv.run("uv", "pip", "install", "--python", f"{first}/bin/python", "model")
    found = with_uv.ask(packages=["alpha"], source="")
    assert (found["dir"], "model-1.0" in found["warning"]) == (first, True)


@pytest.mark.parametrize(
    "table",
    [
        'setuptools.packages.find.where = ["python"]',
        'setuptools.package-dir = {"" = "python"}',
        'setuptools.package-dir = {mine = "python/mine"}',
        'hatch.build.targets.wheel.packages = ["python/mine"]',
        'poetry.packages = [{include = "mine", from = "python"}]',
        'uv.build-backend.module-root = "python"',
        'setuptools.package-dir = {other = "python/mine"}',
    ],
)
def test_the_code_of_a_project_is_imported_where_its_backend_finds_it(with_uv, table):
    with_uv.write({"pyproject.toml": project("mine", more=f"[tool]\n{table}")})
    with_uv.write({"python/mine/__init__.py": "WORD = 'own'"})
    built = with_uv.ask(project=".")
    if "other" in table:
        assert "can't be imported by that name" in built["warning"]
    else:
        assert (with_uv.word(built, "mine"), built.get("warning")) == ("own", None)


def test_setup_moves_a_pin_that_another_python_has_chosen_by_a_marker(either):
    either.publish("alpha", "1.0")
    either.publish("alpha", "2.0")
    pool = {"packages": ["alpha==1.0; python_version > '3'", "alpha==2.0; python_version < '3'"]}
    lock = Path(either.ask(**pool, setup=True)["lock"])
    lock.write_text(lock.read_text().replace("\nalpha==1.0", "\nalpha==2.0"))
    with pytest.raises(BuildError, match="alpha"):
        either.ask(**pool)
    assert own(either.ask(**pool, setup=True)) == ["alpha==1.0"]
    assert "\nalpha==1.0" in lock.read_text()


def test_a_script_with_an_override_doesnt_run_in_its_neighbours_environment(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.publish("alpha", "2.0")
    override = '[tool.uv]\noverride-dependencies = ["alpha==1.0"]'
    with_uv.write({"a.py": script("alpha"), "b.py": script("alpha", more=override)})
    with_uv.python = Path(with_uv.ask(script="a.py", setup=True)["dir"], "bin/python")
    assert own(with_uv.ask(script="b.py", lock=str(with_uv.work / "b.lock"))) == ["alpha==1.0"]


def test_a_marker_lets_no_other_pin_of_a_current_lock_move(either):
    either.publish("alpha", "1.0")
    either.publish("corp", "1.0")
    pool = {"packages": ["corp", "alpha; python_version > '3'"], "setup": True}
    either.ask(**pool)
    shutil.rmtree(either.root / "public/corp")
    shutil.rmtree(either.cache)
    either.publish("corp", "9.0")
    with pytest.raises(BuildError, match="corp"):
        either.ask(**pool)


def test_the_source_of_a_script_holds_for_a_package_that_the_project_lists_too(with_uv):
    with_uv.publish("corp", "9.0")
    with_uv.publish("corp", "1.0", index="private")
    source = '[tool.uv.sources]\ncorp = {index = "own"}\n'
    source += '[[tool.uv.index]]\nname = "own"\nurl = "ROOT/private"\nexplicit = true'
    with_uv.write({"pyproject.toml": project("mine", "corp"), "a.py": script("corp", more=source)})
    assert own(with_uv.ask(project=".", script="a.py")) == ["corp==1.0"]
    with_uv.publish("alpha", "1.0", "corp>=2")
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    assert "requires `corp>=2`" in with_uv.ask(project=".", script="a.py")["warning"]


def test_the_lock_of_an_unused_extra_holds_for_the_knob_packages(with_uv):
    with_uv.publish("alpha", "1.0")
    more = '[project.optional-dependencies]\nx = ["alpha"]\n'
    more += '[tool.uv]\nconstraint-dependencies = ["b<9"]'
    with_uv.write({"pyproject.toml": project("mine", more=more)})
    with_uv.uv("lock")
    with_uv.publish("alpha", "2.0")
    assert own(with_uv.ask(project=".", packages=["alpha"])) == ["alpha==1.0"]


def test_the_hash_in_a_file_holds_for_a_package_that_uv_sync_has_installed(with_uv):
    with_uv.publish("corp", "1.0")
    private = with_uv.publish("corp", "1.0", index="private")
    more = '[tool.uv]\nconstraint-dependencies = ["b<9"]'
    lines = f"corp==1.0 \\\n  --hash=sha256:{sha256(private)}"
    with_uv.write({"pyproject.toml": project("mine", "corp", more=more), "r.txt": lines})
    with pytest.raises(BuildError, match=r"(?i)hash"):
        with_uv.ask(project=".", requirements="r.txt")


def test_setup_moves_a_pin_that_a_new_constraint_excludes(either):
    either.publish("alpha", "1.0")
    either.publish("alpha", "2.0")
    assert own(either.ask(packages=["alpha"], setup=True)) == ["alpha==2.0"]
    either.write({"c.txt": "alpha<2"})
    either.env["PIP_CONSTRAINT"] = "c.txt"
    assert own(either.ask(packages=["alpha"], setup=True)) == ["alpha==1.0"]


def test_a_host_keeps_its_lock_against_a_new_constraint_and_warns(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.publish("alpha", "2.0")
    with_uv.ask(packages=["alpha"], setup=True)
    with_uv.write({"c.txt": "alpha<2"})
    with_uv.env["PIP_CONSTRAINT"] = "c.txt"
    built = with_uv.ask(packages=["alpha"])
    assert (own(built), "exclude alpha==2.0" in built["warning"]) == (["alpha==2.0"], True)


def test_pools_with_other_extras_of_a_project_share_no_environment(with_uv):
    with_uv.publish("corp", "1.0")
    with_uv.publish("corp", "1.0", index="private")
    more = """[project.optional-dependencies]
cpu = ["corp"]
gpu = ["corp"]
[tool.uv]
conflicts = [[{extra = "cpu"}, {extra = "gpu"}]]
sources.corp = [{index = "own", extra = "gpu"}]
index = [{name = "own", url = "ROOT/private", explicit = true}]"""
    with_uv.write({"pyproject.toml": project("mine", more=more)})
    for extra, index in ("cpu", "public"), ("gpu", "private"):
        assert with_uv.word(with_uv.ask(project=".", packages=[f"mine[{extra}]"]), "corp") == index


def test_uv_is_fetched_for_a_constraint_in_its_configuration(bare):
    publish_uv(bare)
    bare.publish("alpha", "1.0")
    bare.publish("alpha", "2.0")
    bare.write({"uv.toml": 'constraint-dependencies = ["alpha<2"]'})
    assert own(bare.ask(packages=["alpha"])) == ["alpha==1.0"]


def sdk_of(machine, built):
    return json.loads(machine.run(f"{built['dir']}/bin/python", "-c", LIST))["snakepit-sdk"]


def test_the_sdk_is_installed_under_its_own_version(either):
    either.publish("shop", "1.0", "snakepit_sdk[tls]>=1.1,<2")
    either.publish("cryptography", "1.0")
    assert sdk_of(either, either.ask(packages=["shop"])) == "1.2.0"


def test_a_pin_that_excludes_the_sdk_is_a_conflict(either):
    either.publish("shop", "1.0", "snakepit-sdk==1.0.0")
    with pytest.raises(BuildError, match=r"snakepit.sdk==1.0.0"):
        either.ask(packages=["shop"])


def test_a_lone_cr_ends_a_line(either):
    either.publish("alpha", "1.0")
    for knob, value, file, text in (
        ("requirements", "r.txt", "r.txt", "# what we need\nalpha\n"),
        ("script", "a.py", "a.py", script("alpha")),
        ("project", ".", "pyproject.toml", project("app", "alpha")),
    ):
        either.write({file: text.replace("\n", "\r")})
        built = either.ask(**{knob: value})
        assert (own(built), built.get("warning")) == (["alpha==1.0"], None), knob


def test_lock_holds_that_a_release_has_written_for_requirements_with_lone_crs(bare):
    for name, version in ("alpha", "1.0"), ("alpha", "2.0"), ("beta", "1.0"):
        bare.publish(name, version)
    heading = "# Written by `snakepit setup`, for the requirements 2306e9010750ba26"
    bare.write({"r.txt": "alpha\rbeta\r", "the.lock": f"{heading}\nalpha==1.0\nbeta==1.0\n"})
    assert own(bare.ask(requirements="r.txt")) == ["alpha==1.0", "beta==1.0"]


@pytest.mark.parametrize("groups", [{}, {"UV_NO_DEV": "1"}], ids=["all groups", "no dev"])
@pytest.mark.parametrize("was_set_up", [False, True])
def test_no_stranger_stands_in_for_the_private_package_of_a_pack(with_uv, groups, was_set_up):
    with_uv.publish("alpha", "1.0")
    wheel = with_uv.publish("alpha", "1.0", index="private")
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    if was_set_up:
        with_uv.ask(project=".", setup=True)
    usual = dict(with_uv.env)
    with_uv.env |= groups | {"UV_INDEX": wheel.parents[1].as_uri()}
    with_uv.ask(project=".", setup=True, for_pack=True)
    with_uv.env = usual
    assert with_uv.word(with_uv.ask(project="."), "alpha") == "private"


@pytest.mark.parametrize("inline", [False, True])
def test_a_source_of_the_sdk_at_a_workspaces_root_gives_way_to_the_programs(with_uv, inline):
    source = 'snakepit-sdk = {path = "../sdk"}'
    sources = f"[tool.uv]\nsources = {{{source}}}" if inline else f"[tool.uv.sources]\n{source}"
    root = f'{sources}\n[tool.uv.workspace]\nmembers = ["app"]'
    with_uv.write({"pyproject.toml": root, "app/pyproject.toml": project("mine", "snakepit-sdk")})
    assert "warning" not in with_uv.ask("app", project=".")
