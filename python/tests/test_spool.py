"""The worker's side of the spool. The tests of plugin/lane have both sides."""

from collections.abc import Iterator

import pytest

from snakepit._lane import spool
from snakepit._lane.spool import Spool, SpoolClaims
from snakepit.v1 import lane_pb2
from worker_host import LaneHost, WorkerProcess

WINDOW, CLAIMED, WATCHED, REVOKED = 0, 1, 8, 9


class Host:
    """Sees what a host sees of a Spool, whose clock stands still unless now is changed."""

    def __init__(self) -> None:
        self.memory = memoryview(bytearray(spool.SIZE))
        self.cells = self.memory[:128].cast("Q")
        self.writes: list[bytes] = []
        self.now = 1.0
        self.spool = Spool(self.memory, self.write)

    def write(self, data: bytes) -> bool:
        self.writes.append(data)
        return True

    def held(self) -> tuple[int, bytes]:
        start, length = divmod(self.cells[WINDOW], 1 << 16)
        return start, self.memory[128 : 128 + length].tobytes()


@pytest.fixture
def host(monkeypatch: pytest.MonkeyPatch) -> Host:
    made = Host()
    monkeypatch.setattr(spool, "monotonic", lambda: made.now)
    return made


def test_frames_are_gathered_only_once_the_host_has_been_asked_to_watch(host: Host) -> None:
    for frame in (b"a", b"b", b"c", b"d"):
        host.spool.send_soon(frame)
    assert (host.writes, host.held(), host.cells[WATCHED]) == ([b"a", b"b"], (2, b"cd"), 1)
    host.cells[WATCHED] = 0
    host.spool.send_soon(b"e")
    assert (host.writes[2:], host.cells[WATCHED]) == ([b"cde"], 1)


def test_gathered_frames_go_before_any_other(host: Host) -> None:
    host.cells[WATCHED] = 1
    large = bytes(spool.SIZE)
    for frame in (b"a", b"b", large, b"c"):
        host.spool.send_soon(frame)
    assert host.held() == (2 + len(large), b"c")
    host.spool.send(b"d")
    assert host.writes == [b"a", b"b" + large, b"cd"]


@pytest.mark.parametrize(("pause", "writes"), [(0.0001, []), (0.001, [b"a"])])
def test_first_result_of_several_calls_waits_only_if_it_is_quick(host: Host, pause, writes) -> None:
    host.cells[WATCHED] = 1
    host.spool.expect_burst()
    host.now += pause
    host.spool.send_soon(b"a")
    assert host.writes == writes


def test_first_result_of_several_calls_wakes_a_host_that_does_not_watch(host: Host) -> None:
    host.spool.expect_burst()
    host.spool.send_soon(b"a")
    assert (host.writes, host.cells[WATCHED]) == ([b"a"], 1)


def test_frames_with_pauses_between_them_are_sent_at_once(host: Host) -> None:
    for frame in (b"a", b"b", b"c"):
        host.now += 0.001
        host.spool.send_soon(frame)
    assert (host.writes, host.cells[WATCHED]) == ([b"a", b"b", b"c"], 0)


def test_a_call_is_claimed_in_its_order_unless_it_is_revoked(host: Host) -> None:
    claims = SpoolClaims(host.memory)
    assert claims.claim(3)
    assert not claims.claim(1)
    assert host.cells[CLAIMED] == 3
    host.cells[REVOKED] = 7
    assert [claims.claim(n) for n in (5, 7, 9)] == [False, False, True]


@pytest.fixture(scope="module")
def worker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WorkerProcess]:
    folder = tmp_path_factory.mktemp("w")
    source = "from snakepit import tool\n@tool\ndef seven():\n    yield 7\n"
    with WorkerProcess(folder, source) as started:
        yield started


@pytest.mark.parametrize(
    ("features", "golden"),
    [
        (["compact"], "00000007 08013203 0a0107"),
        (["compact", "chunks"], "80000009 4000000000000001 07"),
        (["compact", "chunks", "spool"], "80000009 4000000000000001 07"),
    ],
)
def test_a_chunk_is_compact_for_a_host_that_reads_such_chunks(
    worker: WorkerProcess, features: list[str], golden: str
) -> None:
    attached = worker.attach()
    with LaneHost(attached.lane_address, attached.lane_token, features) as lane:
        if "spool" in features:
            lane.send(lane_pb2.Frame(optional=True))  # of a host that has no memory for one
        lane.open("seven", stream=True)
        assert lane.take(len(bytes.fromhex(golden))) == bytes.fromhex(golden)
