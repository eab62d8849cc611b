"""A File as a field of a pydantic model."""

import dataclasses
import subprocess
import sys
from typing import Annotated, Any

import jsonschema
import pydantic
import pytest

from hinted import refusal, schema_of, take
from snakepit import File, _values, tool
from snakepit._tools.hints import Definitions, Reader
from snakepit.client import _payloads
from snakepit.testing import Harness
from test_results import result

SCAN = File("a.bin", b"\xff\x00abc")
AS_JSON = {"$file": "a.bin", "content": "/wBhYmM="}
AS_MSGPACK = {"$file": "a.bin", "content": b"\xff\x00abc"}


class Doc(pydantic.BaseModel):
    file: File


class Strict(pydantic.BaseModel, strict=True):
    file: File


class Arbitrary(pydantic.BaseModel, arbitrary_types_allowed=True):
    file: File


@pydantic.dataclasses.dataclass
class Checked:
    file: File


class Note(pydantic.BaseModel):
    text: str


class SignedNote(Note):
    author: str


class Box(pydantic.BaseModel):
    docs: dict[str, list[Doc]]
    maybe: File | None = None
    either: list[str | File | Note] = []
    described: Annotated[File, pydantic.Field(description="The cover.")] = SCAN


@dataclasses.dataclass
class Plain:
    file: File


def result_of(hint: Any, value: Any) -> Any:
    def give():
        return value

    give.__annotations__["return"] = hint
    with Harness(tool(give)) as harness:
        return harness.call("give")


def declared_result_of(hint: Any, value: Any) -> Any:
    """Gives what HTTP and MCP get."""
    return result(hint, value, declared=True)


@pytest.mark.parametrize("kind", [Doc, Strict, Arbitrary, Checked])
@pytest.mark.parametrize("sent", [AS_JSON, AS_MSGPACK])
def test_argument_has_the_file(kind, sent):
    assert take(kind, {"file": sent}).file == SCAN


def test_argument_has_files_at_any_depth():
    sent = {"docs": {"a": [{"file": AS_JSON}]}, "maybe": AS_JSON, "either": ["x", AS_JSON]}
    assert take(Box, sent) == Box(docs={"a": [Doc(file=SCAN)]}, maybe=SCAN, either=["x", SCAN])


@pytest.mark.parametrize("sent", ["a.bin", {"$file": "a.bin"}, {"$file": "a", "content": "?"}])
def test_what_is_no_file_is_refused_with_its_path(sent):
    assert ".file" in refusal(Doc, {"file": sent}).path


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Doc, Doc(file=SCAN)),
        (Any, Doc(file=SCAN)),
        (Arbitrary, Arbitrary(file=SCAN)),
        (Checked, Checked(SCAN)),
        (Doc, Plain(SCAN)),
        (Doc, {"file": SCAN}),
        (Doc, Doc(file=SCAN).model_dump()),
    ],
)
def test_result_has_the_file_in_the_form_that_the_doors_know(hint, value):
    assert result_of(hint, value) == {"file": AS_MSGPACK}
    assert declared_result_of(hint, value) == {"file": AS_MSGPACK}


def test_declared_result_has_the_file_of_a_dump_in_json_mode():
    assert declared_result_of(Doc, {"file": AS_JSON}) == {"file": AS_MSGPACK}


@pytest.mark.parametrize("send", [result_of, declared_result_of])
def test_result_is_filtered_beside_a_file(send):
    box = Box(docs={"a": [Doc(file=SCAN)]}, either=["x", SCAN, SignedNote(text="t", author="Ann")])
    assert send(Box, box) == {
        "docs": {"a": [{"file": AS_MSGPACK}]},
        "maybe": None,
        "either": ["x", AS_MSGPACK, {"text": "t"}],
        "described": AS_MSGPACK,
    }


@pytest.mark.parametrize("output", [False, True])
def test_schema_is_that_of_a_file_anywhere(output):
    alone = Definitions(output=output)
    Reader().read(File).schema(alone)
    in_model = Reader().read(Doc).schema(Definitions(output=output))
    assert in_model["properties"]["file"] == alone.schemas["File"]


def test_schema_takes_the_json_of_a_model():
    box = Box(docs={"a": [Doc(file=SCAN)]}, maybe=SCAN, either=["x", SCAN])
    jsonschema.validate(box.model_dump(mode="json"), Box.model_json_schema())
    assert "$file" in str(schema_of(Box))


def test_client_sends_and_reads_the_model():
    payload = _payloads.encode(Doc(file=SCAN))
    assert _values.decode(payload) == {"file": AS_MSGPACK}
    assert _payloads.Decoder(None).decode(payload) == {"file": SCAN}
    assert _payloads.Decoder(Doc).decode(payload) == Doc(file=SCAN)


def test_pydantic_reads_its_own_json():
    box = Box(docs={"a": [Doc(file=SCAN)]}, either=["x", SCAN, Note(text="t")])
    assert Box.model_validate_json(box.model_dump_json()) == box
    assert Doc(file=SCAN).model_dump(mode="json") == {"file": AS_JSON}


def test_file_needs_no_pydantic():
    code = "import sys; from snakepit import File; assert 'pydantic_core' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], check=True)  # noqa: S603
