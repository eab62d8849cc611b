"""The types that a generated Go client has for tensors."""

import json
from typing import Annotated

import pytest
import torch
from snakepit._tools import reading
from snakepit._tools.wiretypes import types_of


@pytest.mark.parametrize(
    ("hint", "said"),
    [
        (torch.Tensor, {}),
        (torch.LongTensor, {"of": [{"kind": "int64"}], "rank": 0}),
        (
            Annotated[torch.Tensor, torch.bfloat16, tuple[int, int]],
            {"of": [{"kind": "float32"}], "rank": 2},
        ),
    ],
)
def test_a_tensor_is_an_array_with_its_dtype_and_rank(hint, said):
    def echo(v: hint) -> hint:
        return v

    signature = reading.read("echo", echo)
    types = json.loads(types_of(signature, aliases=False))
    assert types["result"] == types["args"]["fields"][0]["type"] == {"kind": "array"} | said
    assert not signature.ignored
