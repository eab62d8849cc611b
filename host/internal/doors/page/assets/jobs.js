// The list of stored jobs. A caller sees its own, and an operator those of all callers.

import { address, queryOf } from "./address.js";
import { get } from "./api.js";
import { h, table, warning } from "./dom.js";
import { count, counted } from "./format.js";
import { currentFilter, filterActions, filterFields } from "./jobfilter.js";
import { actionsOf, attemptsOf, errorLink, isSchedule, jobLink, nextTime, progressOf, repetition, stateOf, when, whyLate } from "./jobparts.js";
import { jobRecord } from "./jobrecord.js";
import { PAGE, turnButton } from "./lists.js";

/** starts has the value of `after` for each page from the second to the one that is shown, of the filter with that query.
 * relativeStarts is the same for the list by the callers' own names. */
let place = { query: "", starts: [], relativeStarts: [] };

/** Draws the record of the job that the address names, or else the list. @param {boolean} operates */
export function jobs(operates) {
  const { id } = address().query;
  return id ? jobRecord(id, operates) : jobList(currentFilter(), operates);
}

/** @param {Record<string, string>} filter @param {boolean} operates */
async function jobList(filter, operates) {
  const query = queryOf(filter);
  if (place.query !== query) place = { query, starts: [], relativeStarts: [] };
  const exact = await jobPage(filter, place.starts);
  // Callers know their ids and sessions without their own name in front, and that is what they tell an operator.
  const isRelative = operates && exact.total.jobs === 0 && !exact.next && Boolean(filter.prefix || filter.session);
  const list = isRelative ? await jobPage({ ...filter, relative: true }, place.relativeStarts) : exact;
  return [
    h("h1", {}, "Jobs"),
    h("div", { "data-key": "paused" }, list.paused && warning(`No job starts until you run "snakepit jobs resume": ${list.paused}`)),
    h("section", { class: "card jobs" }, filterFields(filter, operates),
      h("div", { class: "row spread", "data-key": "total" },
        h("div", { class: "row" }, h("h2", {}, totalOf(list)), filterActions(filter, !isRelative)),
        h("div", { class: "row" }, h("small", {}, filter.prefix && !isRelative ? "By id" : !filter.state && "Running, queued, and then ended"), pager(list, isRelative))),
      isRelative && list.jobs.length > 0 && h("p", { class: "quiet" }, "These fit by the names that their callers use. To change them together, put the caller's name and a slash in front."),
      table(list.jobs, COLUMNS, query ? "No job fits the filter." : "There is no job. snakepit submit and POST /v1/jobs store one.")),
  ];
}

/** Asks for one page. If its jobs have all gone, it gives the first page. @param {Record<string, string>} filter @param {string[]} starts */
async function jobPage(filter, starts) {
  const list = await get(`/v1/jobs?${queryOf({ ...filter, after: starts.at(-1), limit: PAGE, total: true })}`);
  if (list.jobs.length === 0 && !list.next && starts.length > 0) return jobPage(filter, []);
  return { ...list, starts };
}

/** @param {{total: {jobs: number, at_least?: boolean}}} list */
const totalOf = ({ total }) => `${total.at_least ? "At least " : ""}${counted(total.jobs, "job")}`;

/** @param {Record<string, any>} list from jobPage @param {boolean} isRelative */
function pager({ starts, next, total }, isRelative) {
  const hasNext = Boolean(next) && (total.at_least || total.jobs !== (starts.length + 1) * PAGE);
  const turnTo = (others) => () => {
    place[isRelative ? "relativeStarts" : "starts"] = others;
  };
  return (starts.length > 0 || hasNext) && h("div", { class: "row pager", "data-key": "pager" },
    turnButton("Previous jobs", "‹", starts.length > 0, turnTo(starts.slice(0, -1))),
    h("small", {}, `Page ${count(starts.length + 1)}`),
    turnButton("Next jobs", "›", hasNext, turnTo([...starts, next])));
}

/** A lesser line of a cell. @param {string} label @param {string | false | undefined} text */
const aside = (label, text) => text && h("small", { "data-key": label }, label, " ", text);

/** @param {Record<string, any>} job */
const note = (job) => [
  progressOf(job),
  job.blocked_by ? h("div", { class: "clamp" }, "blocked by ", jobLink(job.blocked_by)) : errorLink(job),
  isSchedule(job) && h("div", {}, jobLink(job.id, "Last runs")),
];

const COLUMNS = {
  Job: (job) => jobLink(job.id),
  State: stateOf,
  Tool: (job) => [job.tool, aside("session", job.session), aside("caller", job.caller)],
  When: (job) => [when(job), whyLate(job) && h("small", { "data-key": "late" }, whyLate(job)), aside("next", nextTime(job)), aside("repeats", isSchedule(job) && repetition(job))],
  Attempts: attemptsOf,
  "Progress or error": note,
  Actions: (job) => h("div", { class: "row" }, actionsOf(job)),
};
