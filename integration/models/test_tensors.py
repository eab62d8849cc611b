"""torch's tensors as parameters and results. test_doors.py takes them through a host's doors."""

from typing import Annotated

import numpy as np
import pydantic
import pytest
import torch
from snakepit import Marker, errors, tool
from snakepit.testing import Harness

Half = Annotated[torch.Tensor, torch.bfloat16]


def taken(hint, value, **options):
    got = []

    def take(x):
        got.append(x)

    take.__annotations__ = {"x": hint}
    with Harness(tool(take, **options)) as tools:
        tools.call("take", x=value)
    return got[0]


def sent(value, **knobs):
    @tool
    def give() -> torch.Tensor:
        return value

    with Harness(give, declared=True, **knobs) as tools:
        return tools.call("give")


@pytest.mark.parametrize(
    ("hint", "value", "dtype"),
    [
        (torch.Tensor, [[1.5, 2]], torch.float32),
        (torch.Tensor, [1, 2], torch.int64),
        (torch.Tensor, [True], torch.bool),
        (torch.Tensor, [], torch.float32),
        (torch.Tensor, 1.5, torch.float32),
        (torch.Tensor, np.array([0.1], ">f8"), torch.float64),
        (torch.FloatTensor, [1, 2], torch.float32),
        (torch.LongTensor, [1.0], torch.int64),
        (torch.BoolTensor, [True], torch.bool),
        (Half | None, [1.5], torch.bfloat16),
    ],
)
def test_tensor_has_the_dtype_of_its_hint_or_of_its_value(hint, value, dtype):
    got = taken(hint, value)
    assert (got.dtype, got.tolist()) == (dtype, np.asarray(value).tolist())


@pytest.mark.parametrize("hint", [torch.Tensor, torch.LongTensor, Half])
@pytest.mark.parametrize("value", [[1e300], ["a"], [[1], [1, 2]], "a", {"a": 1}, None])
def test_what_no_tensor_holds_is_refused(hint, value):
    with pytest.raises(errors.InvalidArgumentsError):
        taken(hint, value)


@pytest.mark.filterwarnings("error")
def test_tensor_is_writable_also_in_place():
    assert taken(torch.Tensor, np.ones(1 << 16, "u1"), in_place=True).add_(1).min() == 2


def test_fields_of_a_model_are_tensors():
    class Inputs(pydantic.BaseModel, arbitrary_types_allowed=True):
        ids: list[torch.LongTensor]
        mask: Half

    got = taken(Inputs, {"ids": [[1], [2, 3]], "mask": [1]})
    assert (got.ids[1].tolist(), got.mask.dtype) == ([2, 3], torch.bfloat16)


@pytest.mark.parametrize(
    "change",
    [
        lambda t: t.requires_grad_().bfloat16(),
        lambda t: t.to(torch.float8_e4m3fn),
        lambda t: t.T.contiguous().T,
        lambda t: t.to_sparse(),
        lambda t: (t * -1j).conj().imag,
        torch.nn.Parameter,
    ],
)
def test_any_tensor_is_sent_as_its_numbers(change):
    got = sent(change(torch.tensor([[0, 1.5], [2, 0]])))
    assert (got.dtype, got.tolist()) == (np.float32, [[0, 1.5], [2, 0]])


def test_tensor_whose_numbers_cannot_be_sent_is_a_marker():
    assert isinstance(sent(torch.ones(2, device="meta"), strict=False), Marker)
    huge = torch.sparse_coo_tensor([[0], [0]], [1.0], (10**6, 10**6), check_invariants=True)
    assert isinstance(sent(huge, strict=False), Marker)
