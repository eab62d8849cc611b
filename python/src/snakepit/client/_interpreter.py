"""The typed clients of builtin:interpreter."""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any, Final, TypeAlias, TypeVar

import msgspec

from snakepit import errors
from snakepit._api.file import File
from snakepit._interpreter.results import FileEntry, Result, Variable
from snakepit.client._awaiting import AsyncClient
from snakepit.client._blocking import Client

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit.client._options import Options

CellResult: TypeAlias = Result

_T = TypeVar("_T")
# A caller's options for the types of other tools' results don't apply here.
_PLAIN: Final[Options] = {"returns": None, "declared": False}


class Interpreter:
    """Runs cells in ``builtin:interpreter``, and reads and writes their files.

    ::

        with snakepit.Client() as client, client.session() as session:
            python = Interpreter(session)
            python.run("x = 6")
            assert python.run("x * 7").data == 42

    Its methods block and raise as those of Client do. Fields that a later host adds to a result
    are ignored.
    """

    def __init__(self, client: Client) -> None:
        """Takes a client, whose options hold for each call.

        Calls with a ``session`` share variables and files. Without one, each call gets a fresh
        interpreter. Set ``pool`` if another pool has tools of the same names.
        """
        _require(client, Client, "an AsyncClient needs AsyncInterpreter")
        self._client = client

    def run(
        self,
        code: str,
        *,
        timeout: float | None = None,
        on_stdout: Callable[[str], object] | None = None,
        on_stderr: Callable[[str], object] | None = None,
    ) -> CellResult:
        """Runs a cell. Its exception, crash or timeout is the result's ``error``, and isn't raised.

        Args:
            code: the cell's source.
            timeout: the seconds after which the cell is stopped and undone. The client's
                ``timeout`` still bounds the whole call.
            on_stdout: gets each piece of output as it's written. If it raises, the call is
                cancelled. The result has the output too.
            on_stderr: the same for error output.
        """
        if on_stdout is None and on_stderr is None:
            return _typed(self._call("run", code=code, timeout=timeout), Result)
        chunk = None
        with self._client.using(**_PLAIN).stream("run", code=code, timeout=timeout) as chunks:
            for chunk in chunks:
                _tell(chunk, on_stdout, on_stderr)
        return _typed(chunk, Result)

    def put_file(self, name: str, content: str | bytes) -> FileEntry:
        """Writes a file into the session's folder, in which cells run; a text as UTF-8.

        ``name`` is a relative path, and missing folders are made. Gives ``name`` and ``size``.
        """
        return _typed(self._call("put_file", name=name, content=_bytes_of(content)), FileEntry)

    def get_file(self, name: str) -> bytes:
        """Reads a file of the session's folder."""
        return _typed(self._call("get_file", name=name), File).content

    def list_files(self) -> list[FileEntry]:
        """Lists the files in the session's folder and below it, with ``name`` and ``size``."""
        return _typed(self._call("list_files"), list[FileEntry])

    def variables(self) -> list[Variable]:
        """Lists the session's variables, with ``name``, ``type`` and ``summary``."""
        return _typed(self._call("variables"), list[Variable])

    def reset(self, *, files: bool = False) -> None:
        """Forgets the variables and imports. With ``files`` it also removes the session's files."""
        self._call("reset", files=files)

    def _call(self, tool: str, **arguments: object) -> Any:
        return self._client.using(**_PLAIN).call(tool, **arguments)


class AsyncInterpreter:
    """Is Interpreter for asyncio. Cancelling a task cancels its call, and undoes a running cell."""

    def __init__(self, client: AsyncClient) -> None:
        """Takes a client, whose options hold for each call."""
        _require(client, AsyncClient, "a Client needs Interpreter")
        self._client = client

    async def run(
        self,
        code: str,
        *,
        timeout: float | None = None,  # noqa: ASYNC109  it is the cell's, and raises nothing
        on_stdout: Callable[[str], object] | None = None,
        on_stderr: Callable[[str], object] | None = None,
    ) -> CellResult:
        """Runs a cell. ``on_stdout`` and ``on_stderr`` may be ``async def``."""
        if on_stdout is None and on_stderr is None:
            return _typed(await self._call("run", code=code, timeout=timeout), Result)
        chunk = None
        async with self._client.using(**_PLAIN).stream("run", code=code, timeout=timeout) as chunks:
            async for chunk in chunks:
                told = _tell(chunk, on_stdout, on_stderr)
                if inspect.isawaitable(told):
                    await told
        return _typed(chunk, Result)

    async def put_file(self, name: str, content: str | bytes) -> FileEntry:
        """Writes a file into the session's folder, in which cells run; a text as UTF-8."""
        entry = await self._call("put_file", name=name, content=_bytes_of(content))
        return _typed(entry, FileEntry)

    async def get_file(self, name: str) -> bytes:
        """Reads a file of the session's folder."""
        return _typed(await self._call("get_file", name=name), File).content

    async def list_files(self) -> list[FileEntry]:
        """Lists the files in the session's folder and below it."""
        return _typed(await self._call("list_files"), list[FileEntry])

    async def variables(self) -> list[Variable]:
        """Lists the session's variables."""
        return _typed(await self._call("variables"), list[Variable])

    async def reset(self, *, files: bool = False) -> None:
        """Forgets the variables and imports. With ``files`` it also removes the session's files."""
        await self._call("reset", files=files)

    async def _call(self, tool: str, **arguments: object) -> Any:
        return await self._client.using(**_PLAIN).call(tool, **arguments)


def _require(client: object, kind: type, hint: str) -> None:
    if not isinstance(client, kind):
        msg = (
            f"the client must be of the class {kind.__name__}, not {type(client).__name__}; {hint}"
        )
        raise TypeError(msg)


def _bytes_of(content: object) -> bytes:
    """Refuses a Path, which would be written as its name."""
    if isinstance(content, str):
        return content.encode()
    if isinstance(content, bytes | bytearray | memoryview):
        return bytes(content)
    msg = f"a file's content is a str or bytes, not {type(content).__name__}; read the file first"
    raise TypeError(msg)


def _tell(
    chunk: object,
    on_stdout: Callable[[str], object] | None,
    on_stderr: Callable[[str], object] | None,
) -> object:
    """Passes on a chunk of output, and gives what its function has returned."""
    match chunk:
        case {"state": _}:  # the result, which repeats the output
            return None
        case {"stdout": str(text)} if on_stdout is not None:
            return on_stdout(text)
        case {"stderr": str(text)} if on_stderr is not None:
            return on_stderr(text)
    return None


def _typed(value: object, kind: type[_T]) -> _T:
    try:
        return msgspec.convert(value, kind)
    except msgspec.ValidationError as e:
        text, hint = (
            f"the result isn't the interpreter's: {e}",
            "is builtin:interpreter the adapter?",
        )
        raise errors.InvalidResultError(text, hint=hint, may_have_run=True) from None
