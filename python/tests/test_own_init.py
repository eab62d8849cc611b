"""A model with an __init__ of its own reads bytes as the same model without one does."""

import collections
from collections.abc import Sequence
from typing import Annotated, Literal, NamedTuple

import pytest
from pydantic import AliasPath, BaseModel, Field, SecretBytes

from hinted import take


class Scan(BaseModel):
    kind: Literal["scan"] = "scan"
    content: bytes
    name: str = ""


class Text(BaseModel):
    kind: Literal["text"]
    content: str


class Named(BaseModel):
    name: str = ""


class Pair(NamedTuple):
    content: bytes


HI = "aGk="


@pytest.mark.parametrize(
    ("hint", "sent", "expected"),
    [
        (Text | Scan, {"content": HI}, Scan(content=b"hi")),
        (Scan | Text, {"kind": "text", "content": HI}, Text(kind="text", content=HI)),
        (
            Annotated[Text | Scan, Field(discriminator="kind")],
            {"kind": "scan", "content": HI},
            Scan(content=b"hi"),
        ),
        (Named | Scan, {"content": HI, "name": "a"}, Scan(content=b"hi", name="a")),
        (bytes | list[str], HI, b"hi"),
        (bytes | str, HI, HI),
        (list[int] | list[bytes], [HI], [b"hi"]),
        (Sequence[bytes], [HI], [b"hi"]),
        (collections.OrderedDict[str, bytes], {"a": HI}, {"a": b"hi"}),
        (dict[bytes, int], {HI: 1}, {b"hi": 1}),
        (Pair, [HI], Pair(b"hi")),
        (Pair, {"content": HI}, Pair(b"hi")),
        (SecretBytes, HI, SecretBytes(b"hi")),
        (Annotated[bytes, Field(validation_alias=AliasPath("value", 0))], [HI], b"hi"),
    ],
)
def test_bytes_are_read_at_any_place(hint, sent, expected):
    class Plain(BaseModel):
        value: hint

    class WithInit(Plain):
        def __init__(self, **fields):
            super().__init__(**fields)

    assert take(Plain, {"value": sent}).value == expected
    assert take(WithInit, {"value": sent}).value == expected
