// The view of stored jobs. A caller sees its own, and an operator those of all callers.

import { get } from "./api.js";
import { badge, card, h, table, warning } from "./dom.js";
import { age, count, span } from "./format.js";
import { PAGE, refresh, turnButton } from "./lists.js";
import { action } from "./views.js";

const STATES = ["queued", "running", "done", "failed", "cancelled"];

/** starts has the value of `after` for each page from the second to the one that is shown. */
let jobQuery = { state: "", starts: [] };

/** Asks for one page. If its jobs have all gone, it gives the first page. @param {{state: string, starts: string[]}} query */
async function jobPage({ state, starts }) {
  const list = await get(`/v1/jobs?${new URLSearchParams({ state, after: starts.at(-1) ?? "", limit: PAGE })}`);
  if (list.jobs.length === 0 && !list.next && starts.length > 0) return jobPage({ state, starts: [] });
  return { ...list, state, starts };
}

/** @param {Record<string, any>} list from jobPage */
function controls({ state, starts, next }) {
  const onchange = (event) => {
    jobQuery = { state: event.target.value, starts: [] };
    refresh();
  };
  const choice = h("select", { "aria-label": "State", onchange }, h("option", { value: "" }, "All states"), STATES.map((s) => h("option", { value: s }, s)));
  choice.value = state;
  const turnTo = (others) => () => {
    jobQuery.starts = others;
  };
  return h("div", { class: "row spread" }, choice, (starts.length > 0 || Boolean(next)) && h("div", { class: "row pager", "data-key": "pager" },
    turnButton("Previous jobs", "‹", starts.length > 0, turnTo(starts.slice(0, -1))),
    h("small", {}, `Page ${count(starts.length + 1)}`),
    turnButton("Next jobs", "›", Boolean(next), turnTo([...starts, next]))));
}

/** @param {Record<string, any>} job */
function when(job) {
  const at = job.due_at ?? job.ended_at;
  const ahead = Math.ceil((Date.parse(at) - Date.now()) / 1000);
  const relative = ahead > 0 ? `in ${span(ahead)}` : `${age(at)} ago`;
  return h("time", { datetime: at, title: new Date(at).toLocaleString() }, job.due_at ? "due " : "ended ", relative);
}

/** @param {Record<string, any>} job */
function repeats({ every, cron, zone }) {
  if (every) return `every ${span(every)}`;
  return cron ? `${cron} (${zone ?? "UTC"})` : "–";
}

/** A running job's progress, and the error of its latest attempt. @param {Record<string, any>} job */
function note({ id, progress: p, error }) {
  return h("div", { class: "note" },
    p?.total > 0 && h("progress", { value: p.done, max: p.total, "aria-label": `Progress of ${id}` }),
    p && h("div", {}, count(p.done), p.total > 0 && ` of ${count(p.total)}`, ` ${p.message}`),
    error && h("div", { class: "bad" }, `${error.reason}: ${error.message}`),
    !p && !error && "–");
}

/** @param {Record<string, any>} job */
function actions({ id, state, stopping }) {
  return h("div", { class: "row" },
    ["queued", "running"].includes(state) && !stopping &&
      action("Cancel job", id, "The job ends with all its repetitions. A running tool is told to stop.", "DELETE /v1/jobs/*"),
    ["failed", "cancelled"].includes(state) &&
      action("Retry job", id, "The job runs again now, also if it has run in part or in full.", "POST /v1/jobs/*/retry"));
}

export async function jobs() {
  const list = await jobPage(jobQuery);
  const some = (field) => list.jobs.some((job) => job[field]);
  return [
    h("h1", {}, "Jobs"),
    h("div", { "data-key": "paused" }, list.paused && warning(`No job starts until you run "snakepit jobs resume": ${list.paused}`)),
    card("Running, queued, and then ended", controls(list), table(list.jobs, {
      Job: (j) => j.id,
      State: (j) => badge(j.stopping ? "stopping" : j.state, !j.stopping && !["failed", "cancelled"].includes(j.state)),
      Tool: (j) => j.tool,
      Session: some("session") && ((j) => j.session ?? "–"),
      When: when,
      Repeats: (some("every") || some("cron")) && repeats,
      Attempts: (j) => `${j.attempt} / ${j.attempts}`,
      "Progress or error": note,
      Actions: actions,
    }, list.state ? `No job is ${list.state}.` : "There is no job. snakepit submit and POST /v1/jobs store one.")),
  ];
}
