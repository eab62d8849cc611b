"""What HTTP callers get of a tool's error."""

import contextlib
import http.client
import json

import pytest


@pytest.fixture
def post(host, token):
    def send(tool, key="", **arguments):
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        if key:
            headers["Idempotency-Key"] = key
        with contextlib.closing(http.client.HTTPConnection(host.http)) as connection:
            connection.request("POST", f"/v1/tools/{tool}", json.dumps(arguments), headers)
            response = connection.getresponse()
            return response, json.load(response)

    return send


@pytest.mark.parametrize(
    ("code", "status", "reason", "retry_after"),
    [
        ("NotFoundError('no item 1')", 404, "not_found", None),
        ("NotFoundError(reason='no_order', http_status=410)", 410, "no_order", None),
        ("DeniedError()", 403, "permission_denied", None),
        ("ConflictError(retry_after=2)", 409, "conflict", "2"),
        (
            "InvalidArgumentsError(faults=[Fault('x' * 9999, 'y' * 9999)] * 99)",
            422,
            "invalid_arguments",
            None,
        ),
        ("ExhaustedError(retry_after=6.5)", 429, "queue_full", "7"),
        ("UnavailableError()", 500, "host_unreachable", None),
        ("UnavailableError(retry_after=3)", 503, "host_unreachable", "3"),
        ("for_status(402)", 402, "tool_error", None),
        ("for_status(503, headers={'retry-after': 9})", 503, "tool_error", "9"),
        ("for_status(200)", 500, "python_exception", None),
        ("fastapi.HTTPException(429, headers={'Retry-After': '5'})", 429, "python_exception", "5"),
        ("fastapi.exceptions.StarletteHTTPException(404)", 404, "python_exception", None),
        ("fastapi.HTTPException(400, ['é' * 99999])", 400, "python_exception", None),
        ("fastapi.HTTPException(307)", 500, "python_exception", None),
        ("'x' * (9 << 20)", 413, "payload_too_large", None),
    ],
)
def test_a_tool_chooses_its_status(post, log, code, status, reason, retry_after):
    response, problem = post("evaluate", code=code, log=log)
    assert (response.status, problem["reason"], problem["may_have_run"]) == (status, reason, True)
    assert response.getheader("Retry-After") == retry_after
    assert log.words() == ["ran"]


def test_a_repeat_gets_the_detail_and_the_safe_headers(post, log):
    headers = {"X-Error": "mine", "Set-Cookie": "a=b", "Content-Type": "text/html"}
    code = f"fastapi.HTTPException(409, {{'code': 7}}, {headers})"
    for _ in range(2):
        response, problem = post("evaluate", key="twice", code=code, log=log)
        assert (response.status, problem["data"]) == (409, {"code": 7})
        assert list(map(response.getheader, headers)) == ["mine", None, "application/problem+json"]
    assert log.words() == ["ran"]
    assert post("evaluate", code="fastapi.HTTPException(404, 'no item')")[1]["detail"] == "no item"


def test_refused_arguments_are_listed_and_leave_their_key_free(post, host):
    response, problem = post("add", key="free", a="x", c=1)
    assert (response.status, problem["may_have_run"]) == (422, False)
    assert [fault["path"] for fault in problem["errors"]] == ["$.c", "$.b", "$.a"]
    assert post("add", key="free", a=1, b=2)[1] == 3
    assert "  at $.b: Expected `int`" in host.run("call", "add", "a=x", "b=y").stderr


def test_a_secret_is_masked(post):
    code = "[pydantic.SecretStr('a'), {'b': pydantic.SecretBytes(b'b')}]"
    assert post("evaluate", code=code)[1] == ["*" * 10, {"b": "*" * 10}]
