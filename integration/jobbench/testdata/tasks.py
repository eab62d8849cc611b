"""Celery's side of the benchmark of jobs: tasks.py REDIS_ADDRESS FUNCTION ARGUMENT…"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from celery import Celery, signals

REDIS = f"redis://{sys.argv[1]}"

app = Celery("tasks", broker=f"{REDIS}/0", backend=f"{REDIS}/1")
app.conf.update(task_acks_late=True, broker_pool_limit=64, worker_redirect_stdouts=False)


@app.task
def echo(data: str) -> str:
    return data


@app.task
def mark(path: str, seconds: float) -> None:
    Path(path).touch()
    time.sleep(seconds)


def work(processes: str) -> None:
    signals.worker_ready.connect(lambda **_: print("ready", flush=True), weak=False)
    # One worker has no neighbours, and looking for them would delay its start by a second.
    alone = ["--without-mingle", "--without-gossip", "--without-heartbeat"]
    app.worker_main(["--quiet", "worker", "--concurrency", processes, *alone])


def run(submitters: str, jobs: str) -> None:
    """Prints the seconds until all jobs have stored their results."""
    results = app.backend.client
    wanted = results.dbsize() + int(jobs)
    began = time.monotonic()
    with ThreadPoolExecutor(int(submitters)) as threads:
        ids = list(threads.map(lambda _: echo.delay("x").id, range(int(jobs))))
    while results.dbsize() < wanted:
        time.sleep(0.01)
    seconds = time.monotonic() - began
    app.AsyncResult(ids[-1]).get()  # raises if the task has failed
    print(seconds)


def submit_marks(folder: str, marks: str) -> None:
    for m in json.loads(marks):
        mark.apply_async((f"{folder}/{m['Name']}", m["Seconds"]), task_id=m["Name"])


def await_result(task_id: str) -> None:
    app.AsyncResult(task_id).get()
    print("done")


if __name__ == "__main__":
    globals()[sys.argv[2]](*sys.argv[3:])
