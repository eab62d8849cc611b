"""Integers beside None in a data frame that is an argument."""

import pandas as pd

from hinted import take


def test_only_a_column_that_floats_would_round_becomes_nullable():
    frame = take(pd.DataFrame, [{"id": 2**53 + 1, "n": 1}, {"id": None, "n": None}])
    assert frame["id"][0] == 2**53 + 1
    assert list(map(str, frame.dtypes)) == ["Int64", "float64"]
