"""Calls the shapes by Python's client: caller.py SOCKET.

Each line of standard input asks for a measurement, and a line of JSON answers it.
"""

import json
import statistics
import sys
import time

import snakepit
from pydantic_core import to_jsonable_python
from samples import SAMPLES, Sample


def measure(client: snakepit.Client, sample: Sample, seconds: float) -> dict[str, float]:
    arguments = sample.arguments()
    start, times, result = time.perf_counter(), [], None
    while not times or time.perf_counter() - start < seconds:
        began = time.perf_counter()
        result = client.call(sample.name, **arguments)
        times.append(time.perf_counter() - began)
    if to_jsonable_python(result) != to_jsonable_python(sample.result()):
        message = f"{sample.name} has given a wrong answer"
        raise RuntimeError(message)
    return {"p50": statistics.median(times), "rate": len(times) / sum(times)}


def main(socket: str) -> None:
    samples = {sample.name: sample for sample in SAMPLES}
    with snakepit.Client(socket) as client:
        print("ready", flush=True)
        for line in sys.stdin:
            name, seconds = line.split()
            print(json.dumps(measure(client, samples[name], float(seconds))), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
