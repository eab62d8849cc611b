"""An error's origin decides, whatever its words are."""

from types import SimpleNamespace

import pytest

from snakepit import errors
from snakepit._calls import wire
from snakepit.client import _failures
from snakepit.client._attempts import Attempts
from snakepit.client._nodes import Nodes
from snakepit.v1 import error_pb2, host_pb2


def received(reason, **fields):
    return wire.from_proto(error_pb2.Error(reason=reason, **fields))


@pytest.mark.parametrize(
    ("fields", "may_have_run"), [({"origin": "hook"}, False), ({"ran": True}, True)]
)
def test_a_call_whose_hook_has_failed_has_not_run(fields, may_have_run):
    nodes = Nodes([SimpleNamespace(name="host", local=None)], reconnect_wait=0)
    attempts = Attempts(nodes, host_pb2.Invocation(tool="add"), None)
    error = attempts.failure(received("python_exception", **fields))
    assert error.may_have_run == may_have_run


def test_a_request_that_the_port_has_ended_was_not_sent():
    _, status = wire.status_trailer(received("cancelled", origin="port"), 1)
    failure = SimpleNamespace(trailing_metadata=lambda: [("grpc-status-details-bin", status)])
    error = _failures.translate(failure, "host", runs=True)
    assert (error.reason, error.may_have_run) == ("host_unreachable", False)


@pytest.mark.parametrize(
    "fields", [{"origin": "host_tool"}, {"origin": "hook", "inner_origin": "host_tool"}]
)
def test_a_host_tools_hidden_error_stays_one_when_it_is_passed_on(fields):
    error = received("internal", **fields)
    assert isinstance(wire.from_proto(wire.to_proto(error)), errors.ToolFailedError)
