// The view of the records that nodes keep of their failed and slowest calls.

import { absences } from "./activity.js";
import { address, queryOf } from "./address.js";
import { get } from "./api.js";
import { badge, card, h, more, pre } from "./dom.js";
import { filterControls } from "./filter.js";
import { count, counted, moment, span } from "./format.js";
import { jobLink } from "./jobparts.js";
import { sessionLink, workerLink } from "./links.js";
import { keptSearchBox } from "./lists.js";

/** By the names that the page's address and the host's query have. */
const LABELS = { kind: "Calls", id: "Id of call or error", tool: "Tool", session: "Session", caller: "Caller", since: "Since", until: "Until" };
const KINDS = { "": "Failed", slow: "Slowest" };

export async function errors() {
  const { query } = address();
  const filter = Object.fromEntries([...Object.keys(LABELS), "search"].map((name) => [name, query[name]]));
  const { calls, total, dropped, missing } = await get(`/v1/activity/calls?${queryOf({ ...filter, kind: query.kind || "failed" })}`);
  const { choice, text, time } = filterControls(LABELS, filter);
  return [h("h1", {}, "Errors"), absences(missing, "errors"),
    card(query.kind === "slow" ? "Slow calls, slowest first" : "Failed calls, newest first",
      h("div", { class: "filter", role: "search" }, choice("kind", KINDS), text("id"), text("tool"), text("session"), text("caller"), h("div", { class: "times" }, time("since"), time("until"))),
      keptSearchBox("errors"),
      h("div", { "data-key": "dropped" }, dropped.map((d) => h("p", { class: "quiet" }, dropNote(d)))),
      calls.length === 0 && h("p", { class: "quiet" }, queryOf(filter) ? "Nothing fits the search." : "No call has failed."),
      calls.length > 0 && h("ol", { class: "entries" }, calls.map((call) => h("li", { "data-key": `${call.node} ${call.at} ${call.id}` }, record(call)))),
      total > calls.length && h("p", { class: "quiet" }, `These are ${count(calls.length)} of ${count(total)}. A narrower search finds the others.`))];
}

/** @param {Record<string, any>} d */
function dropNote(d) {
  const records = counted(Number(d.count), "record");
  if (d.cause === "damaged") return `Node ${d.node} has lost at least ${records} from before ${moment(d.last_at)}, because its file was damaged.`;
  const kind = d.tool ? `${d.tool} (${d.reason || "slow"})` : "various calls";
  return `Node ${d.node} had no room for ${records} of ${kind}, from ${moment(d.first_at)} to ${moment(d.last_at)}.`;
}

/** @param {Record<string, any>} call */
function record(call) {
  const times = { queue: call.queue_us, tool: call.tool_us, checkpoint: call.checkpoint_us };
  const took = Object.entries(times).filter(([, micros]) => micros > 0).map(([part, micros]) => `${part} ${span(micros / 1e6)}`);
  const facts = {
    node: call.node,
    pool: call.pool,
    worker: call.worker && workerLink(call.worker),
    identity: call.identity,
    "queue name": call.queue_name !== call.identity && call.queue_name,
    session: call.session && sessionLink(call.session),
    call: !call.job && call.id,
    job: call.job && jobLink(call.id),
    "error id": call.error_id,
  };
  return [
    h("div", { class: "row" }, h("b", {}, call.tool), badge(call.reason || "slow", !call.reason),
      h("time", { datetime: call.at, class: "quiet" }, moment(call.at)), h("small", {}, took.join(" · "))),
    Boolean(call.message) && h("code", {}, call.message),
    h("div", {}, h("small", {}, Object.entries(facts).filter(([, value]) => value).map(([name, value], i) => [i > 0 && " · ", `${name} `, value]))),
    Boolean(call.detail) && more("Details", pre(call.detail)),
  ];
}
