"""Recognizes the exceptions of a GPU, without an import of the libraries that raise them.

A text counts only at the place where a library writes it. A tool may quote its caller's input in an
exception, and that input mustn't end a worker.
"""

from __future__ import annotations

import re
from typing import Final

from snakepit._values.libraries import is_from

# After each of these, CUDA's manual says, the process must be ended to use the device again.
# A row has the driver's name without CUDA_ERROR_, the runtime's without cudaError, and the text.
_STICKY: Final = (
    ("ASSERT", "Assert", "device-side assert triggered"),
    ("CONTAINED", "Contained", "Invalid access of peer GPU memory over nvlink"),
    ("EXTERNAL_DEVICE", "ExternalDevice", "an async error has occured in external entity"),
    ("HARDWARE_STACK_ERROR", "HardwareStackError", "hardware stack error"),
    ("ILLEGAL_ADDRESS", "IllegalAddress", "an illegal memory access was encountered"),
    ("ILLEGAL_INSTRUCTION", "IllegalInstruction", "an illegal instruction was encountered"),
    ("INVALID_ADDRESS_SPACE", "InvalidAddressSpace", "operation not supported on global/shared"),
    ("INVALID_PC", "InvalidPc", "invalid program counter"),
    ("LAUNCH_FAILED", "LaunchFailure", "unspecified launch failure"),
    ("LAUNCH_TIMEOUT", "LaunchTimeout", "the launch timed out and was terminated"),
    ("MISALIGNED_ADDRESS", "MisalignedAddress", "misaligned address"),
    ("MPS_CLIENT_TERMINATED", "MpsClientTerminated", "the MPS client has been terminated"),
    ("TENSOR_MEMORY_LEAK", "TensorMemoryLeak", "tensor memory not completely freed"),
    # These two are faults of the hardware, after which the device's memory can't be trusted.
    ("ECC_UNCORRECTABLE", "ECCUncorrectable", "uncorrectable ECC error encountered"),
    ("NVLINK_UNCORRECTABLE", "NvlinkUncorrectable", "uncorrectable NVLink error detected"),
)
_ANY_STICKY: Final = "|".join(rf"CUDA_ERROR_{d}\b|cudaError{r}\b|{text}" for d, r, text in _STICKY)

_OF_TORCH: Final = (
    r"(?:The following operation failed in the TorchScript (?s:.*)\nRuntimeError: )?"
    r"(?:(?:CUDA|HIP)(?: driver)? error|Triton Error \[CUDA\]): "
)
_OF_CUPY: Final = r"(?=cudaError|CUDA_ERROR_)"
_OF_JAX: Final = r"(?:INTERNAL|UNKNOWN): (?s:.*)"
_BROKEN: Final = rf"(?:{_OF_TORCH}|{_OF_CUPY}|{_OF_JAX})(?:{_ANY_STICKY})"
_FAILED: Final = rf"{_OF_TORCH}|(?:CUDA|HIP|MPS backend) out of memory"

_LIBRARIES: Final = ("torch", "jax", "jaxlib", "cupy", "cupy_backends")
_MAX_READ: Final = 16 * 1024


def is_broken_device(raised: BaseException) -> bool:
    """Reports whether all later work of this process on the device will fail too."""
    return _begins_with(_BROKEN, raised)


def is_of_device(raised: BaseException) -> bool:
    """Reports whether a device has failed, for good or only this once, as for lack of memory."""
    kind = type(raised)
    if issubclass(kind, RuntimeError | MemoryError) and any(is_from(kind, n) for n in _LIBRARIES):
        return True
    return _begins_with(_FAILED, raised) or is_broken_device(raised)


def _begins_with(pattern: str, raised: BaseException) -> bool:
    if not issubclass(type(raised), RuntimeError):
        return False
    try:
        message = str(raised)[:_MAX_READ]
    except Exception:  # noqa: BLE001  the user's own __str__
        return False
    return re.match(pattern, message) is not None
