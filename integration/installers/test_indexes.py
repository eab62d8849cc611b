"""Indexes, their credentials, and what other users get of a build."""

import base64
import functools
import os
import shutil
import stat
import subprocess
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from machine import BACKEND, BuildError, own, project, publish_uv, script

PASSWORD = "hunter2"
OVERRIDE = '[tool.uv]\noverride-dependencies = ["other==1"]'  # makes `uv sync` read the project


class Guarded(SimpleHTTPRequestHandler):
    """Serves files to the user me, and notes the command lines that have the password meanwhile."""

    def do_GET(self):
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            try:
                line = path.read_bytes()
            except OSError:
                continue
            if f"{PASSWORD}@{self.headers['Host']}".encode() in line:
                self.server.leaks.append(line)
        token = base64.b64encode(f"me:{PASSWORD}".encode()).decode()
        if self.path.startswith("/down"):
            self.send_error(503)
        elif self.path.startswith("/gone"):
            self.send_error(404)
        elif self.path.startswith("/secretive/"):
            self.path = self.path.removeprefix("/secretive")
            if Path(self.translate_path(self.path)).exists():
                super().do_GET()
            else:
                self.send_error(403)
        elif self.path.startswith("/open/"):
            self.path = self.path.removeprefix("/open")
            super().do_GET()
        elif self.headers["Authorization"] == f"Basic {token}":
            self.path = self.path.removeprefix("/hiding")
            super().do_GET()
        else:
            self.send_error(404 if self.path.startswith("/hiding") else 401)

    def log_message(self, *_):
        pass


@pytest.fixture
def host(bare):
    """The address of a server that has the machine's indexes behind a password, and in /open."""
    handler = functools.partial(Guarded, directory=bare.root)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.leaks = []
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()
    assert server.leaks == []


def only_pip_has(machine, **options):
    del machine.env["UV_DEFAULT_INDEX"], machine.env["PIP_INDEX_URL"]
    lines = (f"{name.replace('_', '-')} = {value}\n" for name, value in options.items())
    machine.write({"../home/.config/pip/pip.conf": "[global]\n" + "".join(lines)})


@pytest.mark.parametrize("pool", [{"packages": ["alpha", "beta"]}, {"project": "."}])
def test_uv_gets_the_indexes_of_pip_and_prefers_as_pip_does(either, host, pool):
    either.publish("alpha", "1.0")
    either.publish("alpha", "1.0", index="private")
    either.publish("beta", "2.0")
    either.publish("beta", "1.0", index="private")
    either.write({"pyproject.toml": project("mine", "alpha", "beta")})
    urls = f"http://{host}/open/public", f"http://{host}/open/private"
    only_pip_has(either, index_url=urls[0], extra_index_url=urls[1])
    built = either.ask(**pool)
    assert (either.word(built, "alpha"), either.word(built, "beta")) == ("private", "public")


@pytest.mark.parametrize("pool", [{"packages": ["alpha"]}, {"project": "."}])
def test_uv_gets_the_folders_of_a_pip_without_an_index(with_uv, pool):
    with_uv.publish("alpha", "1.0")
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    folders = [f"ROOT/public/{name}" for name in ("alpha", "msgspec", "protobuf", "missing")]
    only_pip_has(with_uv, no_index="true", find_links=" ".join(folders))
    built = with_uv.ask(**pool)
    assert (own(built), built.get("warning")) == (["alpha==1.0"], None)


@pytest.mark.parametrize("default", ["true", "false"])
def test_an_index_of_a_script_ranks_above_those_of_pip(with_uv, default):
    with_uv.stock("private")
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.publish("alpha", "9.0")
    only_pip_has(with_uv, index_url="ROOT/public", extra_index_url="ROOT/public")
    index = f'[[tool.uv.index]]\nurl = "ROOT/private"\ndefault = {default}'
    with_uv.write({"a.py": script("alpha", more=index)})
    built = with_uv.ask(script="a.py")
    assert (with_uv.word(built, "alpha"), with_uv.word(built, "msgspec")) == ("private", "private")


@pytest.mark.parametrize(
    ("more", "file", "text"),
    [
        ("", "requirements.txt", "--index-url ROOT/private"),
        (OVERRIDE, "requirements.txt", "--index-url ROOT/private"),
        (OVERRIDE, "requirements.txt", "--extra-index-url ROOT/private"),
        ("", "../home/.config/uv/uv.toml", '[pip]\nindex-url = "ROOT/private"'),
    ],
)
def test_a_project_gets_the_index_that_only_uv_pip_reads(with_uv, more, file, text):
    with_uv.stock("private")
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.publish("alpha", "9.0")
    with_uv.write({"pyproject.toml": project("mine", "alpha", more=more), file: text})
    only_pip_has(with_uv, index_url="ROOT/public")
    knobs = {"requirements": file} if file.endswith(".txt") else {}
    built = with_uv.ask(project=".", **knobs)
    assert (with_uv.word(built, "alpha"), built.get("warning")) == ("private", None)


def test_the_password_of_a_package_stays_secret(either, host):
    wheel = either.publish("alpha", "1.0")
    url = f"http://me:{PASSWORD}@{host}/public/alpha/{wheel.name}"
    assert own(either.ask(packages=[f"alpha @ {url}"], setup=True)) == ["alpha==1.0"]
    assert PASSWORD not in either.progress
    for path in [*either.cache.rglob("*"), either.work / "the.lock"]:
        assert not path.is_file() or f"{PASSWORD}@".encode() not in path.read_bytes()
    for wrong in f"alpha @ {url.replace('1.0', '2.0')}", f"alpha alpha @ {url}":
        with pytest.raises(BuildError) as failure:
            either.ask(packages=[wrong], setup=True)
        assert PASSWORD not in str(failure.value) + either.progress


def test_a_named_index_gets_its_credentials_from_uvs_variables(with_uv, host):
    with_uv.publish("alpha", "1.0", index="private")
    index = f'[[tool.uv.index]]\nname = "own"\nurl = "http://{host}/private"'
    with_uv.write({"a.py": script("alpha", more=index)})
    with_uv.env |= {"UV_INDEX_OWN_USERNAME": "me", "UV_INDEX_OWN_PASSWORD": PASSWORD}
    built = with_uv.ask(script="a.py", setup=True)
    with_uv.env = {}
    assert with_uv.ask(script="a.py", source="") == {**built, "built": False}


def test_keyring_gives_an_index_its_password(either, host):
    either.publish("alpha", "1.0")
    only_pip_has(either, index_url=f"http://me@{host}/public")
    keyring = either.root / "bin/keyring"
    as_json = f'{{"username": "me", "password": "{PASSWORD}"}}'
    keyring.write_text(
        f"#!/bin/sh\ncase \"$*\" in *json*) echo '{as_json}';; *) echo {PASSWORD};; esac\n"
    )
    keyring.chmod(0o755)
    assert own(either.ask(packages=["alpha"])) == ["alpha==1.0"]


def test_git_has_no_terminal_to_ask_for_a_password(either):
    notes = either.root / "notes"
    git = either.root / "bin/git"
    git.write_text(
        f"#!{either.python}\nimport os\n"
        f"print(os.environ['GIT_TERMINAL_PROMPT'], os.getsid(0), file=open('{notes}', 'w'))\n"
        "raise SystemExit(1)\n"
    )
    git.chmod(0o755)
    with pytest.raises(BuildError):
        either.ask(packages=[f"alpha @ git+file://localhost{either.root}/absent"])
    prompt, session = notes.read_text().split()
    assert (prompt, int(session) == os.getsid(0)) == ("0", False)


def test_modes_follow_the_umask_whatever_the_installers_cache_has(either):
    either.publish("alpha", "1.0")
    either.env["UV_LINK_MODE"] = "symlink"
    for umask in 0o077, 0o022:
        cache = either.root / f"for-{umask}/environments"
        built = either.ask(packages=["alpha"], setup=True, umask=umask, cache=str(cache))
        paths = [path for path in (cache, *cache.rglob("*")) if not path.is_symlink()]
        modes = {stat.S_IMODE(path.stat().st_mode) for path in paths}
        assert modes == {0o777 & ~umask, 0o666 & ~umask}
        (module,) = Path(built["dir"]).rglob("alpha.py")
        assert (module.is_symlink(), module.stat().st_nlink) == (False, 1)


@pytest.mark.parametrize("option", ["extra_index_url", "find_links"])
def test_uv_skips_a_further_index_of_pip_that_is_down_with_a_warning(with_uv, host, option):
    with_uv.publish("alpha", "1.0")
    with_uv.env["UV_HTTP_RETRIES"] = "0"
    down = f"http://me:{PASSWORD}@{host}/down"
    only_pip_has(with_uv, index_url="ROOT/public", **{option: down})
    built = with_uv.ask(packages=["alpha"])
    assert (own(built), host in built["warning"]) == (["alpha==1.0"], True)
    assert with_uv.ask(packages=["alpha"], source="")["warning"] == built["warning"]
    assert PASSWORD not in built["warning"]


def test_uv_never_skips_the_main_index_of_pip(with_uv, host):
    with_uv.publish("alpha", "1.0")
    with_uv.env["UV_HTTP_RETRIES"] = "0"
    only_pip_has(with_uv, index_url=f"http://{host}/down", extra_index_url="ROOT/public")
    with pytest.raises(BuildError, match="503"):
        with_uv.ask(packages=["alpha"])


@pytest.mark.parametrize("more", [{}, {"packages": ["beta"]}], ids=["alone", "combined"])
def test_the_index_that_only_a_uv_lock_names_is_used(either, host, more):
    publish_uv(either)
    either.publish("alpha", "1.0")
    either.publish("beta", "1.0")
    either.publish("alpha", "1.0", index="private")
    either.write({"pyproject.toml": project("mine", "alpha")})
    either.uv("lock", "--default-index", f"http://{host}/open/private")
    only_pip_has(either, index_url="ROOT/public")
    built = either.ask(project=".", **more)
    assert (either.word(built, "alpha"), built.get("warning")) == ("private", None)


@pytest.mark.parametrize("place", ["down", "closed"])
def test_a_mirror_stands_in_for_the_index_of_a_uv_lock_with_the_same_files(with_uv, host, place):
    with_uv.publish("alpha", "1.0")
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    with_uv.uv("lock", "--default-index", f"http://{host}/open/public")
    lock = with_uv.work / "uv.lock"
    lock.write_text(lock.read_text().replace("/open/", f"/{place}/"))
    only_pip_has(with_uv, index_url=f"http://{host}/open/public")
    with_uv.env |= {"UV_HTTP_RETRIES": "0", "UV_NO_CACHE": "1"}
    assert "an index has failed" in with_uv.ask(project=".")["warning"]
    with_uv.publish("alpha", "1.0", files={"stranger.py": ""})
    with pytest.raises(BuildError, match=r"(?i)hash"):
        with_uv.ask(project=".", sdk="next")


@pytest.mark.parametrize("more", [{}, {"packages": ["beta"]}], ids=["alone", "combined"])
def test_the_hashes_of_a_uv_lock_are_checked(either, host, more):
    either.publish("alpha", "1.0")
    either.publish("beta", "1.0")
    either.env |= dict.fromkeys(("PIP_INDEX_URL", "UV_DEFAULT_INDEX"), f"http://{host}/open/public")
    either.env |= {"UV_NO_CACHE": "1", "PIP_NO_CACHE_DIR": "1"}
    either.write({"pyproject.toml": project("mine", "alpha")})
    either.uv("lock")
    assert "warning" not in either.ask(project=".", **more)
    either.publish("alpha", "1.0", files={"stranger.py": ""})
    with pytest.raises(BuildError, match=r"(?i)hash"):
        either.ask(project=".", sdk="next", **more)


@pytest.mark.parametrize("file", ["far/uv.toml", "../home/.config/uv/uv.toml"])
def test_an_index_that_only_uv_has_is_used_on_a_machine_without_uv(bare, file):
    bare.stock("private")
    bare.publish("alpha", "9.0")
    bare.publish("alpha", "1.0", index="private")
    del bare.env["UV_DEFAULT_INDEX"]
    bare.write({"far/a.py": script("alpha"), file: 'index-url = "ROOT/private"'})
    assert "of uv's configuration" in bare.ask(script="far/a.py")["warning"]
    publish_uv(bare)
    built = bare.ask(script="far/a.py", setup=True, upgrade=True)
    assert (own(built), built.get("warning")) == (["alpha==1.0"], None)


def test_the_index_of_the_requirements_ranks_above_the_default_of_uv(with_uv):
    with_uv.publish("alpha", "9.0")
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.write({"r.txt": "-i ROOT/private\nalpha"})
    assert own(with_uv.ask(requirements="r.txt")) == ["alpha==1.0"]


def test_a_script_with_an_index_does_not_run_in_its_neighbours_environment(with_uv):
    with_uv.publish("alpha", "9.0")
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.write({"b.py": script("alpha", more='[[tool.uv.index]]\nurl = "ROOT/private"')})
    with_uv.python = Path(with_uv.ask(packages=["alpha"])["dir"], "bin/python")
    assert own(with_uv.ask(script="b.py")) == ["alpha==1.0"]
    with_uv.write({"b.py": script("alpha>9", more='[[tool.uv.index]]\nurl = "ROOT/private"')})
    assert "may not come from the script's sources" in with_uv.ask(script="b.py")["warning"]


def lock_from_private(machine, host, place):
    """Locks corp 2.0 from a private index, which then moves to a place that fails."""
    machine.publish("corp", "2.0", index="private")
    machine.write({"pyproject.toml": project("mine", "corp")})
    machine.uv("lock", "--default-index", f"http://{host}/open/private")
    lock = machine.work / "uv.lock"
    lock.write_text(lock.read_text().replace("/open/", f"/{place}/"))
    machine.env |= {"UV_HTTP_RETRIES": "0", "UV_NO_CACHE": "1"}


@pytest.mark.parametrize(
    ("place", "version", "cause"),
    [
        ("closed", "9.0", "has failed.*401"),
        ("gone", "9.0", "lacks the package"),
        ("gone", "2.0", "lacks the package"),
        ("open", "9.0", "another default index"),
    ],
)
def test_no_stranger_stands_in_for_a_locked_private_package(with_uv, host, place, version, cause):
    wheel = with_uv.publish("corp", version)
    page = wheel.with_name("index.html")  # the stranger's file has a name that the lock lacks
    page.write_text(page.read_text().replace("-py3-", "-1-py3-"))
    wheel.rename(str(wheel).replace("-py3-", "-1-py3-"))
    lock_from_private(with_uv, host, place)
    if place != "open":
        only_pip_has(with_uv, index_url=f"http://{host}/open/public")
    with pytest.raises(BuildError, match=rf"corp==2.0 from the index \S+/{place}/private.*{cause}"):
        with_uv.ask(project=".", setup=True)
    assert not (with_uv.work / "the.lock").exists()


def test_pip_takes_no_stranger_for_a_locked_private_package(bare, host):
    wheel = bare.publish("corp", "2.0")
    wheel.with_name("index.html").write_text('<a href="corp-2.0-1-py3-none-any.whl">corp</a>')
    wheel.rename(wheel.with_name("corp-2.0-1-py3-none-any.whl"))
    lock_from_private(bare, host, "gone")
    only_pip_has(bare, index_url="ROOT/public", extra_index_url=f"http://{host}/gone/private")
    with pytest.raises(BuildError, match="hasn't a hash that the lock has"):
        bare.ask(project=".")


def test_a_private_index_gives_another_version_than_an_outdated_lock_has(with_uv, host):
    lock_from_private(with_uv, host, "open")
    with_uv.publish("corp", "3.0", index="private")
    with_uv.write({"pyproject.toml": project("mine", "corp>2")})
    only_pip_has(with_uv, index_url="ROOT/public")
    assert own(with_uv.ask(project=".")) == ["corp==3.0"]


def test_the_index_of_the_requirements_is_never_skipped(with_uv, host):
    with_uv.publish("corp", "9.0")
    with_uv.write({"r.txt": f"--index-url http://{host}/closed/private\ncorp"})
    with pytest.raises(BuildError, match=r"(?s)closed/private.*401"):
        with_uv.ask(requirements="r.txt")


def test_pip_takes_no_stranger_for_the_private_source_of_a_local_package(bare, host):
    publish_uv(bare)
    bare.publish("corp", "9.0")
    index = (
        f'[[tool.uv.index]]\nname = "own"\nurl = "http://{host}/closed/private"\nexplicit = true'
    )
    more = f'{index}\n[tool.uv.sources]\ncorp = {{index = "own"}}\n{BACKEND}'
    bare.write({"lib/pyproject.toml": project("lib", "corp", more=more)})
    with pytest.raises(BuildError, match=r"takes corp from \S+/closed/private.*uv has failed"):
        bare.ask(packages=["./lib"])


def test_a_locked_version_may_be_written_otherwise_in_its_package(either, host):
    either.publish("corp", "2020.06.20", index="private")
    either.write({"pyproject.toml": project("mine", "corp")})
    either.uv("lock", "--default-index", f"http://{host}/open/private")
    only_pip_has(either, index_url="ROOT/public", extra_index_url=f"http://{host}/open/private")
    assert own(either.ask(project=".")) == ["corp==2020.06.20"]


def test_a_conflict_with_the_lock_is_not_blamed_on_its_index(with_uv, host):
    lock_from_private(with_uv, host, "open")
    with_uv.publish("corp", "3.0", index="private")
    only_pip_has(with_uv, index_url="ROOT/public")
    with pytest.raises(BuildError) as failure:
        with_uv.ask(project=".", packages=["corp==3.0"])
    assert "didn't give it" not in str(failure.value)


def test_an_extra_index_that_refuses_its_password_is_warned_of(either, host):
    either.publish("corp", "1.0")
    only_pip_has(either, index_url="ROOT/public", extra_index_url=f"http://me:old@{host}/private")
    warning = either.ask(packages=["corp"])["warning"]
    assert ("snakepit setup --upgrade" in warning, "old@" in warning) == (True, False)


def test_a_host_without_the_private_index_of_setup_builds_nothing(with_uv):
    with_uv.publish("corp", "1.0")
    with_uv.publish("corp", "1.0", index="private")
    only_pip_has(with_uv)
    with_uv.env["PIP_INDEX_URL"] = (with_uv.root / "public").as_uri()
    with_uv.env["PIP_EXTRA_INDEX_URL"] = (with_uv.root / "private").as_uri()
    first = with_uv.ask(packages=["corp"], setup=True)
    del with_uv.env["PIP_EXTRA_INDEX_URL"]
    with_uv.env["UV_NO_DEV"] = "1"
    found = with_uv.ask(packages=["corp"])
    assert (found["dir"], "private index" in found["warning"]) == (first["dir"], True)


@pytest.mark.parametrize("default", ["false", "true"])
def test_the_index_of_a_script_holds_for_the_packages_beside_it(with_uv, default):
    with_uv.publish("corp", "9.0")
    with_uv.publish("corp", "1.0", index="private")
    if default == "true":
        shutil.copytree(with_uv.root / "public", with_uv.root / "all")
        shutil.rmtree(with_uv.root / "all/corp")
        shutil.copytree(with_uv.root / "all", with_uv.root / "private", dirs_exist_ok=True)
    only_pip_has(with_uv, index_url="ROOT/public")
    index = f'[[tool.uv.index]]\nname = "own"\nurl = "ROOT/private"\ndefault = {default}'
    with_uv.write({"a.py": script(more=index)})
    assert own(with_uv.ask(script="a.py", packages=["corp"])) == ["corp==1.0"]


@pytest.mark.parametrize("default", ["false", "true"])
@pytest.mark.parametrize("option", ["--index-url", "--extra-index-url", "UV_EXTRA_INDEX_URL"])
def test_the_index_of_a_script_ranks_below_the_pools_private_ones(with_uv, option, default):
    for index, version in ("private", "1.0"), ("torch", "9.0"):
        with_uv.stock(index)
        with_uv.publish("corp", version, index=index)
    only_pip_has(with_uv, index_url="ROOT/public")
    line = f"{option} ROOT/private"
    if option.isupper():
        with_uv.env[option], line = with_uv.url("private"), ""
    index = f'[[tool.uv.index]]\nurl = "ROOT/torch"\ndefault = {default}'
    with_uv.write({"a.py": script(more=index), "r.txt": f"{line}\ncorp\n"})
    assert own(with_uv.ask(script="a.py", requirements="r.txt")) == ["corp==1.0"]


def test_an_old_copy_in_the_index_of_a_script_fails_no_other_package(with_uv):
    with_uv.publish("corp", "2.0")
    with_uv.publish("corp", "1.0", index="torch")
    with_uv.write({"a.py": script(more='[[tool.uv.index]]\nurl = "ROOT/torch"')})
    built = with_uv.ask(script="a.py", packages=["corp>=2"])
    assert own(built) == ["corp==2.0"]
    assert "don't come from the indexes of its script" in built["warning"]


def test_a_host_with_another_index_than_setup_is_warned_at_each_start(with_uv):
    with_uv.publish("corp", "1.0")
    with_uv.publish("corp", "1.0", index="private")
    shutil.copytree(with_uv.root / "public", with_uv.root / "mirror")
    with_uv.env["UV_INDEX"] = with_uv.url("private")
    with_uv.ask(packages=["corp"], setup=True)
    del with_uv.env["UV_INDEX"]
    with_uv.env["UV_DEFAULT_INDEX"] = with_uv.url("mirror")
    for _ in range(2):
        assert "other indexes than" in with_uv.ask(packages=["corp"])["warning"]


def test_an_index_that_forbids_what_it_lacks_has_taken_its_password(bare, host):
    bare.publish("corp", "1.0", index="private")
    bare.env["PIP_EXTRA_INDEX_URL"] = f"http://me:{PASSWORD}@{host}/secretive/private"
    built = bare.ask(packages=["corp"])
    assert (own(built), built.get("warning")) == (["corp==1.0"], None)


def test_a_built_environment_as_the_interpreter_keeps_its_builders_pip_conf(either):
    either.stock("private")
    either.publish("corp", "1.0")
    either.publish("corp", "1.0", index="private")
    del either.env["UV_DEFAULT_INDEX"], either.env["PIP_INDEX_URL"]
    either.write({"../home/.config/pip/pip.conf": "[global]\nindex-url = ROOT/public"})
    subprocess.run([either.python, "-m", "venv", "--without-pip", either.root / "own"], check=True)
    either.write({"../own/pip.conf": "[global]\nindex-url = ROOT/private"})
    either.python = either.root / "own/bin/python"
    first = either.ask(packages=["corp"], setup=True)
    either.python = Path(first["dir"], "bin/python")
    second = either.ask(packages=["corp"], setup=True)
    assert (second["dir"], either.word(second, "corp")) == (first["dir"], "private")


def test_the_index_of_a_script_keeps_a_files_mirror_below_a_private_index(with_uv):
    with_uv.publish("corp", "9.0")
    with_uv.publish("corp", "1.0", index="private")
    with_uv.stock("torch")
    with_uv.env["UV_EXTRA_INDEX_URL"] = with_uv.url("private")
    index = '[[tool.uv.index]]\nurl = "ROOT/torch"'
    with_uv.write({"a.py": script(more=index), "r.txt": "--index-url ROOT/public\ncorp\n"})
    assert own(with_uv.ask(script="a.py", requirements="r.txt")) == ["corp==1.0"]


def test_a_file_that_a_constraint_file_includes_is_part_of_the_key(either):
    either.env["PIP_CONSTRAINT"] = str(either.work / "outer.txt")
    for version in "1.0", "2.0":
        either.publish("alpha", version)
    for version in "1.0", "2.0":
        either.write({"outer.txt": "-c inner.txt", "inner.txt": f"alpha=={version}"})
        assert own(either.ask(packages=["alpha"])) == [f"alpha=={version}"]


def test_setup_follows_a_remote_list(either, host):
    either.write({"r.txt": f"-r http://{host}/open/base.txt"})
    for version in "1.0", "2.0":
        either.publish("alpha", version)
        (either.root / "base.txt").write_text(f"alpha=={version}")
        built = either.ask(requirements="r.txt", setup=True)
        assert own(built) == [f"alpha=={version}"]
        assert either.ask(requirements="r.txt")["dir"] == built["dir"]
    (either.root / "base.txt").unlink()
    found = either.ask(requirements="r.txt", setup=True)
    assert (found["dir"], "can't be fetched" in found["warning"]) == (built["dir"], True)


@pytest.mark.parametrize("password", ["old", PASSWORD])
def test_an_extra_index_that_refuses_the_password_of_netrc_is_warned_of(either, host, password):
    either.publish("corp", "1.0")
    either.write({"netrc": f"machine 127.0.0.1 login me password {password}"})
    either.env["NETRC"] = str(either.work / "netrc")
    only_pip_has(either, index_url="ROOT/public", extra_index_url=f"http://{host}/private")
    assert ("refused" in either.ask(packages=["corp"]).get("warning", "")) == (password == "old")


def test_a_script_with_a_url_doesnt_run_in_its_neighbours_environment(with_uv):
    with_uv.publish("alpha", "2.0")
    wheel = with_uv.publish("alpha", "1.0", index="private")
    with_uv.write({"a.py": script("alpha"), "b.py": script(f"alpha @ {wheel.as_uri()}")})
    with_uv.python = Path(with_uv.ask(script="a.py", setup=True)["dir"], "bin/python")
    assert own(with_uv.ask(script="b.py", lock=str(with_uv.work / "b.lock"))) == ["alpha==1.0"]


def with_mirror_and_private(machine):
    machine.publish("alpha", "2.0")
    machine.publish("alpha", "9.0", index="private")
    machine.publish("other", "1.0", index="third")
    urls = {"index_url": "ROOT/public", "extra_index_url": "ROOT/private"}
    only_pip_has(machine, **urls)


def test_the_extra_index_of_a_file_ranks_above_all_of_pip(with_uv):
    with_mirror_and_private(with_uv)
    with_uv.publish("other", "1.0")
    with_uv.publish("other", "1.0", index="private")
    with_uv.write({"r.txt": "--extra-index-url ROOT/third\nalpha\nother"})
    built = with_uv.ask(requirements="r.txt")
    assert (with_uv.word(built, "alpha"), with_uv.word(built, "other")) == ("private", "third")


@pytest.mark.parametrize("pool", [{"packages": ["alpha"]}, {"project": "."}])
@pytest.mark.parametrize("way", ["UV_EXTRA_INDEX_URL", "UV_INDEX", "table", "explicit", "extra"])
def test_an_unrelated_index_of_uv_hides_none_of_pip(with_uv, pool, way):
    with_mirror_and_private(with_uv)
    with_uv.write({"pyproject.toml": project("mine", "alpha")})
    table = '[[index]]\nname = "third"\nurl = "ROOT/third"\n'
    files = {
        "table": table,
        "explicit": table + "explicit = true",
        "extra": 'extra-index-url = ["ROOT/third"]',
    }
    if way in files:
        with_uv.write({"uv.toml": files[way]})
    else:
        with_uv.env[way] = with_uv.url("third")
    built = with_uv.ask(**pool)
    assert with_uv.word(built, "alpha") == "private"
    assert ("UV_INDEX_STRATEGY" in built.get("warning", "")) == (way != "explicit")


def test_the_links_of_pip_and_of_uv_both_count(with_uv):
    with_uv.publish("alpha", "1.0", index="private")
    with_uv.publish("other", "1.0", index="third")
    only_pip_has(with_uv, index_url="ROOT/public", find_links="ROOT/private/alpha")
    with_uv.env["UV_FIND_LINKS"] = with_uv.url("third/other")
    assert own(with_uv.ask(packages=["alpha", "other"])) == ["alpha==1.0", "other==1.0"]


def test_an_extra_index_of_pip_that_uv_lacks_is_named(with_uv):
    with_uv.publish("alpha", "1.0")
    with_uv.env["PIP_EXTRA_INDEX_URL"] = with_uv.url("private")
    assert "an extra-index-url of pip" in with_uv.ask(packages=["alpha"])["warning"]


def with_source_for_a_group(machine, source):
    machine.publish("alpha", "9.0")
    machine.publish("alpha", "1.0", index="private")
    more = (
        f'[dependency-groups]\nml = ["alpha"]\n[tool.uv.sources]\nalpha = {source}\n'
        '[[tool.uv.index]]\nname = "own"\nurl = "ROOT/private"\nexplicit = true'
    )
    machine.write({"pyproject.toml": project("mine", more=more)})
    machine.write({"lib/pyproject.toml": project("alpha", more=BACKEND)})
    machine.write({"lib/alpha.py": "WORD = 'private'"})


@pytest.mark.parametrize("locked", [False, True])
@pytest.mark.parametrize("source", ['{index = "own"}', '{path = "lib"}'])
def test_a_projects_source_counts_for_the_knob_packages(with_uv, source, locked):
    with_source_for_a_group(with_uv, source)
    if locked:
        with_uv.uv("lock")
    built = with_uv.ask(project=".", packages=["alpha>=1"])
    assert (with_uv.word(built, "alpha"), built.get("warning")) == ("private", None)


def test_a_source_that_does_not_count_is_named(with_uv):
    with_source_for_a_group(with_uv, '{index = "own"}')
    with_uv.publish("beta", "1.0", "alpha")
    built = with_uv.ask(project=".", packages=["beta"])
    assert "alpha is installed without its source" in built["warning"]


def test_a_package_beside_a_project_does_not_replace_its_local_one(with_uv):
    with_uv.publish("alpha", "1")
    with_uv.publish("beta", "1.0", "alpha")
    sources = '[tool.uv.sources]\nalpha = {path = "lib"}'
    with_uv.write({"pyproject.toml": project("mine", "alpha", more=sources)})
    with_uv.write({"lib/pyproject.toml": project("alpha", more=BACKEND)})
    with_uv.write({"lib/alpha.py": "WORD = 'local'"})
    assert with_uv.word(with_uv.ask(project=".", packages=["beta"]), "alpha") == "local"


def test_a_package_with_a_source_is_resolved_with_the_others(with_uv):
    with_source_for_a_group(with_uv, '{index = "own"}')
    with_uv.publish("alpha", "2.0", "num", index="private")
    with_uv.publish("gamma", "1.0", "num<2")
    for version in "1.0", "2.0":
        with_uv.publish("num", version)
    built = with_uv.ask(project=".", packages=["alpha", "gamma"])
    assert own(built) == ["alpha==2.0", "gamma==1.0", "num==1.0"]
    with_uv.write({"r.txt": "-c c.txt\nnum", "c.txt": "alpha<20"})
    assert own(with_uv.ask(project=".", requirements="r.txt")) == ["num==2.0"]


def test_sources_may_be_an_inline_table(with_uv):
    wheel = with_uv.publish("alpha", "1.0", index="private")
    more = f'[tool.uv]\nsources = {{alpha = {{path = "{wheel}"}}}}'
    with_uv.write({"pyproject.toml": project("mine", "alpha", more=more)})
    assert with_uv.word(with_uv.ask(project="."), "alpha") == "private"


def test_a_source_counts_for_a_line_of_the_requirements(with_uv):
    with_source_for_a_group(with_uv, '{index = "own"}')
    with_uv.write({"r.txt": "alpha  # ours"})
    built = with_uv.ask(project=".", requirements="r.txt")
    assert (with_uv.word(built, "alpha"), built.get("warning")) == ("private", None)


@pytest.mark.parametrize("user", ["", "me:wrong@"])
@pytest.mark.parametrize("setup", [False, True])
def test_an_index_that_hides_from_wrong_credentials_counts_with_right_ones(
    either, host, user, setup
):
    either.publish("alpha", "0.6")
    either.publish("alpha", "1.0", index="private")
    lines = f"--extra-index-url http://{{}}{host}/hiding/private\nalpha"
    either.write({"r.txt": lines.format(user)})
    for is_new in True, False:
        built = either.ask(requirements="r.txt", setup=setup)
        assert "answers 404 for each package" in built["warning"]
        assert built["built"] == is_new
    either.write({"r.txt": lines.format(f"me:{PASSWORD}@")})
    for is_new in True, False:
        built = either.ask(requirements="r.txt", setup=setup and is_new)
        assert (own(built), built["built"]) == (["alpha==1.0"], is_new)
        assert ("warning" in built) == (setup and is_new)


def test_corrected_credentials_keep_a_pin_that_their_index_has(either, host):
    either.publish("alpha", "1.0")
    for version in "1.0", "2.0":
        either.publish("alpha", version, index="private")
    for password in "wrong", PASSWORD:
        index = f"http://me:{password}@{host}/hiding/private"
        either.write({"r.txt": f"--extra-index-url {index}\nalpha"})
        built = either.ask(requirements="r.txt", setup=True)
        assert (own(built), built["built"]) == (["alpha==1.0"], True)


@pytest.mark.parametrize("password", ["wrong", PASSWORD])
def test_a_hiding_index_is_asked_with_the_credentials_of_uvs_variables(with_uv, host, password):
    with_uv.publish("alpha", "0.6")
    with_uv.publish("alpha", "1.0", index="private")
    index = f'[[tool.uv.index]]\nname = "my-own"\nurl = "http://{host}/hiding/private"'
    with_uv.write({"pyproject.toml": project("mine", "alpha", more=index)})
    with_uv.env |= {"UV_INDEX_MY_OWN_USERNAME": "me", "UV_INDEX_MY_OWN_PASSWORD": password}
    warning = with_uv.ask(project=".").get("warning", "")
    assert ("answers 404" in warning) == (password == "wrong")
