"""The tools of builtin:interpreter. Models read their docstrings."""

# The annotations aren't postponed: the SDK reads them.

from base64 import b64decode
from collections.abc import Callable
from dataclasses import replace
from pathlib import PurePosixPath
from typing import Annotated, Final, TypeVar, cast

import msgspec
from typing_extensions import override

from snakepit import errors
from snakepit._api.adapter import Adapter
from snakepit._api.file import File
from snakepit._api.tool import MARK, definition_of, tool
from snakepit._calls.call import Call
from snakepit._calls.memories import running_call
from snakepit._interpreter import description, launch, messages, notes, output
from snakepit._interpreter.results import FileEntry, Result, Variable, file_entry
from snakepit._interpreter.session import Session
from snakepit._sessions.memory.keeper import Keeper
from snakepit._sessions.memory.save import Terms
from snakepit._sessions.memory.stay import Stay
from snakepit._sessions.memory.store import Connection
from snakepit._sessions.memory.tracker import Taken

# What a result of get_file needs beside the content, in bytes.
_ENVELOPE: Final = 8 << 10


F = TypeVar("F")


def _with_description_of_pool(function: F) -> F:
    text = " ".join(description.of_pool().split())  # a line break would end the indentation
    function.__doc__ = (function.__doc__ or "").replace("{pool}", text)
    return function


def _marked_as_cell(function: F) -> F:
    """Lets the other nodes of a cluster know the tool whose timeout extends a call's deadline."""
    mark = definition_of(function)
    assert mark is not None  # noqa: S101  it's above @tool
    setattr(function, MARK, replace(mark, annotations=(*mark.annotations, ("cell", True))))
    return function


class Interpreter(Adapter, Keeper):
    """Runs Python code in sessions that keep their variables and files."""

    def __init__(
        self,
        preload: str = launch.PRELOAD,
        max_output: Annotated[int, msgspec.Meta(ge=256, le=1 << 20)] = output.DEFAULT_LIMIT,
    ) -> None:
        """Takes the pool's adapter_args.

        Args:
            preload: the modules that the forkserver has imported, with commas between them.
            max_output: how many bytes a result has of stdout, stderr, value and data, each.
        """
        del preload
        self._max_output = max_output
        self._owner: str | None = None

    @override
    def setup(self) -> None:
        kernels = launch.take_kernels()
        kernels.start()
        for stream in kernels.outputs:
            stream.limit = min(self._max_output, stream.max_streamed)
        self._session = Session(kernels)

    @override
    def close(self) -> None:
        self._session.close()

    # This is no generator, so that a caller who doesn't stream gets one result and no list. It
    # sends chunks through its Call if the caller streams.
    @_marked_as_cell
    @tool(cancel="cooperative", title="Run Python")
    @_with_description_of_pool
    def run(
        self,
        code: str,
        timeout: Annotated[float, msgspec.Meta(gt=0)] | None = None,
        console: bool = False,
    ) -> Result:
        """Run Python code as a cell of a notebook, and get its output, last value and pictures.

        Variables, imports and files stay for the session's later cells. The last expression is the
        value, so it needs no print. Figures of matplotlib, images of Pillow and display(...) come
        back as pictures. `await` works at the top level. `host.NAME(key=value)` calls a tool of the
        application, if it offers any. Packages can't be installed, and a sandbox has no network.

        A cell that raises keeps what it has done. After a crash, a timeout or a MemoryError the
        variables are as before the cell. Read `notes` whenever `state` isn't "kept".

        {pool}

        Args:
            code: the cell's source.
            timeout: after so many seconds the cell is stopped and undone. Give it for a cell that
                needs more than the default time. The operator's limits and a deadline of the
                whole call still hold.
            console: for a prompt that sends single lines. Figures stay open until plt.show(), and
                each sys.exit() is an error, at which the prompt can end.
        """
        _utf8(code, "code", "strict")
        # The SDK sends an encoded result as it is, and takes the schema from the annotation.
        return cast("Result", self._session.run(self._call(), code, timeout, console=console))

    @tool(cancel="cooperative", idempotent=True, title="Write a file")
    def put_file(
        self,
        name: str,
        text: str | None = None,
        base64: str | None = None,
        content: str | bytes | None = None,
    ) -> FileEntry:
        """Write a file into the session's folder, in which cells run. It replaces one of that name.

        Args:
            name: a relative path, such as "data/sales.csv". Missing folders are made.
            text: the text of a text file. It's written as UTF-8.
            base64: the bytes of a binary file, in base64.
            content: for programs that send bytes. A string here is written as text is.
        """
        if sum(map(bool, (text, base64, content))) > 1:
            raise errors.InvalidArgumentsError("give only one of text, base64 and content")
        if text is None and base64 is None and content is None:
            hint = 'for an empty file, give text=""'
            raise errors.InvalidArgumentsError("give one of text, base64 and content", hint=hint)
        given = _decoded(base64 or "") or text or content or b""
        data = _utf8(given, "text") if isinstance(given, str) else given
        call = self._call()
        if not call.request.session:
            text = "the call names no session, so no cell could read the file"
            hint = notes.how_to_name_a_session(call.request)
            raise errors.InvalidArgumentsError(text, hint=hint)
        self._session.ask(call, messages.PutFile(_utf8(name, "name"), data), messages.Done)
        return file_entry(name, len(data))

    @tool(cancel="cooperative", idempotent=True, read_only=True, title="Read a file")
    def get_file(self, name: str) -> File:
        """Get a file from the session's folder.

        Args:
            name: its path, as run and list_files give it.
        """
        call = self._call()
        request = messages.GetFile(_utf8(name, "name"), max(call.link.max_payload - _ENVELOPE, 0))
        try:
            found = self._session.ask(call, request, messages.Content)
        except errors.Error as e:
            if not call.request.session and not e.hint:
                e.hint = f"This call names no session. {notes.how_to_name_a_session(call.request)}"
            raise
        return File(PurePosixPath(name).name, found.content)

    @tool(cancel="cooperative", idempotent=True, read_only=True, title="List the files")
    def list_files(self) -> list[FileEntry]:
        """List the files in the session's folder and below it."""
        return self._session.ask(self._call(), messages.ListFiles(), messages.Listing).files

    @tool(cancel="cooperative", idempotent=True, read_only=True, title="List the variables")
    def variables(self) -> list[Variable]:
        """List the session's variables, functions and modules, with their types and sizes."""
        request = messages.ListVariables()
        return self._session.ask(self._call(), request, messages.Variables).variables

    @tool(cancel="cooperative", idempotent=True, destructive=True, title="Restart Python")
    def reset(self, files: bool = False) -> None:
        """Forget all variables and imports, and end the programs that cells have started.

        Args:
            files: also remove the session's files.
        """
        call = self._call()
        self._session.reset(call, keeps_files=not files)
        if files:
            self._session.ask(call, messages.RemoveFiles(), messages.Done)

    @override
    def load_memory(self, stay: Stay, store: Connection | None, check: Callable[[], None]) -> None:
        self._session.load(self._call(), stay, store, check)

    @override
    def save_memory(self, store: Connection, connect: Callable[[], None], terms: Terms) -> Taken:
        return self._session.save(store, connect, terms)

    def _call(self) -> Call:
        """Gives the running call, and refuses it if this worker has served another caller."""
        call = running_call()
        assert call is not None  # noqa: S101  only tools and hooks get here
        session = call.request.session
        if self._owner is not None and (session != self._owner or not session):
            raise errors.InternalError("this interpreter has served another caller")
        self._owner = session
        return call


def _decoded(base64: str) -> bytes:
    try:
        return b64decode("".join(base64.split()), validate=True)
    except ValueError as e:
        text = f"the argument base64 isn't base64 ({e})"
        raise errors.InvalidArgumentsError(text, hint="give a text file as text") from None


def _utf8(text: str, argument: str, handler: str = "surrogateescape") -> bytes:
    """By default gives the bytes that a Go caller has sent, also if they aren't UTF-8."""
    try:
        return text.encode(errors=handler)
    except UnicodeEncodeError as e:
        message = f"the argument {argument} isn't UTF-8 at its character {e.start + 1}"
        hint = "convert it to UTF-8, and cut it only between characters"
        raise errors.InvalidArgumentsError(message, hint=hint) from None
