"""The tools of byhand.py on uvicorn: twin.py FastAPI|FastMCP TOKEN FOLDER."""

import json
import secrets
import socket
import sys
from collections.abc import AsyncIterator
from typing import Annotated, Any

import byhand
import uvicorn
from fastapi import Depends, FastAPI, HTTPException
from fastapi.responses import StreamingResponse
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from pydantic import BaseModel

SYSTEM, TOKEN, FOLDER = sys.argv[1:]


class Arguments(BaseModel):
    data: str


class Submission(BaseModel):
    arguments: Arguments


async def check_token(sent: Annotated[HTTPAuthorizationCredentials, Depends(HTTPBearer())]) -> None:
    if not secrets.compare_digest(sent.credentials, TOKEN):
        raise HTTPException(401)


def with_fastapi() -> Any:
    app = FastAPI(dependencies=[Depends(check_token)])

    @app.post("/v1/tools/echo_text")
    async def echo_text(arguments: Arguments) -> str:
        return arguments.data

    @app.post("/v1/tools/keep")
    def keep(arguments: Arguments) -> str:
        return byhand.keep(FOLDER, arguments.data)

    @app.post("/v1/tools/repeat_text")
    async def repeat_text(arguments: Arguments) -> StreamingResponse:
        async def lines() -> AsyncIterator[str]:
            for chunk in byhand.repeat_text(FOLDER, arguments.data):
                yield json.dumps({"chunk": chunk}) + "\n"

        return StreamingResponse(lines())

    @app.post("/v1/jobs", status_code=202)
    def submit(submission: Submission) -> None:
        byhand.submit(FOLDER, submission.arguments.data)

    return app


def with_fastmcp() -> Any:
    import fastmcp  # noqa: PLC0415  it takes seconds
    from fastmcp.server.auth import StaticTokenVerifier  # noqa: PLC0415  as above

    server = fastmcp.FastMCP("twin", auth=StaticTokenVerifier({TOKEN: {"client_id": "bench"}}))

    @server.tool
    async def echo_text(data: str) -> str:
        return data

    @server.tool
    def keep(data: str) -> str:
        return byhand.keep(FOLDER, data)

    return server.http_app()


def main() -> None:
    app = {"FastAPI": with_fastapi, "FastMCP": with_fastmcp}[SYSTEM]()
    # Named, so that it fails instead of falling back to the slower loop and parser.
    config = uvicorn.Config(
        app, loop="uvloop", http="httptools", log_level="warning", access_log=False
    )
    config.timeout_keep_alive = 3600  # a door's connection waits while the others are measured
    with socket.create_server(("127.0.0.1", 0)) as listener:
        print(f"127.0.0.1:{listener.getsockname()[1]}", flush=True)
        uvicorn.Server(config).run([listener])


if __name__ == "__main__":
    main()
