"""What a worker tells a host that watches files."""

import os
import subprocess
import sys

from snakepit._process import imports

PROGRAM = """
import sys, traceback
from snakepit._process import imports
imports.report_to("list")
sys.path[:0] = ["src", "venv/site-packages"]
import colorsys, installed, linked, space.part, snakepit.testing
try:
    import space.missing
except ModuleNotFoundError:
    pass
try:
    import broken
except SyntaxError:
    print(traceback.format_exc())
"""


def entries(folder):
    return {entry.read_text() for entry in folder.iterdir()}


def test_own_files_are_listed_also_if_they_are_broken_or_missing(tmp_path):
    files = {
        "src/space/part.py": "",
        "src/broken.py": "1 +",
        "src/unused.py": "",
        "editable/__init__.py": "",
        "venv/site-packages/installed.py": "",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "venv/site-packages/linked").symlink_to(tmp_path / "editable")
    (tmp_path / "list").mkdir()
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", PROGRAM], cwd=tmp_path, check=True, capture_output=True, text=True
    )
    listed = {os.path.relpath(path, tmp_path) for path in entries(tmp_path / "list")}
    assert {path for path in listed if (tmp_path / path).exists()} == {
        "src/space/part.py",
        "src/broken.py",
        "venv/site-packages/linked/__init__.py",
    }
    assert {"src/space/missing.py", "src/space/missing"} <= listed
    assert "src/space/part/__init__.py" in listed  # it may become a package
    assert "imports.py" not in done.stdout


def test_the_list_is_bounded(tmp_path, monkeypatch):
    monkeypatch.setattr(imports, "_MAX_ENTRIES", 3)
    listed = imports.ImportList(tmp_path)
    for i in range(10):
        listed.add(str(tmp_path / f"{i}.py"))
    assert len(entries(tmp_path)) == 3


def test_a_list_that_is_gone_disturbs_no_import(tmp_path):
    imports.ImportList(tmp_path / "gone").add(str(tmp_path / "a.py"))


def test_a_link_behind_two_dots_stays_in_the_path(tmp_path):
    for folder in "list", "r1":
        (tmp_path / folder).mkdir()
    (tmp_path / "current").symlink_to("r1")
    imports.ImportList(tmp_path / "list").add(f"{tmp_path}/list/../current/a.py")
    assert entries(tmp_path / "list") == {str(tmp_path / "current/a.py")}
