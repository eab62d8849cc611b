"""Meeting notes: splits a transcript, indexes each part as a job, and then sums it up."""

import json
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from snakepit import Context, tool

INDEX = Path("index.jsonl")


@dataclass
class Summary:
    """What a meeting was about."""

    parts: int
    topics: list[str]


def _words(text: str) -> list[str]:
    return [word for word in text.lower().replace(".", " ").split() if len(word) > len("that")]


def _entries() -> list[dict[str, str]]:
    return [json.loads(line) for line in INDEX.read_text().splitlines()] if INDEX.exists() else []


@tool
def upload(ctx: Context, meeting: str, transcript: str) -> None:
    """Stores a job for each line, and the job `meeting`, which waits for them."""
    parts = [
        ctx.submit("index", {"text": text}, id=f"{meeting}/part-{n:02}")
        for n, text in enumerate(transcript.splitlines())
    ]
    ctx.submit("summarize", id=meeting, needs=parts)


@tool
def index(ctx: Context, text: str) -> list[str]:
    """Adds a part to the index, and returns its words. A second run would add it again."""
    time.sleep(0.2)  # stands for a model
    with INDEX.open("a") as file:
        file.write(json.dumps({"part": ctx.job_id, "text": text}) + "\n")
    return _words(text)


@tool
def summarize(ctx: Context) -> Summary:
    """Runs when all parts are done, and reads their results."""
    parts = list(ctx.needed())
    counts = Counter(word for part in parts for word in part.result)
    return Summary(len(parts), [word for word, _ in counts.most_common(2)])


@tool(cron="0 3 * * *", zone="Europe/Berlin")
def count_entries() -> int:
    """Runs each night, for as long as this file declares it."""
    return len(_entries())
