"""The Elixir project's names of types, such as "float" and "tensor": their values and limits."""

from __future__ import annotations

import math
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping


def to_json_value(value: Any, var_type: str) -> Any:
    """Gives what stands for a value in JSON. A value of an unknown type stays as it is.

    Raises:
        ValueError: the value isn't of that type.
    """
    match var_type, value:
        case "string" | "choice" | "module", _:
            return str(value)
        case "boolean", bool():
            return value
        case "float", int() | float():
            return _number_or_word(float(value))
        case "integer", int():
            return value
        case "integer", float() if value.is_integer():
            return int(value)
        case "embedding", list():
            return [float(item) for item in value]
        case "embedding", _ if _is_array(value):
            return value.tolist()
        case "tensor", {"shape": _, "data": _}:
            return value
        case "tensor", _ if _is_array(value):
            return {"shape": list(value.shape), "data": value.tolist()}
        case "boolean" | "float" | "integer" | "embedding" | "tensor", _:
            msg = f"Expected {var_type}, got a value of type {type(value).__name__}"
            raise ValueError(msg)
    return value


def _number_or_word(number: float) -> float | str:
    if math.isnan(number):
        return "NaN"
    if math.isinf(number):
        return "Infinity" if number > 0 else "-Infinity"
    return number


def _is_array(value: object) -> bool:
    numpy = sys.modules.get("numpy")
    return numpy is not None and isinstance(value, numpy.ndarray)


def from_json_value(value: Any, var_type: str) -> Any:
    """Undoes to_json_value. A tensor becomes an array of numpy.

    Raises:
        ValueError: the value isn't of that type.
    """
    match var_type, value:
        case "float", _:
            return float(value)
        case "integer", float():
            return to_json_value(value, var_type)
        case "integer", _:
            return int(value)
        case "tensor", {"shape": shape, "data": data}:
            import numpy as np  # noqa: PLC0415  the SDK doesn't depend on it

            return np.array(data).reshape(shape)
    return value


def check(value: Any, var_type: str, constraints: Mapping[str, Any]) -> None:
    """Raises ValueError if a value breaks one of the constraints that its type knows."""
    match var_type:
        case "float" | "integer":
            _check_range("the value", value, constraints.get("min"), constraints.get("max"))
        case "string":
            longest = constraints.get("max_length") or None
            _check_range("the length", len(value), constraints.get("min_length"), longest)
        case "choice":
            _check_choice(value, constraints.get("choices"))
        case "module":
            _check_choice(value, constraints.get("allowed_modules"))
        case "embedding" if constraints.get("dimensions"):
            _check_equal("the number of dimensions", len(value), constraints["dimensions"])
        case "tensor" if constraints.get("shape"):
            shape = value.get("shape", ()) if isinstance(value, dict) else value.shape
            _check_equal("the shape", list(shape), list(constraints["shape"]))


def _check_range(what: str, number: float, least: float | None, most: float | None) -> None:
    if least is not None and number < least:
        msg = f"{what} {number} is below minimum {least}"
        raise ValueError(msg)
    if most is not None and number > most:
        msg = f"{what} {number} is above maximum {most}"
        raise ValueError(msg)


def _check_choice(value: object, allowed: Any) -> None:
    if allowed and value not in allowed:
        msg = f"the value {value!r} is not in allowed values {allowed}"
        raise ValueError(msg)


def _check_equal(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        msg = f"{what} is {found}, and must be {wanted}"
        raise ValueError(msg)
