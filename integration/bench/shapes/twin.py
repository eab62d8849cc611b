"""Serves each shape as an async route of FastAPI on uvicorn, and prints its address."""

import socket
from collections.abc import Callable
from typing import Any

import uvicorn
from fastapi import FastAPI
from samples import SAMPLES, Sample


def route_of(sample: Sample) -> Callable[..., Any]:
    async def route(arguments: sample.body_model()) -> sample.result_hint():
        return sample.function(**vars(arguments))

    return route


def main() -> None:
    app = FastAPI()
    for sample in SAMPLES:
        app.post(f"/v1/tools/{sample.name}")(route_of(sample))
    # Named, so that it fails instead of falling back to the slower loop and parser.
    config = uvicorn.Config(
        app, loop="uvloop", http="httptools", log_level="warning", access_log=False
    )
    config.timeout_keep_alive = 3600  # a connection waits while the others are measured
    with socket.create_server(("127.0.0.1", 0)) as listener:
        print(f"127.0.0.1:{listener.getsockname()[1]}", flush=True)
        uvicorn.Server(config).run([listener])


if __name__ == "__main__":
    main()
