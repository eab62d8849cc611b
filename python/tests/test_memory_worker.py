"""The memory of sessions in a real worker, with stand-ins for the host and its store."""

import hashlib
import selectors
import socket
import struct
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, suppress
from pathlib import Path

import grpc
import msgspec
import pytest

import linux
from snakepit import _values
from snakepit.v1 import lane_pb2, worker_pb2
from worker_host import PATIENCE, WorkerProcess

forks = pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks for a checkpoint")

SOURCE = '''
import gc, mmap, os, pickle, random, signal, sys, threading, time, weakref
import numpy as np
from snakepit import Context, tool

WORKER = os.getpid()

class Slow:
    """Uses up the worker's budget, and then does something in the child."""
    def __init__(self, in_child="0"):
        self.in_child = in_child
    def __reduce__(self):
        if os.getpid() != WORKER:
            eval(self.in_child)
        end = time.thread_time() + 0.02
        while time.thread_time() < end:
            pass
        return str, ("worker" if os.getpid() == WORKER else "child",)

class Node:
    pass

@tool
def run(ctx: Context, code: str):
    globals().update(m=ctx.session.memory, s=ctx.session, result=None)
    try:
        exec(code, globals())
    finally:
        del globals()["m"]
    return result

@tool
async def size(ctx: Context) -> int:
    return len(ctx.session.memory)

@tool(cache=8)
def forking(ctx: Context, uses_first: bool) -> int:
    if uses_first:
        ctx.session.memory
    pid = os.fork()
    if pid == 0:
        os._exit(len(ctx.session.memory) + 10)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])

@tool
def plain(code: str):
    return eval(code)
'''


class Upload:
    """The store's side of one save."""

    def __init__(self, host, number):
        self.host, self.number = host, number
        self.connection = host.accept()
        self.file = self.connection.makefile("rb")
        assert self.file.read(16) == b"t" * 16
        self.is_taken = self.file.peek(1)[:1] == b"T"
        self.file.read(int(self.is_taken))
        self.sent = 0

    def block(self):
        return self.file.read(int.from_bytes(self.file.read(4)))

    def finish(self):
        """Receives the checkpoint, and gives the reason of the save's error."""
        if self.file.read(1) == b"M":
            layout, listed = self.block(), self.block()
            self.left_out = dict(msgspec.msgpack.decode(self.block()))
            entries = list(struct.iter_unpack(">32sI", listed))
            wanted = {key: size for key, size in entries if key not in self.host.chunks}
            rest = dict(wanted)
            self.connection.sendall(bytes(bool(rest.pop(key, 0)) for key, _ in entries))
            for key, size in wanted.items():
                self.host.chunks[key] = self.file.read(size)
                assert hashlib.sha256(self.host.chunks[key]).digest() == key
            assert self.file.read(1) == b""
            self.sent, self.host.checkpoint = sum(wanted.values()), (layout, listed)
        return self.close()

    def close(self):
        self.file.close()
        self.connection.close()
        end = self.host.end(self.number)
        self.answer = end.payload
        return end.error.reason


class Host:
    """Keeps the memory of one session."""

    def __init__(self, worker, lane, folder, session="ann"):
        self.worker, self.lane, self.session = worker, lane, session
        self.path = f"{folder}/{session}"
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(self.path)
        self.listener.listen()
        self.listener.settimeout(PATIENCE)
        self.chunks, self.checkpoint, self.ends = {}, None, {}
        self.epoch, self.stay, self.last_stay = 1, 0, 0
        self.asked, self.is_sync = [], False
        self.answers = {"open": [], "hold": []}  # in the place of the next real ones
        self.serve = self.send_checkpoint

    def accept(self):
        connection, _ = self.listener.accept()
        connection.settimeout(PATIENCE)
        return connection

    def start(self, tool, /, **arguments):
        return self.lane.open(tool, arguments, session=self.session, epoch=self.epoch)

    def end(self, number):
        while number not in self.ends:
            frame = self.lane.receive()
            if frame.HasField("end"):
                self.ends[frame.call_id] = frame.end
            elif frame.HasField("call"):
                self.answer(frame)
        return self.ends.pop(number)

    def result(self, number):
        end = self.end(number)
        assert not end.HasField("error"), end.error
        return _values.decode(end.payload) if end.payload else None

    def run(self, code):
        return self.result(self.start("run", code=code))

    def plain(self, code):
        return self.result(self.lane.open("plain", {"code": code}))

    def answer(self, frame):
        name = frame.call.tool.removeprefix("snakepit.memory.")
        stay = _values.decode(frame.call.payload)["stay"]
        self.asked.append(name)
        answer = self.answers[name].pop(0) if self.answers[name] else getattr(self, name)(stay)
        end = lane_pb2.End()
        if isinstance(answer, str):
            end.error.reason = answer
        else:
            end.payload = _values.encode(answer)
        self.lane.send(lane_pb2.Frame(call_id=frame.call_id, end=end))

    def open(self, stay):
        if stay and stay == self.stay:
            return {"stay": stay}
        self.last_stay += 1
        if self.checkpoint is None:
            return {"stay": self.last_stay, "is_sync": self.is_sync}
        threading.Thread(target=self.offer).start()
        where = {"socket": self.path, "ticket": b"t" * 16}
        return {"stay": self.last_stay, "is_sync": self.is_sync, **where}

    def hold(self, stay):
        self.stay = stay
        return {"max_patch": 32 << 10, "attaches": True} if self.is_sync else None

    def offer(self):
        with self.accept() as connection, suppress(ConnectionError):
            connection.recv(16)
            self.serve(connection)

    def send_checkpoint(self, connection):
        connection.sendall(b"M" + b"".join(len(b).to_bytes(4) + b for b in self.checkpoint))
        for key, _ in struct.iter_unpack(">32sI", self.checkpoint[1]):
            connection.sendall(b"C" + self.chunks[key])

    def request(self, name, **more):
        arguments = {"session": self.session, "stay": self.stay} | more
        return self.lane.open(f"snakepit.memory.{name}", arguments, stream=True)

    def begin_save(self, **more):
        return Upload(self, self.request("save", socket=self.path, ticket=b"t" * 16, **more))

    def store_whole(self, taken):
        """Keeps a patch that copies nothing."""
        patch = taken["patch"]
        end = 4 + int.from_bytes(patch[:4])
        key = hashlib.sha256(patch[end + 5 :]).digest()
        self.chunks[key] = patch[end + 5 :]
        self.checkpoint = patch[4:end], struct.pack(">32sI", key, len(self.chunks[key]))

    def attached(self, code):
        end = self.end(self.start("run", code=code))
        return msgspec.msgpack.decode(end.checkpoint) if end.checkpoint else None

    def save(self):
        upload = self.begin_save()
        assert upload.finish() == "", self.worker.stderr()
        return upload

    def drop(self):
        self.result(self.request("drop"))

    def children(self):
        tasks = Path(f"/proc/{self.worker.process.pid}/task")
        found = []
        for file in tasks.glob("*/children"):
            with suppress(OSError):  # the thread has ended
                found += map(int, file.read_text().split())
        return found


@pytest.fixture(scope="module")
def worker(tmp_path_factory):
    folder = tmp_path_factory.mktemp("memory")
    with WorkerProcess(folder, SOURCE, PYTHONWARNINGS="error::DeprecationWarning") as started:
        started.incarnation = 0
        yield started


@pytest.fixture
def host(worker):
    worker.incarnation += 1
    with tempfile.TemporaryDirectory() as folder, worker.lane(worker.incarnation) as lane:
        made = Host(worker, lane, folder)
        made.epoch = made.last_stay = 100 * worker.incarnation
        with made.listener:
            yield made


@pytest.fixture
def own_host(tmp_path):
    with (
        tempfile.TemporaryDirectory() as folder,
        WorkerProcess(tmp_path, SOURCE) as worker,
        worker.lane() as lane,
    ):
        made = Host(worker, lane, folder)
        with made.listener:
            yield made


@pytest.fixture
def unhurried_host(own_host):
    """Its worker finds no checkpoint too slow for the call's slot, however busy the machine is."""
    costs = "__import__('importlib').import_module('snakepit._sessions.memory.costs')"
    own_host.plain(f"vars({costs}).update(MAX_IN_SLOT={PATIENCE}, _QUICK={PATIENCE})")
    return own_host


def test_worker_asks_once_for_each_epoch_and_at_each_load(host):
    host.run("m['a'] = 1")
    assert host.result(host.start("size")) == 1
    assert host.asked == ["open", "hold"]
    host.epoch += 1
    assert host.result(host.start("size")) == 1  # on the loop
    host.result(host.start("snakepit.memory.load"))
    assert host.asked == ["open", "hold"] * 3
    host.stay = 0  # another worker has had the session
    host.result(host.start("snakepit.memory.load"))
    assert host.run("result = m") == {}


@pytest.mark.parametrize(
    ("code", "check"),
    [
        ("m['a'] = m['b'] = [{1}, (2.5, b'x')]", "m['a'] is m['b'] and m['a'][0] == {1}"),
        ("m['a'] = [m]", "m['a'][0] is m"),
        ("m['a'] = [Node(), np.arange(3)]", "type(m['a'][0]) is Node and int(m['a'][1][2]) == 2"),
    ],
)
def test_small_checkpoint_comes_in_the_answer_and_loads(host, code, check):
    host.run(code)
    host.store_whole(host.result(host.request("save", is_sync=True, max_patch=1000)))
    host.drop()
    assert host.run(f"result = {check}") is True


@pytest.mark.parametrize("value", ["'x' * 1000", "bytes(1 << 20)", "threading.Lock()"])
def test_checkpoint_that_is_large_or_lacks_a_key_takes_the_socket(host, value):
    host.run(f"m['a'] = []; m['a'].append({value})")
    upload = host.begin_save(is_sync=True, max_patch=1000)
    assert not upload.is_taken
    assert host.children() == []
    assert upload.finish() == ""
    assert upload.sent > 1000 or list(upload.left_out) == ["a"]


def test_checkpoint_comes_with_the_result_and_a_read_changes_nothing(unhurried_host):
    host = unhurried_host
    host.is_sync = True
    host.run("m['a'] = 1")
    host.result(host.request("save", is_sync=True, max_patch=1000, attaches=True))
    changed = host.attached("m['a'] = 2")
    read = host.attached("m['a']")
    assert (read["base"], read["is_patch"], "patch" in read) == (changed["serial"], True, False)
    host.store_whole(changed)
    host.drop()
    assert "patch" not in host.attached("assert m == {'a': 2}")


@pytest.mark.parametrize(
    "code",
    [
        "m['a'] = [Slow(), Slow(), bytes(70_000)]",
        "m['a'] = []; m['a'].append(threading.Lock())",
        "1 / 0",
    ],
)
def test_host_has_to_ask_for_a_checkpoint_that_is_slow_or_fails(host, code):
    host.is_sync = True
    assert host.attached(code) is None


def test_class_that_is_new_to_a_memory_is_not_pickled_in_the_slot(unhurried_host):
    host = unhurried_host
    host.is_sync = True
    assert host.attached("m['a'] = Node()") is None
    host.result(host.request("save", is_sync=True, max_patch=1000, attaches=True))
    host.result(host.request("save", is_sync=True, max_patch=1000, attaches=True))  # it's warm
    assert host.attached("m['b'] = Node()")
    stuck = (
        "class Stuck:\n def __reduce__(self): time.sleep(1000)\nm['c'] = []; m['c'].append(Stuck())"
    )
    assert host.attached(stuck) is None


def test_log_names_the_largest_key_once_if_checkpoints_take_most_of_the_time(own_host):
    own_host.run("m['small'] = Slow(); m['large'] = 'x' * 3000")
    for _ in range(25):
        own_host.result(own_host.request("save", is_sync=True, max_patch=9000))
    assert "checkpoints take most" not in own_host.worker.stderr()  # no call has waited
    own_host.is_sync = True
    own_host.drop()
    own_host.run("m['small'] = Slow(); m['large'] = 'x' * 3000")
    for _ in range(25):
        own_host.run("m")
        own_host.result(own_host.request("save", is_sync=True, max_patch=9000))
    (line,) = [line for line in own_host.worker.stderr().splitlines() if "take most" in line]
    assert "of run" in line
    assert "'small' takes longest to pickle" in line
    assert "'large'" in line
    assert "session_durability: async" in line


@forks
def test_child_tells_the_worker_the_names_of_its_chunks(host):
    host.run("m['a'] = np.arange(3 << 20)")
    assert host.save().sent > 24 << 20
    taken = host.result(host.request("save", is_sync=True, max_patch=1000, base=1))
    assert (taken["base"], "patch" in taken) == (1, False)


def test_conflict_begins_again_and_another_error_keeps_the_dict(host):
    host.answers["hold"] = ["conflict", "no_quorum"]
    assert host.end(host.start("size")).error.reason == "no_quorum"
    host.stay = host.last_stay  # it was recorded all the same
    assert host.result(host.request("list")) == {"ann": host.stay}
    host.run("pass")
    assert host.asked == ["open", "hold"] * 3
    assert host.result(host.request("list")) == {"ann": host.stay}


def test_ended_session_gets_a_dict_that_is_not_kept(host):
    host.run("m['of an earlier session'] = 1")
    host.epoch += 1
    host.answers["open"] = [{"stay": 0}]
    assert host.run("m['a'] = 1; result = s.memory") == {"a": 1}
    assert host.result(host.request("list")) == {"ann": host.stay}
    assert host.asked == ["open", "hold", "open"]


def test_requests_for_another_stay_leave_the_dict(host):
    host.run("m['a'] = 1")
    host.result(host.request("drop", stay=5))
    assert host.end(host.request("save", stay=5)).error.reason == "session_not_found"
    assert host.end(host.request("save", stay="x")).error.reason == "invalid_arguments"
    assert host.run("result = m") == {"a": 1}


def test_hosts_without_memory_get_a_clear_error(host):
    host.answers["open"] = ["tool_not_found"]
    assert host.end(host.start("size")).error.reason == "unimplemented"


def test_worker_imports_nothing_for_memory_until_it_is_used(tmp_path):
    with WorkerProcess(tmp_path, SOURCE) as worker:
        assert worker.call("snakepit.memory.list") == {}
        assert not worker.call("plain", code="'snakepit._sessions.memory' in sys.modules")
        request = worker_pb2.WorkerCallRequest(tool="size", session="ann")
        with pytest.raises(grpc.RpcError, match="doesn't keep the memory"):
            worker.stub.Call(request, timeout=PATIENCE)  # as a plain go-plugin host calls


def test_save_needs_no_slot_and_equal_memory_sends_nothing(host):
    host.run("m['a'] = np.arange(300_000); m['bad'] = []; m['bad'].append(threading.Lock())")
    long = host.lane.open("plain", {"code": "time.sleep(1000)"})
    assert list(host.save().left_out) == ["bad"]
    first = host.checkpoint
    assert host.save().sent == 0
    assert host.checkpoint == first
    host.lane.cancel(long)
    host.drop()
    assert host.run("result = int(m['a'].sum()), s.take_loss().keys") == (44999850000, ("bad",))


SHARED = "np.frombuffer(mmap.mmap(-1, 1 << 20), np.uint8)"


@pytest.mark.parametrize(
    "value",
    [
        pytest.param("a = np.zeros(1 << 20, np.uint8)", id="copied"),
        pytest.param("a = np.zeros(9 << 20, np.uint8)", id="forked", marks=forks),
        pytest.param("a = bytearray(9 << 20)", id="resized", marks=forks),
        pytest.param("a = np.zeros(9, np.uint8), b = Slow()", id="pickled in child", marks=forks),
        pytest.param(f"a = {SHARED}, b = bytearray(9 << 20)", id="shared", marks=forks),
        pytest.param(f"a = {SHARED}, b = Slow()", id="shared in child", marks=forks),
    ],
)
def test_calls_after_taken_do_not_change_the_checkpoint(host, value):
    host.run(f"m.update({value})")
    upload = host.begin_save()
    assert upload.is_taken
    host.run("m['a'][0] = 1; m['later'] = 1; getattr(m['a'], 'append', int)(1)")
    assert upload.finish() == ""
    assert not host.children()
    host.drop()
    assert host.run("result = int(m['a'][0]), 'later' in m") == (0, False)


def test_only_four_checkpoints_have_a_large_copy_at_once(own_host):
    with ExitStack() as stack, ThreadPoolExecutor(1) as thread:
        folder = Path(own_host.path).parent
        hosts = [Host(own_host.worker, own_host.lane, folder, f"s{i}") for i in range(5)]
        for one in hosts:
            stack.enter_context(one.listener)
            one.run("m['a'] = np.ones(8 << 20, np.uint8)")
        own_host.run("m['a'] = np.ones(1 << 20, np.uint8)")
        uploads = [one.begin_save() for one in hosts[:4]]
        assert own_host.save().is_taken
        fifth = thread.submit(hosts[4].begin_save)
        assert not wait([fifth], 0.3).done
        assert uploads.pop().finish() == ""
        for upload in [fifth.result(), *uploads]:
            assert (upload.is_taken, upload.finish()) == (True, "")


def test_memory_is_saved_and_dropped_after_tools_have_taken_all_threads(own_host):
    own_host.run("m['a'] = 1; threading.stack_size(1 << 47)")
    first = own_host.begin_save()
    second = own_host.request("save", socket=own_host.path, ticket=b"t" * 16)
    assert (first.finish(), Upload(own_host, second).finish()) == ("", "")
    own_host.drop()
    assert own_host.run("result = m") == {"a": 1}


def test_first_uses_at_once_keep_one_thread_for_saves(tmp_path):
    source = """
    import threading
    from snakepit import Adapter, Context, tool

    class Tools(Adapter):
        slots = 4
        together = threading.Barrier(4)

        @tool
        def use(self, ctx: Context) -> None:
            self.together.wait()
            ctx.session.memory

        @tool
        def count(self) -> int:
            return sum(thread.name == "memory-save" for thread in threading.enumerate())
    """
    with (
        tempfile.TemporaryDirectory() as folder,
        WorkerProcess(tmp_path, source) as worker,
        worker.lane() as lane,
    ):
        host = Host(worker, lane, folder)
        with host.listener:
            for number in [host.start("use") for _ in range(4)]:
                host.end(number)
            assert host.result(host.start("count")) == 1


def test_save_without_a_thread_names_the_limits(own_host):
    own_host.plain("threading.stack_size(1 << 47)")
    own_host.run("m['a'] = 1")
    error = own_host.end(own_host.request("save", socket=own_host.path, ticket=b"t" * 16)).error
    assert (error.reason, "limit_processes" in error.message) == ("queue_full", True)


def test_large_shared_mapping_is_written_without_taken(host):
    host.run("m['a'] = np.frombuffer(mmap.mmap(-1, 9 << 20), np.uint8)")
    assert not host.save().is_taken
    host.drop()


@forks
def test_child_is_hidden_from_the_adapter(own_host, tmp_path):
    own_host.run(
        f"os.register_at_fork(after_in_child=lambda: open({str(tmp_path / 'ran')!r}, 'w'));"
        "signal.signal(signal.SIGCHLD, signal.SIG_IGN);"
        "random.seed(1); m.update(slow=Slow(), dice=random.random.__self__, bad=[]);"
        "m['bad'].append(threading.Lock())"
    )
    upload = own_host.begin_save()
    assert own_host.children()
    waited = own_host.end(own_host.lane.open("plain", {"code": "os.wait()"}))
    assert "ChildProcessError" in waited.error.message
    assert (upload.finish(), list(upload.left_out)) == ("", ["bad"])
    own_host.drop()
    got = own_host.run("result = m['slow'], m['dice'].random(), random.random()")
    assert got == ("child", 0.13436424411240122, 0.13436424411240122)
    assert not (tmp_path / "ran").exists()


@forks
@pytest.mark.parametrize("in_child", ["os.abort()", "time.sleep(1000)", "os.fstat(file.fileno())"])
def test_child_that_fails_leaves_the_next_save_to_the_worker(host, in_child):
    host.run(f"file = open(os.devnull); m['slow'] = Slow({in_child!r})")
    assert host.begin_save().finish() == "worker_busy"
    assert not host.children()
    assert host.save().left_out == {}
    host.drop()
    assert host.run("file.close(); result = m") == {"slow": "worker"}


@forks
def test_mapping_that_a_fork_lacks_is_written_by_the_worker(host):
    host.run(
        "b = mmap.mmap(-1, 9 << 20, flags=mmap.MAP_PRIVATE); b.madvise(mmap.MADV_DONTFORK);"
        "m['a'] = np.frombuffer(b); del b"
    )
    assert host.begin_save().finish() == "worker_busy"
    assert not host.save().is_taken


@forks
@pytest.mark.parametrize("how", ["cancel", "refusal"])
def test_stopped_save_leaves_no_child_and_forks_again(host, how):
    host.run("m['a'] = np.zeros(9 << 20, np.uint8)")
    upload = host.begin_save()
    if how == "cancel":
        host.lane.cancel(upload.number)
        upload.file.read()
    assert upload.close() == {"cancel": "cancelled", "refusal": "host_unreachable"}[how]
    assert not host.children()
    assert host.save().is_taken


@forks
@pytest.mark.parametrize("how", ["lane", "worker"])
def test_child_ends_with_the_lane_and_the_worker(own_host, how):
    own_host.run("m['slow'] = Slow('sum(iter(int, 1))')")
    upload = own_host.begin_save()
    (child,) = own_host.children()
    with open(linux.pidfd_open(child)) as ended, selectors.DefaultSelector() as selector:  # noqa: PTH123
        selector.register(ended, selectors.EVENT_READ)
        if how == "lane":
            own_host.lane.socket.close()
        else:
            own_host.worker.process.kill()
        assert selector.select(PATIENCE)
    upload.file.close()
    upload.connection.close()


def test_unreadable_checkpoint_and_a_cancel_leave_no_dict(host):
    host.run("m['a'] = 1")
    host.save()
    host.drop()
    host.serve = lambda connection: connection.sendall(b"E\0\0\0\7damaged")
    error = host.end(host.start("size")).error
    assert "can't be read: damaged" in error.message
    assert "`snakepit sessions restore BACKUP ID --replace`" in error.hint
    assert "call again" not in error.hint
    for name in ("size", "snakepit.memory.load"):
        host.serve = lambda connection: (host.lane.cancel(host.lane._next - 2), connection.recv(1))
        assert host.end(host.start(name)).error.reason == "cancelled"
    assert host.result(host.request("list")) == {}
    host.serve = host.send_checkpoint
    assert host.run("result = m") == {"a": 1}


def test_forked_child_reads_a_copy_unless_a_cache_would_miss_that(own_host):
    own_host.run("m['a'] = 1")
    assert own_host.result(own_host.start("forking", uses_first=True)) == 11
    own_host.run("m['b'] = 1")
    assert own_host.result(own_host.start("forking", uses_first=True)) == 12
    assert own_host.result(own_host.start("forking", uses_first=False)) == 1


def test_drop_frees_cycles(own_host):
    own_host.run("gc.disable(); n = m['n'] = Node(); n.me = n; alive = weakref.ref(n); del n")
    own_host.drop()
    assert own_host.plain("alive() is None")
