"""Calls on a socket, which take a mux from the second call on."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from hosts import Host
from snakepit import AsyncClient, Client, errors
from snakepit.client import _mux, _muxes


@pytest.fixture
def muxed(monkeypatch):
    """Lists the mux of each request that has taken one."""
    taken = []

    def noting(muxes, mux, *rest):
        taken.append(mux)
        return _mux.Request(muxes, mux, *rest)

    monkeypatch.setattr(_muxes, "Request", noting)
    monkeypatch.setattr(_muxes, "_SOON", 600)
    monkeypatch.setattr(_muxes, "_OPENING_WAIT", 60)
    return taken


def warm(host):
    client = Client(host.socket, timeout=60, reconnect_wait=60)
    assert [client.call("add", a=n, b=1) for n in range(2)] == [1, 2]
    return client


def test_calls_streams_and_errors_share_one_mux(host, muxed):
    with warm(host) as client:
        with pytest.raises(errors.ToolFailedError, match="x" * 10_000):
            client.call("evaluate", code="ValueError('x' * 100_000)")
        assert list(client.stream("count", to=3)) == [0, 1, 2]
        assert client.using(on_progress=lambda _: None).call("count", to=2) == [0, 1]
    assert len(muxed) == 4
    assert len(set(muxed)) == 1


@pytest.mark.parametrize("size", [0, *range(65_400, 65_560, 7), 3 << 20])
def test_values_of_each_size_arrive_whole(host, muxed, size):
    value = os.urandom(size)
    with warm(host) as client:
        assert client.call("echo", value=value) == value
        assert list(client.stream("echo", value=value)) == [value]
    assert len(muxed) == 3


def test_a_stream_of_several_windows_gets_credit(host, muxed):
    async def main():
        async with AsyncClient(host.socket, timeout=60) as client:
            return [n async for n in client.stream("count", to=40_000)]

    assert asyncio.run(main()) == list(range(40_000))
    assert len(muxed) == 1


def test_calls_beyond_the_muxes_go_by_grpc(host, muxed, log, monkeypatch):
    monkeypatch.setattr(_muxes, "_MAX_MUXES", 1)
    with warm(host) as client, ThreadPoolExecutor() as pool:
        held = pool.submit(client.call, "held", log=log)
        log.wait("began")
        assert client.call("add", a=1, b=2) == 3
        log.open_gate()
        assert held.result() == "done"
    assert len(muxed) == 2


@pytest.mark.parametrize("how", ["interrupt", "close"])
def test_a_call_with_an_id_is_cancelled_and_not_lost(host, muxed, log, how):
    client = warm(host)

    def stop():
        log.wait("began")
        client.close() if how == "close" else os.kill(os.getpid(), signal.SIGINT)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    threading.Thread(target=stop).start()
    with client, pytest.raises(errors.CallCancelledError if how == "close" else KeyboardInterrupt):
        client.using(call_id=f"muxed-{how}").call("held", log=log)
    log.wait("stopped")
    assert len(muxed) == 2


def test_a_silent_host_is_given_up_and_a_deadline_holds(muxed, monkeypatch):
    with Host(orphan_grace=0) as host, warm(host) as hasty, warm(host) as patient:
        os.kill(host.pid, signal.SIGSTOP)
        os.waitpid(host.pid, os.WUNTRACED)
        try:
            with pytest.raises(errors.DeadlineError) as late:
                hasty.using(timeout=0.05).call("add", a=1, b=2)
            monkeypatch.setattr(_mux, "_MAX_SILENCE", 0.1)
            with pytest.raises(errors.UnavailableError, match="silent") as silent:
                patient.call("add", a=1, b=2)
        finally:
            os.kill(host.pid, signal.SIGCONT)
    assert late.value.may_have_run
    assert silent.value.may_have_run
    assert len(muxed) == 4


def test_a_call_after_a_restart_is_not_sent_to_the_dead_host(muxed):
    with Host(orphan_grace=0) as host, warm(host) as client:
        host.restart()
        assert client.call("add", a=1, b=2) == 3


def test_a_stop_ends_a_mux_whose_stream_is_not_read(muxed):
    with (
        Host(orphan_grace=0, shutdown_timeout="1s") as host,
        Client(host.socket, reconnect_wait=0) as client,
    ):
        chunks = client.stream("count", to=10**9)
        assert next(chunks) == 0
        host.output("stop")
        with pytest.raises(errors.Error) as cut:
            list(chunks)
    assert cut.value.may_have_run
    assert muxed


FORKS = """
import os, sys, threading, time, snakepit
client = snakepit.Client(sys.argv[1])
chunks = client.stream("count", to=100_000)
assert next(chunks) == 0
while threading.active_count() > 1:  # gRPC's thread of the opening
    time.sleep(0.01)
if os.fork() == 0:
    chunks.cancel()
    os._exit(0)
os.wait()
assert list(chunks) == list(range(1, 100_000))
"""


def test_a_fork_is_quiet_and_leaves_the_parents_stream_alone(host):
    command = [sys.executable, "-W", "ignore", "-c", FORKS, host.socket]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    assert (done.returncode, done.stderr) == (0, "")
