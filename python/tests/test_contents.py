"""Subclasses of containers and images arrive as what they hold, or as a marker."""

import collections
import datetime as dt
import email.message
import itertools
from collections.abc import Mapping
from http.cookies import SimpleCookie
from typing import Annotated, Any

import numpy as np
import pandas as pd
import pydantic
import pytest
from PIL import Image

from snakepit import errors, tool
from snakepit._values import Marker, decode, encode
from snakepit.testing import Harness
from test_union_rows import sent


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


def test_multi_value_dict_keeps_all_values_unless_the_hint_has_one():
    kind = subclass(dict, items=lambda _: [("a", 1)], getlist=dict.get, lists=dict.items)
    assert arrived(kind(a=[1, 2])) == {"a": [1, 2]}
    assert sent(dict[str, list[int]], kind(a=[1, 2])) == {"a": [1, 2]}
    assert sent(dict[str, int], kind(a=[1, 2])) == {"a": 1}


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


@pytest.mark.parametrize("base", [dict, collections.OrderedDict])
@pytest.mark.parametrize("name", ["items", "keys"])
def test_data_with_the_name_of_a_method_is_not_called(base, name):
    entries = {name: [1], "n": 2}
    with_attribute = subclass(base)(entries)
    vars(with_attribute).update(entries)
    assert arrived(with_attribute) == entries
    assert arrived(subclass(base, **{name: property(lambda s: s[name])})(entries)) == entries


@pytest.mark.parametrize("dtype", ["Int64", "UInt64", "category"])
def test_large_ints_with_gaps_are_not_rounded(dtype):
    value = pd.array([2**53 + 1, None], dtype="Int64").astype(dtype)
    assert arrived(value) == arrived(pd.Index(value)) == [2**53 + 1, None]
    np.testing.assert_array_equal(arrived(pd.array([1, None], dtype="Int64")), [1.0, np.nan])


def test_time_in_a_structured_array_stays_a_time():
    value = np.array([(5, 1)], [("at", "M8[ns]"), ("n", "i4")])
    for got in arrived(value)[0], arrived(value[0]), arrived(np.ma.array(value))[0]:
        assert (type(got[0]), got) == (np.datetime64, (np.datetime64(5, "ns"), 1))
    assert arrived(np.ma.array(value, mask=[(True, False)])) == [(None, 1)]


def test_what_a_serializer_makes_of_a_container_stays():
    class Hidden(pydantic.BaseModel):
        o: Annotated[Any, pydantic.PlainSerializer(lambda _: ["*"])]

    assert arrived(Hidden(o=subclass(list, __iter__=lambda _: iter([2]))([1]))) == {"o": ["*"]}


def test_excluded_field_below_a_container_in_a_model_stays_out():
    @pydantic.dataclasses.dataclass
    class User:
        name: str
        password: str = pydantic.Field(exclude=True)

    class Sorted(dict):
        def items(self):
            return sorted(super().items())

    class Team(pydantic.BaseModel):
        users: Any

    users = Sorted(b=User("b", "secret"), a=User("a", "secret"))
    assert arrived(Team(users=users)) == {"users": {"a": {"name": "a"}, "b": {"name": "b"}}}


@pytest.mark.arrow
def test_scalars_and_zoned_times_of_arrow_arrive_as_they_are():
    import pyarrow as pa  # noqa: PLC0415

    items = ["Ann", 3, None, b"ab", [1, 2], {"a": "b"}]
    assert arrived([pa.scalar(item) for item in items]) == items
    (time,) = arrived(pa.array([pd.Timestamp("2024-01-01", tz="Asia/Tokyo")]))
    assert time.isoformat() == "2024-01-01T00:00:00+09:00"


def test_span_with_signed_parts_keeps_its_length():
    signed = subclass(dt.timedelta, seconds=-3600)
    assert arrived(signed(hours=-1)) == dt.timedelta(hours=-1)


def test_quantity_does_not_arrive_without_its_unit():
    quantity = np.ones(1).view(subclass(np.ndarray, to_value=None))
    with pytest.raises(errors.InvalidResultError, match="lose its unit"):
        arrived(quantity)


def test_a_cookie_does_not_arrive_without_its_value() -> None:
    with Harness(tool(name="f")(lambda: SimpleCookie("a=b")), strict=False) as tools:
        assert tools.call("f")["a"].type == "http.cookies.Morsel"
