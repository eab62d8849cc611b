"""Objects that share bytes still do after a restore, or their checkpoint names both keys."""

import array
import threading

import numpy as np
import pandas as pd
import pytest

from snakepit import Context, errors, tool
from snakepit._sessions.memory import snapshot, tensors
from snakepit._sessions.memory.stay import Stay
from snakepit.testing import Harness
from test_memory_patches import Session, go_on


class Metres(np.ndarray):
    pass


def left_out(**items):
    stay = Stay(is_sync=True)
    stay.memory.update(items)
    return {left.key: left.reason for left in snapshot.take(stay, go_on).left_out}


@pytest.mark.parametrize("size", [16, 200_000])
@pytest.mark.parametrize("make", [bytearray, lambda size: array.array("B", bytes(size))])
def test_array_goes_on_writing_to_its_buffer(make, size):
    raw = make(size)
    s = Session(pixels=np.frombuffer(raw, np.uint8)[3::2], raw=raw)
    for value in (1, 2):
        s = Session(**s.load())
        s.memory["pixels"][1] = value
        s.save()
        assert s.memory["raw"][5] == value
    with pytest.raises(BufferError):
        s.memory["raw"].extend(b"more")


def test_views_of_one_column_go_on_sharing_it():
    matrix = np.zeros((1000, 1000))
    loaded = Session(column=matrix[:, 0], recent=matrix[-10:, 0]).load()
    loaded["recent"][:] = 1
    assert loaded["column"].sum() == 10


def with_unit(plain):
    view = plain.view(Metres)
    view.unit = "m"
    return view


@pytest.mark.parametrize(
    "view_of", [with_unit, lambda a: np.ma.array(a, mask=a > 2), lambda a: a.view(np.recarray)]
)
def test_view_of_a_subclass_goes_on_sharing(view_of):
    plain = np.arange(4.0)
    view = view_of(plain)
    loaded = Session(plain=plain, view=view).load()
    loaded["plain"][0] = plain[0] = -1
    assert type(loaded["view"]) is type(view)
    assert loaded["view"].tolist() == view.tolist()
    assert getattr(loaded["view"], "unit", None) == getattr(view, "unit", None)


def test_slice_of_a_masked_array_goes_on_sharing_its_mask():
    whole = np.ma.array(np.arange(4.0), mask=[False] * 4)
    loaded = Session(whole=whole, part=whole[:2]).load()
    loaded["whole"][0] = np.ma.masked
    assert loaded["part"].tolist() == [None, 1.0]


@pytest.mark.parametrize("is_restored", [False, True])
def test_frame_over_an_array_is_refused_with_both_keys(is_restored):
    values = np.zeros((4, 2))
    if is_restored:
        values = Session(values=values).load()["values"]
    refused = left_out(values=values, other=np.zeros(2), frame=pd.DataFrame(values, copy=False))
    assert list(refused) == ["values"]
    assert "a data frame in the key 'frame'" in refused["values"]


def test_groupby_of_a_frame_is_kept():
    frame = pd.DataFrame({"text": ["a", "b", "a"], "number": [1, 2, 1], "size": [1.0, 2.0, 3.0]})
    groups = {key: frame.groupby(key)["size"] for key in ("text", "number")}
    sums = [group.sum().tolist() for group in groups.values()]
    loaded = Session(frame=frame, rolling=frame["size"].rolling(2), **groups).load()
    assert [loaded[key].sum().tolist() for key in groups] == sums


def test_view_of_an_array_of_objects_is_refused_with_both_keys():
    names = np.array(["a", "b", None])
    (refused,) = left_out(names=names, rest=names[1:]).items()
    assert {"names", "rest"} == {refused[0], refused[1].split("'")[1]}
    assert left_out(first=names[:1], rest=names[1:]) == {}


@pytest.mark.parametrize(("mode", "is_refused"), [("r+", True), ("r", False), ("c", False)])
def test_array_that_writes_to_a_file_is_refused(tmp_path, mode, is_refused):
    (tmp_path / "rows").write_bytes(bytes(8))
    refused = left_out(rows=np.memmap(tmp_path / "rows", mode=mode)[2:])
    assert ("mapped file" in refused.get("rows", "")) == is_refused


@pytest.mark.parametrize("is_on_device", [False, True])
def test_tensors_with_their_own_pickle_share_one_storage(monkeypatch, is_on_device):
    torch = pytest.importorskip("torch")
    if is_on_device:  # torch.save then has the bytes, as for a GPU
        monkeypatch.setattr(tensors, "_is_in_ram", lambda _: False)
    cache = torch.zeros(12, 1 << 14)
    views = [*cache, cache.view(torch.int32), cache.view(torch.float8_e5m2)]
    for view in views:
        view.mark = 1
    s = Session(cache=cache, views=views)
    assert len(s.stored) < 1.1 * cache.nbytes
    loaded = s.load()
    loaded["views"][0] += 1
    assert loaded["cache"].sum() == 1 << 14
    assert len({view.untyped_storage().data_ptr() for view in loaded["views"]}) == 1
    assert [view.mark for view in loaded["views"]] == [1] * 14


def test_tensor_over_an_array_is_refused_with_both_keys():
    torch = pytest.importorskip("torch")
    values, weights = np.zeros(4), torch.zeros(4)
    assert "'tensor'" in left_out(values=values, tensor=torch.from_numpy(values))["values"]
    assert "'weights'" in left_out(weights=weights, view=weights.numpy())["view"]
    assert left_out(values=values, weights=weights, half=weights[:2]) == {}


def test_failed_checkpoint_is_told_although_the_tool_has_raised():
    @tool
    def guess(ctx: Context) -> None:
        ctx.session.memory.setdefault("tries", []).append(threading.Lock())
        raise ValueError("wrong PIN")

    with Harness(guess, session="ann") as tools, pytest.raises(errors.InvalidResultError) as told:
        tools.call("guess")
    assert "tries" in told.value.message
    assert "the tool has failed too: ValueError: wrong PIN" in told.value.message


def test_async_checkpoint_replaces_no_good_value_by_nothing():
    s = Session(count=[3])
    s.stay.is_sync = False
    s.memory["new"] = []
    s.memory["new"].append(threading.Lock())
    s.memory["count"][0] = 4
    s.store.tell_taken = go_on
    s.save()
    s.memory["count"].append(threading.Lock())
    for _ in range(2):
        with pytest.raises(errors.InvalidResultError, match="count"):
            s.save()
    assert s.load() == {"count": [4]}
    del s.memory["count"]
    s.save()
    assert s.load() == {}
