// Finds the log lines of a job, by their field job.
//
// The host's lines have the id that operators know, and a tool's lines have that id without the caller's name.
// A run gets its id only at its end. Its earlier lines have the id of its schedule, and are told by their times.

import { hashOf, queryOf } from "./address.js";
import { get } from "./api.js";
import { h } from "./dom.js";

// A line has the time at which its node has read it, and an attempt has the database's times.
const EARLY_MS = 1000;
const LATE_MS = 5000;

/** @param {Record<string, any>} record */
export function jobLogsLink({ id, run_of: schedule, caller, history }) {
  const run = schedule && { schedule, since: history[0]?.began_at, until: history.at(-1)?.ended_at };
  return h("a", { href: hashOf("logs", { job: id, caller, ...run }) }, "Log lines");
}

/** Answers as GET /v1/activity/logs does. @param {Record<string, string>} query of jobLogsLink, with the view's level and search */
export async function jobLines({ job, caller, schedule, since, until, level, search = "" }) {
  const namesOf = (id) => (caller && id.startsWith(`${caller}/`) ? [id, id.slice(caller.length + 1)] : [id]);
  const answersFor = (id) => Promise.all(namesOf(id).map((name) => get(`/v1/activity/logs?${queryOf({ search: `job=${name} `, level })}`)));
  const [own, ofSchedule] = await Promise.all([answersFor(job), schedule ? answersFor(schedule) : []]);
  const isOfRun = ({ at }) => Date.parse(at) >= Date.parse(since) - EARLY_MS && Date.parse(at) <= Date.parse(until) + LATE_MS;
  const found = [...own.flatMap(({ entries }) => entries), ...ofSchedule.flatMap(({ entries }) => entries.filter(isOfRun))];
  const distinct = new Map(found.map((entry) => [`${entry.node} ${entry.number}`, entry]));
  const fits = ({ message, detail }) => `${message} ${detail}`.toLowerCase().includes(search.toLowerCase());
  return { missing: own[0].missing, entries: [...distinct.values()].filter(fits).sort((a, b) => Date.parse(b.at) - Date.parse(a.at)) };
}
