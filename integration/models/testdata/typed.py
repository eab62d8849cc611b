"""The hints that integration/gengo can't try without torch and pyarrow."""

from typing import Annotated

import pyarrow as pa
import torch
from snakepit import tool

Matrix = Annotated[torch.Tensor, torch.bfloat16, tuple[int, int]]


@tool
def samples() -> tuple[torch.Tensor, torch.LongTensor, Matrix, pa.Table]:
    matrix = torch.tensor([[1.5, 2]], dtype=torch.bfloat16)
    return torch.eye(2), torch.tensor([2**60 + 1]), matrix, pa.table({"n": [1, None]})


@tool
def are_samples(
    plain: torch.Tensor, ids: torch.LongTensor, matrix: Matrix, table: pa.Table
) -> bool:
    return repr((plain, ids, matrix, table)) == repr(samples())
