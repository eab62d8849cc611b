"""Which requests the client sends again, against the record that Go's tests read too."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from snakepit import errors
from snakepit.client._queries import Query
from snakepit.v1 import host_pb2

RECORD = Path(__file__).parents[2] / "host/internal/doors/policy/policytest/released.txt"


def released(method: str) -> dict[str, str]:
    rows = [line.split() for line in RECORD.read_text().splitlines() if line[:1] not in ("", "#")]
    row = next(row for row in rows if row[0] == f"/snakepit.v1.Host/{method}")
    return dict(zip(rows[0], row, strict=False))


@pytest.mark.parametrize(
    ("method", "ask"),
    [
        ("ListTools", lambda query: query.tools("")),
        ("Status", lambda query: query._ask("Status", host_pb2.StatusRequest())),
        ("CloseSession", lambda query: query.close_session("a")),
        ("CopySession", lambda query: query.copy_session("a", "b")),
    ],
)
def test_a_request_that_may_have_run_is_repeated_as_released(method: str, ask: Any) -> None:
    sent: list[str] = []

    class Breaking(Query):
        async def _ask_once(self, method: str, _request: object, *, runs: bool) -> Any:
            sent.append(method)
            assert runs == (released(method)["sent"] == "yes")
            error = errors.make("host_unreachable", "the connection broke")
            error.may_have_run = True
            raise error

    patience: Any = SimpleNamespace(
        check=lambda: None, pause_after=lambda _: 0 if len(sent) == 1 else None
    )
    waiter: Any = SimpleNamespace(sleep=asyncio.sleep)
    nodes: Any = None
    with pytest.raises(errors.Error):
        asyncio.run(ask(Breaking(nodes, waiter, patience)))
    assert sent == [method] * (2 if released(method)["repeat"] == "yes" else 1)


def test_a_worker_loads_no_policy() -> None:
    code = (
        "import sys, snakepit, snakepit._calls.dispatch, snakepit._process.service\n"
        "assert 'snakepit.v1.debug_pb2' in sys.modules\n"
        "assert 'snakepit.v1.policy_pb2' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", code], check=True, timeout=60)  # noqa: S603
