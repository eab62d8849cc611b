"""Indexes documents into a file, with a line for each run."""

import json
import time
from pathlib import Path

from snakepit import tool


@tool
def index(name: str, text: str, into: Path) -> int:
    """Adds a document's words to the index, and counts them. A second run would add them again."""
    words = sorted(set(text.lower().split()))
    time.sleep(0.2)  # stands for a model
    with into.open("a") as file:
        file.write(json.dumps({"name": name, "words": words}) + "\n")
    return len(words)
