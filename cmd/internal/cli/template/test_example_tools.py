"""The harness calls tools in this process, and snakepit_serve on a real host."""

import pytest
from example_tools import Tools
from snakepit import errors
from snakepit.pytest_plugin import Serve
from snakepit.testing import Harness


def test_articles_are_not_counted() -> None:
    with Harness(Tools) as tools:
        assert tools.call("frequent", text="The cat the cat") == [{"word": "cat", "count": 2}]


def test_a_wrong_argument_is_refused() -> None:
    with Harness(Tools) as tools, pytest.raises(errors.InvalidArgumentsError):
        tools.call("frequent", text=1)


def test_letters_stream_from_a_worker(snakepit_serve: Serve) -> None:
    host = snakepit_serve("example_tools.py")
    assert list(host.stream("spell", word="hi")) == ["h", "i"]
