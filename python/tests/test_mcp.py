"""A worker's part of MCP. integration/mcp_test.go has the whole way, with the official clients."""

import io
import json
import os
import pathlib
import subprocess
import sys
from dataclasses import dataclass
from typing import Annotated, Literal

import pydantic
import pytest
from PIL import Image

from snakepit import Adapter, DefinitionError, _values, errors, mcp, tool
from snakepit._api.mcpclient import McpClient
from snakepit._telemetry import log
from snakepit._values import pictures
from snakepit.mcp._forms import Form
from snakepit.testing import Harness


@pytest.mark.parametrize(
    "options", [{"title": 1}, {"read_only": "yes"}, {"read_only": True, "destructive": True}]
)
def test_a_wrong_annotation_is_refused(options):
    with pytest.raises(DefinitionError, match=next(iter(options))):
        tool(name="a", **options)(lambda: None)


@pytest.mark.parametrize(
    ("uri", "why"),
    [
        ("notes", "SCHEME://"),
        ("notes://a b", "SCHEME://"),
        ("notes://a:b", "SCHEME://"),
        ("notes://{other}", "needs a parameter 'other'"),
        ("notes://all{?name}", "'name' needs a default"),
        ("notes://{name}", "the same URI"),
    ],
)
def test_a_resource_that_no_client_could_read_is_refused(uri, why):
    def load():
        class Notes(Adapter):
            @mcp.resource("notes://{name}")
            def first(self, name: str): ...

            @mcp.resource(uri)
            def second(self, name: str): ...

        with Harness(Notes):
            pass

    with pytest.raises(DefinitionError, match=why):
        load()


def test_one_function_is_not_both_a_tool_and_a_prompt():
    with pytest.raises(DefinitionError, match="write a second one"):
        tool(name="a")(mcp.prompt(name="a")(lambda: None))


@pytest.mark.parametrize(("cache", "why"), [(0, "no MCP client"), (1, "its cache")])
def test_a_question_without_a_client_of_its_own_fails(cache, why):
    class Asking(Adapter):
        @tool(cache=cache)
        def ask(self):
            mcp.elicit("Sure?")

    with Harness(Asking) as harness, pytest.raises(errors.UnimplementedError, match=why):
        harness.call("ask")


class Pizza(pydantic.BaseModel):
    toppings: list[Literal["ham", "egg"]]
    count: int | None = pydantic.Field(None, ge=1)


@dataclass
class Meal:
    pizza: Pizza


def test_a_form_is_flat_and_its_answer_has_the_asked_type():
    form = Form(Pizza)
    toppings, count = form.schema["properties"].values()
    assert toppings["items"]["type"] == "string"
    assert (count["type"], count["minimum"], "default" in count) == ("integer", 1, False)
    assert form.value_of({"toppings": ["egg"]}) == Pizza(toppings=["egg"])
    assert Form(["a", "b"]).value_of({"value": "b"}) == "b"
    with pytest.raises(TypeError, match="'pizza'"):
        Form(Meal)


def test_an_exclusive_bound_of_an_integer_is_in_the_form():
    field = Form(Annotated[int, pydantic.Field(gt=0, lt=5)]).schema["properties"]["value"]
    assert (field["minimum"], field["maximum"]) == (1, 4)


def test_choices_of_any_type_are_texts_in_the_form():
    @dataclass
    class Order:
        sizes: list[Literal[1, 2]]
        tip: Literal[10, 20] = 20

    form = Form(Order)
    tip = form.schema["properties"]["tip"]
    assert (tip["type"], tip["enum"], tip["default"]) == ("string", ["10", "20"], "20")
    assert form.value_of({"sizes": ["2"], "tip": "10"}) == Order([2], 10)
    assert Form([1, "1"]).value_of({"value": "'1'"}) == "1"


def test_only_a_yes_is_true():
    answers = [("accept", None), ("accept", 0), ("accept", False), ("decline", None)]
    assert [bool(mcp.Answer(*answer)) for answer in answers] == [True, True, False, False]


def test_a_client_gets_no_traceback_and_no_line_after_a_failure():
    notes = []

    class Failing:
        def tell(self, _tool, arguments):
            notes.append(json.loads(arguments["json"])["note"])
            return False

    logger = log.for_call("tool", "", "", McpClient(Failing(), "relay,secret,warning,"))
    logger.info("too low")
    logger.error("step %d", 1, exc_info=ValueError("private"))
    logger.error("too late")
    assert notes == [{"level": "error", "text": "step 1"}]


def shown(picture, media_type=""):
    return Image.open(io.BytesIO(pictures.as_file(picture, media_type)["content"]))


@pytest.mark.parametrize("mode", [mode for mode in Image.MODES if mode != "I;16N"])
def test_an_image_of_any_mode_is_a_picture(mode):
    assert shown(Image.new(mode, (3, 2))).size == (3, 2)
    assert shown(Image.new(mode, (3, 2)), "image/jpeg").format == "JPEG"


def test_floats_are_spread_from_black_to_white():
    image = Image.new("F", (2, 1), 0.25)
    image.putpixel((1, 0), 0.5)
    assert shown(image).tobytes() == b"\0\xff"


@pytest.mark.parametrize(("odd", "shade"), [("nan", 0), ("-inf", 0), ("inf", 255)])
def test_a_float_that_is_not_finite_leaves_the_others_their_shades(odd, shade):
    image = Image.new("F", (3, 1), 0.25)
    image.putpixel((0, 0), float(odd))
    image.putpixel((2, 0), 0.5)
    assert list(shown(image).tobytes()) == [shade, 0, 255]


def test_a_large_photo_is_a_jpeg():
    assert shown(Image.frombytes("RGB", (1100, 1000), os.urandom(3_300_000))).format == "JPEG"


PLOT = """
import contextlib, dataclasses, io
import matplotlib.pyplot as plt
from PIL import Image
from snakepit._values import figures
from snakepit import Adapter, errors, tool
from snakepit.testing import Harness

@dataclasses.dataclass
class Report:
    figure: plt.Figure
    axes: object

class Plots(Adapter):
    @tool
    def grid(self) -> Report:
        return Report(*plt.subplots(2, 2))

    @tool
    def frames(self, fails: bool):
        figure = plt.figure()
        for n in range(3):
            plt.plot([0, n])
            yield figure
        assert not fails

    @tool
    def line(self):
        plt.plot([0, 1])
        return len(plt.gca().lines), plt.gcf()

with Harness(Plots, declared=True) as harness:
    assert [harness.call("line")[0], harness.call("line")[0]] == [1, 1]
    report = harness.call("grid")
    assert "PNG" in str(report["figure"]) and report["axes"] == "figure.png", report
    assert len(set(map(str, harness.call("frames", fails=False)))) == 3
    with contextlib.suppress(errors.Error, AssertionError):
        harness.call("frames", fails=True)
assert plt.get_fignums() == []

def size_with_a_label_at(x):
    figure, axes = plt.subplots()
    axes.text(x, 0.5, "label")
    return Image.open(io.BytesIO(figures.as_file(figure, 1, "")["content"])).size

assert size_with_a_label_at(0.5) == (640, 480)
assert 700 < size_with_a_label_at(1.3)[0] < 900
assert size_with_a_label_at(1000) == (1280, 480)
"""


@pytest.mark.slow
def test_a_figure_is_sent_once_and_closed_at_the_end_of_its_call():
    subprocess.run([sys.executable, "-c", PLOT], check=True, env=os.environ | {"MPLBACKEND": "agg"})  # noqa: S603  its own script


def test_only_the_secrets_of_pydantic_are_masked():
    @dataclass
    class Vault:
        name: str

        def get_secret_value(self):
            return "private"

    class Own(pydantic.SecretStr):
        def get_secret_value(self):
            return super().get_secret_value()

    class Keeping(Adapter):
        @tool
        def both(self):
            return [Vault("a"), Own("b"), pydantic.Secret[int](1)]

    with Harness(Keeping, declared=True) as harness:
        assert harness.call("both") == [{"name": "a"}, "**********", "**********"]


Below = Annotated[
    pathlib.Path, pydantic.Field(alias="path"), pydantic.AfterValidator(lambda path: "/srv" / path)
]


@pytest.mark.parametrize("path", ["../a", "a/../../b", "/etc/passwd"])
def test_a_resource_that_is_called_as_a_tool_checks_its_path(path):
    class Docs(Adapter):
        @mcp.resource("docs://{path*}{?near}")
        async def docs(self, file: Below, near: str = "", /) -> str:
            return f"{file} {near}"

    with Harness(Docs) as harness:
        assert harness.call("docs", path="a/..b", near=path) == f"/srv/a/..b {path}"
        with pytest.raises(errors.InvalidArgumentsError, match="segment"):
            harness.call("docs", path=path)


def test_an_opened_photo_is_upright_and_one_that_was_turned_stays():
    exif, file = Image.Exif(), io.BytesIO()
    exif[0x0112] = 6
    Image.new("RGB", (40, 20)).save(file, "JPEG", exif=exif)
    photo = Image.open(file)
    assert shown(photo).size == shown(photo.rotate(-90, expand=True)).size == (20, 40)


def test_a_photo_with_a_damaged_tag_is_sent_as_it_is():
    file = io.BytesIO()
    Image.new("RGB", (40, 20)).save(file, "PNG", exif=b"Exif\0\0garbagegarbage")
    assert shown(Image.open(file)).size == (40, 20)


def test_a_picture_that_cannot_be_drawn_is_an_error(tmp_path):
    Image.new("RGB", (4, 4)).save(tmp_path / "a.png")
    with Image.open(tmp_path / "a.png") as closed:
        pass
    wanted = pictures.wish.set(pictures.Wish(images=True, media_type="", sent_figures=[]))
    try:
        with pytest.raises(errors.InvalidResultError, match=r"\$\.a.*can't be drawn: \w"):
            _values.encode({"a": closed})
    finally:
        pictures.wish.reset(wanted)


@pytest.mark.parametrize(
    ("hint", "sent"),
    [
        (Annotated[str, pydantic.StringConstraints(strip_whitespace=True)], " ../x"),
        (bytes, "Li4veA=="),
        (bytes, bytearray(b"../x")),
    ],
)
def test_a_path_is_also_checked_as_its_hint_converts_it(hint, sent):
    class Docs(Adapter):
        @mcp.resource("docs://{path*}")
        def docs(self, path: hint) -> None:
            pass

    with Harness(Docs) as harness, pytest.raises(errors.InvalidArgumentsError, match="segment"):
        harness.call("docs", path=sent)
