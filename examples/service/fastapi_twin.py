"""The service of tools.py and snakepit.yaml, for FastAPI."""

import os
import time
import uuid
from collections.abc import Iterable
from typing import Annotated

import jwt
from fastapi import (
    BackgroundTasks,
    Body,
    Depends,
    FastAPI,
    HTTPException,
    Request,
    Response,
    UploadFile,
)
from fastapi.middleware.cors import CORSMiddleware
from fastapi.sse import EventSourceResponse

app = FastAPI(root_path="/tools")
app.add_middleware(CORSMiddleware, [os.environ["ORIGIN"]], allow_methods=["*"], allow_headers=["*"])
keys = jwt.PyJWKClient(os.environ["JWKS"])
jobs: dict[tuple[str, str], str | None] = {}


def subject(request: Request, token: str = "") -> str:
    """Checks the JWT, which an EventSource has in its address."""
    token = token or request.headers.get("Authorization", "").removeprefix("Bearer ")
    try:
        key = keys.get_signing_key_from_jwt(token)
        return jwt.decode(token, key, audience="lab", issuer=os.environ["ISSUER"])["sub"]
    except jwt.PyJWTError as e:
        raise HTTPException(401) from e


Caller = Annotated[str, Depends(subject)]


@app.post("/v1/tools/measure")
def measure(caller: Caller, file: UploadFile) -> str:
    """Says who has sent which file."""
    return f"{caller} sent {file.filename} with {file.size} bytes"


@app.get("/v1/tools/count", response_class=EventSourceResponse)
def count(_: Caller, to: int) -> Iterable[int]:
    """Counts from 1."""
    yield from range(1, to + 1)


@app.post("/v1/tools/train", status_code=202)
def train(
    caller: Caller, seconds: Annotated[float, Body(embed=True)], later: BackgroundTasks
) -> dict:
    """Takes its time."""
    key = caller, str(uuid.uuid4())
    jobs[key] = None
    later.add_task(time.sleep, seconds)
    later.add_task(jobs.update, {key: "trained"})
    return {"url": f"/tools/v1/jobs/{key[1]}"}


@app.get("/v1/jobs/{job}")
def poll(caller: Caller, job: str, response: Response) -> str | None:
    """Gives a job's result."""
    if (caller, job) not in jobs:
        raise HTTPException(404)
    response.status_code = 200 if jobs[caller, job] else 202
    return jobs[caller, job]
