"""What an adapter offers to MCP clients besides tools, and what a tool can ask of its client.

::

    from snakepit import mcp, tool


    @mcp.resource("notes://{name}")
    def note(name: str) -> str: ...


    @mcp.prompt
    def review(code: str) -> str: ...


    @tool
    def erase(name: str) -> None:
        if mcp.elicit(f"Erase {name}?").accepted:
            ...
"""

from snakepit.mcp._offers import Message, completion, prompt, resource
from snakepit.mcp._questions import Answer, aelicit, asample, elicit, sample

__all__ = [
    "Answer",
    "Message",
    "aelicit",
    "asample",
    "completion",
    "elicit",
    "prompt",
    "resource",
    "sample",
]
