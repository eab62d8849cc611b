"""Draws the benchmark's figures: chart.py FIGURES.json CHART.png."""

import json
import sys
from pathlib import Path
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure

OURS = {
    "embedded": "#1b7f5c",
    "embedded, in place": "#1b7f5c",
    "client": "#7cc4a8",
    "client over TCP": "#7cc4a8",
    "cluster": "#1b7f5c",
    "snakepit call": "#1b7f5c",
}
# The workload, its figure, the factor to the unit, and what the axis says.
PANELS = (
    ("100 B", "p50", 1e6, "median in µs; less is better"),
    ("100 B, 64 callers", "rate", 1e-3, "thousand calls a second; more is better"),
    ("1 MiB", "p50", 1e3, "median in ms; less is better"),
    ("numpy 8 MiB", "p50", 1e3, "median in ms; less is better"),
    ("16 MiB", "p50", 1e3, "median in ms; less is better"),
    ("a cold start", "p50", 1e3, "median in ms; less is better"),
    ("durable, 64 callers", "rate", 1e-3, "thousand a second on three nodes; more is better"),
    ("durable, 1 caller", "p50", 1e3, "median in ms on three nodes; less is better"),
)


def label(row: dict[str, Any]) -> str:
    """A workload's name has its panel, and after a colon what tells it from the panel's others."""
    system, kind = row["system"], row["name"].partition(": ")[2]
    if system not in OURS or system.startswith("snakepit"):
        return f"{system} {kind}".strip()
    return f"Snakepit {kind or system}"


def draw(axes: Axes, rows: list[dict[str, Any]], key: str, factor: float) -> None:
    rows = sorted(rows, key=lambda r: r[key], reverse=key != "rate")
    systems = [r["system"] for r in rows]
    bars = axes.barh(
        [label(r) for r in rows],
        [r[key] * factor for r in rows],
        color=[OURS.get(s, "#b8bcc2") for s in systems],
    )
    axes.bar_label(bars, fmt=lambda n: f"{n:,.0f}" if n >= 10 else f"{n:.2g}", padding=3)
    axes.margins(x=0.12)
    axes.spines[["top", "right"]].set_visible(False)


def main(figures: str, chart: str) -> None:
    rows = json.loads(Path(figures).read_text())["rows"]
    figure = Figure(figsize=(12, 10), layout="constrained")
    figure.suptitle("An echo from Python")
    for axes, (name, key, factor, unit) in zip(figure.subplots(4, 2).flat, PANELS, strict=True):
        own = [r for r in rows if r["name"].partition(": ")[0] == name]
        axes.set_visible(bool(own))
        draw(axes, own, key, factor)
        axes.set_title(name, loc="left", fontweight="bold")
        axes.set_xlabel(unit)
    figure.savefig(chart, dpi=100, metadata={"Software": None})


if __name__ == "__main__":
    main(*sys.argv[1:])
