"""Tensors in a session's memory, whose large ones the SDK pickles by itself."""

import pytest
import torch
from snakepit import Context, tool
from snakepit.testing import Harness


def large(dtype=torch.float32):
    return torch.arange(300 * 400).reshape(300, 400).to(dtype)


def with_attribute():
    tensor = large()
    tensor.note = "kept"
    return tensor


MAKERS = {
    "plain": large,
    "bfloat16": lambda: large(torch.bfloat16),
    "bool": lambda: large(torch.bool),
    "view": lambda: large().T[3:, ::2],
    "conjugate": lambda: large(torch.complex64).add(1j).conj(),
    "gradient": lambda: large().requires_grad_(),
    "parameter": lambda: torch.nn.Parameter(large()),
    "attribute": with_attribute,
    "sparse": lambda: large().to_sparse(),
}


@tool
def keep(ctx: Context, name: str) -> None:
    ctx.session.memory["tensor"] = MAKERS[name]()


@pytest.mark.parametrize("name", MAKERS)
def test_tensor_comes_back_as_it_was(name):
    with Harness(keep, session="ann") as tools:
        tools.call("keep", name=name)
        before = tools.memory("ann")["tensor"]
        tools.kill_worker()
        after = tools.memory("ann")["tensor"]
    assert after is not before
    torch.testing.assert_close(after, before, rtol=0, atol=0, check_stride=name != "sparse")
    assert (type(after), after.requires_grad, vars(after)) == (
        type(before),
        before.requires_grad,
        vars(before),
    )
    if name == "plain":
        assert before.resize_(10**6).numel() == after.resize_(10**6).numel()
