"""Exceptions of a GPU, with the texts of torch, cupy and jax. No test here uses a GPU."""

import dataclasses
import sys
from collections.abc import Iterator
from typing import Any

import ml_dtypes
import numpy as np
import pytest
from numpy.typing import NDArray

from snakepit import _values, errors, tool
from snakepit._calls import wire
from snakepit.testing import Harness

ASSERT = "CUDA error: device-side assert triggered\nCUDA kernel errors might be asynchronously"
NO_MEMORY = "CUDA out of memory. Tried to allocate 2.00 GiB"


def kind_of(error: errors.Error) -> str | None:
    sent = wire.from_proto(wire.to_proto(error))
    return sent.exception.details.get("kind") if sent.exception else None


@pytest.mark.parametrize(
    "text",
    [
        ASSERT,
        "CUDA error: an illegal memory access was encountered",
        "CUDA driver error: misaligned address",
        "Triton Error [CUDA]: an illegal instruction was encountered",
        f"The following operation failed in the TorchScript interpreter.\nRuntimeError: {ASSERT}",
        "cudaErrorIllegalAddress: an illegal memory access was encountered",
        "CUDA_ERROR_LAUNCH_FAILED: unspecified launch failure",
        "INTERNAL: Could not synchronize CUDA stream: CUDA_ERROR_ILLEGAL_ADDRESS: an illegal",
    ],
)
def test_sticky_error_says_that_the_device_is_broken(text: str) -> None:
    assert kind_of(wire.as_error(RuntimeError(text))) == "broken_device"


@pytest.mark.parametrize(
    ("raised", "kind"),
    [
        (RuntimeError(NO_MEMORY), "out_of_memory"),
        (RuntimeError("CUDA error: out of memory"), "out_of_memory"),
        (RuntimeError("cudaErrorMemoryAllocation: out of memory"), "out_of_memory"),
        (RuntimeError("RESOURCE_EXHAUSTED: Out of memory"), "out_of_memory"),
        (RuntimeError("CUDA error: invalid device ordinal"), None),
        (RuntimeError(f"no model is named {ASSERT}"), None),
        (ValueError(ASSERT), None),
    ],
)
def test_other_errors_and_quoted_input_leave_the_device_usable(
    raised: Exception, kind: str | None
) -> None:
    assert kind_of(wire.as_error(raised)) == kind


@pytest.mark.parametrize("link", ["__cause__", "__context__"])
@pytest.mark.parametrize("outer", [ValueError, errors.UnavailableError])
def test_wrapped_sticky_error_counts(outer: type[Exception], link: str) -> None:
    raised = outer("the model has failed")
    setattr(raised, link, RuntimeError(ASSERT))
    assert kind_of(wire.as_error(raised)) == "broken_device"
    assert kind_of(wire.as_error(ExceptionGroup("tasks", [raised]))) == "broken_device"


def test_error_of_a_nested_call_says_nothing_of_this_workers_device() -> None:
    received = wire.from_proto(wire.to_proto(wire.as_error(RuntimeError(ASSERT))))
    assert kind_of(wire.as_error(received)) is None


class OnDevice:
    """An array whose kernel has failed, which shows only when it's fetched."""

    def __init__(self, text: str) -> None:
        self.text = text

    def __array__(self, dtype: Any = None, copy: Any = None) -> Any:
        raise RuntimeError(self.text)

    def tolist(self) -> Any:
        raise RuntimeError(self.text)


@dataclasses.dataclass
class Scores:
    values: np.ndarray


@tool
def bare(text: str) -> Any:
    return {"scores": [OnDevice(text)]}


@tool
def hinted(text: str) -> NDArray[np.float32]:
    return OnDevice(text)


@tool
def listed(text: str) -> list[float]:
    return OnDevice(text)


@tool
def record(text: str) -> Scores:
    return Scores(OnDevice(text))


@tool
def chunks(text: str) -> Iterator[Any]:
    yield OnDevice(text)


@tool(batch=4)
def batched(text: list[str]) -> list[Any]:
    return [OnDevice(one) for one in text]


@pytest.mark.parametrize("name", ["bare", "hinted", "listed", "record", "chunks", "batched"])
@pytest.mark.parametrize(
    ("text", "kind"), [(ASSERT, "broken_device"), (NO_MEMORY, "out_of_memory")]
)
def test_error_while_a_result_is_fetched_is_the_calls(name: str, text: str, kind: str) -> None:
    with Harness(sys.modules[__name__]) as tools, pytest.raises(errors.ToolFailedError) as failed:
        list(tools.stream(name, text=text)) if name == "chunks" else tools.call(name, text=text)
    assert (failed.value.message, kind_of(failed.value)) == (f"RuntimeError: {text}", kind)


def test_other_error_of_a_conversion_still_gives_a_marker() -> None:
    assert isinstance(_values.decode(_values.encode(OnDevice("no"))), _values.Marker)


@pytest.mark.parametrize("size", [8, 1 << 21])
@pytest.mark.parametrize(
    ("narrow", "wide"), [("bfloat16", "float32"), ("float8_e5m2", "float32"), ("int4", "int8")]
)
def test_narrow_dtypes_of_jax_arrive_in_one_of_numpy(narrow: str, wide: str, size: int) -> None:
    array = np.full(size, 3, getattr(ml_dtypes, narrow))

    class OfJax:
        def __array__(self, dtype: Any = None, copy: Any = None) -> Any:
            return array

    for value in array, OfJax(), array[0]:
        got = _values.decode(_values.joined(_values.encode_parts(value, True, False)))
        assert (got.dtype, got.shape) == (wide, np.shape(value))
        assert (got == 3).all()
