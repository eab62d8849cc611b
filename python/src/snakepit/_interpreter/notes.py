"""The sentences of a result that tell a model or a person what has become of the session."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from snakepit._api import mcpclient
from snakepit._interpreter.plain import cut

if TYPE_CHECKING:
    from snakepit._calls.request import Request
    from snakepit._interpreter.messages import News

ROLLED_BACK: Final = "This cell's changes to variables are undone; those to files aren't."
NO_STANDBY: Final = (
    "No standby could be forked before this cell, so a crash would also undo earlier cells. "
    "End the programs and threads that cells have started, and close their files."
)
NOT_MOVED: Final = (
    "The variables couldn't be copied into a new process, so thread pools and libraries that had "
    "threads may hang. Call reset if they do."
)
MAY_HAVE_WAITED: Final = (
    "The cell may have waited for a library's thread that an earlier rollback has ended, so this "
    "rollback copies the variables into a new process."
)
FOLDER_FULL: Final = (
    "The session's files, with those in the temporary folder and in HOME, have more than the {} "
    "bytes of sandbox_folder_size. Delete some, and close removed ones, before you write more, or "
    "the session loses its worker. Checkpoints may lack the largest ones until then."
)
EARLIER_ROLLED_BACK: Final = (
    "A cell before the previous one has given no result, and its changes to variables are undone."
)
UNNAMED_FILES: Final = "The folder may have more new files than files names."
REPLACED_PATH: Final = (
    "{} has been replaced or removed since this sandbox was made. Cells see its old content or "
    "can't read it, until the session has slept. Sessions that begin or wake get the new content."
)
NEW_SESSION: Final = (
    "This is the first cell: the session is new, was reset or has expired, so it had no variables."
)
NAME_A_SESSION: Final = (
    "Give the calls the same session: the argument snakepit_session where a tool has it, the "
    'header Snakepit-Session, snakepit.Session("NAME") in Go, or --session NAME in a command.'
)
NAME_AN_MCP_SESSION: Final = (
    'To keep variables and files, pass "new" as the argument snakepit_session once, and then the '
    "name that its result gives in each call of any tool. Run the earlier calls again."
)
_NO_VARIABLES: Final = "This call names no session, so it had no variables of earlier calls."
NO_SESSION: Final = f"{_NO_VARIABLES} {NAME_A_SESSION}"


def how_to_name_a_session(request: Request) -> str:
    """Gives an MCP client only the way that it has."""
    return NAME_AN_MCP_SESSION if request.metadata.get(mcpclient.KEY) else NAME_A_SESSION


def of_missing_variables(request: Request) -> str:
    """Explains a NameError in a first cell."""
    return NEW_SESSION if request.session else f"{_NO_VARIABLES} {how_to_name_a_session(request)}"


def of_loss(news: News) -> str:
    """Tells of missing calls. After the death of a node it may be unknown whether there are any."""
    if not news.lost_calls:
        return "What the last calls did may be missing; check that before you run them again."
    return f"What {news.lost_calls} or more of the last calls did is missing; run them again."


def of_news(news: News) -> list[str]:
    """Tells what has happened before a cell."""
    notes = []
    if news.previous_rolled_back:
        notes.append("The previous cell was stopped, and its changes to variables are undone.")
    if news.idle_death:
        text = (
            f"The interpreter's process has ended between two cells: {cut(news.idle_death, 256)}."
        )
        undone = " What threads and signal handlers did after the last cell is undone."
        notes.append(text + undone if news.has_lost_background else text)
    if news.is_lost:
        notes.append(of_loss(news))
    elif news.has_lost_background:
        notes.append("No cell is missing, so none needs to be repeated.")
    if news.is_restored:
        notes.append(
            "The variables are restored copies, so sets may have another order. "
            "Seeds, os.environ, filters of warnings, and the options and styles of numpy, pandas "
            "and matplotlib are kept. Other settings inside modules are reset, "
            "and what cells have registered with them. The history of values, such as _, is empty. "
            "A sleep or a move also loses the files in the temporary folder and in HOME."
        )
    if news.has_ended_background:
        notes.append("The threads and programs that earlier cells had started have been ended.")
    if news.not_kept:
        notes.append("What not_kept names couldn't be restored; make it again.")
    notes += news.explanations
    if news.new_folder:
        notes.append(
            f"The session's folder is now {news.new_folder}. Variables that are paths have "
            "followed it, but not paths in longer texts, arrays, frames, files or code."
        )
    return notes
