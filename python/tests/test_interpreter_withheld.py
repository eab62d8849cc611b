"""The news of a result of builtin:interpreter that its host keeps from the caller."""

import itertools
import sys

import pytest

from interpreter_host import notebook
from snakepit import _values
from snakepit._interpreter import notes

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

CRASH = "x = 2; open('f', 'w').close(); os._exit(1)"
ids = map(str, itertools.count())


@pytest.fixture(scope="module")
def shared():
    with notebook() as made:
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset", files=True)
    shared.run("import os, time; x = 1")
    return shared


def send(nb, code, call=None):
    """Runs a cell, and gives the id of its call."""
    call = call or next(ids)
    nb.result(nb.start("run", {"id": call}, code=code))
    return call


def withhold(nb, call):
    nb.result(nb.request("withheld", call=call))


def told(nb):
    """Gives what the next result tells. The one after it must tell nothing."""
    result, later = nb.run("x"), nb.run("x")
    assert (later.previous_rolled_back, later.files, later.notes) == (False, [], [])
    return result.previous_rolled_back, [file["name"] for file in result.files], result.notes


@pytest.mark.parametrize("between", [None, "list_files"])
def test_rollback_is_told_by_the_next_result(nb, between):
    call = send(nb, CRASH)
    if between:
        nb.call(between)
    withhold(nb, call)
    withhold(nb, call)
    assert told(nb)[:2] == (True, ["f"])


@pytest.mark.parametrize("is_overtaken", [False, True])
def test_rollback_before_the_previous_cell_gets_a_note(nb, is_overtaken):
    call = send(nb, CRASH)
    if is_overtaken:
        send(nb, "y = 1")
        withhold(nb, call)
    else:
        withhold(nb, call)
        withhold(nb, send(nb, "y = 1"))
    assert told(nb) == (False, ["f"], [notes.EARLIER_ROLLED_BACK])


def test_result_that_has_not_waited_for_its_rollback_is_told(nb):
    nb.run("os.register_at_fork(before=lambda: os.path.exists('f') and time.sleep(2))")
    end = nb.end(nb.start("run", {"id": "late", "timeout_us": 2_000_000}, code=CRASH))
    assert end.error.reason == "deadline" or _values.decode(end.payload)["truncated"]
    withhold(nb, "late")
    assert nb.run("os.remove('f')").previous_rolled_back


@pytest.mark.slow
def test_result_that_has_not_waited_leaves_an_earlier_rollback_to_a_note(nb):
    nb.run("os.register_at_fork(before=lambda: os.path.exists('f') and time.sleep(2))")
    withhold(nb, send(nb, "os._exit(1)"))
    end = nb.end(nb.start("run", {"timeout_us": 2_000_000}, code=CRASH))
    result = nb.run("os.remove('f')")
    assert notes.EARLIER_ROLLED_BACK in result.notes
    assert result.previous_rolled_back == (end.error.reason == "deadline")


@pytest.mark.parametrize(("sleeps", "since_checkpoint", "untold"), [(True, 1, 1), (False, 4, 2)])
def test_loss_is_told_once_also_after_a_sleep(nb, sleeps, since_checkpoint, untold):
    nb.save()
    nb.lost_calls = 2
    nb.load()
    withhold(nb, send(nb, "x"))
    if sleeps:
        nb.sleep()
    assert nb.run("x").lost_calls == 2
    nb.lost_calls = since_checkpoint
    nb.load()
    assert nb.run("x").lost_calls == untold


def test_note_on_an_upload_is_told(nb):
    nb.run("f = open('f', 'w')")
    nb.call("put_file", name="f", text="new")
    withhold(nb, send(nb, "x"))
    (note,) = told(nb)[2]
    assert note.startswith("put_file has replaced 'f'")


def test_earlier_call_with_the_same_id_is_told_once(nb):
    send(nb, CRASH, call="again")
    nb.result(nb.start("list_files", {"id": "again"}))
    withhold(nb, "again")
    assert told(nb) == (False, [], [])


def test_later_call_with_the_same_id_is_told_once(nb):
    withhold(nb, "again")
    send(nb, CRASH, call="again")
    assert told(nb) == (False, [], [])
