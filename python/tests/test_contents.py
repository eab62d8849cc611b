"""Subclasses of containers, sparse matrices and images arrive as what they hold, or as a marker."""

import collections
import email.message
import itertools
from collections.abc import Mapping

import numpy as np
import pytest
from PIL import Image

from snakepit import errors
from snakepit._values import Marker, decode, encode


def arrived(value):
    return decode(encode(value, strict=True))


def subclass(base, **methods):
    return type("Sub", (base,), methods)


def assert_marker(value):
    assert isinstance(decode(encode([value]))[0], Marker)
    with pytest.raises(errors.InvalidResultError):
        arrived(value)


def test_ordered_dict_keeps_its_order():
    value = collections.OrderedDict(a=1, b=2)
    value.move_to_end("a")
    assert list(arrived(value).items()) == [("b", 2), ("a", 1)]


@pytest.mark.parametrize("base", [list, tuple, set, frozenset])
def test_subclass_arrives_as_a_loop_sees_it(base):
    got = arrived(subclass(base, __iter__=lambda _: iter([2, 1]))())
    assert (type(got), got) == (base, base([2, 1]))


def test_text_stays_its_characters():
    assert arrived(subclass(str, __iter__=lambda _: iter("no"))("yes")) == "yes"


@pytest.mark.parametrize(
    "methods",
    [
        {"items": lambda _: [("a", 1)]},
        {"keys": lambda _: ["a"], "__getitem__": lambda *_: 1},
        {"__iter__": lambda _: iter("a"), "__getitem__": lambda *_: 1},
    ],
)
def test_dict_that_keeps_its_entries_elsewhere_arrives_with_them(methods):
    assert arrived(subclass(dict, **methods)()) == {"a": 1}


def test_multi_value_dict_keeps_all_values():
    kind = subclass(dict, items=lambda _: [("a", 1)], getlist=dict.get, lists=dict.items)
    assert arrived(kind(a=[1, 2])) == {"a": [1, 2]}


@pytest.mark.parametrize(
    ("base", "methods"),
    [
        (list, {"__iter__": lambda _: itertools.repeat(0)}),
        (list, {"__iter__": lambda _: 1 / 0}),
        (list, {"__len__": lambda _: 2}),
        (dict, {"__iter__": lambda _: 1 / 0}),
        (dict, {"__len__": lambda _: 2}),
    ],
)
def test_container_that_cannot_be_read_is_a_marker(base, methods):
    assert_marker(subclass(base, **methods)())


def test_mapping_with_a_repeated_key_is_a_marker():
    class Headers(email.message.Message, Mapping): ...

    headers = Headers()
    headers["Set-Cookie"] = "a"
    headers["Set-Cookie"] = "b"
    assert_marker(headers)


@pytest.mark.parametrize("form", ["bsr", "coo", "csc", "csr", "dia", "dok", "lil"])
@pytest.mark.parametrize("kind", ["array", "matrix"])
def test_sparse_matrix_is_a_marker(form, kind):
    sparse = pytest.importorskip("scipy.sparse")
    assert_marker(getattr(sparse, f"{form}_{kind}")(np.eye(2)))


def test_masked_array_never_shows_what_is_masked():
    assert_marker(np.ma.masked_all((1 << 20) + 1, np.uint8))
    got = arrived(np.ma.array(np.array([5, 6], "M8[ns]"), mask=[False, True]))
    assert (type(got[0]), got) == (np.datetime64, [np.datetime64(5, "ns"), None])


def test_image_with_a_palette_arrives_with_its_colours():
    image = Image.new("P", (1, 1), 1)
    image.putpalette([0, 0, 0, 10, 20, 30])
    assert arrived(image).tolist() == [[[10, 20, 30]]]
    image.info["transparency"] = 1
    assert arrived(image).tolist() == [[[10, 20, 30, 0]]]
