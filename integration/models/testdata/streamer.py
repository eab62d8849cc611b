"""distilgpt2 behind transformers' streamer, which needs a thread."""

import os
import threading
from collections.abc import Iterator
from typing import Any

from snakepit import Context, tool
from transformers import AutoModelForCausalLM, AutoTokenizer, TextIteratorStreamer

tokenizer = AutoTokenizer.from_pretrained("distilbert/distilgpt2")
model = AutoModelForCausalLM.from_pretrained("distilbert/distilgpt2")


def options(tokens: int) -> dict[str, Any]:
    inputs = tokenizer("The snake said", return_tensors="pt")
    return {**inputs, "max_new_tokens": tokens, "min_new_tokens": tokens, "repetition_penalty": 1.3}


@tool
def generate(ctx: Context, tokens: int) -> Iterator[str]:
    streamer = TextIteratorStreamer(tokenizer, skip_prompt=True)
    ctx.thread(model.generate, **options(tokens), streamer=streamer)
    yield from streamer


@tool
def state() -> dict[str, int]:
    generating = sum("generate" in thread.name for thread in threading.enumerate())
    return {"pid": os.getpid(), "generating": generating}
