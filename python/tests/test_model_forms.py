"""A model's own code and defaults don't change how the forms of JSON are read."""

import dataclasses
import datetime as dt

import pytest
from pydantic import BaseModel, Field

from hinted import python_calls
from snakepit import File, errors, tool
from snakepit.testing import Harness


class Upload(BaseModel):
    data: bytes
    at: dt.datetime
    name: str
    parts: list[bytes | int] | None = Field(None, alias="Parts")
    salt: bytes
    _size: int

    def __init__(self, **fields):
        super().__init__(**{"name": "unnamed", "salt": "abcd"} | fields)
        self._size = len(self.data)


def test_model_with_its_own_init_reads_bytes_and_zones() -> None:
    @tool
    def store(upload: Upload):
        return [
            upload.data,
            upload.at.tzinfo.key,
            upload.name,
            upload._size,
            upload.parts,
            upload.salt,
        ]

    at = "2024-02-29T12:30:00+01:00[Europe/Berlin]"
    with Harness(store) as tools:
        got = tools.call("store", upload={"data": "YQ==", "at": at, "parts": ["Yg==", 1]})
        assert got == [b"a", "Europe/Berlin", "unnamed", 1, [b"b", 1], b"abcd"]
        with pytest.raises(errors.InvalidArgumentsError, match=r"\$\.upload\.at"):
            tools.call("store", upload={"data": "YQ==", "at": "soon"})


def test_validated_default_is_no_base64() -> None:
    class Salted(BaseModel):
        salt: bytes = Field("abcd", validate_default=True)

    @tool
    def salt(of: Salted):
        return of.salt

    with Harness(salt) as tools:
        assert tools.call("salt", of={}) == b"abcd"


@dataclasses.dataclass
class Tree:
    kids: list["Tree"]


def test_unknown_keys_beyond_the_listed_ones_are_not_worded() -> None:
    @tool
    def walk(tree: Tree): ...

    def refuse(keys):
        tree = {"kids": []} | {f"k{i}": 0 for i in range(keys)}
        for _ in range(20):
            tree = {"kids": [tree]}
        with pytest.raises(errors.InvalidArgumentsError, match="unknown field `k0`"):
            tools.call("walk", tree=tree)

    with Harness(walk) as tools:
        refuse(1)
        assert python_calls(lambda: refuse(3000)) < 2 * python_calls(lambda: refuse(300))


class Row(BaseModel):
    id: int


def test_each_wrong_row_is_listed_once() -> None:
    @tool
    def load(rows: list[list[Row]]): ...

    with Harness(load) as tools, pytest.raises(errors.InvalidArgumentsError) as refused:
        tools.call("load", rows=[[{}] * 4] * 3)
    paths = [f"$.rows[{i}][{k}].id" for i in range(3) for k in range(4)]
    assert [fault.path for fault in refused.value.faults] == paths


def test_file_in_a_model_refuses_an_unknown_key() -> None:
    class Letter(BaseModel):
        scan: File

    @tool
    def read(letter: Letter):
        return letter.scan.content

    scan = {"$file": "a", "content": "YQ=="}
    with Harness(read) as tools:
        assert tools.call("read", letter={"scan": scan}) == b"a"
        with pytest.raises(errors.InvalidArgumentsError, match="unknown field `size`"):
            tools.call("read", letter={"scan": scan | {"size": 1}})
