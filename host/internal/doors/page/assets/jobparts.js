// How a job is described, in the list and in its record.

import { action } from "./actions.js";
import { hashOf } from "./address.js";
import { badge, h } from "./dom.js";
import { age, count, counted, exactSpan, moment, span } from "./format.js";

/** @typedef {Record<string, any>} Job as GET /v1/jobs has it */

/** A link to a job's record. @param {string} id @param {string} text */
export const jobLink = (id, text = id) => h("a", { href: hashOf("jobs", { id }) }, text);

/** @param {Job} job */
export const isUnfinished = ({ state }) => state === "queued" || state === "running";

/** @param {Job} job */
export const isSchedule = ({ every, cron }) => Boolean(every || cron);

/** Reports whether a tool declares the job, which then can't be cancelled. @param {Job} job */
export const isDeclared = (job) => isSchedule(job) && job.id === `schedule:${job.pool}:${job.tool}`;

/** @param {Job} job */
export function stateOf({ state, stopping, blocked_by: blocker }) {
  if (stopping) return badge("stopping", false);
  if (blocker) return badge("blocked", false);
  return badge(state, state !== "failed" && state !== "cancelled");
}

/** @param {Job} job */
export function when(job) {
  if (job.state === "running") return "runs now";
  if (job.state === "queued" && job.progress) return `waits for ${counted(job.needs, "job")}`;
  const at = job.due_at ?? job.ended_at;
  const ahead = Math.ceil((Date.parse(at) - Date.now()) / 1000);
  const relative = ahead > 0 ? `in ${span(ahead)}` : `${age(at)} ago`;
  return h("time", { datetime: at, title: moment(at) }, job.due_at ? "due " : "ended ", relative);
}

/** A job that is due starts within moments, unless something holds it back. */
const OVERDUE_MS = 2000;

/** Says why a job that is due hasn't started; false: it isn't due. @param {Job} job */
export function whyLate({ state, progress, due_at: due, session, error, waits_for: limit }) {
  if (limit) return `waits for ${limit}`;
  if (state !== "queued" || progress || Date.parse(due) > Date.now() - OVERDUE_MS) return false;
  const causes = ["for room in its pool", session && "for an earlier job of its session", error && "for its error's cause to pass"];
  return `waits ${causes.filter(Boolean).join(", or ")}`;
}

/** @param {Job} job */
export const repetition = ({ every, cron, zone }) => (every ? `every ${exactSpan(every)}` : `${cron} (${zone ?? "UTC"})`);

/** A cron line's next time is in the line's zone, and an interval's in the browser's. @param {Job} job */
export const nextTime = (job) => isSchedule(job) && job.state === "queued" && Date.parse(job.due_at) > Date.now() && moment(job.due_at, job.cron && (job.zone ?? "UTC"));

/** Counts the attempts that have begun. @param {Job} job */
export const attemptsOf = ({ state, attempt, attempts }) => `${state === "running" ? attempt + 1 : attempt} of ${attempts}`;

/** A blocked job has no bar, since a full bar would say that all went well. @param {Job} job */
export function progressOf({ id, state, progress: p, blocked_by: blocker }) {
  return p && h("div", { "data-key": "progress" },
    p.total > 0 && !blocker && h("progress", { value: p.done, max: p.total, "aria-label": `Progress of ${id}` }),
    h("div", {}, count(p.done), p.total > 0 && ` of ${count(p.total)}`, state === "queued" && " have ended"),
    p.message !== "" && h("div", { class: "quiet clamp" }, p.message));
}

/** @param {{reason: string, message: string}} error */
export const errorText = ({ reason, message }) => `${reason}: ${message}`;

/** The beginning of a job's error, which opens its record. @param {Job} job */
export const errorLink = ({ id, error }) => error && h("a", { class: "bad clamp", href: hashOf("jobs", { id }) }, errorText(error));

/** The buttons that a job's state allows. @param {Job} job */
export function actionsOf(job) {
  const cancel = (verb, question, route) => action(verb, job.id, question, route, { outcome: cancelOutcome });
  const canCancel = isUnfinished(job) && !job.stopping && !isDeclared(job);
  return [
    isSchedule(job) && job.state === "queued" &&
      action("Run now", job.id, "The schedule runs once now. Its later runs keep their times.", "POST /v1/jobs/*/run", { outcome: ({ state }) => `It's ${state}.` }),
    canCancel && cancel("Cancel job", `The job ends${isSchedule(job) ? " with all its repetitions" : ""}. A running tool is told to stop.`, "DELETE /v1/jobs/*"),
    canCancel && job.needs > 0 &&
      cancel("Cancel with needs", "The job ends, and so do the unfinished jobs that it needs, and theirs. Running tools are told to stop.", "DELETE /v1/jobs/*/with-needs"),
    (job.state === "failed" || job.state === "cancelled") &&
      action("Retry job", job.id, "The job runs again now, also if it has run in part or in full.", "POST /v1/jobs/*/retry", { outcome: ({ state }) => `It's ${state}.` }),
  ];
}

/** @param {Job} job */
export const deleteAction = (job) => !isUnfinished(job) &&
  action("Delete job", job.id, "The job is deleted with its arguments, its result and its attempts. A repeated submission of its id runs again.", "DELETE /v1/jobs/*/record");

/** @param {Job} job after the cancel */
function cancelOutcome(job) {
  if (isUnfinished(job)) return "Its tool is told to stop.";
  if (job.state === "cancelled") return "It's cancelled.";
  return job.state === "done" ? "It had already finished." : "It had already failed.";
}
