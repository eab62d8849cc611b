"""Which paths of sandbox.read an interpreter's cells are told of."""

from snakepit._interpreter import readpaths
from snakepit._sessions import readtargets


def test_nested_path_is_seen_through_its_folder_unless_a_mount_has_changed(tmp_path, monkeypatch):
    outer, inner = tmp_path.resolve(), tmp_path.resolve() / "inner"
    inner.mkdir()
    ways = readtargets.ways_of([str(outer), str(inner)])
    for path in outer, inner:
        target = readtargets.target_of(path.stat(), ways[str(path)])
        monkeypatch.setitem(readtargets.bound, str(path), target)
    inner.rename(outer / "old")
    assert readpaths.replaced() == []
    inner.mkdir()
    assert readpaths.replaced() == []
    device, _, rest = readtargets.bound[str(inner)].partition(":")
    readtargets.bound[str(inner)] = f"{int(device) + 1}:{rest}"
    assert readpaths.replaced() == [str(inner)]
