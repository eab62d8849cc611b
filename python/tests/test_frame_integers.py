"""Integers beside None in a data frame that is an argument."""

import pandas as pd

from hinted import take


def test_only_a_column_that_floats_would_round_becomes_nullable():
    frame = take(pd.DataFrame, [{"id": 2**53 + 1, "n": 1}, {"id": None, "n": None}])
    assert frame["id"][0] == 2**53 + 1
    assert list(map(str, frame.dtypes)) == ["Int64", "float64"]


def test_unsigned_hashes_beside_a_gap_stay_exact():
    assert list(map(int, take(pd.DataFrame, {"h": [2**63 + 1, None]})["h"].dropna())) == [2**63 + 1]
