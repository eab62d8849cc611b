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
}
# The workload, its figure, the factor to the unit, and what the axis says.
PANELS = (
    ("100 B", "p50", 1e6, "median in µs; less is better"),
    ("100 B, 64 callers", "rate", 1e-3, "thousand calls a second; more is better"),
    ("1 MiB", "p50", 1e3, "median in ms; less is better"),
    ("numpy 8 MiB", "p50", 1e3, "median in ms; less is better"),
)


def draw(axes: Axes, rows: list[dict[str, Any]], key: str, factor: float) -> None:
    rows = sorted(rows, key=lambda r: r[key], reverse=key != "rate")
    systems = [r["system"] for r in rows]
    bars = axes.barh(
        [f"Snakepit {s}" if s in OURS else s for s in systems],
        [r[key] * factor for r in rows],
        color=[OURS.get(s, "#b8bcc2") for s in systems],
    )
    axes.bar_label(bars, fmt=lambda n: f"{n:,.0f}" if n >= 10 else f"{n:.2g}", padding=3)
    axes.margins(x=0.12)
    axes.spines[["top", "right"]].set_visible(False)


def main(figures: str, chart: str) -> None:
    rows = json.loads(Path(figures).read_text())["rows"]
    figure = Figure(figsize=(11, 6), layout="constrained")
    figure.suptitle("An echo from two Python processes")
    for axes, (name, key, factor, unit) in zip(figure.subplots(2, 2).flat, PANELS, strict=True):
        draw(axes, [r for r in rows if r["name"] == name], key, factor)
        axes.set_title(name, loc="left", fontweight="bold")
        axes.set_xlabel(unit)
    figure.savefig(chart, dpi=100, metadata={"Software": None})


if __name__ == "__main__":
    main(*sys.argv[1:])
