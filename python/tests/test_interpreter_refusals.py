"""A result of builtin:interpreter says what the sandbox has refused or ignored."""

import os
import sys

import pytest

from interpreter_host import LANDLOCK, notebook
from snakepit._sessions.memory.files import MIN_SIZE, OVERHEAD

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a sandbox")


@pytest.fixture(scope="module", params=["auto", "off"])
def nb(request):
    with notebook({"namespaces": request.param}) as made:
        yield made


@pytest.fixture(scope="module")
def landlocked():
    with notebook(LANDLOCK) as made:
        yield made


def test_error_of_a_socket_is_explained(nb):
    wrapped = "try: socket.socket()\nexcept OSError as e: raise ValueError from e"
    for code in ("socket.socket()", wrapped):
        (note,) = nb.run(f"import socket\n{code}").notes
        assert "no network" in note


def test_error_of_a_path_outside_is_explained(nb, tmp_path):
    for code in (f"open('{tmp_path}/out.csv', 'w')", f"open('{tmp_path}/missing.csv')"):
        (note,) = nb.run(code).notes
        assert "relative path" in note


@pytest.mark.parametrize(
    "code",
    [
        "open('missing.csv')",
        "import os; open(os.path.abspath('missing.csv'))",
        "import tempfile; open(tempfile.gettempdir() + '/missing.csv')",
        "import socket; a, b = socket.socketpair(); a.settimeout(0.001); a.makefile().read()",
        "import os; open(os.path.dirname(os.__file__) + '/missing.csv')",
        "raise OSError(2, 'own', 7)",
    ],
)
def test_error_that_a_sandbox_has_not_caused_gets_no_note(nb, code):
    result = nb.run(code)
    assert (result.error is not None, result.notes) == (True, [])


def test_missing_semaphores_are_explained(landlocked):
    (note,) = landlocked.run("import concurrent.futures as f; f.ProcessPoolExecutor(1)").notes
    assert "Use threads" in note


@pytest.mark.parametrize(
    ("change", "is_made"),
    [
        ("os.chmod('f', 0o400)", "os.stat('f').st_mode & 0o777 == 0o400"),
        ("file.chmod(mode=0o410)", "os.stat('f').st_mode & 0o777 == 0o410"),
        ("os.utime('f', (5, 5))", "os.stat('f').st_mtime == 5"),
        ("os.utime(file, ns=(0, 10**10))", "os.stat('f').st_mtime == 10"),
        ("shutil.copy('f', 'g')", "True"),
        ("type('Holder', (), {'f': os.chmod})().f('f', os.stat('f').st_mode)", "True"),
    ],
)
def test_change_of_a_mode_or_a_time_is_made_or_told(nb, change, is_made):
    start = "import os, pathlib, shutil\nfile = pathlib.Path('f'); file.unlink(True); file.touch()"
    result = nb.run(f"{start}\n{change}\n{is_made}")
    assert result.error is None
    assert result.data != any("ignores changes" in note for note in result.notes)
    assert nb.run("1").notes == []


def test_watched_functions_are_kept_as_those_of_their_module(landlocked):
    landlocked.value("import os; from os import chmod, utime")
    landlocked.sleep()
    assert landlocked.value("chmod is os.chmod and utime in os.supports_fd")


def test_restore_of_files_is_no_ignored_change_of_a_cell(landlocked):
    landlocked.run("1")  # Only a session that has had a call has something to save.
    (landlocked.files / "kept").touch(0o700)
    os.utime(landlocked.files / "kept", (5, 5))
    landlocked.sleep()
    assert not [note for note in landlocked.run("1").notes if "ignores" in note]


def test_limits_of_files_are_named():
    limits = {"file_size": 3000, "folder_size": 29_000, "open_files": 64}
    with notebook(LANDLOCK | limits) as limited:
        assert "sandbox_file_size" in limited.refusal("put_file", name="a", text="x" * 4000).message
        for name in ("a", "a", "b"):
            limited.call("put_file", name=name, text="x" * 2000)
        full = limited.refusal("put_file", name="c", text="x" * 2000)
        assert (full.reason, "sandbox_folder_size" in full.message) == ("disk_full", True)
        for code, knob in (
            ("import pathlib; pathlib.Path('a').write_bytes(bytes(4000))", "sandbox_file_size"),
            ("[open('b') for _ in range(99)]", "limit_open_files"),
        ):
            (note,) = limited.run(code).notes
            assert knob in note


@pytest.mark.parametrize("names", [["d/e/f"], ["d/f", "g"]])
@pytest.mark.slow
def test_folders_that_put_file_makes_count_for_the_limit(names):
    with notebook(LANDLOCK | {"folder_size": OVERHEAD + 2 * MIN_SIZE}) as limited:
        for name in names[:-1]:
            limited.call("put_file", name=name, text="")
        assert limited.refusal("put_file", name=names[-1], text="").reason == "disk_full"


@pytest.mark.parametrize("policy", [None, LANDLOCK | {"folder_size": 1 << 20}])
@pytest.mark.slow
def test_put_file_leaves_no_folder_of_a_path_that_is_too_deep_or_long(policy):
    with notebook(policy) as own:
        own.call("put_file", name="d/" * 99 + "f", text="")
        for depth in (100, 1200):
            assert "deep" in own.refusal("put_file", name="e/" * depth + "f", text="").message
        assert "too long" in own.refusal("put_file", name="a/b/" + "n" * 300, text="").message
        assert len(own.call("list_files")) == 1
        assert own.value("import os; os.listdir()") == ["d"]


def test_script_that_put_file_replaces_still_runs(nb):
    nb.value("import os, subprocess; os.close(os.open('script', os.O_CREAT, 0o755))")
    nb.call("put_file", name="script", text="#!/bin/sh\nexit 7")
    assert nb.value("subprocess.call('./script')") == 7


def test_rename_from_the_temporary_folder_works_or_is_explained(nb):
    result = nb.run("import os, tempfile; os.replace(tempfile.mkstemp()[1], 'moved')")
    assert result.error is None or "shutil.move" in result.notes[0]


def test_file_in_the_home_folder_is_told_once(landlocked):
    (note,) = landlocked.run("import os; open(os.path.expanduser('~/a'), 'w').close()").notes[-1:]
    assert note.startswith("~ isn't the session's folder")
    assert landlocked.run("os.mkdir(os.path.expanduser('~/.library'))").notes == []
