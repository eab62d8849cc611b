"""Tensors in a session's memory, which the SDK pickles by itself."""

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
    "small": lambda: torch.ones(3),
    "scalar": lambda: torch.tensor(7),
    "empty": lambda: torch.ones(0),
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


@tool
def keep_views(ctx: Context, size: int) -> None:
    whole = torch.zeros(size)
    ctx.session.memory.update(view=whole[1::2], whole=whole, other=torch.zeros(size))


@pytest.mark.parametrize("size", [4, 1 << 18])
def test_tensors_go_on_sharing_a_storage(size):
    with Harness(keep_views, session="ann") as tools:
        tools.call("keep_views", size=size)
        tools.kill_worker()
        memory = tools.memory("ann")
    memory["view"][0] = 1
    assert [memory[key].sum() for key in ("whole", "other")] == [1, 0]


LEAVES = {
    "tensor": lambda: torch.ones(2, requires_grad=True),
    "parameter": lambda: torch.nn.Parameter(torch.ones(2)),
}


@tool
def accumulate(ctx: Context, name: str) -> list[float]:
    memory = ctx.session.memory
    if not memory:
        leaf = LEAVES[name]()
        memory.update(leaf=leaf, detached=leaf.detach().zero_())
    memory["leaf"].sum().backward()
    memory["detached"] += 1
    return [float(memory["leaf"].grad[0]), float(memory["leaf"].detach()[0])]


@pytest.mark.parametrize("name", LEAVES)
def test_gradients_add_up_across_a_restore(name):
    with Harness(accumulate, session="ann") as tools:
        assert tools.call("accumulate", name=name) == [1, 1]
        tools.kill_worker()
        assert tools.call("accumulate", name=name) == [2, 2]
