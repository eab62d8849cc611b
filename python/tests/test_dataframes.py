"""Data frames keep their rows, columns and types, as tables and as maps."""

import datetime as dt
import pathlib
import subprocess
import sys
import textwrap
import zoneinfo
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pytest
from msgspec.msgpack import Ext

from snakepit import errors
from snakepit._tools.hints import Misfit
from snakepit._tools.hints.frames import Frame
from snakepit._values import DecodeError, Marker, codes, decode, encode, frames

GOLDEN = pathlib.Path(__file__).parents[2] / "proto/values/testdata/tables.txt"
BIG = 9007199254740993
BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")

# What the golden file's lines stand for. The Go test has the same table.
CASES: dict[str, Any] = {
    "pandas": pd.DataFrame({"n": [1, 2], "s": pd.Series(["a", None], dtype=object)}),
    "pandas_labels": pd.DataFrame({"f": [1.5, 2.5]}, index=pd.Index([7, 7], name="id")),
    "pandas_zone": pd.DataFrame(
        {"t": pd.Series([dt.datetime(2024, 2, 29, tzinfo=BERLIN)], dtype="M8[us, Europe/Berlin]")}
    ),
    "pandas_series": pd.Series([BIG, None], dtype="Int64", name="id"),
    "polars": pl.DataFrame({"n": [1.5], "s": ["a"]}),
}


def golden() -> dict[str, bytes]:
    lines = [line.split(maxsplit=1) for line in GOLDEN.read_text().splitlines()]
    return {name: bytes.fromhex(data) for name, data in lines if name != "#"}


def equal(a: Any, b: Any) -> bool:
    if isinstance(a, pd.DataFrame):
        pd.testing.assert_frame_equal(a, b)
        return True
    if isinstance(a, pd.Series):
        pd.testing.assert_series_equal(a, b)
        return True
    return bool(a.equals(b) and a.schema == b.schema)


@pytest.mark.parametrize("name", CASES)
def test_table_is_as_the_golden_file_says(name: str) -> None:
    assert encode(CASES[name], tables=True).hex() == golden()[name].hex()
    assert equal(CASES[name], decode(golden()[name]))


FRAMES: dict[str, Any] = {
    "no rows": pd.DataFrame({"a": pd.Series([], dtype="int64")}),
    "no columns": pd.DataFrame(index=[0, 1]),
    "nothing": pd.DataFrame(),
    "missing ints": pd.DataFrame({"a": pd.array([BIG, None], dtype="Int64")}),
    "missing bools": pd.DataFrame({"a": pd.array([True, None], dtype="boolean")}),
    "text": pd.DataFrame({"a": pd.array(["x", None], dtype="str")}),
    "categories": pd.DataFrame({"a": pd.Categorical(["x", "y"])}),
    "times": pd.DataFrame({"a": pd.date_range("2024", periods=2), "b": [pd.NaT, pd.Timedelta(5)]}),
    "two levels": pd.DataFrame(
        {"a": [1, 2]}, index=pd.MultiIndex.from_tuples([(1, "x"), (2, "y")])
    ),
    "two levels of columns": pd.DataFrame([[1, 2]], columns=[["a", "a"], ["x", "y"]]),
    "repeated columns": pd.DataFrame([[1, "x"]], columns=["a", "a"]),
    "labels that are times": pd.DataFrame(
        {"a": [1]}, index=pd.date_range("2024", periods=1, tz="UTC")
    ),
    "polars without rows": pl.DataFrame({"a": pl.Series([], dtype=pl.Int32)}),
    "polars with gaps": pl.DataFrame(
        {"a": [BIG, None], "b": [None, "x"], "c": [dt.date(2024, 1, 1), None]}
    ),
    "polars small ints": pl.DataFrame({"a": pl.Series([1, None], dtype=pl.Int8)}),
}


@pytest.mark.parametrize("name", FRAMES)
def test_frame_survives_as_a_table(name: str) -> None:
    got = decode(encode({"in": [FRAMES[name]]}, tables=True))["in"][0]
    if isinstance(got, pd.DataFrame):
        pd.testing.assert_frame_equal(
            got, FRAMES[name], check_index_type=False, check_column_type=False, check_freq=False
        )
    else:
        assert equal(FRAMES[name], got)


def test_maps_keep_the_rows_whose_label_is_there_twice() -> None:
    twice = pd.concat([pd.DataFrame({"n": [10, 20]})] * 2)
    assert decode(encode(twice)) == {
        "columns": ["n"],
        "index": [0, 1, 0, 1],
        "data": [[10], [20], [10], [20]],
    }
    series = pd.Series([1, 2], index=["a", "a"], name="x")
    assert decode(encode(series)) == {"name": "x", "index": ["a", "a"], "data": [1, 2]}


def test_maps_have_exact_ints_and_none_for_what_is_missing() -> None:
    frame = pd.DataFrame({"n": pd.array([BIG, None], dtype="Int64"), "s": ["x", None]})
    assert decode(encode(frame)) == {"n": {0: BIG, 1: None}, "s": {0: "x", 1: None}}


def test_frame_that_lies_too_deep_is_a_marker_as_a_whole() -> None:
    frame = pd.DataFrame({"a": ["x"]})
    for depth in range(120, 131):
        value: Any = frame
        for _ in range(depth):
            value = [value]
        got = decode(encode(value, tables=True))
        while isinstance(got, list):
            got = got[0]
        assert isinstance(got, pd.DataFrame | Marker)


def test_cell_that_cannot_travel_is_a_marker() -> None:
    got = decode(encode(pd.DataFrame({"f": [print, 1]}), tables=True))
    assert isinstance(got["f"][0], Marker)
    assert got["f"][1] == 1


def test_polars_travels_the_same_without_numpy() -> None:
    code = """
        import sys
        if sys.argv[1] == "without":
            sys.modules["numpy"] = None
        import polars as pl
        from snakepit._values import encode
        values = [pl.Series([1, 2]), pl.Series([1.5, None]), pl.DataFrame({"a": [1], "b": ["x"]})]
        print(encode(values).hex(), encode(values, tables=True).hex())
    """
    run = [sys.executable, "-c", textwrap.dedent(code)]
    with_numpy = subprocess.run([*run, "with"], capture_output=True, check=True)  # noqa: S603
    without = subprocess.run([*run, "without"], capture_output=True, check=True)  # noqa: S603
    assert with_numpy.stdout == without.stdout


def test_long_columns_travel_as_arrays() -> None:
    numbers = np.arange(1000.0)
    size = len(encode(pd.DataFrame({"a": numbers}), tables=True))
    assert size < numbers.nbytes + 200


@pytest.mark.parametrize(
    "table",
    [["R", [], []], ["pandas", [], [["a", 1, []]]], ["pandas", []], ["pandas.Series", [], []]],
)
def test_malformed_table_is_refused(table: Any) -> None:
    data = encode(Ext(codes.TABLE, encode(table)))
    with pytest.raises(DecodeError):
        decode(data)


@pytest.mark.parametrize("cells", [[1, {"b": 2}], [1, 2**200], [[1], [{"b": 2}]]], ids=str)
def test_column_of_polars_that_would_lose_a_value_is_refused(cells):
    with pytest.raises(Misfit, match="polars"):
        Frame(pl.DataFrame).convert({"a": cells}, {})


@pytest.mark.parametrize("cells", [[1, None, 2.5], [{"a": 1}, None], [[1], []], [None]], ids=str)
def test_column_of_polars_keeps_its_gaps(cells):
    assert Frame(pl.Series).convert(cells, {}).to_list() == cells


def test_enum_of_polars_keeps_its_order() -> None:
    levels = ["low", "mid", "high"]
    frame = pl.DataFrame({"a": pl.Series(["high", None], dtype=pl.Enum(levels))})
    assert equal(frame, decode(encode(frame, tables=True)))


LEVELS = ["low", "mid", "high"]
DAYS = pd.date_range("2024", periods=3)


@pytest.mark.parametrize(
    "column",
    [
        pd.Categorical(["high", None], LEVELS, ordered=True),
        pd.Categorical(LEVELS, LEVELS),
        pd.Categorical([], LEVELS, ordered=True),
        pd.Categorical([BIG, None, 1], [BIG, 1]),
        pd.Categorical([1.5, 2.5], [2.5, 1.5]),
        pd.Categorical([True, False], [True, False]),
        pd.Categorical(["7"], list(map(str, range(1000))), ordered=True),
        pd.Categorical([DAYS[1], None], DAYS, ordered=True),
        pd.Categorical(DAYS.tz_localize("Europe/Paris"), ordered=True),
        pd.Categorical(DAYS - DAYS[0], ordered=True),
    ],
)
def test_categories_and_their_order_survive_in_a_column_and_in_labels(column) -> None:
    frame = pd.DataFrame({"a": column}, index=pd.CategoricalIndex(column))
    pd.testing.assert_frame_equal(
        decode(encode(frame, tables=True, strict=True)), frame, check_freq=False
    )


@pytest.mark.parametrize("users", [["ann", "bob", "eve"], ["eve", "bob", "ann"]])
def test_filtered_frame_does_not_show_the_values_of_other_rows(users) -> None:
    column = pd.Categorical(users, users)
    frame = pd.DataFrame({"user": column}, index=pd.CategoricalIndex(column))
    data = encode(frame[frame.user != "bob"], tables=True, strict=True)
    assert b"bob" not in data
    assert decode(data).user.cat.categories.tolist() == users[::2]


@pytest.mark.parametrize("step", [1, -1])
def test_unordered_categories_of_any_class_travel(step) -> None:
    days = [dt.date(2024, 1, day) for day in (1, 2, 3)][::step]
    column = pd.Series(pd.Categorical(days[:2], days))
    assert decode(encode(column, tables=True, strict=True)).tolist() == days[:2]


def test_bins_keep_their_order_as_texts() -> None:
    got = decode(encode(pd.cut(pd.Series([15, 3]), [2, 10, 20, 30]), tables=True))
    assert got.sort_values().tolist() == ["(2, 10]", "(10, 20]"]
    assert got.cat.categories[-1] == "(20, 30]"


def test_categories_that_cannot_travel_fail_with_the_path() -> None:
    days = [dt.date(2024, 1, 1), dt.date(2024, 1, 2)]
    assert decode(encode(pd.Series(days, dtype="category"), tables=True)).tolist() == days
    frame = pd.DataFrame({"day": pd.Categorical(days, ordered=True)})
    with pytest.raises(errors.InvalidResultError, match=r"\$.in: .*'day' would lose"):
        encode({"in": frame}, tables=True, strict=True)


@pytest.mark.parametrize(
    "about",
    [
        "{}",
        "{",
        '{"categories": ["b"], "dtype": null, "ordered": true}',
        '{"categories": ["a", "a"], "dtype": null, "ordered": true}',
        '{"categories": [["a"]], "dtype": null, "ordered": true}',
    ],
)
def test_value_outside_the_categories_or_a_malformed_type_is_refused(about) -> None:
    with pytest.raises(ValueError, match=r"categories|Expecting"):
        frames.read("pandas", [], [["a", "category" + about, ["a"]]])
