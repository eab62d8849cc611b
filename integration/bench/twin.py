"""The tool echo_text as a FastAPI application on uvicorn: twin.py TOKEN."""

import secrets
import socket
import sys
from typing import Annotated

import uvicorn
from fastapi import Depends, FastAPI, HTTPException
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from pydantic import BaseModel

TOKEN = sys.argv[1]

app = FastAPI()


class Arguments(BaseModel):
    data: str


async def check_token(sent: Annotated[HTTPAuthorizationCredentials, Depends(HTTPBearer())]) -> None:
    if not secrets.compare_digest(sent.credentials, TOKEN):
        raise HTTPException(401)


@app.post("/v1/tools/echo_text", dependencies=[Depends(check_token)])
async def echo_text(arguments: Arguments) -> str:
    return arguments.data


def main() -> None:
    # Named, so that it fails instead of falling back to the slower loop and parser.
    config = uvicorn.Config(
        app, loop="uvloop", http="httptools", log_level="warning", access_log=False
    )
    with socket.create_server(("127.0.0.1", 0)) as listener:
        print(f"127.0.0.1:{listener.getsockname()[1]}", flush=True)
        uvicorn.Server(config).run([listener])


if __name__ == "__main__":
    main()
