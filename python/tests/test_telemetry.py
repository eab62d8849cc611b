from __future__ import annotations

import math
import subprocess
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor

import pytest

from snakepit import telemetry
from snakepit._telemetry import recorder as _recorder
from snakepit._telemetry import spans, tracing

TRACE, PARENT = "a" * 32, "b" * 16
SAMPLED = {"traceparent": f"00-{TRACE}-{PARENT}-01", "snakepit-spans": "1"}


@pytest.fixture(autouse=True)
def recorder(monkeypatch):
    fresh = _recorder.Recorder()
    for module in (telemetry, spans):
        monkeypatch.setattr(module, "recorder", fresh)
    return fresh


def taken(recorder, **options):
    return [item for _, item in recorder.take(**options)[0]]


def test_counters_report_what_is_new_and_gauges_their_value(recorder):
    tokens, models = telemetry.counter("LLM.tokens"), telemetry.gauge("models")
    for n in (2, 3):
        tokens.add(n)
        models.set(n)
    assert [(p["name"], p["value"]) for p in taken(recorder)] == [("llm_tokens", 5), ("models", 3)]
    assert taken(recorder) == []
    assert [p["name"] for p in taken(recorder, all_gauges=True)] == ["models"]


def test_a_value_on_a_bound_is_in_that_bucket(recorder):
    sizes = telemetry.histogram("sizes", buckets=[10, 1, math.inf])
    for value in (1, 2, 10, 11):
        sizes.observe(value)
    [point] = taken(recorder)
    assert (point["bounds"], point["counts"], point["value"]) == ([1, 10], [1, 2, 1], 24)


def test_bad_measurements_are_counted_and_raise_nothing(recorder):
    tokens = telemetry.counter("tokens", labels="model")
    tokens.add(-1)
    tokens.add(math.inf)
    tokens.add(model="\ud800" + "é" * 200, user="not declared")
    [(_, point)], dropped = recorder.take()
    assert (point["labels"], dropped) == ({"model": "?" + "é" * 63}, 3)


@pytest.mark.parametrize(
    ("name", "labels"),
    [("a b", []), ("a", ["pool"]), ("a", ["Model"]), ("a", list("bcdefghij")), ("taken", ["x"])],
)
def test_a_wrong_declaration_raises(name, labels):
    telemetry.counter("taken")
    with pytest.raises(ValueError, match=name):
        telemetry.counter(name, labels=labels)


def test_threads_and_overflow_lose_no_count(recorder):
    tokens = telemetry.counter("tokens", labels=["user"])
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda i: tokens.add(user=i), range(5000)))
    points = taken(recorder)
    assert (len(points), sum(p["value"] for p in points)) == (_recorder.MAX_SERIES + 1, 5000)


def test_spans_nest_and_name_their_exception(recorder):
    with tracing.of_call(SAMPLED), telemetry.span("outer", big=2**70) as span:
        span.set_attribute("hit", True)
        with pytest.raises(KeyError), telemetry.span("inner"):
            raise KeyError
    inner, outer = taken(recorder)
    assert (inner["parent"], inner["error"]) == (outer["id"], "KeyError")
    assert (outer["trace"], outer["parent"], outer["error"]) == (TRACE, PARENT, "")
    assert outer["attributes"] == {"big": str(2**70), "hit": True}
    assert tracing.current() is None


@pytest.mark.parametrize(
    "metadata", [{}, {"traceparent": SAMPLED["traceparent"]}, {**SAMPLED, "traceparent": "00-1"}]
)
def test_an_unsampled_call_makes_no_span(metadata):
    with tracing.of_call(metadata):
        assert telemetry.span("a") is telemetry.span("b")


def in_new_process(script):
    """OpenTelemetry's provider can be set once in a process."""
    head = f"""
        import asyncio
        from opentelemetry import trace
        from snakepit import telemetry
        from snakepit._telemetry import tracing
        from snakepit._telemetry.recorder import recorder
        tracer, call = trace.get_tracer("test"), tracing.of_call({SAMPLED})
    """
    subprocess.run([sys.executable, "-c", textwrap.dedent(head + script)], check=True)  # noqa: S603


def test_the_host_gets_the_spans_of_opentelemetrys_api():
    in_new_process("""
        async def main():
            @trace.get_tracer("late").start_as_current_span("fetch", kind=trace.SpanKind.CLIENT)
            async def fetch():
                with tracer.start_as_current_span("parse"):
                    raise KeyError
            await asyncio.gather(fetch(), return_exceptions=True)
        with call:
            asyncio.run(main())
        assert not tracer.start_span("outside").is_recording()
        (_, parse), (_, fetch) = recorder.take()[0]
        assert (parse["parent"], fetch["kind"], fetch["error"]) == (fetch["id"], 3, "KeyError")
    """)


def test_an_adapters_own_provider_continues_the_trace():
    in_new_process(f"""
        from opentelemetry.sdk.trace import TracerProvider
        trace.set_tracer_provider(TracerProvider())
        with call, tracer.start_as_current_span("theirs") as theirs, telemetry.span("ours"):
            pass
        [(_, ours)] = recorder.take()[0]
        assert theirs.parent.span_id == 0x{PARENT}
        assert int(ours["parent"], 16) == theirs.context.span_id
    """)


def test_a_librarys_span_keeps_its_scope_and_its_lists():
    in_new_process("""
        lists = {"a": ("stop", None), "b": [1, 2.5, None], "c": [1, "x"], "d": ["x" * 200] * 99}
        with call:
            trace.get_tracer("httpx", "1.2").start_span("get", attributes=lists).end()
        [(_, span)] = recorder.take()[0]
        assert (span["scope"], span["scope_version"]) == ("httpx", "1.2")
        kept = [["stop", ""], [1.0, 2.5, 0.0], ["1", "x"], ["x" * 200, "x" * 56]]
        assert list(span["attributes"].values()) == kept
    """)
