"""The worker's side of one cell: its output, its pictures, its calls of host tools and its end.

``data`` is null unless the value consists of ``None``, booleans, numbers, texts, lists, tuples,
dicts with text keys and numpy's arrays. NaN and ``NaT`` become null, and dates ISO 8601 texts.
``images`` also has the objects with ``_repr_png_``, ``_repr_jpeg_`` or ``_repr_mimebundle_``, and
``stdout`` the text of whatever else a cell displays. ``clear_output`` empties ``outputs`` and
``images``.
Output that is written between two cells comes with the next one.

A text beyond ``max_output`` loses its middle, and such ``data`` is null. A result has at most 20
images of 16 MiB in all, 1,000 bundles of 24 MiB in all, and 1,000 names in ``files`` and in
``not_kept``. The whole result is cut to fit ``max_payload``. Chunks look like ``{"stdout": "…"}``,
and end at ``sandbox_output`` or 8 MiB.
"""

from __future__ import annotations

import binascii
import contextlib
import math
import re
import time
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._api.file import File
from snakepit._api.tool import NAME, RESERVED
from snakepit._interpreter import delivery, messages, notes, readpaths, results, shown, stacks
from snakepit._interpreter.exchange import KernelGoneError
from snakepit._interpreter.plain import NotPlainError, cut, plain
from snakepit._interpreter.results import CellError, FileEntry, Result, State

if TYPE_CHECKING:
    from snakepit._calls.call import Call
    from snakepit._interpreter.exchange import Exchange
    from snakepit._interpreter.output import Output

# A cell is stopped so many seconds before its call's deadline, or with a quarter of its time left.
_MARGIN: Final = 1.0
_MAX_PICTURES: Final = 20
_SUFFIXES: Final = {b"\x89PNG": "png", b"\xff\xd8\xff": "jpg", b"GIF8": "gif"}
_PICTURES: Final = ("image/png", "image/jpeg", "image/gif")
# Room for the mark that a kernel has put into a text that it has cut.
_MARK: Final = 64
# The host's metadata, as proto/SANDBOX.md describes them.
_LIMIT_KEY: Final = "snakepit-limit"
_UNMETERED_KEY: Final = "snakepit-unmetered"


class OverdueError(Exception):
    """The cell's time is over."""


class CellRun:
    """Gathers what a cell does, and makes the result of it."""

    def __init__(self, call: Call, outputs: tuple[Output, Output], timeout: float | None) -> None:
        """Takes the call of run, and its argument timeout."""
        self.number = 0
        self.lacks_standby = False
        self.is_rolled_back = False
        self.has_timed_out = False
        self.has_died_late = False
        """The kernel has died after the cell's end, and before its result has left."""
        self.error: CellError | None = None
        self.fault = ""
        """Why the worker has given the kernel up, if it has."""
        self.files: list[FileEntry] = []
        self._call = call
        self._outputs = outputs
        self._timeout = timeout
        self._seconds = self._end = self._latest = math.inf
        self._ended = messages.Ended()
        self._images: list[File] = []
        self._left_out: dict[str, None] = {}
        self._texts = ["", ""]
        self._has_cut_text = False
        self._is_console = False
        self._code = ""
        self._room = min(messages.MAX_SHOWN, call.link.max_payload // 2)
        self._sequence = shown.Sequence(outputs, self._room, self._images.clear)
        self._in_order: list[results.Output] = []

    @property
    def folder_size(self) -> int:
        """What the kernel has measured at the cell's end."""
        return self._ended.folder_size

    def news_of_files(self) -> messages.News:
        """Gives what the kernel has said of the folder, beside the names of files."""
        ended = self._ended
        return messages.News(
            explanations=ended.file_notes, has_unnamed_files=ended.has_unnamed_files
        )

    def request(self, code: str, *, console: bool) -> messages.Run:
        """Makes the request for the kernel."""
        self._is_console, self._code = console, code
        request = messages.Run(code, self._outputs[0].limit, self._call.link.tables, console)
        request.is_unmetered = _UNMETERED_KEY in self._call.request.metadata
        return request

    def follow(self, exchange: Exchange) -> None:
        """Lets a cell begin, and serves it until it ends or must be rolled back.

        Raises:
            Cancelled: the call is being stopped.
        """
        self._start_clock()
        try:
            exchange.send(messages.Proceed())
            self._ended = self._serve(exchange)
        except OverdueError:
            self.error = CellError("Timeout", self._why_overdue())
            self.is_rolled_back = self.has_timed_out = True
        except KernelGoneError as e:
            self.fault = str(e)
            self.is_rolled_back = True
        else:
            self.error, self.files = self._ended.error, self._ended.files
            self.is_rolled_back = self._ended.must_roll_back

    def note_undone(self, cause: str, stack: str) -> None:
        """Takes how and where the kernel has ended.

        That's the error, unless the cell has asked for it.
        """
        if self.error is not None and self.has_timed_out:
            lines = re.split(r"\r\n?|\n", self._code)
            while lines and not lines[0].strip():
                del lines[0]  # IPython doesn't count it
            self.error.traceback = stacks.traceback_of(stack, f"<cell {self.number}>", lines)
        if self.error is None or self.has_died_late:
            text = f"the process that ran the cell has ended: {self.fault or cause}"
            self.error = CellError("Crash", text)
            self._ended.value = self._ended.data = None
        self.is_rolled_back = True

    def end_output(self) -> list[dict[str, str]]:
        """Takes the rest of the output, and gives the chunks that aren't sent yet."""
        for output in self._outputs:
            output.drain()
        chunks = [chunk for output in self._outputs for chunk in self._chunks_of(output)]
        self._texts = [output.text() for output in self._outputs]
        self._in_order = self._sequence.outputs()
        if self._sequence.has_left_out:
            text = f"Outputs are left out: a result has at most {shown.MAX_OUTPUTS}, "
            self._left_out[f"{text}of {self._room} bytes in all."] = None
        for output in self._outputs:
            self._note_gaps(output)
            output.clear()
        return chunks

    def is_late(self) -> bool:
        """Tells whether the result must be sent now to arrive before the call's deadline."""
        return time.monotonic() > self._latest

    def result(self, news: messages.News) -> Result:
        """Makes the result. The kernel has cut its texts, but it isn't trusted to."""
        limit = self._outputs[0].limit + _MARK
        value, error = self._ended.value, self.error
        if error is not None:
            texts = cut(error.type, 256), cut(error.message, limit), cut(error.traceback, limit)
            error = CellError(*texts)
        left_out = [*self._left_out, *self._ended.left_out]
        if news.has_unnamed_files or self._ended.has_unnamed_files:
            left_out.append(notes.UNNAMED_FILES)
        return Result(
            stdout=self._texts[0],
            stderr=self._texts[1],
            value=None if value is None else cut(value, limit),
            data=_data(self._ended.data, limit),
            images=self._images,
            files=self.files,
            error=error,
            cell=self.number,
            state=self._state(news),
            not_kept=news.not_kept,
            lost_calls=news.lost_calls,
            previous_rolled_back=news.previous_rolled_back,
            truncated=bool(left_out) or self._has_cut_text,
            notes=[*self._notes(news), *self._ended.notes, *self._ended.file_notes, *left_out],
            outputs=self._in_order,
        )

    def _note_gaps(self, output: Output) -> None:
        is_streamed = self._call.request.stream
        self._has_cut_text |= output.left_out() > 0
        if output.left_out() and not (is_streamed and self._is_console):  # it shows the chunks
            self._left_out[f"{output.left_out()} bytes of {output.name} are left out."] = None
        if is_streamed and output.not_streamed():
            text = f"The last {output.not_streamed()} bytes of {output.name} aren't streamed"
            self._left_out[f"{text}; sandbox_output sets that limit."] = None

    def _start_clock(self) -> None:
        now = time.monotonic()
        left = math.inf if self._call.deadline is None else max(self._call.deadline - now, 0)
        margin = min(_MARGIN, left / 4)
        self._seconds = min(left - margin, self._timeout or math.inf)
        self._latest = now + left - margin / 2
        self._end = now + self._seconds

    def _why_overdue(self) -> str:
        if self._seconds == self._timeout:
            return f"the cell was stopped at its timeout of {self._seconds:g} s"
        stopped = f"the cell was stopped after {self._seconds:.1f} s"
        limit = self._call.request.metadata.get(_LIMIT_KEY)
        if limit in ("call_timeout", "stream_timeout"):
            return f"{stopped} by the host's {limit}; split the work, or have that knob raised"
        if limit == "default" and self._timeout is None:
            return f"{stopped} by the default call_timeout; for more time, give run a timeout"
        if limit == "default":
            return f"{stopped}, since its call had used up call_timeout before it began; try again"
        stopped += ", just before the deadline of the whole call"
        if self._timeout is None:
            return f"{stopped}; for more time, give run a timeout, and the call no earlier deadline"
        return f"{stopped}, which came before the cell's timeout"

    def _serve(self, exchange: Exchange) -> messages.Ended:
        while True:
            message = exchange.receive(self._tick)
            if isinstance(message, messages.Ended):
                return message
            if isinstance(message, messages.Shown):
                self._show(message)
                exchange.send(messages.Proceed())
            elif isinstance(message, messages.HostCall):
                exchange.send(self._ask_host(message))
            else:
                raise KernelGoneError("it has sent an unexpected message")

    def _tick(self) -> None:
        self._call.raise_if_stopped()
        if time.monotonic() >= self._end:
            raise OverdueError
        self._sequence.catch_up()
        if not self._call.request.stream:
            return
        for output in self._outputs:
            # Waiting for a slow caller would let the cell run beyond its time.
            text = output.next_chunk() if self._call.link.writable() else ""
            if text:
                delivery.send_output(self._call, {output.name: text})

    def _chunks_of(self, output: Output) -> list[dict[str, str]]:
        texts = iter(output.next_chunk, "") if self._call.request.stream else ()
        return [{output.name: text} for text in texts]

    def _show(self, message: messages.Shown) -> None:
        """Also fills the fields for callers that read no bundles."""
        for output in self._outputs:
            output.drain()
        self._sequence.catch_up()
        self._sequence.add(message)
        picture = next(filter(None, map(message.bundle.get, _PICTURES)), None)
        if picture is not None:
            with contextlib.suppress(ValueError):  # it isn't base64
                self._add_picture(binascii.a2b_base64(picture))
        elif message.kind != "value" and "text/plain" in message.bundle:
            self._outputs[0].add(f"{message.bundle['text/plain']}\n".encode())
            self._sequence.skip(self._outputs[0])

    def _add_picture(self, content: bytes) -> None:
        suffix = next((s for magic, s in _SUFFIXES.items() if content.startswith(magic)), None)
        size = len(content) + sum(len(image.content) for image in self._images)
        if suffix is None:
            self._left_out["A picture that isn't a PNG, a JPEG or a GIF is left out."] = None
        elif len(self._images) == _MAX_PICTURES or size > self._room_for_pictures():
            text = f"Pictures are left out: a result has at most {_MAX_PICTURES}, "
            self._left_out[f"{text}of {self._room_for_pictures()} bytes in all."] = None
        else:
            self._images.append(File(f"image-{len(self._images) + 1}.{suffix}", content))

    def _room_for_pictures(self) -> int:
        return min(messages.MAX_PICTURE, self._call.link.max_payload // 2)

    def _ask_host(self, asked: messages.HostCall) -> messages.HostAnswer:
        if asked.tool.startswith(RESERVED) or not NAME.fullmatch(asked.tool):
            text = f"a cell can't call a host tool with the name {asked.tool!r}"
            return messages.HostAnswer(reason="invalid_tool_name", message=text)
        for output in self._outputs:  # what the cell has printed doesn't wait for the host tool
            output.drain()
        self._tick()
        try:
            end = None if self._end == math.inf else self._end
            return messages.HostAnswer(self._call.relay(asked.tool, asked.payload, end))
        except errors.Error as e:
            self._tick()  # a host tool that ends at the cell's timeout isn't the cell's to handle
            return messages.HostAnswer(reason=e.reason, message=e.message)

    def _state(self, news: messages.News) -> State:
        if news.is_lost or news.has_lost_background:
            return "lost"
        if self.is_rolled_back:
            return "rolled_back"
        return "restored" if news.is_restored else "kept"

    def _notes(self, news: messages.News) -> list[str]:
        found = notes.of_news(news)
        if self.is_rolled_back:
            found.append(notes.ROLLED_BACK)
        if self.lacks_standby:
            found.append(notes.NO_STANDBY)
        found += [notes.REPLACED_PATH.format(repr(path)) for path in readpaths.replaced()]
        if self.number == 1 and self.error is not None and self.error.type == "NameError":
            found.append(notes.of_missing_variables(self._call.request))
        return found


def _data(text: bytes | None, limit: int) -> Any:
    if text is None or len(text) > limit:
        return None
    try:
        return plain(msgspec.json.decode(text), limit)
    except (msgspec.MsgspecError, ValueError, RecursionError, NotPlainError):
        return None
