"""Images, sparse matrices and files in memory. integration/models has tensors, and every door."""

import base64
import io
import json
from typing import Annotated, Any, Literal

import jsonschema
import numpy as np
import pydantic
import pytest
from numpy.typing import NDArray
from PIL import Image
from scipy import sparse

from hinted import refusal, schema_of, signature_of, take
from snakepit import _values, errors, tool
from snakepit._tools.hints.node import json_form
from snakepit.testing import Harness


def sent(value: object) -> Any:
    return _values.decode(_values.encode(value, strict=True))


def file_of(image: Image.Image, form: str = "PNG", **options: Any) -> bytes:
    content = io.BytesIO()
    image.save(content, form, **options)
    return content.getvalue()


RED = Image.new("RGB", (3, 2), "red")
TEXT = base64.b64encode(file_of(RED)).decode()


@pytest.mark.parametrize("mode", ["1", "L", "LA", "RGB", "RGBA", "I", "I;16", "I;16B", "F"])
def test_image_that_was_read_can_be_sent_back(mode):
    image = Image.new(mode, (3, 2))
    image.putpixel((2, 0), 255)
    back = take(Image.Image, sent(image))
    assert (back.mode, back.size, back.tobytes()) == (mode, (3, 2), image.tobytes())
    assert np.array_equal(take(Image.Image, json_form(image)), image)


@pytest.mark.parametrize(
    "value",
    [
        TEXT,
        f"data:image/png;base64,{TEXT}",
        {"$file": "red.png", "content": TEXT},
        file_of(RED.quantize(), "GIF"),
        file_of(RED.convert("CMYK"), "TIFF"),
        [[b"\xff\0\0"] * 3] * 2,
    ],
    ids=range(6),
)
def test_image_has_its_colours_in_each_form(value):
    assert np.array_equal(take(Image.Image, value), RED)


@pytest.mark.parametrize("form", ["JPEG", "PNG", "TIFF", "WEBP"])
def test_photo_is_turned_upright_once(form):
    exif = Image.Exif()
    exif[0x0112] = 6
    got = take(Image.Image, file_of(RED, form, exif=exif))
    assert (got.size, got.format, got.getexif().get(0x0112)) == ((2, 3), form, None)


@pytest.mark.parametrize(
    ("value", "why"),
    [
        ("photos/red.png", "isn't opened"),
        (file_of(RED, "EPS"), "content of an image file"),
        (file_of(RED)[:45], "can't be read"),
        (np.zeros((2**30, 0, 3), "u1"), "pixels as"),
        (np.zeros((2, 2, 3)), "of uint8"),
        ([[[256, 0, 0]]], "doesn't hold"),
        (7, "got `int`"),
    ],
    ids=range(7),
)
def test_what_is_no_image_is_refused(value, why):
    assert why in refusal(Image.Image, value).message


@pytest.mark.filterwarnings("ignore::PIL.Image.DecompressionBombWarning")
def test_pixels_are_bounded_for_an_image_and_for_an_argument(monkeypatch):
    monkeypatch.setattr(Image, "MAX_IMAGE_PIXELS", 6)
    assert "MAX_IMAGE_PIXELS" in refusal(Image.Image, file_of(RED.resize((7, 1)))).message
    assert len(take(list[Image.Image], [TEXT] * 2)) == 2
    assert refusal(list[Image.Image], [TEXT] * 3).path == "$.x[2]"
    assert refusal(list[Sample], [{"photo": TEXT}] * 3).path == "$.x[2].photo"


@pytest.mark.parametrize("form", ["bsr", "coo", "csc", "csr", "dia", "dok", "lil"])
@pytest.mark.parametrize("family", ["array", "matrix"])
@pytest.mark.parametrize("dense", [[[0, 2, 0], [1, 0, 0]], [[0, 0]]])
def test_sparse_matrix_that_was_read_can_be_sent_back(form, family, dense):
    kind = getattr(sparse, f"{form}_{family}")
    matrix = kind(np.array(dense, "f4"))
    assert take(kind, sent(matrix)).dtype == "f4"
    for value in (sent(matrix), json_form(matrix), dense):
        back = take(kind, value)
        assert (type(back), back.toarray().tolist()) == (kind, dense)


def test_repeated_entries_are_summed_in_a_copy():
    matrix = sparse.coo_array(([1, 2, 4], ([1, 0, 1], [0, 1, 0])))
    assert json_form(matrix) == {"shape": [2, 2], "coords": [[0, 1], [1, 0]], "data": [2, 5]}
    assert matrix.nnz == 3


ONE = {"shape": [2, 2], "coords": [[0], [1]], "data": [1.5]}


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (sparse.coo_array, ONE | {"shape": [10**12, 10**12]}),
        (sparse.csr_array, ONE | {"shape": [10**9, 2]}),
        (sparse.csc_array, ONE | {"shape": [2, 10**9]}),
        (sparse.dia_array, ONE | {"shape": [2, 10**9]}),
        (sparse.lil_array, ONE | {"shape": [10**7, 2]}),
        (sparse.csr_array, np.zeros((10**9, 0))),
        (sparse.csr_array, ONE | {"shape": [-2, 2]}),
        (sparse.csr_array, ONE | {"coords": [[2**32], [0]]}),
        (sparse.csr_array, ONE | {"coords": [[-1], [0]]}),
        (sparse.csr_array, ONE | {"coords": [[0.5], [0]]}),
        (sparse.csr_array, ONE | {"data": [1, 2]}),
        (sparse.csr_array, ONE | {"data": ["a"]}),
        (sparse.csr_array, {"shape": [2, 2]}),
    ],
)
def test_absurd_sparse_matrix_is_refused(hint, value):
    assert refusal(hint, value).path.startswith("$.x")


class Model(pydantic.BaseModel, arbitrary_types_allowed=True):
    pass


class Sample(Model):
    vector: NDArray[np.float32] | None = None
    rows: list[np.ndarray] = []
    photo: Image.Image | None = None
    counts: sparse.csr_matrix | None = None
    file: io.BytesIO | None = None


SAMPLE = {"vector": [1], "rows": [[1, 2]], "photo": TEXT, "counts": ONE, "file": "YQpi"}


@pytest.mark.parametrize("declared", [False, True])
def test_fields_of_a_model_make_the_round_trip(declared):
    @tool
    def echo(x: list[Sample]) -> list[Sample]:
        return x

    with Harness(echo, declared=declared, strict=True, check_results=True) as tools:
        (got,) = tools.call("echo", x=tools.call("echo", x=[SAMPLE]))
    assert got["vector"].dtype == "f4"
    assert json_form(got) == SAMPLE | {"photo": json_form(RED)}


def test_schema_of_a_model_describes_such_fields():
    schema = json.loads(signature_of(Sample).input_schema)
    jsonschema.validate({"x": SAMPLE}, schema)
    vector = schema_of(Sample)["properties"]["vector"]["anyOf"][0]
    if "$ref" in vector:  # newer versions of numpy define NDArray by a type statement
        vector = schema["$defs"][vector["$ref"].rpartition("/")[2]]
    assert vector["x-dtype"] == "float32"
    for name in SAMPLE:
        with pytest.raises(jsonschema.ValidationError):
            jsonschema.validate({"x": {name: {"a": 1}}}, schema)
    assert schema_of(Image.Image)["anyOf"][0]["contentEncoding"] == "base64"


def test_field_that_took_a_list_still_gets_it():
    class Own(Model):
        before: Annotated[np.ndarray, pydantic.BeforeValidator(lambda v: np.array(v * 2))]
        skipped: pydantic.SkipValidation[np.ndarray]
        either: np.ndarray | list[int]

    got = take(Own, {"before": [1], "skipped": [1], "either": [1]})
    assert (got.before.tolist(), type(got.skipped), type(got.either)) == ([1, 1], list, list)


def test_tag_of_a_union_says_which_field_is_an_array():
    class Dense(Model):
        kind: Literal["dense"]
        v: np.ndarray

    class Listed(Model):
        kind: Literal["listed"]
        v: list[int]

    hint = Annotated[Dense | Listed, pydantic.Field(discriminator="kind")]
    assert type(take(hint, {"kind": "dense", "v": [1]}).v) is np.ndarray
    assert type(take(hint, {"kind": "listed", "v": [1]}).v) is list


def test_damaged_image_fails_alone_and_each_caller_gets_its_sparse_row():
    @tool(batch=4)
    def sizes(image: list[Image.Image]) -> sparse.csr_array:
        return sparse.csr_array([each.size for each in image])

    with Harness(sizes) as tools:
        bad, good = (tools.start("sizes", image=v) for v in (file_of(RED)[:45], TEXT))
        assert take(sparse.csr_array, good.result()).toarray().tolist() == [3, 2]
        with pytest.raises(errors.InvalidArgumentsError):
            bad.result()


def test_file_in_memory_is_all_its_bytes_wherever_its_position_is():
    class Loose(pydantic.BaseModel):
        file: Any

    file = io.BytesIO()
    file.write(b"a\nb")
    assert sent([file, Loose(file=[file])]) == [b"a\nb", {"file": [b"a\nb"]}]


@pytest.mark.parametrize("hint", [dict[str, Any], dict[str, Any] | None, Sample])
def test_tag_in_the_place_of_a_map_is_named(hint):
    assert '{"$map": [["$set", …]]}' in refusal(hint, {1}).message
    assert "$map" not in refusal(hint, [1]).message


def test_a_transparent_colour_becomes_an_alpha_channel():
    image = take(Image.Image, file_of(RED, transparency=(255, 0, 0)))
    assert sent(image)[0, 0].tolist() == [255, 0, 0, 0]


def test_a_result_in_another_colour_space_is_refused():
    with pytest.raises(errors.InvalidResultError, match="the mode HSV"):
        _values.encode(RED.convert("HSV"), strict=True)
