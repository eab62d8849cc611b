"""Tensors in the interpreter. The tests need torch, which `make test` doesn't install."""

import sys

import pytest

from interpreter_host import LANDLOCK, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")


def test_tensors_keep_their_storages_and_gradients():
    pytest.importorskip("torch")
    with notebook(LANDLOCK) as nb:
        nb.value("import torch; k = torch.zeros(4, 9); v = k[1]; m = torch.nn.Linear(2, 1)")
        nb.value("m(torch.ones(2)).sum().backward()")
        nb.sleep()
        assert nb.value("v += 1; k.sum().item(), m.weight.grad.tolist()") == [9, [[1, 1]]]
