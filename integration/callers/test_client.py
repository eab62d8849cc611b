"""snakepit.Client and AsyncClient, by the socket and by the HTTP port."""

import asyncio
import datetime as dt
import decimal
import io
import os
import queue
import re
import signal
import subprocess
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pydantic
import pytest
from hosts import PROGRAM, free_address, until
from snakepit import AsyncClient, Client, File, errors
from snakepit.client import Progress


class Login(pydantic.BaseModel):
    day: dt.date
    password: pydantic.SecretStr


@pytest.fixture(params=["socket", "url"])
def door(request, host, token):
    if request.param == "socket":
        return {"address": host.socket, "timeout": 60}
    return {"address": f"http://{host.http}", "token": token, "timeout": 60}


@pytest.fixture
def client(door):
    with Client(**door) as made:
        yield made


def test_values_keep_their_types(client):
    value = [None, (1, {2}), {3: b"x"}, 2**70, decimal.Decimal("1.10"), dt.datetime.now(dt.UTC)]
    assert client.call("echo", value=value) == value
    array = client.call("echo", value=np.ones((1200, 1024), np.float32))
    assert (array.dtype, array.shape) == (np.float32, (1200, 1024))
    assert client.call("files") == [File("a.csv", b"1,2")]
    login = Login(day=dt.date(2020, 1, 2), password="open")
    assert client.using(returns=list[Login]).call("echo", value=[login]) == [login]
    assert list(client.stream("echo", value=None)) == [None]


def test_errors_have_their_classes(client, log):
    with pytest.raises(errors.ToolNotFoundError):
        client.call("ad", rows=iter([1]))
    with pytest.raises(errors.InvalidArgumentsError) as e:
        client.call("add", a=[1])
    assert ([f.path for f in e.value.faults], e.value.may_have_run) == (["$.b", "$.a"], False)
    with pytest.raises(errors.InvalidArgumentsError, match="Input"):
        client.call("echo", value=iter([1]))
    with pytest.raises(errors.InvalidResultError):
        client.using(returns=str).call("add", a=1, b=2)
    with pytest.raises(errors.ToolFailedError) as e:
        client.call("evaluate", code="1 / 0")
    assert e.value.raised(ArithmeticError)
    assert e.value.may_have_run
    with pytest.raises(errors.UnavailableError) as e:
        client.call("evaluate", code="UnavailableError(retry_after=2)", log=log)
    assert (e.value.http_status, log.words()) == (503, ["ran"])
    with pytest.raises(TypeError, match="sesion"):
        client.using(sesion="a")


def test_streams_have_progress_and_input(client):
    reports = []
    assert client.using(on_progress=reports.append).call("count", to=2) == [0, 1]
    assert reports == [Progress(0, 2, "counting")]
    assert list(client.stream("count", to=0)) == []
    assert client.call("size", blocks=[b"ab", b"c"]) == 3
    assert client.call("size", blocks=io.BytesIO(bytes(9 << 20))) == 9 << 20
    assert client.call("doubled", numbers=range(3)) == [0, 2, 4]
    numbers = queue.Queue()
    answers = client.stream("doubled", numbers=iter(numbers.get, None))
    for n in (1, 2):
        numbers.put(n)
        assert next(answers) == 2 * n
    numbers.put(None)
    assert list(answers) == []


def test_input_that_fails_is_never_whole(client, log):
    def blocks():
        yield b"a"
        log.wait("block")
        raise KeyError("mine")

    with pytest.raises(KeyError, match="mine"):
        client.call("size", blocks=blocks(), log=log)
    until(lambda: len(log.words()) == 2)
    assert log.words() == ["block", "cut"]


def test_a_missing_input_is_refused(client, log):
    with pytest.raises(errors.InvalidArgumentsError, match="blocks"):
        client.call("size", log=log)
    assert log.words() == []
    assert client.call("size", blocks=[]) == 0


def test_input_beyond_a_tokens_limit_is_never_whole(host, token, log):
    def blocks():
        yield b"a"
        log.wait("block")  # Otherwise the refusal may come before the tool has begun.
        yield from (bytes(1 << 20) for _ in range(64))

    with pytest.raises(errors.PayloadTooLargeError):
        Client(f"http://{host.http}", token=token).call("size", blocks=blocks(), log=log)
    log.wait("cut")


def test_arguments_beyond_a_tokens_limit_have_not_run(host, token):
    with (
        Client(f"http://{host.http}", token=token) as client,
        pytest.raises(errors.PayloadTooLargeError) as refusal,
    ):
        client.call("echo", value=bytes(20 << 20))
    assert not refusal.value.may_have_run


def test_arguments_beyond_any_hosts_limit_have_not_run(client):
    with pytest.raises(errors.PayloadTooLargeError) as refusal:
        client.call("echo", value=bytes(260 << 20))
    assert not refusal.value.may_have_run


def test_sessions_and_ids(client, log):
    with client.session() as one, client.session() as other, client.session():
        assert [c.call("visits") for c in (one, one, other)] == [1, 2, 1]
    with pytest.raises(errors.NotFoundError):
        one.call("visits")
    name = str(uuid.uuid4())
    once = client.using(call_id=name)
    assert once.call("mark", log=log, word="a") == once.call("mark", log=log, word="a")
    assert (client.result(name), log.words()) == ("a", ["a"])
    with pytest.raises(errors.ConflictError):
        once.call("mark", log=log, word="b")
    assert list(client.using(call_id=name + "s").stream("count", to=2)) == [0, 1]
    assert list(client.result_stream(name + "s")) == [0, 1]
    assert {t.name: t.input for t in client.tools()}["size"] == "blocks"


def test_copy_of_a_session(client):
    with client.session() as source, client.session() as copy:
        source.call("visits")
        client.copy_session(source.session_id, copy.session_id)
        assert [c.call("visits") for c in (copy, copy, source)] == [2, 3, 2]
        with pytest.raises(errors.Error) as refused:
            client.copy_session(source.session_id, copy.session_id)
        assert (refused.value.reason, refused.value.may_have_run) == ("exists", False)


def test_deadlines(client, log):
    with pytest.raises(errors.DeadlineError) as e:
        client.using(timeout=0).call("held", log=log)
    assert not e.value.may_have_run
    with pytest.raises(errors.DeadlineError):
        client.using(timeout=0.1).call("held", log=log)


@pytest.mark.parametrize("how", ["cancel", "close"])
def test_another_thread_stops_a_stream(client, log, how):
    chunks = client.stream("count", to=4, log=log)
    with ThreadPoolExecutor() as pool:
        reading = pool.submit(list, chunks)
        log.wait("began")
        {"cancel": chunks.cancel, "close": client.close}[how]()
        assert isinstance(reading.exception(), errors.CallCancelledError)
    with pytest.raises(errors.CallCancelledError):
        next(chunks)
    log.wait("stopped")


def test_leaving_a_loop_cancels(client, log):
    for _ in client.stream("count", to=4, log=log):
        log.wait("began")
        break
    log.wait("stopped")


def test_an_interrupt_cancels(client, log):
    def interrupt():
        log.wait("began")
        os.kill(os.getpid(), signal.SIGINT)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    threading.Thread(target=interrupt).start()
    with pytest.raises(KeyboardInterrupt):
        client.call("held", log=log)
    log.wait("stopped")
    assert client.call("add", a=1, b=2) == 3


def test_threads_and_loops_share_clients(client, door):
    shared = AsyncClient(**door)

    async def work(n):
        assert client.call("echo", value=n) == n  # in a running loop, as in Jupyter
        return await asyncio.gather(*(shared.call("add", a=n, b=b) for b in range(5)))

    with ThreadPoolExecutor(4) as pool:
        found = list(pool.map(lambda n: asyncio.run(work(n)), range(12)))
    assert found == [list(range(n, n + 5)) for n in range(12)]


@pytest.mark.parametrize("streams", [False, True])
def test_async_client(door, host, log, streams):
    async def numbers(*divisors):
        for n in divisors:
            yield 6 // n

    async def main():
        async with AsyncClient(**door) as client, client.session() as session:
            assert await session.call("visits") == 1
            assert await client.call("relay", address=host.socket) == 3
            assert [n async for n in client.stream("doubled", numbers=numbers(1, 2))] == [12, 6]
            with pytest.raises(ZeroDivisionError):
                await client.call("doubled", numbers=numbers(1, 0))
            work = (client.stream if streams else client.call)("held", log=log)
            task = asyncio.create_task(anext(work) if streams else work)
            await asyncio.to_thread(log.wait, "began")
            task.cancel()
            await asyncio.to_thread(log.wait, "stopped")

    asyncio.run(main())
    until(lambda: all(t.name != "snakepit-stream" for t in threading.enumerate()))


@pytest.mark.parametrize("variable", ["", "SNAKEPIT_HOST", "SNAKEPIT_DATA_DIR", "SNAKEPIT_CONFIG"])
def test_a_host_is_found(host, monkeypatch, tmp_path, variable):
    config = tmp_path / "snakepit.yaml"
    config.write_text(f"data_dir: {host.data_dir}\n")
    values = {"SNAKEPIT_HOST": f"unix://{host.socket}", "SNAKEPIT_DATA_DIR": host.data_dir}
    (tmp_path / "snakepit").symlink_to(PROGRAM)
    monkeypatch.setenv("PATH", str(tmp_path))
    if variable:
        monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
        monkeypatch.setenv(variable, values.get(variable, str(config)))
    assert Client().call("add", a=1, b=2) == 3


def test_no_other_host_stands_in_for_one_that_restarts(host, monkeypatch, tmp_path):
    (tmp_path / "snakepit").mkdir()
    (tmp_path / "snakepit" / "lock").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with pytest.raises(errors.UnavailableError, match=host.data_dir):
        Client()


def test_a_socket_may_have_any_name(host):
    path = Path(host.data_dir, "a #1? 100%41,é")
    path.symlink_to(host.socket)
    assert Client(path).call("add", a=1, b=2) == 3


def test_wrong_addresses_and_tokens_are_named(host):
    with pytest.raises(errors.UnavailableError, match="is the host running") as e:
        Client(free_address()).call("add")
    assert not e.value.may_have_run
    with pytest.raises(errors.DeniedError):
        Client(f"http://{host.http}", token=lambda: "wrong").call("add")
    with pytest.raises(errors.InvalidError, match="HTTP port"):
        Client(host.socket, token="unused")


def test_workers_do_not_import_the_client():
    code = "import sys, snakepit._worker; assert 'snakepit.client' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], check=True)


def test_the_manuals_examples_run(host):
    page = (Path(__file__).parents[2] / "docs" / "python-client.md").read_text()
    page = page.partition("## The interpreter")[0]  # test_interpreter.py runs the rest
    blocks = re.findall(r"^```python\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)
    assert len(blocks) > 3
    exec("".join(blocks), {})


@pytest.mark.parametrize("option", ["session", "call_id"])
def test_an_empty_id_is_refused(host, option):
    with Client(host.socket) as client:
        with pytest.raises(ValueError, match="can't be empty"):
            client.using(**{option: ""})
        assert client.using(**{option: None}).call("add", a=1, b=2) == 3
