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


@pytest.mark.parametrize(("origin", "may_have_run"), [("hook", False), ("", True), ("new", True)])
def test_a_call_whose_hook_has_failed_has_not_run(origin, may_have_run):
    nodes = Nodes([SimpleNamespace(name="host", local=None)], reconnect_wait=0)
    attempts = Attempts(nodes, host_pb2.Invocation(tool="add"), None)
    error = attempts.failure(received("python_exception", origin=origin))
    assert error.may_have_run == may_have_run


@pytest.mark.parametrize("fields", [{"origin": "port"}, {"message": "x while the host started"}])
def test_a_request_that_the_port_has_ended_was_not_sent(fields):
    _, status = wire.status_trailer(received("cancelled", **fields), 1)
    failure = SimpleNamespace(trailing_metadata=lambda: [("grpc-status-details-bin", status)])
    error = _failures.translate(failure, "host", runs=True)
    assert (error.reason, error.may_have_run) == ("host_unreachable", False)


def test_a_host_tools_hidden_error_stays_one_when_a_tool_passes_it_on():
    error = received("internal", origin="host_tool")
    assert isinstance(wire.from_proto(wire.to_proto(error)), errors.ToolFailedError)
