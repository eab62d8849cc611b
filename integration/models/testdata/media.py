"""Tools that give back what they get."""

from typing import Annotated

import torch
from PIL import Image
from scipy import sparse
from snakepit import tool


@tool(batch=4)
def tensor(x: list[Annotated[torch.Tensor, torch.bfloat16]]) -> list[torch.Tensor]:
    return [each.requires_grad_() for each in x]


@tool
def image(x: Image.Image) -> Image.Image:
    return x


@tool
def matrix(x: sparse.csr_matrix) -> sparse.csr_matrix:
    return x
