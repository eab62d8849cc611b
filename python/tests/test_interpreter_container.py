"""What a session is told, and keeps, when its own limit or its container's memory is reached."""

import os
import sys
import threading

import pytest

from interpreter_host import LANDLOCK, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="a sandbox needs Linux")

# While the pipe exists, a restore of the variable waits for the test, and is then killed.
KILLED_IN_ITS_RESTORE = """
import os, tempfile
class Large:
    def __setstate__(self, state):
        if os.path.exists(pipe := tempfile.gettempdir() + '/pipe'):
            open(pipe).read()
            os.kill(os.getpid(), 9)
        vars(self).update(state)
large = Large(); large.n = 7"""


def test_refused_memory_is_told_with_its_knob():
    with notebook(LANDLOCK | {"memory": 256 << 20}) as nb:
        for code in ("bytearray(600 << 20)", "import mmap; mmap.mmap(-1, 600 << 20, flags=2)"):
            assert "limit_memory allows this process 256 MiB" in nb.run(code).error["message"]
        assert nb.run("raise OSError('no')").error["message"] == "no"


def test_restore_that_finds_the_container_full_gives_up_no_variable():
    with notebook(LANDLOCK) as nb:
        nb.value(KILLED_IN_ITS_RESTORE)
        nb.save()
        private = nb.files.parent
        os.mkfifo(private / "tmp" / "pipe")

        def act_as_the_host():
            with (private / "tmp" / "pipe").open("w"):
                (private / "killed").write_text("the container's memory was nearly full: 1 MiB")
                (private / "tmp" / "pipe").unlink()

        host = threading.Thread(target=act_as_the_host, daemon=True)
        host.start()
        nb.stay = 0
        assert "container's memory" in nb.refusal("snakepit.memory.load").message
        host.join()
        nb.load()
        result = nb.run("large.n")
        assert (result.data, result.not_kept) == (7, [])
