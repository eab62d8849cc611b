"""One of everything that MCP offers, for clients/mcp_notes.py and clients/mcp_notes.mjs."""

import asyncio
import enum
import logging
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

import pydantic
from PIL import Image
from snakepit import Adapter, Context, File, errors, mcp, tool


class Size(enum.Enum):
    SMALL = "small"
    LARGE = "large"


@dataclass
class Order:
    size: Size
    count: int = 1
    remark: str | None = None


@dataclass
class Report:
    title: str
    pages: dict[str, tuple[int, Image.Image]]
    table: File


class Scan(pydantic.BaseModel):
    page: bytes


def noise() -> Image.Image:
    return Image.effect_noise((256, 256), 64)


class Notes(Adapter):
    @tool(title="A report", read_only=True, open_world=False)
    def report(self) -> Report:
        return Report("May", {"cover": (1, noise())}, File("a b.csv", b"a,b\n"))

    @tool
    def frames(self) -> Iterator[str | Image.Image]:
        yield from ("first", noise(), "second", noise())

    @tool
    def scan(self) -> Scan:
        return Scan(page=File.image(noise()).content)

    @tool
    def table(self) -> object:
        import pandas as pd  # noqa: PLC0415  the other tests start sooner without it

        return pd.DataFrame({"n": [1.5], "file": [File("a.txt", b"hi")]})

    @tool(timeout=0.3)
    def hurry(self) -> None:
        mcp.elicit("Quick!")

    @tool
    def whoami(self, ctx: Context) -> tuple[str, str]:
        return ctx.caller.name, ctx.caller.address

    @tool(cache=4)
    def cached(self, ctx: Context) -> tuple[float, int, Image.Image]:
        ctx.logger.debug("drawing")
        return time.time(), len(ctx.metadata), noise()

    @tool(batch=4)
    def batched(self, n: list[int]) -> list[Image.Image]:
        return [noise() for _ in n]

    @tool
    def visit(self, ctx: Context) -> int:
        ctx.session.state["visits"] = ctx.session.state.get("visits", 0) + 1
        return ctx.session.state["visits"]

    @tool
    def visit_and_ask(self, ctx: Context) -> str:
        self.visit(ctx)
        return mcp.elicit("Sure?").action

    @tool(task=True)
    def visit_as_task(self, ctx: Context) -> int:
        return self.visit(ctx)

    @tool
    async def chatter(self, ctx: Context, word: str) -> None:
        logging.getLogger("library").warning("for the operator")
        ctx.logger.debug("%s in detail", word)
        for n in range(20):
            ctx.logger.info("%s %d", word, n)
            await asyncio.sleep(0)

    @tool
    def order(self) -> str:
        wanted = mcp.elicit("What?", Order).data
        return f"{wanted.count} {wanted.size.name}: {mcp.elicit('Sure?').action}"

    @tool(task=True)
    async def survey(self) -> int:
        return (await mcp.aelicit("How many?", int)).data

    @tool(task=True)
    def double(self, n: int) -> int:
        return 2 * n

    @tool(task=True)
    def hold(self, ctx: Context, path: str) -> str:
        """Makes a file, and runs until that is removed."""
        try:
            Path(path).touch()
            while Path(path).exists():
                ctx.progress(0, message="holding")
                time.sleep(0.02)
        finally:
            Path(path).unlink(missing_ok=True)
        return "released"

    @mcp.resource("notes://index", mime_type="text/markdown")
    def index(self) -> str:
        return "# Notes"

    @mcp.resource("notes://{year}/{path*}{?page,raw}")
    def note(self, year: int, path: str, page: int = 1, raw: bool = False) -> list:
        if year < 2000:
            raise errors.NotFoundError("no such note")
        return [year, path, page, raw]

    @mcp.completion(note, "path")
    def paths(self, path: str, year: int = 0) -> list[str]:
        return [f"{path}{year + n}" for n in range(150)]

    @mcp.prompt(title="Review")
    def review(self, text: str, lines: list[int], tone: Literal["kind", "blunt"] = "kind") -> list:
        return [f"{text} {sum(lines)} {tone}", noise(), mcp.Message("Gladly.", "assistant")]
