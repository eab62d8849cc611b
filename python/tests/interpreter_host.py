"""A real worker of builtin:interpreter, with the stand-ins for a host and its store."""

import json
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace

from snakepit import _values
from snakepit.v1 import lane_pb2
from test_memory_worker import Host
from worker_host import WorkerProcess

SEGFAULT = "import ctypes; ctypes.string_at(0)"
# The level that refuses the most. It has no pid namespace, so a cell's pids are the machine's.
LANDLOCK = {"namespaces": "off"}


class Notebook(Host):
    """One session of the interpreter."""

    def __init__(self, worker, lane, sockets, files):
        super().__init__(worker, lane, sockets)
        self.files = files
        self.tools = {}  # a tool that gives None doesn't answer
        self.chunks_of_call = []
        self.lost_calls = 0
        self.loss = None  # for a loss that is more than a count
        self.parts = {}
        self.state = {}
        self.tools["snakepit.state.get"] = lambda: self.state
        self.tools["snakepit.state.set"] = self.set_state

    def start(self, tool, /, fields=None, **arguments):
        fields = {"session": self.session, "epoch": self.epoch} | (fields or {})
        return self.lane.open(tool, arguments, **fields)

    def call(self, tool, /, **arguments):
        return self.result(self.start(tool, **arguments))

    def refusal(self, tool, /, **arguments):
        return self.end(self.start(tool, **arguments)).error

    def run(self, code, **more):
        return SimpleNamespace(**self.call("run", code=code, **more))

    def value(self, code):
        result = self.run(code)
        assert result.error is None, result.error["traceback"] or result.error
        return result.data

    def step(self):
        """Reads one frame."""
        frame = self.lane.receive()
        if frame.HasField("end"):
            self.parts[frame.call_id] = self.parts.get(frame.call_id, b"") + frame.end.payload
            if frame.more:
                self.lane.give(frame.call_id, 64 + len(frame.end.payload))
            else:
                frame.end.payload = self.parts.pop(frame.call_id)
                self.ends[frame.call_id] = frame.end
        elif frame.HasField("data"):
            self.lane.give(frame.call_id, 64 + len(frame.data.payload))
            self.chunks_of_call.append(_values.decode(frame.data.payload))
        elif frame.HasField("call"):
            self.answer(frame)

    def end(self, number):
        while number not in self.ends:
            self.step()
        return self.ends.pop(number)

    def await_output(self, text):
        while text not in "".join(chunk.get("stdout", "") for chunk in self.chunks_of_call):
            self.step()

    def answer(self, frame):
        if frame.call.tool.startswith("snakepit.memory."):
            super().answer(frame)
            return
        self.asked.append(frame.call.tool)
        end = lane_pb2.End()
        if frame.call.tool in self.tools:
            answer = self.tools[frame.call.tool](**_values.decode(frame.call.payload))
            if answer is None:
                return
            end.payload = _values.encode(answer)
        else:
            end.error.reason, end.error.message = "tool_not_found", "no such tool"
        self.lane.send(lane_pb2.Frame(call_id=frame.call_id, end=end))

    def set_state(self, changes):
        self.state |= {change["key"]: [change["value"], 1] for change in changes}
        return 1

    def open(self, stay):
        opened = super().open(stay)
        if (self.lost_calls or self.loss) and opened["stay"] != stay:
            opened["loss"] = self.loss or {"calls": self.lost_calls}
            self.lost_calls, self.loss = 0, None
        return opened

    def load(self):
        """Makes the worker go on from the last checkpoint."""
        self.stay = 0
        self.call("snakepit.memory.load")

    def sleep(self):
        self.save()
        self.load()

    def descendants(self):
        found, waiting = [], [self.worker.process.pid]
        while waiting:
            for file in Path(f"/proc/{waiting.pop()}/task").glob("*/children"):
                with suppress(OSError):
                    children = [int(pid) for pid in file.read_text().split()]
                    found += children
                    waiting += children
        return found


@contextmanager
def notebook(policy=None, max_payload=256 << 20, **env):
    with tempfile.TemporaryDirectory() as top:
        private = Path(top, "workers", "private")
        for name in ("files", "tmp"):
            (private / name).mkdir(parents=True)
        ours = {
            "SNAKEPIT_WORKER_FOLDER": str(private / "files"),
            "SNAKEPIT_WORKER_PER_SESSION": "1",
            "OMP_NUM_THREADS": "1",
            "OPENBLAS_NUM_THREADS": "1",
        }
        if policy is not None:
            ours["SNAKEPIT_WORKER_SANDBOX"] = json.dumps({"supervised": True} | policy)
        with WorkerProcess(Path(top), "", target="builtin:interpreter", **ours | env) as worker:
            worker.describe()
            with worker.lane(max_payload=max_payload) as lane:
                made = Notebook(worker, lane, top, private / "files")
                with made.listener:
                    yield made
