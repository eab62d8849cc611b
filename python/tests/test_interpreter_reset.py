"""reset(files) of builtin:interpreter removes the session's files, and no others."""

import sys

import pytest

from interpreter_host import LANDLOCK, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a sandbox")

TOPS = "import os; tops = os.getcwd(), os.environ['TMPDIR'], os.environ['HOME']\n"
FILL = """
for top in tops:
    os.chdir(top); open('f', 'w').close()
    for _ in range(DEPTH): os.mkdir('d'); os.chdir('d')
os.chdir(tops[0])
"""


@pytest.mark.parametrize("namespaces", ["auto", "off"])
@pytest.mark.parametrize(("folder_size", "depth"), [(0, 1100), (1 << 30, 20)])
@pytest.mark.slow
def test_sandbox_is_emptied_with_and_without_a_limit(namespaces, folder_size, depth):
    with notebook({"namespaces": namespaces, "folder_size": folder_size}) as nb:
        nb.value(TOPS + FILL.replace("DEPTH", str(depth)))
        nb.call("reset", files=True)
        assert nb.value(TOPS + "[os.listdir(top) for top in tops]") == [[], [], []]


def test_without_a_sandbox_the_machines_folders_stay(tmp_path):
    (tmp_path / "kept").touch()
    with notebook(TMPDIR=str(tmp_path), HOME=str(tmp_path)) as nb:
        nb.call("put_file", name="f", text="")
        nb.call("reset", files=True)
        assert nb.call("list_files") == []
    assert (tmp_path / "kept").exists()


def test_folder_without_permissions_is_removed_where_modes_are_ignored():
    with notebook(LANDLOCK) as nb:
        nb.value("import os; os.mkdir('a', 0); os.mkdir('b'); os.mkdir('b/c', 0)")
        nb.call("reset", files=True)
        assert nb.value("import os; os.listdir()") == []


@pytest.mark.slow
def test_restore_removes_a_deep_folder_that_its_checkpoint_lacks():
    with notebook({}) as nb:
        nb.run("import os; x = 1; tops = [os.getcwd()]")
        nb.save()
        nb.value(FILL.replace("DEPTH", "1100"))
        nb.load()
        assert nb.value("x, os.listdir()") == [1, []]


def test_restore_goes_on_beside_a_path_that_is_too_long():
    with notebook({}) as nb:
        nb.run("import os; x = 1; tops = [os.getcwd()]")
        nb.value(FILL.replace("DEPTH", "50").replace("'d'", "'d' * 100"))
        nb.sleep()
        result = nb.run("x, sorted(os.listdir())")
        assert (result.data, len(result.not_kept)) == ([1, ["d" * 100, "f"]], 1)
