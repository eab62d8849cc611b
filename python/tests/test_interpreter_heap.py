"""The forkserver's heap costs its forks little, and they use it as any other."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")

PROGRAM = """
import gc, os, weakref
from snakepit._interpreter import heap

class Row:
    pass
table = [{str(n): (n, [Row()])} for n in range(100_000)]

def copied_kib():
    with open("/proc/self/smaps_rollup") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("Private_Dirty"))

gc.freeze()
heap.prepare()
if os.fork():
    raise SystemExit(os.wait()[1] != 0)
before = copied_kib()
total = sum(n for row in table for _, (n, _rows) in row.items())
print(copied_kib() - before)
assert total == sum(range(100_000))

young = Row()
young.cycle = table[0]["young"] = young
del young
table.clear()
gc.unfreeze()
gc.collect()
table.append(Row())
last = weakref.ref(table[0])
table.clear()
assert last() is None
"""


def test_fork_that_reads_old_objects_copies_them_only_before_python_3_12():
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False, timeout=60
    )
    assert done.returncode == 0, done.stderr
    assert (int(done.stdout) < 2048) == (sys.version_info[:2] in ((3, 12), (3, 13)))
