"""A cell's error names the limit that stopped it, and the host learns what it must know."""

import json
import sys
from unittest.mock import patch

import msgspec
import pytest

from interpreter_host import LANDLOCK, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")


@pytest.fixture(scope="module")
def nb():
    with notebook(LANDLOCK | {"cpu_seconds": 60}) as made:
        yield made


@pytest.mark.parametrize(
    ("limit", "timeout", "wanted"),
    [
        ("default", None, "default call_timeout; for more time, give run a timeout"),
        ("default", 120, "used up call_timeout"),
        ("call_timeout", 120, "the host's call_timeout"),
        ("stream_timeout", 9999, "the host's stream_timeout"),
        ("", 120, "deadline of the whole call"),
    ],
)
def test_timeout_names_its_limit(nb, limit, timeout, wanted):
    fields = {"timeout_us": 2_000_000, "metadata": {"snakepit-limit": limit}}
    nb.run("import time")
    result = nb.result(nb.start("run", fields, code="time.sleep(600)", timeout=timeout))
    assert wanted in result["error"]["message"]
    assert ("give run a timeout" in result["error"]["message"]) == (timeout is None)


def test_only_an_unmetered_cell_has_no_cpu_timer(nb):
    code = "import signal; signal.getitimer(signal.ITIMER_PROF)[0]"
    fields = {"metadata": {"snakepit-unmetered": "1"}}
    assert nb.result(nb.start("run", fields, code=code, timeout=120))["data"] == 0
    assert nb.run(code, timeout=120).data > 0


def test_schema_marks_the_tool_that_runs_cells(nb):
    schemas = {t.name: json.loads(t.input_schema) for t in nb.worker.describe().tools}
    assert [name for name, s in schemas.items() if s.get("x-snakepit", {}).get("cell")] == ["run"]


def test_save_says_whether_the_checkpoint_lacks_a_variable():
    def result_of_save(nb):
        ends = []
        end = nb.end
        with patch.object(nb, "end", lambda number: ends.append(end(number)) or ends[-1]):
            nb.save()
        return msgspec.msgpack.decode(ends[-1].payload).get("is_partial")

    with notebook(LANDLOCK) as nb:
        nb.run("g = (n for n in [1])")
        assert result_of_save(nb)
        nb.run("del g")
        assert not result_of_save(nb)
