"""What a tool's error and a client's options say about HTTP."""

import pytest

from snakepit import Client, errors
from snakepit._calls import response


def test_attributes_of_a_subclass_are_not_sent():
    class UpstreamError(errors.InvalidError):
        http_status, http_detail = 503, "private"

    assert response.to_proto(UpstreamError()) is None
    chosen = response.to_proto(UpstreamError(http_status=402))
    assert (chosen.status, chosen.detail) == (402, "")


def test_an_empty_token_does_not_stand_for_that_of_the_environment(monkeypatch):
    monkeypatch.setenv("SNAKEPIT_TOKEN", "own")
    with pytest.raises(ValueError, match="empty"):
        Client("http://127.0.0.1:1", token="")
