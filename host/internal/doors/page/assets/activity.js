// The views of what all nodes have done: figures by tool, and logs.

import { address, amend, queryOf } from "./address.js";
import { get } from "./api.js";
import { badge, card, h, warning } from "./dom.js";
import { count, moment, span, sum } from "./format.js";
import { jobLines } from "./joblogs.js";
import { jobLink } from "./jobparts.js";
import { keptSearchBox, PagedTable, refresh } from "./lists.js";

const MAX_ENTRIES = 200; // of one answer
const LEVELS = { "": "All lines", info: "Info and above", warn: "Warnings and errors", error: "Errors" };

const figures = new PagedTable("tools");

/** Names the nodes whose part a list lacks. @param {{node: string, why: string}[]} missing @param {string} what */
export const absences = (missing, what) => h("div", { "data-key": "missing" }, missing.map((m) => warning(`Node ${m.node} ${m.why}, so its ${what} are missing here.`)));

export async function calls() {
  const { tools, missing } = await get("/v1/activity/tools");
  const reasons = (t) => Object.entries(t.errors).map(([reason, n]) => `${count(n)} ${reason}`).join(", ");
  return [h("h1", {}, "Calls"), absences(missing, "calls"), card("By tool, since each node started", figures.draw(tools, (t) => `${t.tool} ${t.pool} ${reasons(t)}`, {
    Tool: (t) => t.tool,
    Pool: (t) => t.pool,
    Calls: (t) => count(t.calls),
    Errors: (t) => count(sum(t.errors)),
    Median: (t) => span(t.p50),
    p99: (t) => span(t.p99),
    "Total time": (t) => span(t.time),
    Reasons: (t) => reasons(t) || "–",
  }, "No tool has been called."),
  tools.some((t) => t.tool === "(other)") && h("p", { class: "quiet" }, "A node counts 128 tools of a pool by name. The row (other) sums up the further tools."))];
}

export async function logs() {
  const { query } = address();
  const { entries, missing } = await (query.job ? jobLines(query) : get(`/v1/activity/logs?${queryOf({ search: query.search, level: query.level })}`));
  const onchange = (event) => {
    amend({ level: event.target.value });
    refresh();
  };
  const level = h("select", { "aria-label": "Level", onchange }, Object.entries(LEVELS).map(([value, text]) => h("option", { value }, text)));
  level.value = query.level ?? "";
  const title = query.job ? ["Of job ", jobLink(query.job), ", newest first"] : "Hosts and workers, newest first";
  const empty = query.job ? "No node has such a line. A node keeps only its latest lines, until it restarts." : "There is no such line.";
  return [h("h1", {}, "Logs"), absences(missing, "lines"), card(title, h("div", { class: "row" }, keptSearchBox("logs"), level), listOf(entries, line, empty))];
}

const time = (entry) => h("time", { datetime: entry.at, class: "quiet" }, moment(entry.at));

function listOf(entries, draw, empty) {
  if (entries.length === 0) return h("p", { class: "quiet" }, empty);
  return [
    h("ol", { class: "entries" }, entries.map((entry) => h("li", { "data-key": `${entry.node} ${entry.number}` }, draw(entry)))),
    entries.length >= MAX_ENTRIES && h("p", { class: "quiet" }, `These are the newest ${MAX_ENTRIES}. A search also finds older entries.`),
  ];
}

function line(e) {
  const source = [e.node, e.worker || e.pool].filter(Boolean).join(" · ");
  return [
    h("small", { class: "row" }, time(e), badge(e.level, !["warn", "error"].includes(e.level)), source),
    h("code", {}, e.message, " ", h("span", { class: "quiet" }, e.detail)),
  ];
}
