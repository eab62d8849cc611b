import { card, h } from "./dom.js";
import { bytes, count, span } from "./format.js";

/** @param {Record<string, number>[]} points */
export function charts(points) {
  return h("div", { class: "charts" },
    chart("Calls a second", points, count, { calls: "all", errors: "failed" }),
    chart("Latency", points, span, { p50: "median", p99: "p99" }),
    chart("Queue", points, count, { busy: "running", queued: "waiting" }),
    chart("Memory", points, bytes, { memory: "on this node" }));
}

/** @param {string} title @param {Record<string, number>[]} points @param {(n: number) => string} format @param {Record<string, string>} series */
function chart(title, points, format, series) {
  const keys = Object.keys(series);
  const peak = Math.max(0, ...points.flatMap((p) => keys.map((key) => p[key])));
  const length = points.length > 1 ? points.at(-1).at - points[0].at : 0;
  const lines = keys.map((key, i) => {
    const line = points.map((p) => `${(100 * (p.at - points[0].at)) / length},${99 - (92 * p[key]) / (peak || 1)}`).join(" ");
    return length > 0 && h("g", { class: `series-${i}` }, h("polygon", { points: `0,100 ${line} 100,100` }), h("polyline", { points: line }));
  });
  return card(title,
    h("div", { class: "row" }, keys.map((key, i) =>
      h("span", {}, h("b", { class: `series-${i}` }, format(points.at(-1)?.[key] ?? 0)), " ", h("small", {}, series[key])))),
    h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true }, lines),
    h("small", { class: "row spread" }, h("span", {}, `last ${span(length / 1000)}`), h("span", {}, `peak ${format(peak)}`)));
}
