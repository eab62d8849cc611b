// The record of one stored job.

import { hashOf, queryOf } from "./address.js";
import { get, read, segment } from "./api.js";
import { badge, card, h, keyed, more, pre, save } from "./dom.js";
import { count, counted, moment, nameOf, span } from "./format.js";
import { jobLogsLink } from "./joblogs.js";
import { actionsOf, attemptsOf, deleteAction, errorLink, errorText, isDeclared, isSchedule, jobLink, nextTime, progressOf, repetition, stateOf, when, whyLate } from "./jobparts.js";
import { parse } from "./json.js";
import { sessionLink, workerLink } from "./links.js";
import { PagedTable } from "./lists.js";
import { cutNote, MAX_TEXT } from "./result.js";

const MAX_RUNS = 200; // the host keeps the last 100, and trims them a little later
/** The id of a run begins with that of its schedule, which the host cuts if it's long. This many bytes always stay. */
const STEM_BYTES = 128;
const FRESH_MS_PER_NEED = 10;
/** The order in which needed jobs are listed. */
const NEED_STATES = ["failed", "cancelled", "running", "queued", "done"];

/** The record that was read last. It can have 32 MiB, so it's read again only when its job has changed. */
let kept = {};

/** @param {string} id @param {boolean} operates */
export async function jobRecord(id, operates) {
  const heading = (...beside) => [h("p", { class: "back" }, h("a", { href: "#jobs" }, "‹ All jobs")), h("div", { class: "row" }, h("h1", {}, id), ...beside)];
  const record = await recordOf(id);
  if (!record) return [heading(), h("p", { class: "card quiet" }, "There is no such job. It may have expired, or belong to another caller.")];
  const { job, texts, table } = record;
  const [runs, members] = await Promise.all([isSchedule(job) && runsOf(id), operates ? get("/v1/nodes").then(({ nodes }) => nodes) : []]);
  return [
    heading(stateOf(job), actionsOf(job), deleteAction(job), operates && jobLogsLink(job)),
    keyed("facts", h("section", { class: "card" }, facts(job, operates))),
    runs && keyed("runs", card("Last runs", table.draw(runs, (run) => `${run.id} ${run.state}`, RUN_COLUMNS, "No run has ended yet."))),
    job.history.length > 0 && keyed("attempts", card("Attempts, newest first", attemptList(job, members, operates))),
    job.needs > 0 && keyed("needs", needs(job, table)),
    keyed("arguments", valueCard("Arguments", texts.arguments, "Only operators see the arguments that a tool has submitted.")),
    keyed("result", valueCard(runs ? "Result of the latest run" : "Result", texts.result, job.state === "done" ? "This token may not read it." : "There is none.")),
  ];
}

/** Counts how often the view was left, so that a late answer isn't kept. */
let visits = 0;

/** Gives undefined if there is no such job. @param {string} id */
async function recordOf(id) {
  const visit = visits;
  const [listed] = (await get(`/v1/jobs?${queryOf({ prefix: id, limit: 1 })}`)).jobs; // an id sorts before all that begin with it
  const version = listed?.id === id && JSON.stringify({ ...listed, progress: undefined });
  if (version && version === kept.version && !hasOldNeeds(listed)) return { ...kept, job: { ...kept.job, progress: listed.progress } };
  try {
    const { arguments: args, result, ...job } = parse(await read(`/v1/jobs/${segment(id)}/record`));
    if (visit !== visits) return undefined;
    const texts = { arguments: JSON.stringify(args, null, 2), result: JSON.stringify(result, null, 2) };
    kept = { version, readAt: Date.now(), job, texts, table: kept.job?.id === id ? kept.table : new PagedTable(isSchedule(job) ? "runs" : "needed jobs") };
    return kept;
  } catch (e) {
    if (e.details?.reason === "call_not_found") return undefined;
    throw e;
  }
}

/** The list doesn't show the states of needed jobs, so a waiting job's record gets old. A longer record stays longer.
 * @param {Record<string, any>} listed */
const hasOldNeeds = ({ state, needs: total }) => state === "queued" && Date.now() - kept.readAt > total * FRESH_MS_PER_NEED;

/** Drops the record when the view is left. The next login may have other rights. */
export function forgetRecord() {
  kept = {};
  visits++;
}

/** Lists a schedule's runs, the latest first. @param {string} id */
async function runsOf(id) {
  const stem = new TextEncoder().encode(`${id}@`).slice(0, STEM_BYTES);
  const prefix = new TextDecoder().decode(stem, { stream: true }); // leaves out half a character
  const { jobs } = await get(`/v1/jobs?${queryOf({ prefix, limit: MAX_RUNS })}`);
  return jobs.filter((job) => job.run_of === id).reverse();
}

const RUN_COLUMNS = { Run: (run) => jobLink(run.id), State: stateOf, Ended: (run) => moment(run.ended_at), Error: (run) => errorLink(run) ?? "–" };

/** @param {Record<string, any>} job @param {boolean} operates */
function facts(job, operates) {
  const listLink = (name) => job[name] && h("a", { href: hashOf("jobs", { [name]: job[name] }) }, job[name]);
  const isShownBelow = job.error && errorText(job.error) === errorText(job.history.at(-1)?.error ?? {});
  const earlier = job.history.length - job.attempt;
  const all = {
    Tool: [listLink("tool"), job.pool && ` in pool ${job.pool}`],
    Session: job.session && (operates ? [sessionLink(job.session), " · ", h("a", { href: hashOf("jobs", { session: job.session }) }, "its jobs")] : listLink("session")),
    Caller: listLink("caller"),
    Submitted: !job.run_of && moment(job.created_at),
    When: [when(job), !isSchedule(job) && !job.progress && job.state !== "running" && `, at ${moment(job.due_at ?? job.ended_at)}`, whyLate(job) && `; ${whyLate(job)}`],
    "Next run": nextTime(job),
    Repeats: isSchedule(job) && [repetition(job), isDeclared(job) && ". Its tool declares this schedule, so only a change of the code ends it."],
    "Run of": job.run_of && jobLink(job.run_of),
    "Blocked by": job.blocked_by && [jobLink(job.blocked_by), ", which has failed or was cancelled. Retry that job to free this one."],
    Attempts: [attemptsOf(job), earlier > 0 && ` since the last retry, and ${earlier} before`],
    Progress: progressOf(job),
    Error: job.error && !isShownBelow && !job.blocked_by && h("span", { class: "bad prose" }, errorText(job.error)),
  };
  return h("dl", {}, Object.entries(all).map(([name, value]) => Boolean(value) && h("div", { "data-key": name }, h("dt", {}, name), h("dd", {}, value))));
}

/** Only the newest traceback is open. @param {Record<string, any>} job @param {{id: string, name: string}[]} members @param {boolean} operates */
function attemptList({ history }, members, operates) {
  const item = ({ began_at: began, ended_at: ended, node, worker, error, traceback }, i) => {
    const place = [node && ` · node ${nameOf(members, node)}`, worker && " · worker ", worker && (operates ? workerLink(worker) : worker)];
    const duration = span((Date.parse(ended) - Date.parse(began)) / 1000);
    return h("li", { "data-key": `${began} ${ended}` },
      h("div", { class: "row" }, badge(error ? "failed" : "done", !error), `${moment(began)} to ${moment(ended)}`, h("small", {}, duration, place)),
      error && h("code", { class: "bad" }, errorText(error)),
      traceback && (i === 0 ? pre(traceback) : more("Traceback", pre(traceback))));
  };
  return h("ol", { class: "entries" }, history.toReversed().map(item));
}

/** @param {Record<string, any>} job @param {PagedTable} table */
function needs({ needs: total, needed = [], needed_states: states = [] }, table) {
  const parts = needed.map((id, i) => ({ id, state: states[i] })).sort((a, b) => NEED_STATES.indexOf(a.state) - NEED_STATES.indexOf(b.state));
  const counts = NEED_STATES.map((state) => [states.filter((s) => s === state).length, state]).filter(([n]) => n > 0);
  return card(`Needs ${counted(total, "job")}`,
    h("p", { "data-key": "counts" }, counts.map(([n, state]) => `${count(n)} ${state}`).join(", ")),
    needed.length < total && h("p", { class: "quiet" }, `Of these, ${counted(total - needed.length, "job")} expired or got replaced.`),
    table.draw(parts, ({ id, state }) => `${id} ${state}`, { Job: ({ id }) => jobLink(id), State: stateOf }, "None of them is stored any more."));
}

/** @param {string} title @param {string | undefined} json @param {string} whyNone */
function valueCard(title, json, whyNone) {
  if (json === undefined) return card(title, h("p", { class: "quiet" }, whyNone));
  const name = `${title.split(" ")[0].toLowerCase()}.json`;
  return card(title, pre(json.slice(0, MAX_TEXT)), json.length > MAX_TEXT && cutNote(MAX_TEXT, json.length, "characters"),
    h("button", { "aria-label": `Save as JSON: ${title}`, onclick: () => save(name, json) }, "Save as JSON"));
}
