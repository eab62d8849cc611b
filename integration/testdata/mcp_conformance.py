"""The tools, resources and prompts that MCP's conformance suite expects, under its names."""

import asyncio
import io
import time
import wave
from dataclasses import dataclass
from typing import Literal

from PIL import Image
from snakepit import Context, File, errors, mcp, tool


@dataclass
class Account:
    username: str
    email: str


@dataclass
class Profile:
    name: str = "John Doe"
    age: int = 30
    score: float = 95.5
    status: Literal["active", "inactive", "pending"] = "active"
    verified: bool = True


@tool
def test_simple_text() -> str:
    """Gives a text."""
    return "a text"


@tool
def test_image_content() -> Image.Image:
    """Gives a pixel."""
    return Image.new("RGB", (1, 1), "red")


@tool
def test_audio_content() -> File:
    """Gives silence."""
    content = io.BytesIO()
    with wave.open(content, "wb") as sound:
        sound.setparams((1, 2, 8000, 0, "NONE", ""))
        sound.writeframes(bytes(160))
    return File("silence.wav", content.getvalue())


@tool
def test_embedded_resource() -> File:
    """Gives a file."""
    return File("note.txt", b"a note")


@tool
def test_multiple_content_types() -> tuple[str, Image.Image, File]:
    """Gives a mix."""
    return "a caption", test_image_content(), test_embedded_resource()


@tool
def test_tool_with_logging(ctx: Context) -> None:
    """Logs three lines."""
    for step in range(3):
        ctx.logger.info("step %d", step)


@tool
def test_error_handling() -> None:
    """Fails."""
    raise ValueError("as asked")


@tool
def test_tool_with_progress(ctx: Context) -> None:
    """Reports three steps, far enough apart for none to be skipped."""
    for done in (0, 50, 100):
        ctx.progress(done, 100)
        time.sleep(0.3)


@tool
def test_sampling(prompt: str) -> str:
    """Asks the model."""
    return mcp.sample(prompt)


@tool
def test_elicitation(message: str) -> str:
    """Asks the user."""
    return repr(mcp.elicit(message, Account))


@tool
def test_elicitation_sep1034_defaults() -> str:
    """Asks with defaults."""
    return repr(mcp.elicit("Who are you?", Profile))


@tool
def test_elicitation_sep1330_enums() -> str:
    """Asks with each form of a choice."""
    plain = {"type": "string", "enum": [f"option{n}" for n in "123"]}
    titled = [{"const": f"value{n}", "title": f"Value {n}"} for n in "123"]
    fields = {
        "untitledSingle": plain,
        "titledSingle": {"type": "string", "oneOf": titled},
        "legacyEnum": {"type": "string", "enum": ["opt1", "opt2"], "enumNames": ["One", "Two"]},
        "untitledMulti": {"type": "array", "items": plain},
        "titledMulti": {"type": "array", "items": {"anyOf": titled}},
    }
    return repr(mcp.elicit("Choose.", {"type": "object", "properties": fields}))


@mcp.resource("test://static-text")
def static_text() -> str:
    """A text."""
    return "a text"


@mcp.resource("test://static-binary")
def static_binary() -> Image.Image:
    """A pixel."""
    return test_image_content()


@mcp.resource("test://template/{number}/data")
def template(number: int) -> dict[str, int]:
    """A number."""
    return {"id": number}


@mcp.prompt
def test_simple_prompt() -> str:
    """A greeting."""
    return "Hello."


@mcp.prompt
def test_prompt_with_arguments(arg1: str, arg2: str) -> str:
    """Two words."""
    return f"{arg1} and {arg2}"


@mcp.prompt
def test_prompt_with_embedded_resource(resourceUri: str) -> list[File | str]:  # noqa: N803  the suite's name
    """A file."""
    return [test_embedded_resource(), f"Compare it with {resourceUri}."]


@mcp.prompt
def test_prompt_with_image() -> list[mcp.Message]:
    """A picture."""
    return [mcp.Message(test_image_content()), mcp.Message("Describe it.")]


# The scenarios of the revision 2026-07-28 need these too.


@dataclass
class Name:
    name: str


@dataclass
class Confirmation:
    ok: bool


def ask_for(field, kind="string"):
    """Asks for one optional field, because the suite answers some forms with other fields."""
    return mcp.elicit(f"Your {field}?", {"type": "object", "properties": {field: {"type": kind}}})


@tool
def test_missing_capability() -> str:
    """Asks the model of a client that declares no sampling."""
    return mcp.sample("Hello.")


@tool
def test_streaming_elicitation() -> str:
    """Asks the user."""
    return repr(mcp.elicit("Who are you?", Name))


@tool
def test_logging_tool(ctx: Context) -> None:
    """Logs a line."""
    ctx.logger.info("a line")


@tool
def test_input_required_result_elicitation() -> str:
    """Asks for a name."""
    return repr(mcp.elicit("What is your name?", Name))


@tool
def test_input_required_result_sampling() -> str:
    """Asks the model."""
    return mcp.sample("What is the capital of France?", max_tokens=100)


@tool
def test_input_required_result_request_state() -> str:
    """Goes on after a question."""
    return f"state-ok {mcp.elicit('Please confirm', Confirmation)}"


@tool
def test_input_required_result_tampered_state() -> str:
    """Goes on after a question."""
    return test_input_required_result_request_state()


@tool
def test_input_required_result_multi_round() -> str:
    """Asks twice."""
    return f"{ask_for('name')} {ask_for('color')}"


@tool
def test_input_required_result_capabilities() -> str:
    """Asks the user if the client can do that, and else the model."""
    try:
        return repr(ask_for("name"))
    except errors.UnimplementedError:
        return mcp.sample("Hello.")


@mcp.prompt
def test_input_required_result_prompt() -> str:
    """A prompt that asks."""
    return repr(ask_for("context"))


@tool
def greet(name: str) -> str:
    """Is never a task."""
    return f"Hello, {name}!"


@tool(task=True)
async def slow_compute(seconds: float, label: str = "") -> str:
    """Waits."""
    await asyncio.sleep(seconds)
    return label


@tool(task=True)
def failing_job() -> None:
    """Fails."""
    raise ValueError("as asked")


@tool(task=True)
def confirm_delete(filename: str) -> str:
    """Asks inside a task."""
    return f"{filename}: {ask_for('confirm', 'boolean')}"


@tool(task=True)
async def multi_input() -> str:
    """Asks twice at once."""
    form = {"type": "object", "properties": {"name": {"type": "string"}}}
    return repr(await asyncio.gather(mcp.aelicit("Who?", form), mcp.aelicit("And who?", form)))
