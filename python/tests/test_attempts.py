"""What the client sends, and what it does after a failed request."""

import asyncio
import contextlib
import io
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pandas as pd
import pytest
import sqlalchemy
from PIL import Image

from snakepit import errors
from snakepit.client import _inputs, _payloads
from snakepit.client._address import Address
from snakepit.client._attempts import Attempts
from snakepit.client._nodes import Nodes
from snakepit.client._queries import Query
from snakepit.v1 import host_pb2


@pytest.mark.parametrize(("retry_after", "is_loss"), [(0.005, True), (1.0, False), (3.0, False)])
def test_only_a_host_that_leaves_has_lost_the_call(retry_after, is_loss):
    address = SimpleNamespace(name="host", local=None)
    connection = Mock(address=address, status=host_pb2.StatusResponse(resume_wait_us=30_000_000))
    nodes = Nodes([address], reconnect_wait=0)
    nodes.has_answered = True
    attempts = Attempts(nodes, host_pb2.Invocation(tool="add"), None)
    attempts.invocation(connection, has_input=False)
    error = errors.UnavailableError(retry_after=retry_after)
    nodes.note(connection, error)
    assert connection.retire.called == is_loss
    assert (attempts.pause_after(error) is not None) == is_loss


@pytest.mark.parametrize("ran", [True, False])
def test_an_exception_is_the_tools_if_the_host_says_so(ran):
    nodes = Nodes([SimpleNamespace(name="host", local=None)], reconnect_wait=0)
    attempts = Attempts(nodes, host_pb2.Invocation(tool="add"), None)
    raised = errors.make("python_exception")
    raised.ran = ran
    assert attempts.failure(raised).may_have_run == ran


def test_a_set_has_the_same_bytes_whatever_its_order():
    one, other = set(range(0, 17, 8)), set(range(16, -1, -8))
    assert list(one) != list(other)
    assert _payloads.encode([one, frozenset(one)]) == _payloads.encode([other, frozenset(other)])


def test_an_async_function_is_refused_as_a_token():
    async def token():
        return "a"

    with pytest.raises(errors.Error, match="plain function"):
        Address("a:1", token=token).metadata()


def test_a_data_frame_is_no_input_but_its_column_is():
    frame = pd.DataFrame({"a": [1]})
    assert (_inputs.has_chunks(frame), _inputs.has_chunks(frame["a"])) == (False, True)


def test_an_opened_photo_is_sent_upright():
    exif, file = Image.Exif(), io.BytesIO()
    exif[0x0112] = 6
    Image.new("RGB", (4, 2)).save(file, "JPEG", exif=exif)
    assert _payloads.Decoder(Image.Image).decode(_payloads.encode(Image.open(file))).size == (2, 4)


@pytest.mark.parametrize("mode", ["CMYK", "HSV", "YCbCr"])
def test_an_image_keeps_its_colours(mode):
    sent = _payloads.encode(Image.new("RGB", (1, 1), "red").convert(mode))
    assert _payloads.Decoder(Image.Image).decode(sent).getpixel((0, 0)) == pytest.approx(
        (255, 0, 0), abs=2
    )


def test_an_image_whose_file_is_closed_is_a_wrong_argument(tmp_path):
    Image.new("CMYK", (1, 1)).save(tmp_path / "a.jpg")
    with Image.open(tmp_path / "a.jpg") as closed:
        pass
    with pytest.raises(errors.InvalidArgumentsError, match=r"\$\.photo"):
        _payloads.encode({"photo": closed})


def test_the_rows_of_a_database_are_an_input():
    engine = sqlalchemy.create_engine("sqlite://", poolclass=sqlalchemy.NullPool)
    with engine.connect() as connection:
        assert _inputs.has_chunks(connection.exec_driver_sql("select 1").mappings())


@pytest.mark.parametrize(("may_have_run", "requests"), [(True, 1), (False, 2)])
def test_a_copy_is_sent_again_only_if_it_was_not_made(monkeypatch, may_have_run, requests):
    lost = errors.UnavailableError(may_have_run=may_have_run)
    ask_once = AsyncMock(side_effect=[lost, None])
    monkeypatch.setattr(Query, "_ask_once", ask_once)
    query = Query(Mock(), AsyncMock(), Mock())
    with pytest.raises(errors.UnavailableError) if may_have_run else contextlib.nullcontext():
        asyncio.run(query.copy_session("ann", "ann-2"))
    assert ask_once.call_count == requests
