"""With namespaces a cell has a /tmp of its own, and its folders have fixed paths."""

# ruff: noqa: S108  the tests are about that folder

import os
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from interpreter_host import LANDLOCK, notebook
from snakepit._sessions.memory.files import OVERHEAD

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a sandbox")

TOPS = "import os; os.getcwd(), os.environ['HOME'], os.environ['TMPDIR']"
REFUSAL = """
import errno, os, shutil
def refusal(action, *arguments):
    try:
        action(*arguments)
    except OSError as e:
        return errno.errorcode[e.errno]
"""


@contextmanager
def confined(policy=None, **env):
    from snakepit._sandbox import namespaces  # noqa: PLC0415  only Linux has it

    if namespaces.problem():
        pytest.skip("this system has no namespaces")
    with notebook(policy or {}, **env) as nb:
        yield nb


@pytest.fixture
def top():
    """A folder in the machine's /tmp, with data and a package."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        for file in "data/rows.csv", "site-packages/helper.py", "secret":
            Path(name, file).parent.mkdir(exist_ok=True)
            Path(name, file).write_text("answer = 42")
        yield Path(name)


def test_folders_have_the_same_paths_in_every_worker():
    with confined() as nb:
        assert nb.value(TOPS) == ["/sandbox/files", "/sandbox/home", "/tmp"]
        nb.call("put_file", name="a", text="text")
        assert nb.value("open('/sandbox/files/a').read()") == "text"


def test_tmp_is_the_workers_own_and_counts_for_the_limit(top):
    name = f"{top.name}.csv".removeprefix("tmp")
    with confined({"folder_size": OVERHEAD + (1 << 20)}) as nb:
        (note,) = nb.run(f"open('/tmp/{name}', 'wb').write(bytes(900_000))").notes
        assert note.startswith("Files in /tmp")
        assert (nb.files.with_name("tmp") / name).exists()
        assert not Path("/tmp", name).exists()
        assert nb.refusal("put_file", name="a", text="x" * 200_000).reason == "disk_full"
        assert nb.run("import tempfile; tempfile.mkstemp()").notes == []


def test_readable_paths_below_tmp_are_read_only_and_outlast_a_reset(top):
    os.mkfifo(top / "data/pipe")
    (top / "link").symlink_to("data")
    with confined({"read": [f"{top}/link"]}, PYTHONPATH=f"{top}/site-packages") as nb:
        nb.value(f"{REFUSAL}\ntop = '{top}'; open('/tmp/own', 'w').close()")
        for action, error in {
            "open, top + '/secret'": "ENOENT",
            "open, top + '/data/rows.csv', 'w'": "EROFS",
            "open, top + '/new', 'w'": "EROFS",
            "os.open, top + '/data/pipe', os.O_WRONLY | os.O_NONBLOCK": "EACCES",
            "os.remove, top": "EBUSY",
            "os.rename, top, '/tmp/moved'": "EBUSY",
            "os.rename, '/tmp/own', top": "EBUSY",
        }.items():
            assert nb.value(f"refusal({action})") == error, action
        assert "relative path" in nb.run("open(top + '/data/new', 'w')").notes[0]
        nb.call("reset", files=True)
        assert "own" not in nb.value("import os; os.listdir('/tmp')")
        code = f"import helper; helper.answer, open('{top}/link/rows.csv').read()"
        assert nb.value(code) == [42, "answer = 42"]


def test_readable_file_at_the_top_of_tmp_keeps_its_name():
    with tempfile.NamedTemporaryFile(dir="/tmp") as file, confined({"read": [file.name]}) as nb:
        Path(file.name).write_text("text")
        nb.call("reset", files=True)
        assert nb.value(f"open('{file.name}').read()") == "text"


def test_tmp_that_is_readable_as_a_whole_stays_the_machines(top, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", "/var/tmp")
    with confined({"read": ["/tmp"]}) as nb:
        assert nb.value(TOPS) == ["/sandbox/files", "/sandbox/home", f"{nb.files.parent}/tmp"]
        nb.value("import tempfile; tempfile.mkstemp()")
        nb.call("reset", files=True)
        assert nb.value(f"open('{top}/secret').read()") == "answer = 42"


def test_without_namespaces_the_folders_keep_their_paths():
    with notebook(LANDLOCK) as nb:
        assert nb.value(TOPS) == [f"{nb.files.parent}/{name}" for name in ("files", "home", "tmp")]
