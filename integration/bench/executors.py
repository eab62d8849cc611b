"""Systems that are called from Python: executors.py ProcessPoolExecutor|Ray FOLDER.

Each line of standard input asks for a measurement, and a line of JSON answers it.
"""

import itertools
import json
import os
import signal
import sys
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import numpy as np

WORKERS = 2

# Starts a call for the caller with this number, and gives what waits for its result.
Submit = Callable[[int, object], Callable[[], object]]


def echo(data: object) -> object:
    return data


class Echo:
    def echo(self, data: object) -> object:
        return data


def keep_ray_local(folder: str) -> None:
    """Keeps Ray on loopback, and its files out of the user's home."""
    os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
    # Otherwise Ray finds its address by connecting a socket to 8.8.8.8. Linux reads this name too.
    os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"
    os.environ["HOME"] = folder
    # Without this file, Ray asks the clouds' metadata servers, even with statistics off.
    Path(folder, "ray_bootstrap_config.yaml").write_text("{}")


def ray_actors(folder: str) -> Submit:
    keep_ray_local(folder)
    import ray  # noqa: PLC0415  it may not be installed

    own = f"{folder}/ray"  # Ray lets all users write it, and a host refuses a socket there
    ray.init("local", include_dashboard=False, log_to_driver=False, _temp_dir=own)
    actors = [ray.remote(Echo).remote() for _ in range(WORKERS)]
    ray.get([actor.echo.remote(None) for actor in actors])

    def submit(caller: int, data: object) -> Callable[[], object]:
        result = actors[caller % WORKERS].echo.remote(data)
        return lambda: ray.get(result)

    return submit


def measure(submit: Submit, data: object, callers: int, seconds: float) -> dict[str, float]:
    now, numbers = time.perf_counter, itertools.cycle(range(callers))
    start, times = now(), []
    in_flight = deque((now(), submit(next(numbers), data)) for _ in range(callers))
    while in_flight:
        began, wait = in_flight.popleft()
        wait()
        times.append(now() - began)
        if now() - start < seconds:
            in_flight.append((now(), submit(next(numbers), data)))
    rate = len(times) / (now() - start)
    return {"p50": np.quantile(times, 0.5), "p99": np.quantile(times, 0.99), "rate": rate}


def main(system: str, folder: str) -> None:
    if system == "Ray":
        answer(ray_actors(folder))
        return
    with ProcessPoolExecutor(WORKERS) as pool:
        pool.submit(echo, None).result()
        answer(lambda _caller, data: pool.submit(echo, data).result)


def answer(submit: Submit) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # so that the workers are ended
    print("ready", flush=True)
    for line in sys.stdin:
        size, callers, array, seconds = map(json.loads, line.split())
        data = np.random.default_rng().random(size // 8) if array else os.urandom(size)
        print(json.dumps(measure(submit, data, callers, seconds)), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
