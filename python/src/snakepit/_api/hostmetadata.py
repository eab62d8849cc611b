"""The entries of a call's metadata that are the host's own, and that no tool sees."""

from typing import Final

from snakepit._telemetry import spans

GATHER: Final = "snakepit-gather"
"""A stream's result is the list of its chunks. The host stores that list for a job."""
GATHER_CAPABILITY: Final = "gathers_streams"
PATIENT: Final = "snakepit-patient"
"""The call may wait for a worker until its deadline."""
JOB: Final = spans.JOB_KEY
"""The id of the stored job. It counts only in a call whose id begins with ATTEMPT."""
CALL: Final = "snakepit-call"
"""The id of the call that was turned into the job. It counts only where JOB does."""
ATTEMPT: Final = "(job)/"
KEYS: Final = frozenset((GATHER, PATIENT, JOB, CALL))
