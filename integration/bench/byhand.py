"""What the yardsticks of the doors do, without Snakepit.

As a program, byhand.py OPERATION FOLDER reads the arguments as JSON, and prints each answer.
"""

import functools
import json
import os
import pickle
import sqlite3
import sys
from collections.abc import Iterator

CHUNKS = 200  # as doorChunks in doors.go


def echo_text(_folder: str, data: str) -> str:
    return data


def keep(folder: str, data: str) -> str:
    with open(f"{folder}/memory-{os.getpid()}", "wb") as file:
        pickle.dump({"last": data}, file)
        file.flush()
        os.fsync(file.fileno())
    return data


def repeat_text(_folder: str, data: str) -> Iterator[str]:
    for _ in range(CHUNKS):
        yield data


def submit(folder: str, data: str) -> str:
    _jobs(folder).execute("INSERT INTO jobs VALUES (?)", [json.dumps({"data": data})])
    return data


@functools.cache
def _jobs(folder: str) -> sqlite3.Connection:
    jobs = sqlite3.connect(f"{folder}/jobs.db", isolation_level=None, check_same_thread=False)
    jobs.executescript(
        "PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; CREATE TABLE IF NOT EXISTS jobs (call)"
    )
    return jobs


OPERATIONS = {run.__name__: run for run in (echo_text, keep, repeat_text, submit)}


def answers(operation: str, folder: str, data: str) -> Iterator[str]:
    """Gives an operation's chunks, or its result as the only one."""
    result = OPERATIONS[operation](folder, data)
    return iter([result]) if isinstance(result, str) else result


if __name__ == "__main__":
    for answer in answers(*sys.argv[1:], json.load(sys.stdin)["data"]):
        print(json.dumps(answer), flush=True)
