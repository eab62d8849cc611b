"""The adapter of `make soak`."""

import os
import time
import uuid

from snakepit import Context, tool


@tool
def visit(ctx: Context, user: str, seconds: float) -> dict[str, int | str]:
    """Counts a session's calls in its memory. Each run has an answer of its own."""
    time.sleep(seconds)
    answer = {"run": uuid.uuid4().hex, "pid": os.getpid(), "user": user, "count": 0}
    if ctx.session is None:
        return answer
    memory = ctx.session.memory
    memory["count"] = memory.get("count", 0) + 1
    memory["ballast"] = os.urandom(2000)
    return answer | {"user": memory.setdefault("user", user), "count": memory["count"]}
