"""Compares Snakepit with FastAPI and FastMCP, and the differences with differences.py.

integration/peers_test.go runs this. It starts two hosts for adapter.py, and names each as
"URL TOKEN": PLAIN_HOST, and KNOBS_HOST with the knob result_aliases.
"""

import contextlib
import dataclasses
import functools
import json
import os
from typing import Any

import jsonschema
import pytest
import servers
from anyio.from_thread import start_blocking_portal
from cases import CASES
from cases.calls import ANY_JSON, AS_FASTAPI, REFUSED, UNCHANGED, Outcome
from differences import ARGUMENTS, RESULTS, SAME

PEERS = ("FastAPI", "FastMCP")
CALLS = [(name, i) for name, case in CASES.items() for i in range(len(case.calls))]


def stated_differences() -> dict[str, set[str]]:
    """Gives the libraries that differ, by the subject of each row."""
    return {
        subject: {peer for peer, cell in zip(PEERS, cells, strict=True) if cell != SAME}
        for subject, _, *cells in ARGUMENTS + RESULTS
    }


STATED = stated_differences()


def comparable(outcome: Any) -> str:
    """Writes an outcome so that 1 equals 1.0, as in JSON, but not true."""
    if isinstance(outcome, Outcome):
        return outcome.name
    whole = json.loads(json.dumps(outcome), parse_float=_number)
    return json.dumps(whole, sort_keys=True)


def parsed(argument: Any) -> Any:
    """Gives the object or the list that a text holds, and else the argument."""
    if isinstance(argument, str) and argument.startswith(("[", "{")):
        with contextlib.suppress(ValueError):
            return json.loads(argument)
    return argument


def _number(text: str) -> float:
    return int(float(text)) if float(text).is_integer() else float(text)


@dataclasses.dataclass(frozen=True)
class Answers:
    """What one call has given everywhere."""

    plain: Any
    with_knobs: Any
    peers: dict[str, Any]

    def differing(self) -> set[str]:
        return {p for p, got in self.peers.items() if comparable(got) != comparable(self.plain)}


@pytest.fixture(scope="module")
def hosts():
    return [servers.Host(*os.environ[name].split()) for name in ("PLAIN_HOST", "KNOBS_HOST")]


@pytest.fixture(scope="module")
def answers(hosts):
    """Gives a function that makes a call of CALLS everywhere, once."""
    with (
        start_blocking_portal() as portal,
        portal.wrap_async_context_manager(servers.fastmcp_client()) as client,
    ):
        peers = {
            "FastAPI": servers.FastAPI(),
            "FastMCP": servers.FastMCP(portal, client),
        }

        @functools.cache
        def ask(name: str, i: int) -> Answers:
            arguments = CASES[name].calls[i].arguments
            plain, with_knobs = (host.over_http(name, arguments) for host in hosts)
            theirs = {peer: server.call(name, arguments) for peer, server in peers.items()}
            return Answers(plain, with_knobs, theirs)

        yield ask


def test_there_are_enough_cases():
    assert len(CASES) >= 40


@pytest.mark.parametrize(("name", "i"), CALLS)
def test_a_call_gives_what_the_libraries_give_or_what_the_manual_says(answers, name, i):
    call, got = CASES[name].calls[i], answers(name, i)
    if call.gives is ANY_JSON:
        assert not isinstance(got.plain, Outcome), got
    else:
        assert comparable(got.plain) == comparable(call.gives), got
    if call.row:
        assert got.differing(), f"no library differs any more: {got}"
        assert got.differing() <= STATED[call.row], got
    else:
        assert not got.differing(), got


@pytest.mark.parametrize(("name", "i"), CALLS)
def test_the_knobs_change_only_what_the_case_says(answers, name, i):
    got, want = answers(name, i), CASES[name].with_knobs
    want = {UNCHANGED: got.plain, AS_FASTAPI: got.peers["FastAPI"]}.get(want, want)
    assert comparable(got.with_knobs) == comparable(want), got


@pytest.mark.parametrize(("name", "i"), CALLS)
def test_both_doors_give_the_same_and_it_fits_their_schemas(answers, hosts, name, i):
    call, got = CASES[name].calls[i], answers(name, i)
    for host, result in zip(hosts, (got.plain, got.with_knobs), strict=True):
        want = result
        if result is REFUSED:  # MCP's door tries again, with the values of texts that hold JSON
            want = host.over_http(name, {key: parsed(v) for key, v in call.arguments.items()})
        assert comparable(host.over_mcp(name, call.arguments)) == comparable(want)
        if not isinstance(result, Outcome):
            jsonschema.Draft202012Validator(host.http_schema(name)).validate(result)
            jsonschema.Draft202012Validator(host.mcp_schema(name)).validate({"result": result})


@pytest.mark.parametrize("row", STATED)
def test_each_difference_in_the_manual_occurs(answers, row):
    tied = [(name, i) for name, i in CALLS if CASES[name].calls[i].row == row]
    assert tied, "no call is tied to this row"
    assert {peer for call in tied for peer in answers(*call).differing()} == STATED[row]
