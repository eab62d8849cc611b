"""The messages between the worker and a kernel.

Each request has a stream socket of its own, so a kernel that dies in the middle of a frame spoils
no later request. A frame is its length in four bytes, big-endian, and then msgpack.
"""

# The annotations aren't postponed: msgspec reads them.

import signal
import struct
from typing import Annotated, Final, Literal

import msgspec

from snakepit._interpreter.results import CellError, FileEntry, Variable

MAX_NAMES: Final = 1000
"""How many files or variables a result names."""
MAX_LISTED: Final = 10_000
"""How many files or variables a listing has."""
MAX_EXPLANATIONS: Final = 20
MAX_PICTURE: Final = 16 << 20
MAX_SHOWN: Final = 24 << 20
"""The bytes of all bundles of a cell. The largest picture fits in base64."""
MAX_FORMS: Final = 64
"""How many media types a bundle has."""
MAX_HOST_CALL: Final = 32 << 20

Count = Annotated[int, msgspec.Meta(ge=0, le=1 << 40)]
Name = Annotated[str, msgspec.Meta(max_length=4096)]
_Untold = Annotated[bytes, msgspec.Meta(max_length=1 << 20)]
# Unlike Count it has no bound, since a program may write between two cells for ever.
_Size = Annotated[int, msgspec.Meta(ge=0)]
Files = Annotated[list[FileEntry], msgspec.Meta(max_length=MAX_NAMES)]
Largest = tuple[Literal["variable", "file"], Name, Count]

# The supervisor's socket has packets: FRESH or PROMOTE with the next kernel's socket, answered by
# ANSWER. Between them it sends DIED when a kernel has ended. Before all that, it sends the target
# of each path of sandbox.read.
FRESH: Final = b"f"
PROMOTE: Final = b"p"
STOP_AND_PROMOTE: Final = b"t"
"""Is PROMOTE after STACK_SIGNAL."""
LOOK_AND_PROMOTE: Final = b"l"
"""Is STOP_AND_PROMOTE after a short look whether the kernel computes."""
STACK_SIGNAL: Final = signal.SIGVTALRM
"""A kernel writes its stack to standard error, and dies."""
DIED: Final = b"d"
FAILED: Final = b"!"
"""The sandbox can't be entered, and standard error says why."""
CUT_OFF: Final = 121
"""The exit status of a kernel whose sockets a cell has closed."""
ANSWER: Final = struct.Struct(">?i??")
"""The first fields of kernels.Change."""


class News(msgspec.Struct):
    """What has happened to a session and no result has told yet. Checkpoints have it."""

    is_restored: bool = False
    is_lost: bool = False
    lost_calls: Count = 0
    not_kept: Annotated[list[Name], msgspec.Meta(max_length=MAX_NAMES)] = []
    previous_rolled_back: bool = False
    explanations: Annotated[list[Name], msgspec.Meta(max_length=MAX_EXPLANATIONS)] = []
    """Sentences about the variables that aren't as they were."""
    new_folder: Name = ""
    """The path of the session's folder, if it has changed."""
    has_ended_background: bool = False
    """A restore or a rollback has ended threads or programs of earlier cells."""
    idle_death: Name = ""
    """How a kernel has ended between two cells, if one has."""
    told_calls: Count = 0
    """The sum of lost_calls in the session's earlier results."""
    has_lost_background: bool = False
    """A death between two cells has undone what threads and signal handlers did meanwhile."""
    output: Annotated[list[tuple[_Untold, _Size]], msgspec.Meta(max_length=2)] = []
    """What was written to stdout and stderr after the last cell, and how much is left out of
    its middle. Only a checkpoint has it."""
    files: Annotated[list[Name], msgspec.Meta(max_length=MAX_NAMES)] = []
    """The files that have changed since a result last named some. Only a checkpoint has them."""
    has_warned_reader: bool = False
    """A tool that only reads has failed once because of the loss."""
    has_unnamed_files: bool = False
    """Files may have changed that no result will name."""

    def add(self, other: "News") -> None:
        """Adds later news."""
        if other.is_lost:
            is_untold = self.is_lost and not self.has_warned_reader
            self.has_warned_reader = other.has_warned_reader and not is_untold
        self.is_restored |= other.is_restored
        self.is_lost |= other.is_lost
        self.lost_calls += other.lost_calls
        self.not_kept = list(dict.fromkeys(self.not_kept + other.not_kept))[:MAX_NAMES]
        self.previous_rolled_back |= other.previous_rolled_back
        explanations = dict.fromkeys(self.explanations + other.explanations)
        self.explanations = list(explanations)[:MAX_EXPLANATIONS]
        self.new_folder = other.new_folder or self.new_folder
        self.has_ended_background |= other.has_ended_background
        self.has_lost_background |= other.has_lost_background
        self.has_unnamed_files |= other.has_unnamed_files
        self.idle_death = other.idle_death or self.idle_death
        self.told_calls = max(self.told_calls, other.told_calls)

    def of_files(self) -> "News":
        """Gives what still holds after the variables are forgotten."""
        return News(
            is_lost=self.is_lost,
            lost_calls=self.lost_calls,
            not_kept=[name for name in self.not_kept if name.startswith("./")],
            told_calls=self.told_calls,
            has_warned_reader=self.has_warned_reader,
            has_unnamed_files=self.has_unnamed_files,
        )

    def discount(self, told_calls: int) -> None:
        """Takes out of lost_calls what results have told since the checkpoint with this news."""
        if told_calls > self.told_calls:
            self.lost_calls = max(self.lost_calls - (told_calls - self.told_calls), 0)
            self.told_calls = told_calls


class _Message(msgspec.Struct, tag=True):
    pass


# From the worker.


class Run(_Message):
    """Is answered by Ready, and after Proceed by any messages of OfCell, and by Ended."""

    code: str
    max_value: int
    tables: bool
    """Host tools read data frames as tables."""
    console: bool = False
    """Figures stay open until they are shown."""
    untold_files: list[str] = []
    """Ended names these files too, if they still exist."""
    is_unmetered: bool = False
    """The cell may use any CPU time."""


class PutFile(_Message):
    """Is answered by Done."""

    name: bytes
    content: bytes


class GetFile(_Message):
    """Is answered by Content."""

    name: bytes
    max_size: int


class ListFiles(_Message):
    """Is answered by Listing."""


class RemoveFiles(_Message):
    """Is answered by Done."""


class ListVariables(_Message):
    """Is answered by Variables."""


class Report(_Message):
    """Is answered by Status."""

    untold_files: list[str] = []
    """Status names these files too, if they still exist."""


class Save(_Message):
    """Precedes Baseline. Is answered by Ready after the fork, and then by NeedsStore or Saved.

    With to_kernel it comes with a socket instead. Ready then means that all is pickled.
    """

    news: News
    session: str = ""
    """A digest of the session's id. Cells of a copy mustn't learn the id itself."""
    to_kernel: bool = False
    calls_wait: bool = False
    """No cell runs until the checkpoint has ended."""
    freezes_files: bool = False
    is_suspect: bool = False
    """A variable has killed the last checkpoint's first packer."""
    base: int = 0
    """The serial of the baseline if the host has that checkpoint, or else 0."""
    max_patch: int = 0
    reads_all: bool = False
    names_largest: bool = False

    def has_writer(self) -> bool:
        """Tells whether a process must keep the variables for a further attempt to pickle them."""
        return self.is_suspect or not self.calls_wait


class Baseline(_Message):
    """What the last Saved or Arrived has had."""

    data: bytes


class Read(_Message):
    """Comes with a socket to read from. Is answered by Arrived."""

    from_kernel: bool = False
    with_files: bool = False


class Unpack(_Message):
    """Makes variables of what Read has read. Is answered by Unpacked."""

    gives_up: bool
    """Earlier attempts have killed too many kernels: name all variables as not kept."""
    session: str = ""
    """As for Save. If the checkpoint has another, this session is a copy."""


class Proceed(_Message):
    """Lets a cell begin, and later keeps what it has done. The socket's end means no."""

    is_sync: bool = False
    """Asks for Done after the fork of the standby with this cell."""
    saves_first: bool = False
    """A Save waits already, and precedes the fork of the next standby."""


class HostAnswer(_Message):
    """Answers a HostCall; reason is empty on success."""

    payload: bytes = b""
    reason: str = ""
    message: str = ""


# From a kernel.


class Ready(_Message):
    """A cell can begin, or a child has a copy of the variables."""

    lacks_standby: bool = False
    """No standby with the present variables could be forked."""


class Shown(_Message):
    """An output. Is answered by Proceed, once what was printed before it is read."""

    kind: Literal["display", "value", "update", "clear", "clear_later"]
    bundle: Annotated[dict[Name, str], msgspec.Meta(max_length=MAX_FORMS)] = {}
    name: Name = ""
    """An update replaces the outputs with its name."""


class HostCall(_Message):
    """Calls a host tool. The worker passes the arguments on without decoding them."""

    tool: Annotated[str, msgspec.Meta(max_length=64)]
    payload: bytes


class Ended(_Message):
    """The kernel forks its next standby after Proceed, and exits without that."""

    value: str | None = None
    data: bytes | None = None
    """JSON."""
    files: Files = []
    error: CellError | None = None
    left_out: Annotated[list[Name], msgspec.Meta(max_length=8)] = []
    """Sentences about what is too large for the result."""
    notes: Annotated[list[Name], msgspec.Meta(max_length=8)] = []
    file_notes: Annotated[list[Name], msgspec.Meta(max_length=8)] = []
    """Sentences about what put_file has done since the last cell."""
    must_roll_back: bool = False
    folder_size: int = 0
    has_unnamed_files: bool = False


class Listing(_Message):
    """The files of the folder."""

    files: Annotated[list[FileEntry], msgspec.Meta(max_length=MAX_LISTED)]


class Content(_Message):
    """The bytes of a file."""

    content: bytes


class Variables(_Message):
    """The variables of the session."""

    variables: Annotated[list[Variable], msgspec.Meta(max_length=MAX_LISTED)]


class Status(_Message):
    """What a standby says when it has taken over."""

    cells: Count
    """How many cells its variables have seen."""
    files: Files
    misses_threads: bool
    """A library may wait for threads that the fork hasn't copied."""
    had_threads: bool
    """The fork hasn't copied some threads, whether or not they seem to be needed."""
    was_active: bool = False
    """Threads or signal handlers may have changed the kernel's variables after the fork."""
    had_background: bool = False
    """Earlier cells had left threads or programs."""
    file_notes: Annotated[list[Name], msgspec.Meta(max_length=MAX_EXPLANATIONS)] = []
    """Sentences about the open files that aren't as the variables expect."""
    has_stale_connections: bool = False
    """A connection to a database file can't be used any more, and can't be closed."""
    folder_size: int = 0
    has_unnamed_files: bool = False


class Unpacked(_Message):
    """The variables are back."""

    cells: Count
    news: News


class Done(_Message):
    """The request has succeeded."""


class Arrived(_Message):
    """The variables are read."""

    baseline: bytes = b""


class NeedsStore(_Message):
    """Is answered by the descriptor of a connection to the store. Saved follows."""


class Saved(_Message):
    """A checkpoint is taken."""

    baseline: bytes
    """Describes it for the next one. Only confined processes decode it."""
    patch: bytes | None = None
    """None if it has gone to the store."""
    needs_base: bool = False
    is_partial: bool = False
    """It lacks a variable that the kernel can still use."""
    is_unread: bool = False
    has_lost_packer: bool = False
    largest: Largest | None = None
    slowest: tuple[Name, Count] = ("", 0)
    """A variable, and the microseconds of its pickle."""


class Refusal(_Message):
    """Answers any request but Run."""

    reason: Name
    message: Name


Request = (
    Run
    | PutFile
    | GetFile
    | ListFiles
    | RemoveFiles
    | ListVariables
    | Report
    | Save
    | Read
    | Unpack
)
Order = Request | Proceed | HostAnswer | Baseline
OfCell = Shown | HostCall
_OfTool = Ready | OfCell | Ended | Listing | Content | Variables
Reply = _OfTool | Status | NeedsStore | Saved | Arrived | Unpacked | Done | Refusal

requests: Final = msgspec.msgpack.Decoder(Order)
replies: Final = msgspec.msgpack.Decoder(Reply)


def frame(message: Order | Reply, after: bytes | bytearray = b"") -> bytearray:
    """Encodes a message with its length, behind some earlier frames."""
    data, start = bytearray(after) + bytes(4), len(after) + 4
    msgspec.msgpack.Encoder().encode_into(message, data, start)
    data[start - 4 : start] = (len(data) - start).to_bytes(4)
    return data
