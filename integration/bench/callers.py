"""The doors that are called from Python, and their yardsticks: callers.py SYSTEM FOLDER SOCKET.

Each line of standard input asks for a measurement, and a line of JSON answers it.
"""

import asyncio
import json
import multiprocessing
import secrets
import signal
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ProcessPoolExecutor

import byhand
import snakepit

WORKERS = 2
LATER = 3600  # as jobDelay in doors.go

# Does an operation with a text, and gives the texts that have come back.
Door = Callable[[str, str], Awaitable[list[str]]]


def blocking_client(client: snakepit.Client) -> Door:
    in_session = client.using(session="blocking")

    async def door(operation: str, data: str) -> list[str]:
        if operation == "submit":
            client.submit("echo_text", {"data": data}, after=LATER)
            return [data]
        if operation == "repeat_text":
            return list(client.stream(operation, data=data))
        return [(in_session if operation == "keep" else client).call(operation, data=data)]

    return door


def async_client(client: snakepit.AsyncClient) -> Door:
    in_session = client.using(session="async")

    async def door(operation: str, data: str) -> list[str]:
        if operation == "submit":
            await client.submit("echo_text", {"data": data}, after=LATER)
            return [data]
        if operation == "repeat_text":
            return [chunk async for chunk in client.stream(operation, data=data)]
        return [await (in_session if operation == "keep" else client).call(operation, data=data)]

    return door


def send_chunks(folder: str, data: str) -> None:
    for chunk in byhand.repeat_text(folder, data):
        chunks.put(chunk)


def process_pool(folder: str, *, is_awaited: bool) -> Door:
    """A pool has no streams, so its workers inherit a queue for the chunks."""
    pool = ProcessPoolExecutor(WORKERS, multiprocessing.get_context("fork"))

    async def door(operation: str, data: str) -> list[str]:
        if operation == "repeat_text":
            pool.submit(send_chunks, folder, data)
            return [chunks.get() for _ in range(byhand.CHUNKS)]
        result = pool.submit(byhand.OPERATIONS[operation], folder, data)
        return [await asyncio.wrap_future(result) if is_awaited else result.result()]

    return door


async def measure(door: Door, operation: str, size: int, seconds: float) -> dict[str, float]:
    data, count = secrets.token_hex(size)[:size], byhand.CHUNKS if "repeat" in operation else 1
    start, times = time.perf_counter(), []
    while not times or time.perf_counter() - start < seconds:
        if operation == "keep":  # an unchanged memory isn't written
            data = secrets.token_hex(size)[:size]
        began = time.perf_counter()
        got = await door(operation, data)
        times.append(time.perf_counter() - began)
        if got != [data] * count:
            raise RuntimeError(f"{operation} has given a wrong answer")
    return {"p50": statistics.median(times), "rate": len(times) / sum(times)}


async def main(system: str, folder: str, socket: str) -> None:
    door = {
        "Python client": lambda: blocking_client(snakepit.Client(socket)),
        "async client": lambda: async_client(snakepit.AsyncClient(socket)),
        "ProcessPoolExecutor": lambda: process_pool(folder, is_awaited=False),
        "awaited ProcessPoolExecutor": lambda: process_pool(folder, is_awaited=True),
    }[system]()
    print("ready", flush=True)
    for line in sys.stdin:
        operation, size, seconds = line.split()
        print(json.dumps(await measure(door, operation, int(size), float(seconds))), flush=True)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # the end of the input ends the pool in order
    chunks = multiprocessing.SimpleQueue()
    asyncio.run(main(*sys.argv[1:]))
