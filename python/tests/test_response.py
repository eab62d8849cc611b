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


class PaymentError(errors.DeniedError):
    pass


@pytest.mark.parametrize("kind", [errors.ExhaustedError, PaymentError])
def test_what_is_assigned_to_an_error_is_sent(kind):
    error = kind(http_status=418)
    error.http_status, error.http_headers, error.http_detail = 402, {"X-Error": "a"}, "pay"
    response.choose_by_class(error)
    chosen = response.to_proto(error)
    assert (chosen.status, dict(chosen.headers), chosen.detail) == (402, {"X-Error": "a"}, "pay")


def test_an_assignment_that_is_not_sent_is_logged(caplog):
    error = errors.InvalidError()
    error.http_status = 200
    assert response.to_proto(error) is None
    assert "400 to 599" in caplog.text


def test_an_empty_token_does_not_stand_for_that_of_the_environment(monkeypatch):
    monkeypatch.setenv("SNAKEPIT_TOKEN", "own")
    with pytest.raises(ValueError, match="empty"):
        Client("http://127.0.0.1:1", token="")
