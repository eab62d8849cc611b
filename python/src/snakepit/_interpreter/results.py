"""What the interpreter's tools return. The docstrings become the schemas that models read."""

# The annotations aren't postponed: msgspec reads them.

from typing import Annotated, Any, Literal

import msgspec

from snakepit._api.file import File

State = Literal["kept", "rolled_back", "restored", "lost"]


class FileEntry(msgspec.Struct):
    """A file in the session's folder.

    Attributes:
        name: its path below the folder, as get_file takes it.
        size: its size in bytes.
    """

    name: str
    size: int


def file_entry(name: str, size: int) -> FileEntry:
    """Escapes the bytes of a name that aren't UTF-8."""
    return FileEntry(name.encode(errors="backslashreplace").decode(), size)


class Variable(msgspec.Struct):
    """A variable of the session.

    Attributes:
        name: its name.
        type: the name of its type.
        summary: its shape, its length or a short value.
    """

    name: str
    type: str
    summary: str


class CellError(msgspec.Struct):
    """Why a cell hasn't run to its end.

    Attributes:
        type: the exception's class, or Timeout, or Crash if the process has died.
        message: the exception's text.
        traceback: the traceback with the cell's lines; empty for Crash. For Timeout it has the
            lines that were running.
    """

    type: str
    message: str
    traceback: str = ""


class Output(msgspec.Struct):
    """One thing that a cell has written or shown.

    Attributes:
        type: stdout, stderr, display for what it has shown, or value for its last expression.
        bundle: its forms by their media types, such as text/plain, text/html and image/png. JSON
            is given as its text, and binary data in base64.
    """

    type: Literal["stdout", "stderr", "display", "value"]
    bundle: dict[str, str]


# By this keyword MCP's door and the web page know the bundles.
_Outputs = Annotated[list[Output], msgspec.Meta(extra_json_schema={"x-bundles": True})]


class Result(msgspec.Struct):
    """What a cell has done.

    Attributes:
        stdout: what it has printed.
        stderr: its warnings and other error output.
        value: the last expression as a notebook shows it; null if there is none.
        data: that value as JSON, if it consists of numbers, texts, lists and dicts; else null.
        images: its figures and pictures.
        files: the files that are new or changed.
        error: null if the cell has run to its end.
        cell: its number in the session; 1 says that it began without variables. The number of a
            cell that is undone is used again.
        state: kept: the variables are as this cell has left them. rolled_back: they are as before
            this cell. restored: as kept, but they were loaded from a checkpoint first. lost: what
            earlier calls did to them is missing.
        not_kept: the variables and files that couldn't be restored, and are gone.
        lost_calls: how many earlier calls are known to be missing.
        previous_rolled_back: the previous cell was stopped without a result, and is undone.
        truncated: a part of the output, the value, the images or the list of files is left out.
        notes: sentences that explain the state and what is left out.
        outputs: all that it has written and shown, in order.
    """

    stdout: str
    stderr: str
    value: str | None
    data: Any
    images: list[File]
    files: list[FileEntry]
    error: CellError | None
    cell: int
    state: State
    not_kept: list[str]
    lost_calls: int
    previous_rolled_back: bool
    truncated: bool
    notes: list[str]
    outputs: _Outputs | msgspec.UnsetType = msgspec.UNSET
