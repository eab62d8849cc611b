"""Lists become numpy's arrays, and columns or rows become data frames."""

import array
import base64
import datetime as dt
from typing import Any

import numpy as np
import numpy.typing as npt
import pandas as pd
import polars as pl
import pytest

from hinted import refusal, signature_of, take
from snakepit import errors


@pytest.mark.parametrize(
    ("hint", "sent", "made"),
    [
        (np.ndarray, [[1, 2], [3, 4]], np.array([[1, 2], [3, 4]])),
        (npt.NDArray[np.float64], [1, "NaN", "-Infinity"], np.array([1, np.nan, -np.inf])),
        (npt.NDArray[np.float32], [], np.zeros(0, np.float32)),
        (npt.NDArray[np.int16], [1.0, 2], np.array([1, 2], np.int16)),
        (npt.NDArray[np.complex128], [{"real": 1, "imag": 2}], np.array([1 + 2j])),
        (npt.NDArray[np.datetime64], ["2024-01-01T00:00:00"], np.array(["2024-01-01"], "M8[us]")),
        (npt.NDArray[np.str_], ["a", "bc"], np.array(["a", "bc"])),
        (npt.ArrayLike, [True], np.array([True])),
        (npt.ArrayLike | None, [1.5], np.array([1.5])),
        (list[int] | npt.NDArray[np.int64], [1], [1]),
    ],
)
def test_list_becomes_an_array(hint: Any, sent: object, made: Any) -> None:
    got = take(hint, sent)
    assert getattr(got, "dtype", None) == getattr(made, "dtype", None)
    np.testing.assert_array_equal(got, made)


def test_large_array_is_made_of_its_json_form() -> None:
    data = base64.b64encode(np.array([1, 2], "<i2").tobytes()).decode()
    got = take(np.ndarray, {"$array": {"dtype": "<i2", "shape": [2, 1], "data": data}})
    assert (got.dtype, got.tolist()) == (np.int16, [[1], [2]])
    for wrong in ({}, {"dtype": "O", "shape": [1], "data": data}, None):
        assert refusal(np.ndarray, {"$array": wrong}).path == "$.x.$array"


def test_array_of_an_allowed_dtype_goes_through_as_it_is() -> None:
    given = np.zeros(2, np.int8)
    for scalar in np.int8, np.integer, np.integer[Any], np.number, np.int64 | np.int8, Any:
        assert take(npt.NDArray[scalar], given) is given
    assert take(np.ndarray, given) is given
    assert take(npt.NDArray[np.float32] | npt.NDArray[np.int8], given) is given
    assert take(list[float], given) == [0.0, 0.0]


NUMBERS = ["?", "u1", "i1", "i8", "u8", "f2", "f4", "f8", "c8", "c16"]


@pytest.mark.parametrize("dtype", NUMBERS)
def test_array_gets_the_dtype_of_its_hint_as_a_list_does(dtype: str) -> None:
    signature = signature_of(npt.NDArray[np.dtype(dtype).type])

    def outcome(sent: object) -> object:
        try:
            got = signature.bind({"x": sent})[1]["x"]
        except errors.InvalidArgumentsError:
            return "refused"
        assert got.dtype == dtype
        return got.shape, got.tobytes()

    samples = [[0, 1], [[-1], [300]], [0.1], [2.0], [1e300], [np.inf], [2.0**63], [True], [1j], []]
    arrays = [np.array(s) for s in samples] + [np.array([2**64 - 1, 1], "u8"), np.array(["1"])]
    for given in [*arrays, np.array([1.5], ">f4"), np.array(3)]:
        listed = given.tolist()
        if given.dtype == bool and dtype != "?":
            listed = given.astype(int).tolist()
        elif given.dtype.kind in "iuf" and dtype == "?" and np.isin(given, (0, 1)).all():
            listed = given.astype(bool).tolist()
        assert outcome(given) == outcome(listed), given
    assert outcome(array.array("d", [2.0])) == outcome([2.0])


@pytest.mark.parametrize(
    ("scalar", "sent"),
    [
        (np.float32, np.array([1e300])),
        (np.float16, [70_000]),
        (np.complex64, np.array([complex(np.inf, 1e300)])),
        (np.int64, np.array([1.5])),
        (np.int64, np.array([np.nan])),
        (np.int64, [2**63, 1]),
        (np.uint64, [2**63, 0.5]),
        (np.uint8, np.array([-1])),
        (np.float64, np.array([1j])),
        (np.float64, [np.array(["1.5"])]),
        (np.int64, np.array([1], "M8[ns]")),
        (np.number, np.array(["a"])),
        (np.float32, b"abcd"),
        (np.float64, np.empty((1 << 62, 0), "u1")),
        (np.uint8, [b"ab", b"c"]),
    ],
)
def test_numbers_that_the_dtype_does_not_hold_are_refused(scalar: Any, sent: object) -> None:
    assert refusal(npt.NDArray[scalar], sent).path.startswith("$.x")


@pytest.mark.parametrize(
    ("hint", "sent", "made"),
    [
        (npt.NDArray[np.uint8], b"\1\0", np.array([1, 0], "u1")),
        (npt.NDArray[np.uint8], [b"\1\2", b"\3\0"], np.array([[1, 2], [3, 0]], "u1")),
        (npt.NDArray[np.uint8], [[b"\1"], [b"\0"]], np.array([[[1]], [[0]]], "u1")),
        (npt.NDArray[np.bytes_], [b"ab", b"cd"], np.array([b"ab", b"cd"])),
        (np.ndarray, [b"ab", b"c"], np.array([b"ab", b"c"])),
        (npt.NDArray[np.uint64], [2**64 - 1, 1], np.array([2**64 - 1, 1], "u8")),
        (np.ndarray, [2**64 - 1, 1], np.array([2**64 - 1, 1], "u8")),
        (npt.NDArray[np.int64], [2**53 + 1, 1.0], np.array([2**53 + 1, 1])),
        (np.ndarray, [dt.timedelta(0, 1), None], np.array([10**6, "NaT"], "m8[us]")),
        (npt.NDArray[np.datetime64], [None], np.array(["NaT"], "M8[us]")),
    ],
)
def test_what_go_has_read_of_an_array_is_that_array_again(hint: Any, sent: Any, made: Any) -> None:
    got = take(hint, sent)
    assert (got.dtype, got.tolist()) == (made.dtype, made.tolist())
    assert got.flags.writeable


@pytest.mark.parametrize("sent", [[b"\1\2", b"\3\0"], [b"a\0", b"b"]])
def test_bytes_that_may_be_rows_need_a_dtype(sent: object) -> None:
    assert "values.ArrayOf" in str(refusal(np.ndarray, sent))


@pytest.mark.parametrize(
    ("hint", "sent", "says"),
    [
        (np.ndarray, "abc", "got `str`"),
        (np.ndarray, [[1], [2, 3]], "inhomogeneous"),
        (np.ndarray, [1, "a"], "Expected `float`, got `str` at $.x[1]"),
        (np.ndarray, ["a" * 100_000, *"b" * 10_000], "much longer"),
        (npt.NDArray[np.uint8], [300], "uint8"),
        (npt.NDArray[np.int64], [1.5], "int64"),
        (npt.NDArray[np.float64], ["1.5"], "got `str`"),
    ],
)
def test_list_that_is_no_such_array_is_refused(hint: Any, sent: object, says: str) -> None:
    assert says in str(refusal(hint, sent))


def test_lists_that_are_too_deep_for_an_array_are_refused() -> None:
    value: object = 1
    for _ in range(40):
        value = [value]
    assert "32 dimensions" in str(refusal(np.ndarray, value))


FRAME = pd.DataFrame({"a": [1, 2], "b": [0.5, float("nan")]})


@pytest.mark.parametrize(
    "sent",
    [
        {"a": [1, 2], "b": [0.5, "NaN"]},
        {"a": {"0": 1, "1": 2}, "b": {"0": 0.5, "1": "NaN"}},
        {"a": {0: 1, 1: 2}, "b": {0: 0.5, 1: None}},
        [{"a": 1, "b": 0.5}, {"a": 2}],
        {"columns": ["a", "b"], "index": [0, 1], "data": [[1, 0.5], [2, "NaN"]]},
        {"a": np.array([1, 2]), "b": array.array("d", [0.5, float("nan")])},
    ],
)
def test_frame_is_made_of_columns_or_rows(sent: object) -> None:
    pd.testing.assert_frame_equal(take(pd.DataFrame, sent), FRAME)
    assert take(pl.DataFrame, sent).columns == ["a", "b"]
    assert take(pl.DataFrame, sent)["a"].to_list() == [1, 2]


def test_frame_keeps_its_labels() -> None:
    got = take(pd.DataFrame, {"columns": ["a", "a"], "index": ["x"], "data": [[1, 2]]})
    assert (list(got.columns), list(got.index), got.to_numpy().tolist()) == (
        ["a", "a"],
        ["x"],
        [[1, 2]],
    )
    assert take(pd.DataFrame, FRAME) is FRAME
    unnamed = take(pd.DataFrame, {"0": {"0": 1}, "1": {"0": 2}})
    pd.testing.assert_frame_equal(unnamed, pd.DataFrame([[1, 2]]))


def test_series_is_made_of_a_list_or_a_map() -> None:
    pd.testing.assert_series_equal(take(pd.Series, [1, "NaN"]), pd.Series([1, float("nan")]))
    pd.testing.assert_series_equal(take(pd.Series, {"x": 1}), pd.Series([1], index=["x"]))
    assert take(pl.Series, [1, 2.5]).to_list() == [1, 2.5]


@pytest.mark.parametrize(
    ("sent", "says"),
    [
        (5, "Expected `object`, got `int`"),
        ({"a": 5}, "under the key 'a'"),
        ({"a": [1], "b": [1, 2]}, "different lengths"),
        ([{"a": 1}, 2], "$.x[1]"),
        ([{str(i): i} for i in range(3000)], "nearly all cells are empty"),
        ({str(i): {str(i): i} for i in range(3000)}, "nearly all cells are empty"),
    ],
)
def test_value_that_is_no_frame_is_refused(sent: object, says: str) -> None:
    assert says in str(refusal(pd.DataFrame, sent))


ODD = 2**24 + 1
"""The first int that a float32 rounds."""
FLOAT32 = npt.NDArray[np.float32]


@pytest.mark.parametrize(
    ("hint", "sent", "made"),
    [
        (npt.NDArray[np.uint8 | np.float32], [0.5], np.array([0.5], "f4")),
        (npt.NDArray[np.uint8 | np.float32], [300], np.array([300], "f4")),
        (npt.NDArray[np.uint8 | np.float32], [0.1], np.array([0.1], "f4")),
        (npt.NDArray[np.uint8 | np.float32], [3], np.array([3], "u1")),
        (npt.NDArray[np.float32 | np.float64], [ODD], np.array([ODD], "f8")),
        (npt.NDArray[np.float32 | np.float64], [10**20], np.array([1e20])),
        (npt.NDArray[np.bool_ | np.float32], np.array([0, 1]), np.array([0, 1], "f4")),
        (FLOAT32 | npt.NDArray[np.int64], [ODD], np.array([ODD])),
        (FLOAT32 | npt.NDArray[np.int64], np.array([ODD], "i4"), np.array([ODD])),
        (FLOAT32 | npt.NDArray[np.int64], [0.1], np.array([0.1], "f4")),
        (FLOAT32 | list[float], [0.1], np.array([0.1], "f4")),
        (np.ndarray, [b"ab", b"cd"], np.array([b"ab", b"cd"])),
        (npt.NDArray[np.uint8], np.array([True, False]), np.array([1, 0], "u1")),
        (FLOAT32, np.array([True, False]), np.array([1, 0], "f4")),
        (npt.NDArray[np.bool_], np.array([1, 0], "u1"), np.array([True, False])),
        (npt.NDArray[np.float64], [10**20, 0.5], np.array([1e20, 0.5])),
        (
            npt.NDArray[np.int64],
            [np.array([2**53 + 1], "u8"), np.array([-1])],
            np.array([[2**53 + 1], [-1]]),
        ),
        (
            np.ndarray,
            [np.array([2**53 + 1], "u8"), np.array([-1])],
            np.array([[2**53 + 1], [-1]]),
        ),
    ],
)
def test_array_gets_the_dtype_that_loses_least(hint: Any, sent: Any, made: Any) -> None:
    got = take(hint, sent)
    assert (got.dtype, got.tolist()) == (made.dtype, made.tolist())


@pytest.mark.parametrize(
    ("scalar", "sent"),
    [
        (np.uint8 | np.int8, [300]),
        (np.bool_, np.array([2], "u1")),
        (np.bool_, np.array([np.nan])),
        (np.float64, [10**400]),
        (np.float32, [10**40]),
        (np.void, [(1, 2)]),
        (np.void, np.array([1])),
    ],
)
def test_value_that_fits_no_dtype_of_the_hint_is_refused(scalar: Any, sent: object) -> None:
    assert refusal(npt.NDArray[scalar], sent).path == "$.x"


@pytest.mark.parametrize(
    ("scalar", "sent", "dtype"),
    [
        (int, [1.0], "i8"),
        (int, [], "i8"),
        (int, np.array([1], "i4"), "i4"),
        (float, [1], "f8"),
        (float, np.array([1], "f4"), "f4"),
        (bool, np.array([0, 1]), "?"),
        (complex, [1], "c16"),
        (str, ["a"], "U1"),
        (int | float, [1.5], "f8"),
    ],
)
def test_type_of_python_names_a_kind_of_dtype(scalar: Any, sent: Any, dtype: str) -> None:
    assert take(npt.NDArray[scalar], sent).dtype == np.dtype(dtype)


@pytest.mark.parametrize(("scalar", "sent"), [(int, [1.5]), (float, ["a"]), (bool, [2])])
def test_type_of_python_refuses_other_items(scalar: Any, sent: Any) -> None:
    assert refusal(npt.NDArray[scalar], sent).path.startswith("$.x")
