"""Calls the tools of a running host.

``snakepit`` has ``Client`` and ``AsyncClient`` under the same names. ``CellResult`` is the type of
[the result of a cell](#the-result-of-a-cell).
"""

from snakepit._api.jobs import JobOptions, NeededJob
from snakepit.client._awaiting import AsyncClient, AsyncStream
from snakepit.client._blocking import Client, Stream
from snakepit.client._interpreter import AsyncInterpreter, CellResult, Interpreter
from snakepit.client._jobs import AsyncJob, Job, JobAttempt, JobFilter, JobRecord
from snakepit.client._options import Options, Progress
from snakepit.client._queries import OfferedTool

__all__ = [
    "AsyncClient",
    "AsyncInterpreter",
    "AsyncJob",
    "AsyncStream",
    "CellResult",
    "Client",
    "Interpreter",
    "Job",
    "JobAttempt",
    "JobFilter",
    "JobOptions",
    "JobRecord",
    "NeededJob",
    "OfferedTool",
    "Options",
    "Progress",
    "Stream",
]
