"""What adapters of the Elixir project import, and what they are told about the rest."""

import dataclasses
import importlib
import json
import logging
import math
import os
import pickle
import re
import subprocess
import sys
import threading
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from google.protobuf import any_pb2

import snakepit_bridge_pb2 as pb2
from snakepit import errors
from snakepit._tools.elixir.stub import BridgeServiceStub
from snakepit_bridge import HeartbeatConfig, base_adapter_threaded, serialization, telemetry
from snakepit_bridge._missing import MISSING
from snakepit_bridge.serialization import TypeSerializer
from snakepit_bridge.telemetry.backends.stderr import StderrBackend

SOURCE = Path(__file__).parents[1] / "src"


@pytest.mark.parametrize("full_name", MISSING)
def test_import_of_what_is_missing_says_what_to_use(full_name):
    module, _, name = full_name.rpartition(".")
    advice = re.escape(f"{MISSING[full_name]} (snakepit manual differences)")
    with pytest.raises(ImportError, match=advice):
        exec(f"from {module} import {name}", {})  # noqa: S102
    with pytest.raises(AttributeError, match=advice):
        getattr(importlib.import_module(module), name)
    if (SOURCE / f"{full_name.replace('.', '/')}.py").exists():
        with pytest.raises(ModuleNotFoundError, match=advice):
            importlib.import_module(full_name)


def test_stub_says_what_it_lacks():
    with pytest.raises(AttributeError, match="RegisterTools here: mark each tool"):
        BridgeServiceStub(SimpleNamespace(ask=None)).RegisterTools(None)
    with pytest.raises(TypeError, match=r"use context\.stub"):
        BridgeServiceStub(object())


def test_message_has_the_numbers_of_the_elixir_project():
    request = pb2.ExecuteElixirToolRequest(tool_name="t", parameters={"k": any_pb2.Any(value=b"1")})
    assert request.SerializeToString() == b"\x12\x01t\x1a\x08\x0a\x01k\x12\x03\x12\x011"


def decoded(value, var_type):
    return TypeSerializer.decode_any(*TypeSerializer.encode_any(value, var_type))


@pytest.mark.parametrize(
    ("value", "var_type", "wanted"),
    [
        (1, "float", 1.0),
        (-math.inf, "float", -math.inf),
        (math.nan, "float", math.nan),
        (2.0, "integer", 2),
        (7, "string", "7"),
        (True, "boolean", True),
        (np.arange(2.0), "embedding", [0.0, 1.0]),
        ([1] * 2000, "embedding", [1.0] * 2000),
        (np.eye(2), "tensor", np.eye(2)),
        (np.zeros(2000), "tensor", {"shape": [2000], "data": [0.0] * 2000}),
        ([object()], "list", [{"__ffi_unserializable__": True, "__type__": "builtins.object"}]),
    ],
)
def test_value_comes_back_from_its_any(value, var_type, wanted):
    assert repr(decoded(value, var_type)) == repr(wanted)


@pytest.mark.parametrize("var_type", ["float", "integer", "boolean", "embedding", "tensor"])
def test_value_of_another_type_is_refused(var_type):
    with pytest.raises(ValueError, match=f"Expected {var_type}"):
        decoded("1", var_type)


def test_decoding_loses_nothing_in_silence():
    with pytest.raises(ValueError, match="Expected integer"):
        TypeSerializer.decode_any(any_pb2.Any(type_url="x/snakepit.integer", value=b"1.5"))
    with pytest.raises(ValueError, match="binary_data"):
        TypeSerializer.decode_any(TypeSerializer.encode_any([1] * 2000, "embedding")[0])


@pytest.mark.parametrize("header", [b'{"binary_format": "pickle"}', b"{}"])
def test_pickle_is_read_only_if_allowed(monkeypatch, header):
    packed = any_pb2.Any(type_url="type.googleapis.com/snakepit.embedding.binary", value=header)
    monkeypatch.delenv("SNAKEPIT_ALLOW_PICKLE", raising=False)
    with pytest.raises(errors.InvalidArgumentsError, match="pickles are refused"):
        TypeSerializer.decode_any(packed, pickle.dumps([1.0]))
    monkeypatch.setenv("SNAKEPIT_ALLOW_PICKLE", "true")
    assert TypeSerializer.decode_any(packed, pickle.dumps([1.0])) == [1.0]


@pytest.mark.parametrize(
    ("var_type", "constraints", "good", "bad"),
    [
        ("float", {"min": 0}, 0, -1),
        ("integer", {"max": 0}, 0, 1),
        ("string", {"min_length": 1, "max_length": 1}, "a", "ab"),
        ("choice", {"choices": ["a"]}, "a", "b"),
        ("module", {"allowed_modules": ["a"]}, "a", "b"),
        ("embedding", {"dimensions": 1}, [1], []),
        ("tensor", {"shape": [2, 2]}, np.eye(2), {"shape": [4]}),
    ],
)
def test_constraints_are_checked(var_type, constraints, good, bad):
    TypeSerializer.validate_constraints(good, var_type, constraints)
    with pytest.raises(ValueError, match=" is "):
        TypeSerializer.validate_constraints(bad, var_type, constraints)


def test_converter_of_an_instance_is_used():
    assert serialization.to_plain(SimpleNamespace(to_dict=lambda: {"a": 1})) == {"a": 1}


def test_thread_local_storage_is_empty_in_another_thread():
    storage, seen = base_adapter_threaded.ThreadLocalStorage(), []
    storage.set("a", 1)
    other = threading.Thread(target=lambda: seen.append(storage.get("a", "none")))
    other.start()
    other.join()
    assert (seen, storage.get("a")) == (["none"], 1)
    storage.delete("a")
    assert storage.get("a") is None


def test_thread_safety_is_what_a_class_declares():
    safe = base_adapter_threaded.ThreadSafeAdapter
    assert list(map(base_adapter_threaded.validate_thread_safety, [safe, object])) == [True, False]
    use = base_adapter_threaded.require_thread_safe(lambda adapter: adapter.get_stats())
    assert use(safe())["thread_safe"]
    with pytest.raises(ValueError, match="not thread-safe"):
        use(object())


def test_request_that_ends_twice_is_not_counted_below_zero():
    tracker = base_adapter_threaded.RequestTracker()
    tracker.start_request()
    tracker.end_request()
    tracker.end_request()
    assert tracker.get_stats()["total_active_requests"] == 0


def test_heartbeat_options_may_be_text():
    config = HeartbeatConfig.from_mapping({"enabled": "false", "intervalMs": "5"})
    assert (config.enabled, config.interval_ms) == (False, 5)


def test_span_takes_the_id_of_its_headers():
    record = logging.makeLogRecord({})
    before = telemetry.get_correlation_id()
    with telemetry.otel_span("load", context_metadata=[("X-Snakepit-Correlation-Id", "c1")]):
        assert telemetry.correlation_filter().filter(record)
    assert (record.correlation_id, telemetry.get_correlation_id()) == ("c1", before)


def test_manager_chooses_the_backend(monkeypatch, capsys):
    monkeypatch.setattr(telemetry, "_backend", [None])
    telemetry.manager.set_backend(StderrBackend())
    telemetry.emit("load", {"n": 1}, correlation_id="c1")
    event = json.loads(capsys.readouterr().err.removeprefix("TELEMETRY:"))
    assert (event["event"], event["measurements"], event["correlation_id"]) == (
        "load",
        {"n": 1},
        "c1",
    )
    assert isinstance(telemetry.get_backend(), telemetry.backends.TelemetryBackend)


LOGGING = """
import logging, os
from snakepit_bridge import configure_logging, get_logger, telemetry
logging.basicConfig(format="%(correlation_id)s %(message)s")
for level in "", "debug", "none":
    os.environ["SNAKEPIT_LOG_LEVEL"] = level
    configure_logging()
    get_logger("shop").debug("debug at %r", level)
    get_logger("shop").error("error at %r", level, extra={"correlation_id": "own"})
telemetry.setup_tracing()
telemetry.set_correlation_id("c1")
print(logging.makeLogRecord({}).correlation_id, hasattr(telemetry.get_tracer(), "start_span"))
"""


def test_logging_follows_its_variable_and_has_the_correlation_id():
    env = {**os.environ, "PYTHONPATH": str(SOURCE)}
    ran = subprocess.run(  # noqa: S603
        [sys.executable, "-c", LOGGING], env=env, capture_output=True, text=True, check=True
    )
    wanted = ["own error at ''", "- debug at 'debug'", "own error at 'debug'"]
    assert (ran.stderr.splitlines(), ran.stdout) == (wanted, "c1 True\n")


def test_rows_that_to_dict_would_lose_fail() -> None:
    frame = pd.DataFrame({"n": [1]})
    assert serialization.to_plain(frame) == {"n": {"0": 1}}
    with pytest.raises(errors.InvalidResultError, match="repeated label"):
        serialization.to_plain(pd.concat([frame, frame + 1]))


def test_dataclass_is_sent_with_its_public_attributes() -> None:
    user = dataclasses.make_dataclass("User", ["name", "_hash"])("ann", "secret")
    user.age = 30
    assert serialization.to_plain(user) == {"name": "ann", "age": 30}
