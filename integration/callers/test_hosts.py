"""Tests with hosts of their own: restarts, upgrades, clusters, TLS, and the last release."""

import asyncio
import contextlib
import json
import os
import subprocess
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from hosts import PROGRAM, TOOLS, Host, Log, free_address, until
from snakepit import AsyncClient, Client, errors

PROGRAMS = {"current": PROGRAM, "released": os.environ["CALLERS_RELEASE"]}


@contextlib.contextmanager
def load(client, log):
    """Calls from four threads, and gives the errors. No call runs twice, or against its error."""
    stop, good, failed = threading.Event(), [], {}

    def work():
        while not stop.wait(0.002):
            word = uuid.uuid4().hex
            try:
                good.append(client.call("mark", log=log, word=word))
            except errors.Error as e:
                failed[word] = e

    with ThreadPoolExecutor() as pool:
        threads = [pool.submit(work) for _ in range(4)]
        try:
            until(lambda: len(good) > 20)
            yield failed
            so_far = len(good)
            until(lambda: len(good) > so_far + 20)
        finally:
            stop.set()
    assert [t.exception() for t in threads] == [None] * 4
    ran = log.words()
    assert len(ran) == len(set(ran))
    assert set(good) <= set(ran)
    assert all(failed[word].may_have_run for word in set(ran) - set(good))


@pytest.mark.parametrize("event", ["restart", "upgrade"])
@pytest.mark.parametrize("door", ["socket", "url"])
@pytest.mark.parametrize("version", PROGRAMS)
def test_calls_outlive_their_host(version, door, event, log):
    with Host(program=PROGRAMS[version], orphan_grace="60s") as host, ThreadPoolExecutor() as pool:
        where = {"data_dir": host.data_dir}
        if door == "url":
            where = {"address": f"http://{host.http}", "token": host.output("token", "create", "a")}
        where |= {"timeout": 90, "reconnect_wait": 60}
        client, idle = Client(**where), Client(**where)
        with pytest.raises(errors.NotFoundError, match=r"^not_found"):
            idle.call("evaluate", code="NotFoundError()")
        held = pool.submit(asyncio.run, AsyncClient(**where).call("held", log=log))
        chunks = pool.submit(list, client.stream("count", to=5, log=log))
        until(lambda: len(log.words()) == 2)
        with load(client, Log(log + "2")) as failed:
            getattr(host, event)()
        log.open_gate()
        assert (held.result(), chunks.result()) == ("done", [0, 1, 2, 3, 4])
        assert log.words() == ["began", "began"]
        assert idle.call("add", a=1, b=2) == 3
        # A crash may lose the calls that were on their way.
        assert len(failed) <= (4 if event == "restart" else 0), failed


@pytest.mark.parametrize("version", PROGRAMS)
def test_an_input_that_a_reload_has_added_is_required(version, tmp_path, monkeypatch):
    file = tmp_path / "changing.py"
    text = "from snakepit import *\n@tool\ndef total(rows: {}[int]): return sum(rows)"
    file.write_text(text.format("list"))
    monkeypatch.setattr("hosts.TOOLS", file)
    with Host(program=PROGRAMS[version]) as host, Client(host.socket) as client:
        assert client.call("total", rows=[1, 2]) == 3
        file.write_text(text.format("Input"))
        host.output("reload")
        with pytest.raises(errors.InvalidArgumentsError, match="the tool's input") as refusal:
            client.call("total")
        assert refusal.value.path == "$.rows"
        assert client.call("total", rows=[1, 2]) == 3


SLOW_START = """import os, time
from snakepit import *
while not os.path.exists(%r): time.sleep(0.01)
@tool
def total(rows: Input[int]): return sum(rows)
"""


@pytest.mark.parametrize("version", PROGRAMS)
def test_an_input_is_required_while_its_pool_starts(version, tmp_path, monkeypatch):
    file, gate = tmp_path / "slow.py", tmp_path / "gate"
    file.write_text(SLOW_START % str(gate))
    monkeypatch.setattr("hosts.TOOLS", file)
    host = Host(program=PROGRAMS[version])
    with contextlib.ExitStack() as ending, ThreadPoolExecutor() as pool:
        started = pool.submit(ending.enter_context, host)
        try:
            until(lambda: "starting" in host.run("status").stdout)
            client = ending.enter_context(Client(data_dir=host.data_dir))
            assert client.tools() == []
            without = pool.submit(client.call, "total")
            right = pool.submit(client.call, "total", rows=[1, 2])
        finally:
            gate.touch()
        started.result()
        assert "the tool's input" in str(without.exception())
        assert right.result() == client.call("total", rows=[1, 2]) == 3


def test_a_new_tool_needs_its_input(tmp_path, monkeypatch):
    file = tmp_path / "growing.py"
    file.write_text("from snakepit import *\n@tool\ndef one(): return 1\n")
    monkeypatch.setattr("hosts.TOOLS", file)
    with Host() as host, Client(host.socket) as client:
        assert client.call("one") == 1
        file.write_text(file.read_text() + "@tool\ndef total(rows: Input[int]): return sum(rows)")
        host.output("reload")
        assert client.call("total", rows=[1, 2]) == 3
        with pytest.raises(errors.InvalidArgumentsError, match="the tool's input"):
            client.call("total")


def test_a_cut_stream_raises(log):
    with Host(orphan_grace=0) as host:
        chunks = Client(host.socket).stream("count", to=5, log=log)
        assert next(chunks) == 0
        log.wait("began")
        host.restart()
        for _ in range(2):
            with pytest.raises(errors.UnavailableError) as e:
                list(chunks)
            assert e.value.may_have_run
        assert log.words().count("began") == 1


def certified(first):
    made = first.output("cluster", "init-tls", "--client", "test", "-o", "json")
    return json.loads(made)["client_dir"]


def three_nodes(stack, address, program=PROGRAM):
    def node(name, *flags):
        host = Host("--cluster-listen", *flags, program=program, node=name, timing="slow")
        return stack.enter_context(host)

    first = node("a", address)
    token = first.output("cluster", "token", "--uses", "2")
    others = [node(name, free_address(), "--join", address, "--join-token", token) for name in "bc"]
    until(lambda: first.output("cluster", "status", "-o", "json").count('"voter": true') == 3)
    return first, *others


@pytest.mark.parametrize("version", PROGRAMS)
def test_a_forwarded_call_runs_once_when_its_owner_dies(version, log):
    with contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
        entry, owner, _ = three_nodes(stack, free_address(), PROGRAMS[version])
        with Client(owner.socket) as direct:
            direct.using(session="s").call("visits")
        client = stack.enter_context(Client(entry.socket, timeout=90)).using(session="s")
        held = pool.submit(client.call, "held", log=log)
        log.wait("began")
        owner.kill()
        log.open_gate()
        failure = held.exception()
        assert failure is None or failure.may_have_run
        assert log.words().count("began") == 1
        owner.start()


def test_a_client_of_one_node_goes_on_with_the_others(log):
    address = free_address()
    with contextlib.ExitStack() as stack:
        first, _, _ = three_nodes(stack, address)
        client = stack.enter_context(Client(address, tls_dir=certified(first), reconnect_wait=60))
        sessions = [client.using(session=f"s{n}") for n in range(6)]
        assert [s.call("visits") for s in sessions] == [1] * 6
        for session in sessions:
            with pytest.raises(errors.ToolFailedError) as e:
                session.call("evaluate", code="for_status(402)")
            assert (e.value.http_status, e.value.ran) == (402, True)
        with load(client, log) as failed:
            first.kill()
        assert [s.call("visits") for s in sessions] == [2] * 6
        assert len(failed) <= 4, failed
        first.start()


def test_tls_at_both_ports(tmp_path, monkeypatch):
    make = [PROGRAM, "cluster", "init-tls", "--dir", tmp_path / "tls"]
    subprocess.run(make, check=True)
    subprocess.run([*make, "--client", "reports"], check=True, cwd=tmp_path)
    address = free_address()
    with Host("--cluster-listen", address, tls_dir=tmp_path / "tls", http_tls_auto="true") as host:
        [certificate] = tmp_path.glob("**/reports/client.pem")
        assert Client(address, tls_dir=certificate.parent).call("add", a=1, b=2) == 3
        for file in certificate.parent.glob("*.pem"):
            file.write_bytes(file.read_bytes().replace(b"\n", b"\r"))
        assert Client(address, tls_dir=certificate.parent).call("add", a=1, b=2) == 3
        monkeypatch.setenv("SNAKEPIT_TOKEN", host.output("token", "create", "a"))
        url, authority = f"https://{host.http}", f"{host.data_dir}/http-ca.crt"
        with pytest.raises(errors.UnavailableError, match="ca_file"):
            Client(url).call("add")
        assert Client(url, ca_file=authority).call("add", a=1, b=2) == 3
        monkeypatch.setenv("SSL_CERT_FILE", authority)
        assert Client(url).call("add", a=1, b=2) == 3


def doctor(adapter, *flags):
    command = [PROGRAM, "doctor", adapter, f"--set=python={sys.executable}", *flags]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def test_async_tools_on_one_slot_are_told_so(log):
    assert "one slot" in doctor(TOOLS)
    assert "one slot" not in doctor(TOOLS, "--set=slots=1")
    with Host(slots="auto", queue_timeout="100ms") as host, Client(host.socket) as client:
        busy = client.stream("count", to=3, log=log)
        next(busy)
        with pytest.raises(errors.ExhaustedError, match="slots = 32"):
            client.call("nap", seconds=0)


def test_a_generated_async_adapter_has_slots_and_passes_its_tests(tmp_path):
    folder = tmp_path / "words"
    subprocess.run([PROGRAM, "gen", "adapter", folder, "--async"], check=True)
    text = (folder / "words_tools.py").read_text()
    assert "slots = 32" in text
    assert "async def frequent" in text
    subprocess.run(
        [sys.executable, "-m", "pytest", f"--snakepit={PROGRAM}"], cwd=folder, check=True
    )


@pytest.mark.parametrize("event", ["restart", "upgrade"])
@pytest.mark.parametrize("door", ["socket", "url"])
def test_the_wait_for_a_job_outlives_its_host(door, event, log):
    with Host(orphan_grace="60s") as host, ThreadPoolExecutor() as pool:
        where = {"data_dir": host.data_dir}
        if door == "url":
            where = {"address": f"http://{host.http}", "token": host.output("token", "create", "a")}
        client = Client(**where, reconnect_wait=60)
        running = client.submit("held", {"log": log}, session="s")
        queued = client.submit("mark", {"log": log, "word": "next"}, session="s")
        results = [pool.submit(job.result) for job in (running, queued)]
        try:
            log.wait("began")
            getattr(host, event)()
        finally:
            log.open_gate()
        assert [result.result(60) for result in results] == ["done", "next"]
        assert log.words() == ["began", "next"]


def test_a_client_without_a_certificate_learns_how_to_get_one():
    address = free_address()
    with Host("--cluster-listen", address), pytest.raises(errors.DeniedError, match="init-tls"):
        Client(address).call("add", a=1, b=2)


def test_jobs_by_the_port_of_a_cluster_without_a_database_name_the_knob():
    address = free_address()
    node = Host("--cluster-listen", address)
    with node, Client(address, tls_dir=certified(node)) as client:
        with pytest.raises(errors.InvalidError, match="job_database"):
            client.submit("add", {"a": 1, "b": 2})
        with pytest.raises(errors.InvalidError, match="job_database"):
            client.call("plan_in_loop", name="files")
