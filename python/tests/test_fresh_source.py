"""A new worker runs a file's last save, and still caches the bytecode of older files."""

import os

from worker_host import WorkerProcess

ADAPTER = """
import importlib, os, snakepit

@snakepit.tool
def version(saved_now: bool = False):
    if saved_now:
        os.utime(os.path.join(os.path.dirname(__file__), "helper.py"))
    return importlib.import_module("helper").VERSION
"""


def version_in(folder, **arguments):
    with WorkerProcess(folder, ADAPTER, PYTHONDONTWRITEBYTECODE="") as worker:
        worker.describe()
        worker.attach()
        return worker.call("version", **arguments)


def test_second_save_of_the_same_size_and_second_is_run(tmp_path):
    helper = tmp_path / "helper.py"
    helper.write_text("VERSION = 'one'")
    assert version_in(tmp_path, saved_now=True) == "one"
    saved = helper.stat().st_mtime
    helper.write_text("VERSION = 'two'")
    os.utime(helper, (saved, saved))
    assert version_in(tmp_path) == "two"


def test_bytecode_of_an_older_file_is_cached(tmp_path):
    helper = tmp_path / "helper.py"
    helper.write_text("VERSION = 'one'")
    saved = helper.stat().st_mtime - 60
    os.utime(helper, (saved, saved))
    assert version_in(tmp_path) == "one"
    assert list(tmp_path.glob("__pycache__/helper.*.pyc"))
