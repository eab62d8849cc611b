"""Environments as build_environment finds and builds them, with an installer that is a fake.

integration/installers has the tests with the real pip and uv.
"""

import dataclasses
import fcntl
import json
import os
import shutil
import subprocess
import sys
import sysconfig
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from packaging.specifiers import Specifier
from packaging.version import Version

from build_environment import (
    formats,
    handover,
    installers,
    local,
    passwords,
    programs,
    prune,
    public,
    store,
    versions,
)
from build_environment.answer import answer
from build_environment.build import Build
from build_environment.request import FAILED, InstallError, Request

MINOR = sys.version_info.minor
# Earlier versions of Snakepit wrote this line for the packages a and b.
FORMER_HEADING = "# Written by `snakepit setup`, for the requirements 3ce97be9c7c15c62\n"


class Installer:
    """Stands in for venv, uv and pip. It installs the newest version that no constraint forbids."""

    def __init__(self):
        self.newest = "1.0"
        self.commands = []
        self.constraints = []
        self.meanwhile = lambda: None

    def run(self, *command, **_):
        words = [str(word) for word in command]
        if "install" not in words:
            return
        self.commands.append(words)
        self.meanwhile()
        if "-c" in words:
            self.constraints = Path(words[words.index("-c") + 1]).read_text().splitlines()
        else:
            self.constraints = []
        pinned = dict(line.split("==", 1) for line in self.constraints)
        python = Path(words[words.index("--python") + 1] if "--python" in words else words[0])
        site = site_of(python.parent.parent)
        for name in ["pip", "snakepit_sdk", *words[words.index("--") + 2 :]]:
            record = site / f"{formats.name_of(name)}-0.dist-info"
            record.mkdir(parents=True, exist_ok=True)
            version = pinned.get(name, self.newest)
            (record / "METADATA").write_text(f"Name: {name}\nVersion: {version}\n")


def site_of(folder):
    return Path(sysconfig.get_paths("venv", {"base": folder, "platbase": folder})["purelib"])


@pytest.fixture
def installer(monkeypatch):
    fake = Installer()
    monkeypatch.setattr(programs, "run", fake.run)
    for name in [name for name in os.environ if name.startswith(("PIP_", "UV_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setattr(shutil, "which", lambda *_, **__: "uv")
    return fake


@pytest.fixture
def request_for(tmp_path):
    (tmp_path / "sdk").mkdir()
    (tmp_path / "sdk/snakepit_sdk.whl").touch()
    usual = Request(
        cache=str(tmp_path / "cache"),
        lock=str(tmp_path / "the.lock"),
        named=False,
        requirements="",
        packages=None,
        project="",
        script="",
        setup=False,
        upgrade=False,
        sdk="digest",
        source=str(tmp_path / "sdk"),
    )
    return lambda **fields: dataclasses.replace(usual, **fields)


@pytest.fixture
def ask(installer, request_for):  # noqa: ARG001
    return lambda **fields: answer(request_for(**fields))


@pytest.fixture
def write(tmp_path):
    def write(name, text, encoding="utf-8"):
        path = tmp_path / name
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(text.encode(encoding))
        return str(path)

    return write


def script(*lines):
    return "\n".join(["# /// script", *(f"# {line}" for line in lines), "# ///", ""])


def test_an_environment_is_built_once_and_then_found(ask, installer):
    assert ask(packages=["Some.Thing"], source="") == {"missing": True}
    built = ask(packages=["Some.Thing"])
    assert (built["built"], built["packages"], built["lock"]) == (True, ["some-thing==1.0"], "")
    assert ask(packages=["Some.Thing"], source="") == {**built, "built": False}
    assert len(installer.commands) == 1


def test_order_repeats_and_the_sdk_make_no_other_environment(ask):
    first = ask(packages=["a", "b"])
    assert ask(packages=["b", "a", "b", "Snakepit_SDK>=1"])["dir"] == first["dir"]


@pytest.mark.parametrize("change", [{"packages": ["a", "b"]}, {"packages": ["a>1"]}, {"sdk": "2"}])
def test_other_requirements_or_another_sdk_need_another_environment(ask, change):
    ask(packages=["a"])
    assert ask(**{"packages": ["a"], "source": "", **change}) == {"missing": True}


@pytest.mark.parametrize("part", ["version", "base_prefix"])
def test_another_interpreter_needs_another_environment(ask, monkeypatch, part):
    ask(packages=["a"])
    with monkeypatch.context() as patch:
        patch.setattr(sys, part, "another")
        found = ask(packages=["a"], source="")
    assert found == {"missing": True}


def test_folders_share_an_environment_unless_a_requirement_is_a_path(ask, monkeypatch, tmp_path):
    for packages, shared in [(["a"], True), (["./mine"], False)]:
        monkeypatch.chdir(tmp_path)
        ask(packages=packages)
        monkeypatch.chdir(tmp_path / "sdk")
        assert ("dir" in ask(packages=packages, source="")) == shared


def test_an_included_file_counts_and_a_comment_does_not(ask, write):
    outer = write("requirements.txt", "a\n-r more/inner.txt\n")
    write("more/inner.txt", "b\n-r ../requirements.txt\n")
    first = ask(requirements=outer)
    write("more/inner.txt", "# why\r\nb  # because\r\n\r\n-r ../requirements.txt\r\n", "utf-16")
    assert ask(requirements=outer)["dir"] == first["dir"]
    write("more/inner.txt", "c\n-r ../requirements.txt\n")
    assert ask(requirements=outer, source="") == {"missing": True}


def test_a_lock_gives_another_machine_the_same_versions_until_an_upgrade(ask, installer, tmp_path):
    assert ask(packages=["a"], setup=True)["lock"] == str(tmp_path / "the.lock")
    installer.newest = "2.0"
    assert ask(packages=["a"], cache=str(tmp_path / "elsewhere"))["packages"] == ["a==1.0"]
    assert not ask(packages=["a"], setup=True)["built"]
    assert ask(packages=["a"], setup=True, upgrade=True)["packages"] == ["a==2.0"]
    assert (tmp_path / "the.lock").read_text().splitlines()[1:] == ["a==2.0"]


def test_a_lock_with_other_versions_needs_another_environment(ask, tmp_path):
    ask(packages=["a"], setup=True)
    lock = tmp_path / "the.lock"
    lock.write_text(lock.read_text().replace("a==1.0", "a==0.9"))
    assert ask(packages=["a"])["packages"] == ["a==0.9"]


def test_changed_requirements_are_refused_until_setup_writes_the_lock_again(ask):
    ask(packages=["a"], setup=True)
    with pytest.raises(
        ValueError, match=r"have changed since .* was written: run `snakepit setup`"
    ):
        ask(packages=["a", "b"])
    ask(packages=["a", "b"], setup=True)
    assert ask(packages=["a", "b"], source="")["packages"] == ["a==1.0", "b==1.0"]


def test_pip_installs_where_there_is_no_uv_and_no_package_is_an_option(ask, installer, monkeypatch):
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)
    folder = Path(ask(packages=["a"])["dir"])
    (command,) = installer.commands
    assert Path(command[0]).resolve().is_relative_to(folder)
    assert (command[1:4], command[-3], command[-1]) == (["-m", "pip", "install"], "--", "a")


def test_a_build_that_fails_leaves_nothing(ask, installer, tmp_path):
    def fail():
        raise InstallError("no such package")

    installer.meanwhile = fail
    with pytest.raises(InstallError):
        ask(packages=["a"], setup=True)
    assert list((tmp_path / "cache").iterdir()) == []
    assert not (tmp_path / "the.lock").exists()


def test_builds_at_once_are_found_only_when_complete_and_end_as_one(ask, installer, tmp_path):
    all_install, found_meanwhile = threading.Barrier(3, timeout=300), []

    def look():
        found_meanwhile.append(ask(packages=["a"], source=""))
        all_install.wait()

    installer.meanwhile = look
    with ThreadPoolExecutor(3) as hosts:
        built = list(hosts.map(lambda _: ask(packages=["a"]), range(3)))
    assert found_meanwhile == [{"missing": True}] * 3
    assert [env["packages"] for env in built] == [["a==1.0"]] * 3
    assert {env["dir"] for env in built} == {str(f) for f in (tmp_path / "cache").glob("env-*")}
    assert len({env["dir"] for env in built}) == 1


def test_a_build_removes_only_incomplete_folders_that_are_a_day_old(ask, tmp_path):
    complete = Path(ask(packages=["a"])["dir"])
    abandoned, in_progress = tmp_path / "cache/env-old", tmp_path / "cache/env-new"
    foreign = tmp_path / "cache/env-mine"
    for folder, file in (abandoned, store.BUILDING), (in_progress, store.BUILDING), (foreign, "a"):
        folder.mkdir()
        (folder / file).touch()
    for folder in complete, abandoned, foreign:
        os.utime(folder, (0, 0))
    ask(packages=["b"])
    assert [f.exists() for f in (complete, in_progress, abandoned)] == [True, True, False]
    assert foreign.exists()


def test_a_script_runs_in_an_interpreter_that_has_its_packages_or_was_named(ask, write):
    has = write("has.py", script('dependencies = ["PyTest>=1"]'))
    lacks = write("lacks.py", script('dependencies = ["absent"]'))
    assert ask(script=has) == {}
    assert ask(script=lacks, named=True) == {}
    assert ask(script=lacks)["packages"] == ["absent==1.0"]


@pytest.mark.parametrize(
    ("line", "unmet"),
    [
        ('dependencies = ["pytest<1"]', "pytest<1 (it has "),
        ("""dependencies = ["pytest<1; os_name != 'x'"]""", "pytest<1; os_name != 'x' (it has "),
        ("""dependencies = ["a; os_name == 'x'", "b; os_name != 'x'"]""", "b; os_name != 'x'. "),
        (f'requires-python = ">=3.{MINOR + 1}"', f"Python >=3.{MINOR + 1} (it is 3.{MINOR}."),
    ],
)
def test_an_interpreter_with_other_versions_serves_with_a_warning(ask, write, line, unmet):
    found = ask(script=write("a.py", script(line)))
    assert found.keys() == {"warning"}
    assert f"which lacks {unmet}" in found["warning"]


def test_the_warning_for_another_python_names_the_knob_that_setup_needs(ask, write):
    path = write("a.py", script(f'requires-python = ">=3.{MINOR + 1}"'))
    assert "Set the knob python to an interpreter that fits" in ask(script=path)["warning"]
    with pytest.raises(ValueError, match="set the knob python"):
        ask(script=path, setup=True)


@pytest.mark.parametrize(
    ("line", "why"),
    [
        ('dependencies = "ab"', "dependencies must be a list of strings, not 'ab'"),
        ("dependencies = [1]", "dependencies must be a list of strings"),
        ('dependencies = {a = "1"}', "dependencies must be a list of strings"),
        ("requires-python = 3.11", "requires-python must be a string, not 3.11"),
        ('tool = "uv"', "tool must be a table"),
        ('tool.uv.index = {url = "x"}', "tool.uv.index must be a list of tables"),
        ("tool.uv.sources = []", "tool.uv.sources must be a table"),
        ('tool.uv.override-dependencies = "ab"', "tool.uv.override-dependencies must be a list"),
    ],
)
@pytest.mark.parametrize("setup", [False, True])
def test_a_value_of_the_wrong_type_in_a_script_is_refused_by_name(ask, write, line, why, setup):
    with pytest.raises(ValueError, match=f"the metadata of .*a.py: {why}"):
        ask(script=write("a.py", script(line)), setup=setup)


@pytest.mark.parametrize(
    "key", ["project.dependencies", "project.optional-dependencies.x", "dependency-groups.dev"]
)
def test_a_value_of_the_wrong_type_in_a_project_is_refused_by_name(ask, write, key):
    path = write("pyproject.toml", f'project.name = "mine"\n{key} = "ab"')
    with pytest.raises(ValueError, match=f"pyproject.toml: {key} must be a list"):
        ask(project=str(Path(path).parent))


def test_a_script_with_a_lock_runs_in_its_environment(ask, write):
    path = write("a.py", script('dependencies = ["pytest"]').replace("\n", "\r\n"), "utf-8-sig")
    locked = ask(script=path, setup=True)
    assert ask(script=path, named=True)["dir"] == locked["dir"]


@pytest.mark.parametrize(
    ("wanted", "fits"),
    [
        (f">=3.{MINOR}", True),
        (f">=3.{MINOR + 1}", False),
        (f">=3.8,<3.{MINOR + 1}", True),
        (f">=3.8, <3.{MINOR}", False),
        (f"==3.{MINOR}.*", True),
        (f"==3.{MINOR - 1}.*", False),
        (f"!=3.{MINOR}.*", False),
        (f"~=3.{MINOR - 1}", True),
        (f"~=3.{MINOR - 1}.0", False),
    ],
)
def test_the_interpreter_must_fit_requires_python(ask, write, wanted, fits):
    path = write("a.py", script(f'requires-python = "{wanted}"', 'dependencies = ["absent"]'))
    if fits:
        assert ask(script=path, source="") == {"missing": True}
    else:
        with pytest.raises(ValueError, match="set the knob python"):
            ask(script=path)


def test_a_project_gets_its_dependencies_and_dev_in_the_versions_of_uv(ask, installer, write):
    text = '[project]\ndependencies = ["a"]\n[dependency-groups]\ndev = ["b"]\ndocs = ["c"]'
    project = Path(write("mine/pyproject.toml", text)).parent
    write(
        "mine/uv.lock",
        """package = [
            {name = "a", version = "0.5", source = {registry = "index"}},
            {name = "z", version = "1", source = {registry = "index"}, resolution-markers = ["x", "y"]},
            {name = "mine", version = "0", source = {editable = "."}},
        ]""",  # noqa: E501
    )
    env = ask(project=str(project))
    assert (env["packages"], env["lock"]) == (["a==0.5", "b==1.0"], str(project / "uv.lock"))
    assert installer.constraints == ["a==0.5", "z==1; (x) or (y)"]
    importable = (site_of(env["dir"]) / "project.pth").read_text().splitlines()
    assert importable == [str(project), str(project / "src")]
    other = Path(write("other/pyproject.toml", text)).parent
    write("other/uv.lock", (project / "uv.lock").read_text())
    assert ask(project=str(other), source="") == {"missing": True}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('[project]\ndependencies = ["Snakepit>=1"]', "another project's"),
        ("[project", r"pyproject\.toml"),
    ],
)
def test_a_project_that_cannot_be_honoured_is_refused(ask, installer, write, text, message):
    with pytest.raises(ValueError, match=message):
        ask(project=str(Path(write("mine/pyproject.toml", text)).parent))
    assert installer.commands == []


@pytest.mark.parametrize(
    ("text", "part"),
    [
        ('[project]\ndynamic = ["dependencies"]', "dynamic dependencies"),
        ('[tool.uv.sources]\na = {path = "a"}', "tool.uv.sources"),
        ('[[tool.uv.index]]\nname = "own"', "tool.uv.index"),
    ],
)
def test_what_only_uv_honours_is_refused_where_there_is_none(ask, write, monkeypatch, text, part):
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)
    failing(monkeypatch, "install", "no route")
    with pytest.raises(InstallError, match=f"only uv can honour {part} of .*: no route"):
        ask(project=str(Path(write("mine/pyproject.toml", text)).parent))


def test_an_installers_failure_has_its_last_lines_and_only_progress_is_passed_on(capsys):
    code = "print('Downloading a'); print(*range(100), sep='\\n'); raise SystemExit(1)"
    with pytest.raises(InstallError) as failure:
        programs.run(sys.executable, "-S", "-c", code)
    assert str(failure.value).splitlines()[1:] == [str(n) for n in range(80, 100)]
    assert capsys.readouterr().err == "  Downloading a\n"


def test_the_end_of_its_input_interrupts_a_build_which_leaves_nothing(request_for, write, tmp_path):
    waits = """import signal
signal.signal(signal.SIGINT, signal.SIG_DFL)
print("Building it", flush=True)
signal.pause()"""
    write("sdk/build_wheel.py", waits)
    request = json.dumps(dataclasses.asdict(request_for(packages=["a"])))
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    command, folder = (
        [sys.executable, "-m", "build_environment", request],
        Path(__file__).parents[1],
    )
    with subprocess.Popen(command, cwd=folder, text=True, **pipes) as process:  # noqa: S603
        assert process.stderr.readline() == "  Building it\n"
        process.stdin.close()
        assert json.load(process.stdout) == {"error": "it was interrupted", "hint": ""}
    assert list((tmp_path / "cache").iterdir()) == []


def failing(monkeypatch, word, output):
    def run(*command, **_):
        if word in command:
            raise InstallError(FAILED + output)

    monkeypatch.setattr(programs, "run", run)


def test_the_fallback_names_missing_packages_and_unmet_versions(ask, write, monkeypatch):
    failing(monkeypatch, "install", "no route")
    path = write("a.py", script('dependencies = ["absent", "PyTest>=1,<2", "msgspec>=0.1"]'))
    lacks = f"which lacks absent, PyTest>=1,<2 (it has {pytest.__version__}). "
    assert lacks in ask(script=path)["warning"]


@pytest.mark.parametrize(
    ("sign", "met", "unmet"),
    [
        ("<", "2.10", "2"),
        ("<=", "2.4.6.0", "2.4"),
        (">", "2.4", "2.4.6"),
        (">=", "2.4.6", "2.10"),
        ("==", "2.4.*", "2.4"),
        ("!=", "2.4", "2.*"),
        ("~=", "2.3", "2.3.0"),
    ],
)
def test_a_version_is_compared_by_its_numbers(sign, met, unmet):
    assert versions.meets("2.4.6+cpu", sign, met)
    assert not versions.meets("2.4.6+cpu", sign, unmet)


@pytest.mark.parametrize("sign", ["<", "<=", ">", ">=", "==", "!=", "~="])
def test_final_versions_compare_as_in_packaging(sign):
    finals = ["0.9", "1.0", "1.0.0", "1.0.1", "1.9", "1.10", "1.10.2.1", "2020.06.20"]
    wildcards = ["1.*", "1.0.*", "1.10.2.*"] if sign in {"==", "!="} else []
    for have in finals:
        for wanted in finals + wildcards:
            assert versions.fits(have, f"a{sign}{wanted}") == (have in Specifier(sign + wanted))


@pytest.mark.parametrize("encoding", ["utf-32", "utf-32-be", "utf-16-le", "utf-16-be"])
def test_requirements_in_an_encoding_without_a_known_mark_are_refused(ask, write, encoding):
    with pytest.raises(ValueError, match="save it as UTF-8"):
        ask(requirements=write("requirements.txt", "a\n", encoding))


@pytest.mark.parametrize(
    ("word", "says"), [("install", "uv can't install even"), ("venv", "-m venv` has failed")]
)
def test_the_fallback_gives_the_reason_without_credentials(ask, write, monkeypatch, word, says):
    output = "https://me:secret@index.test/secret/a?key=secret\nwith url: /secret\n401 Unauthorized"
    failing(monkeypatch, word, output)
    warning = ask(script=write("a.py", script('dependencies = ["absent"]')))["warning"]
    assert says in warning
    assert "https://index.test/... with url: /... 401 Unauthorized. " in warning
    assert "secret" not in warning


@pytest.mark.parametrize(
    ("marker", "holds"),
    [
        (f"python_version >= '3.{MINOR}' and python_version > '3.9'", True),
        (f'"3.{MINOR}" != python_version', False),
        (f"(os_name == 'x' or sys_platform == '{sys.platform}') and 'z' not in os_name", True),
        ("os_name in 'x y'", False),
        ("unknown == 'x'", False),
    ],
)
def test_a_marker_is_evaluated(marker, holds):
    assert versions.applies(f"a ; {marker}") == holds


@pytest.mark.parametrize(
    "url", ["https://me:secret@a.test/b", "git+https://secret@a.test", "http://me:se/secret@a.test"]
)
def test_no_password_is_shown_or_decides_a_lock(ask, installer, capsys, url):
    ask(packages=[f"a @ {url}"], setup=True)
    assert "secret" not in str(installer.commands)
    assert not ask(packages=[f"a @ {url.replace('secret', 'next')}"])["built"]
    assert "secret" not in passwords.masked(f"GET {url}/c?token=secret") + capsys.readouterr().err


def test_a_revision_is_no_password():
    url = "git+https://a.test:8443/b.git@v1"
    assert passwords.anonymous(url) == passwords.masked(url) == url


def test_a_lock_of_an_earlier_version_still_gives_its_versions(ask, write):
    groups = '[dependency-groups]\ndev = ["b", {include-group = "more"}]\nmore = ["c"]'
    project = Path(
        write("mine/pyproject.toml", f'[project]\ndependencies = ["a"]\n{groups}')
    ).parent
    write("the.lock", FORMER_HEADING + "a==0.5\n")
    assert ask(packages=["b", "a"])["packages"] == ["a==0.5", "b==1.0"]
    found = ask(project=str(project))
    assert (found["packages"], found.get("warning")) == (["a==0.5", "b==1.0", "c==1.0"], None)


def test_setup_keeps_the_pins_when_a_requirement_is_added(ask, installer):
    ask(packages=["a"], setup=True)
    installer.newest = "2.0"
    assert ask(packages=["a", "b"], setup=True)["packages"] == ["a==1.0", "b==2.0"]


def test_an_upgrade_leaves_other_projects_their_environment(ask, installer, tmp_path):
    other = {"packages": ["a"], "lock": str(tmp_path / "other.lock")}
    first = ask(**other)["dir"]
    assert ask(packages=["a"], setup=True, upgrade=True)["dir"] == first
    installer.newest = "2.0"
    upgraded = ask(packages=["a"], setup=True, upgrade=True)["dir"]
    assert (ask(**other)["dir"], ask(packages=["a"])["dir"]) == (first, upgraded)


@pytest.mark.parametrize(
    "line",
    [
        *("vendor/x.whl", "x.tar.gz", "lib/x[more] ; os_name != 'x'", "x @ ./x", "x[a]@file:x"),
        *("--editable ./x", "--editable=x", "-e x", "-f wheels", "x @ file://${PROJECT_ROOT}/x"),
    ],
)
def test_a_relative_path_in_any_form_is_part_of_the_key(ask, write, monkeypatch, tmp_path, line):
    requirements = write("requirements.txt", line)
    monkeypatch.chdir(tmp_path)
    ask(requirements=requirements)
    monkeypatch.chdir(tmp_path / "sdk")
    assert ask(requirements=requirements, source="") == {"missing": True}


@pytest.mark.parametrize(
    ("line", "file", "counts"),
    [
        ("./lib", "lib/module.py", True),
        ("./lib", "lib/package/data.json", True),
        ("./lib", "lib/results.json", False),
        ("./lib", "lib/package/app.log.1", False),
        ("./lib", "lib/build/module.py", False),
        ("-e ./lib", "lib/module.py", False),
        ("-e ./lib", "lib/setup.cfg", True),
    ],
)
def test_what_is_installed_of_a_folder_is_part_of_the_key(
    ask, write, monkeypatch, tmp_path, *, line, file, counts
):
    monkeypatch.chdir(tmp_path)
    requirements = write("requirements.txt", line)
    write("lib/setup.py", "")
    write("lib/package/__init__.py", "")
    ask(requirements=requirements)
    write(file, "changed")
    assert ("missing" in ask(requirements=requirements, source="")) == counts


@pytest.mark.parametrize("variable", ["PIP_INDEX_URL", "UV_DEFAULT_INDEX", "PIP_FIND_LINKS"])
def test_the_index_is_part_of_the_key_and_its_password_is_not(ask, monkeypatch, variable):
    monkeypatch.setenv(variable, "https://me:old@private.test")
    ask(packages=["a"])
    monkeypatch.setenv(variable, "https://me:new@private.test")
    assert "dir" in ask(packages=["a"], source="")
    monkeypatch.delenv(variable)
    assert ask(packages=["a"], source="") == {"missing": True}


def test_an_index_in_a_file_of_configuration_is_part_of_the_key(ask, write, monkeypatch):
    ask(packages=["a"])
    for variable, text in [
        ("PIP_CONFIG_FILE", "[install]\nindex_url = https://private.test"),
        ("UV_CONFIG_FILE", '[[index]]\nurl = "https://private.test"'),
    ]:
        with monkeypatch.context() as patch:
            patch.setenv(variable, write("configuration", text))
            assert ask(packages=["a"], source="") == {"missing": True}


def test_an_index_beside_a_script_in_another_folder_is_part_of_the_key(ask, write):
    pool = {"packages": ["a"], "script": write("far/a.py", script("dependencies = []"))}
    ask(**pool)
    write("far/uv.toml", 'index-url = "https://private.test"')
    assert ask(**pool, source="") == {"missing": True}


def test_a_host_needs_neither_the_index_nor_the_files_that_setup_had(ask, write, monkeypatch):
    wheel = write("a.whl", "")
    monkeypatch.setenv("PIP_INDEX_URL", "https://me:secret@private.test")
    built = ask(packages=[wheel], setup=True)
    monkeypatch.delenv("PIP_INDEX_URL")
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    Path(wheel).unlink()
    assert ask(packages=[wheel], source="") == {**built, "built": False}
    assert ask(packages=[wheel], source="", lock=wheel + ".lock") == {"missing": True}
    assert ask(packages=[wheel], source="", setup=True) == {"missing": True}


def test_a_host_that_cannot_build_for_another_index_runs_with_a_warning(ask, monkeypatch):
    built = ask(packages=["a"], setup=True)
    monkeypatch.setenv("PIP_INDEX_URL", "https://other.test")
    failing(monkeypatch, "install", "no route")
    found = ask(packages=["a"])
    assert found["dir"] == built["dir"]
    assert "was built from other indexes" in found["warning"]
    with pytest.raises(InstallError):
        ask(packages=["a"], setup=True)


@pytest.mark.parametrize("setup", [False, True])
def test_a_damaged_environment_is_built_again(ask, setup):
    first = ask(packages=["a"], setup=setup)["dir"]
    shutil.rmtree(site_of(first) / "snakepit-sdk-0.dist-info")
    second = ask(packages=["a"], setup=setup)["dir"]
    assert first != second == ask(packages=["a"], source="")["dir"]


@pytest.mark.parametrize("setup", [False, True])
@pytest.mark.parametrize(("name", "counts"), [("added-1", True), ("pip-99", False)])
def test_an_added_package_stays_for_the_pool_that_had_it_with_a_warning(
    ask, tmp_path, setup, name, counts
):
    first = ask(packages=["a"], setup=setup)["dir"]
    shutil.copytree(site_of(first) / "a-0.dist-info", site_of(first) / f"{name}.dist-info")
    second = ask(packages=["a"], setup=setup)
    assert first == second["dir"]
    assert (name in second.get("warning", "")) == counts
    assert ask(packages=["a"], source="")["dir"] == second["dir"]
    other = ask(packages=["a"], lock=str(tmp_path / "other.lock"))
    assert (other["dir"] != first) == counts
    assert ask(packages=["a"], source="")["dir"] == first
    assert ask(packages=["a", "b"], source="", setup=setup) == {"missing": True}
    assert ask(packages=["a"], setup=True, upgrade=True)["dir"] != first or not counts


@pytest.mark.parametrize(
    ("variable", "counts"),
    [
        *((f"UV_{name}", True) for name in ("NO_GROUP", "NO_DEFAULT_GROUPS", "NO_SOURCES_PACKAGE")),
        *((name, True) for name in ("UV_OF_TOMORROW", "PIP_PREFER_BINARY", "UV_BUILD_CONSTRAINT")),
        *(
            (f"UV_{name}", False)
            for name in ("INDEX_OWN_PASSWORD", "FROZEN", "RUN_RECURSION_DEPTH")
        ),
        *((f"UV_{name}", False) for name in ("CACHE_DIR", "OFFLINE", "COMPILE_BYTECODE", "PYTHON")),
        *((f"PIP_{name}", False) for name in ("NO_CACHE_DIR", "DISABLE_PIP_VERSION_CHECK", "USER")),
    ],
)
@pytest.mark.slow
def test_a_variable_counts_unless_it_is_known_not_to(ask, monkeypatch, variable, counts):
    monkeypatch.setenv(variable, "1")
    ask(packages=["a"])
    image = ask(packages=["b"], lock=ask(packages=["a"])["dir"] + ".lock", setup=True)
    monkeypatch.delenv(variable)
    assert ("missing" in ask(packages=["a"], source="")) == counts
    assert ask(packages=["b"], lock=image["lock"], source="") == {**image, "built": False}


@pytest.mark.parametrize(
    ("text", "part"),
    [
        ('[tool.poetry.dependencies]\npython = "^3.11"\na = "^1"', "tool.poetry.dependencies"),
        ('[[tool.pdm.source]]\nurl = "https://private.test"', "tool.pdm.source"),
    ],
)
def test_packages_that_no_installer_reads_are_named_in_a_warning(ask, write, text, part):
    project = str(Path(write("mine/pyproject.toml", text)).parent)
    assert f"neither pip nor uv reads {part} of" in ask(project=project)["warning"]
    assert "warning" not in ask(project=project, requirements=write("exported.txt", "a"))


@pytest.mark.parametrize(
    ("name", "text", "part"),
    [
        ("", '[tool.poetry.dependencies]\nA = {path = "../a"}', "tool.poetry.dependencies.A of"),
        ("", '[tool.poetry.dependencies]\na = "1.0"', "tool.poetry.dependencies.a of"),
        ("", '[tool.poetry.dependencies]\na = "*"\npython = "^3.11"', ""),
        ("", '[[tool.poetry.source]]\nname = "own"', "come from the installer's own indexes"),
        ("", '[tool.pdm.resolution.overrides]\na = "1"', "tool.pdm.resolution.overrides of"),
        ("poetry.lock", "", "poetry.lock of"),
        ("pdm.lock", "", "pdm.lock of"),
        ("Pipfile.lock", "", "Pipfile.lock of"),
        (".python-version", "3.1\n", ".python-version names Python 3.1, and"),
        (".python-version", "cpython@3.99\n", ".python-version names Python 3.99, and"),
        (".python-version", f"# 2.7\n3.99\n3.{MINOR}\n", ""),
        (".python-version", "system\n", ""),
    ],
)
def test_what_only_other_tools_read_is_named_in_a_warning(ask, write, name, text, part):
    head = '[project]\ndependencies = ["a"]\n'
    path = write("mine/pyproject.toml", head if name else head + text)
    if name:
        write(f"mine/{name}", text)
    found = ask(project=str(Path(path).parent))
    warning = found.get("warning", "")
    assert found["packages"] == ["a==1.0"]
    assert part in warning if part else not warning
    assert "left out" not in warning


def test_pruning_removes_only_our_environments_that_nothing_uses(ask, tmp_path):
    former = Path(ask(packages=["a"], setup=True)["dir"])
    for note in (tmp_path / "cache").glob("setup-*"):
        os.utime(note, (0, 0))
    last = Path(ask(packages=["b"], setup=True)["dir"])
    unused, held, running, fresh = (
        Path(ask(packages=[name], lock=str(tmp_path / "none"))["dir"]) for name in "cdef"
    )
    foreign = tmp_path / "cache/env-training"
    foreign.mkdir()
    (foreign / store.PINS).touch()
    for folder in former, last, unused, held, running, foreign:
        os.utime(folder / store.PINS, (0, 0))
    # No host holds this worker's environment.
    worker = [running / "bin/python", "-c", "read line"]
    with (
        (held / store.PINS).open() as pins,
        subprocess.Popen(worker, executable="/bin/sh", stdin=subprocess.PIPE),  # noqa: S603
    ):
        fcntl.flock(pins, fcntl.LOCK_SH)
        prune.prune(tmp_path / "cache")
    assert set((tmp_path / "cache").glob("env-*")) == {last, held, running, fresh, foreign}
    assert all(path.exists() for path in (tmp_path / "cache").iterdir())
    assert not ask(packages=["b"])["built"]


def test_pruning_keeps_what_a_link_of_an_earlier_version_names(ask, tmp_path):
    linked, replaced = (Path(ask(packages=[name])["dir"]) for name in "ab")
    for folder in linked, replaced:
        (folder / store.RECORD).unlink()
        (site_of(folder) / "snakepit_sdk-0.dist-info").mkdir()
        os.utime(folder / store.PINS, (0, 0))
    for link in (tmp_path / "cache").iterdir():
        if link.is_symlink() and link.resolve() == replaced:
            link.unlink()
    prune.prune(tmp_path / "cache")
    assert list((tmp_path / "cache").glob("env-*")) == [linked]


def test_an_upgrade_outlasts_its_lock_and_serves_the_next_setup(ask, installer, tmp_path):
    ask(packages=["a"], setup=True)
    installer.newest = "2.0"
    upgraded = ask(packages=["a"], setup=True, upgrade=True)["dir"]
    (tmp_path / "the.lock").unlink()
    assert ask(packages=["a"])["dir"] == upgraded
    for lock in "the.lock", "other.lock":
        assert ask(packages=["a"], setup=True, lock=str(tmp_path / lock))["dir"] == upgraded


def test_an_upgraded_url_serves_another_checkout_with_the_same_lock(ask, monkeypatch, tmp_path):
    def versions(_, *, only_from_indexes):
        return ["b==1.0"] if only_from_indexes else ["a==1.0", "b==1.0"]

    monkeypatch.setattr(Build, "versions", versions)
    pool = {"packages": ["a @ https://a.test/a.whl", "b"], "setup": True}
    first = ask(**pool)["dir"]
    upgraded = ask(**pool, upgrade=True)["dir"]
    other = shutil.copy(tmp_path / "the.lock", str(tmp_path / "other.lock"))
    assert first != upgraded == ask(**pool, lock=other)["dir"]


@pytest.mark.parametrize("pins", ["a==0.5\nb==0.5\n", "a==0.5\n"])
def test_setup_keeps_the_pins_of_a_lock_with_the_former_heading(ask, write, pins):
    text = '[project]\ndependencies = ["a"]\n[tool.uv]\ndev-dependencies = ["c"]'
    pool = {"project": str(Path(write("mine/pyproject.toml", text)).parent), "packages": ["b"]}
    lock = Path(write("the.lock", FORMER_HEADING + pins + "c==0.5\n"))
    built = ask(**pool, setup=True)
    assert "a==0.5" in built["packages"]
    assert lock.read_text().splitlines()[1:] == built["packages"]
    assert ask(**pool, source="") == {**built, "built": False}


def test_a_build_removes_the_unused_builds_of_earlier_local_files(ask, write, tmp_path):
    def build(content, **fields):
        folder = Path(ask(packages=[write("a.whl", content)], **fields)["dir"])
        os.utime(folder / store.PINS, (0, 0))
        return folder

    other = Path(ask(packages=["b"])["dir"])
    os.utime(other / store.PINS, (0, 0))
    of_setup = build("0", setup=True, lock=str(tmp_path / "other.lock"))
    held = build("1")
    with (held / store.PINS).open() as pins:
        fcntl.flock(pins, fcntl.LOCK_SH)
        build("2")
        last = build("3")
    assert set((tmp_path / "cache").glob("env-*")) == {other, of_setup, held, last}


def test_code_behind_a_link_is_part_of_the_key(ask, write, tmp_path):
    library = Path(write("lib/setup.py", "")).parent
    write("shared/__init__.py", "")
    (library / "shared").symlink_to("../shared")
    (tmp_path / "shared/loop").symlink_to(".")
    (tmp_path / "shared/again").symlink_to(".")
    ask(packages=[str(library)])
    assert "dir" in ask(packages=[str(library)], source="")
    write("shared/data.json", "changed")
    assert ask(packages=[str(library)], source="") == {"missing": True}


def test_a_script_with_an_index_is_warned_of_in_the_users_interpreter(ask, write):
    lines = 'dependencies = ["pytest"]', "[[tool.uv.index]]", 'url = "https://private.test"'
    path = write("a.py", script(*lines))
    assert "may not come from the script's sources" in ask(script=path)["warning"]
    assert ask(script=path, named=True) == {}


@pytest.mark.parametrize("file", ["deps.in", "requirements/base.txt"])
def test_the_files_that_a_setup_py_reads_are_part_of_the_key(ask, write, tmp_path, file):
    write("lib/setup.py", "read('deps.in'), read('requirements', 'base.txt')")
    requirements = write("requirements.txt", f"-e {tmp_path}/lib")
    write(f"lib/{file}", "a")
    ask(requirements=requirements)
    write(f"lib/{file}", "b")
    assert ask(requirements=requirements, source="") == {"missing": True}


def test_the_archives_in_a_configured_folder_of_links_are_part_of_the_key(ask, write, monkeypatch):
    wheel = Path(write("wheels/a-1-py3-none-any.whl", "first"))
    monkeypatch.setenv("PIP_FIND_LINKS", str(wheel.parent))
    ask(packages=["a"], setup=True)
    wheel.write_text("other")
    assert ask(packages=["a"], source="") == {"missing": True}
    wheel.unlink()
    assert "dir" in ask(packages=["a"], source="")


def test_a_deleted_module_that_setuptools_has_kept_is_named_in_a_warning(
    ask, installer, write, tmp_path
):
    def install_copies():
        (building,) = (tmp_path / "cache").glob(f"env-*/{store.BUILDING}")
        shutil.copytree(tmp_path / "lib/build/lib", site_of(building.parent))

    write("lib/here.py", "here")
    (tmp_path / "lib/build").mkdir()
    for name in "here", "gone":
        os.utime(write(f"lib/build/lib/{name}.py", name), (0, 0))
    assert "warning" not in ask(packages=[str(tmp_path / "lib")], sdk="another backend")
    installer.meanwhile = install_copies
    assert "gone.py has no source any more" in ask(packages=[str(tmp_path / "lib")])["warning"]
    (tmp_path / "lib/build/lib/gone.py").unlink()
    assert "warning" not in ask(packages=[str(tmp_path / "lib")], setup=True, upgrade=True)


@pytest.mark.usefixtures("installer")
def test_the_public_index_loses_every_tie(monkeypatch):
    monkeypatch.setattr(handover, "is_public", lambda url: url == "https://public.test")
    monkeypatch.setenv("PIP_INDEX_URL", "https://private.test")
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", "https://public.test")
    _, env = handover.pips_index_for_uv([], set())
    assert (env["UV_EXTRA_INDEX_URL"], env["UV_INDEX_URL"]) == (
        "https://private.test",
        "https://public.test",
    )


def test_the_public_index_is_the_installers_default_whatever_is_configured(monkeypatch):
    monkeypatch.setenv("PIP_INDEX_URL", "https://private.test/simple")
    host = public.public_host.__wrapped__()
    assert host not in ("", "private.test")
    assert public.is_public(f"https://{host}/simple/")
    assert not public.is_public(f"https://{host}.private.test/simple")


@pytest.mark.parametrize(
    "version", ["2020.06.20", "1.0.0-rc1", "v1.0-1", "1.0Alpha.02.rev3-dev", "2!1.0+Ab-01_x", "0!1"]
)
def test_a_pin_gets_the_normal_form_of_its_version(version):
    assert versions.normal_pin(f"a=={version}") == f"a=={Version(version)}"


def test_a_file_that_setup_py_reads_from_above_is_metadata(tmp_path):
    (tmp_path / "lib").mkdir()
    (tmp_path / "VERSION").write_text("1")
    setup = tmp_path / "lib/setup.py"
    setup.write_text('open("VERSION")')
    assert tmp_path / "VERSION" not in local.metadata_in(setup.parent)
    for code in 'here.parent / "VERSION"', 'f"{here}/../VERSION"', 'here.parents[0] / "VERSION"':
        setup.write_text(f"here = Path(__file__).parent\nopen({code})")
        assert tmp_path / "VERSION" in local.metadata_in(setup.parent)


def test_a_password_with_brackets_is_no_part_of_the_host():
    assert not public.is_public("http://me:ab[cd]ef@index.example/simple")


def test_the_pip_conf_of_the_interpreters_environment_reaches_pip_and_uv(tmp_path, monkeypatch):
    (tmp_path / "pip.conf").write_text("[global]\nindex-url = file:///private\n")
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    for name in "PIP_INDEX_URL", "PIP_CONFIG_FILE":
        monkeypatch.delenv(name, raising=False)
    assert installers.pip_variables()["PIP_INDEX_URL"] == "file:///private"
    assert "file:///private" in str(handover.pips_index_for_uv([], set()))


def test_a_password_that_uv_has_cut_at_a_hash_is_masked():
    assert (
        passwords.masked("at position 0: http://me:secret\nmore")
        == "at position 0: http://****\nmore"
    )
    for url in "http://index.test:8080", "`http://index.test:8080/a`", "http://[::1]:80.":
        assert passwords.masked(url) == url


@pytest.mark.parametrize(
    ("have", "limit", "want"),
    [("2.0+cu118", "a==2.0+cpu", True), ("1.0", "a>=1.0.post1", True), ("2.0+cpu", "a<3", False)],
)
def test_a_constraint_may_exclude_a_pin_by_its_suffix(have, limit, want):
    assert versions.may_exclude(limit, have) is want


def test_free_threaded_python_is_named_before_grpcio_is_compiled(
    ask, installer, monkeypatch, capsys
):
    said_before = []

    def fail():
        said_before.append(capsys.readouterr().err)
        raise InstallError(FAILED + "grpcio can't be had")

    real = sysconfig.get_config_var
    monkeypatch.setattr(sysconfig, "get_config_var", lambda n: n == "Py_GIL_DISABLED" or real(n))
    installer.meanwhile = fail
    with pytest.raises(InstallError) as failure:
        ask(packages=["a"])
    assert "--dry-run" in installer.commands[0]
    assert "free-threaded" in said_before[1]
    assert "free-threaded" in failure.value.hint


def test_what_the_adapter_implies_comes_by_itself_unless_the_pool_names_it(ask):
    assert ask(packages=["a"], implied=["b"])["packages"] == ["a==1.0", "b==1.0"]
    assert ask(packages=["a", "B"], implied=["b"])["dir"] == ask(packages=["a", "B"])["dir"]


def test_lock_from_before_an_implied_package_keeps_its_pins(ask, installer):
    ask(packages=["a"], setup=True)
    installer.newest = "2.0"
    assert ask(packages=["a"], implied=["b"])["packages"] == ["a==1.0", "b==2.0"]
