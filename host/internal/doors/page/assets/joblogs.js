// Finds the log lines of a job.
//
// A tool's lines have the id of their attempt's call, which no other attempt of any job has. The host's lines have the job's whole id.

import { hashOf, queryOf } from "./address.js";
import { get } from "./api.js";
import { h } from "./dom.js";
import { hasWords } from "./format.js";

/** The call ids of a job's attempts differ only in their last number. @param {string} call */
const stemOf = (call) => call.replace(/\d+$/, "");

/** A run's first attempts were its schedule's, so the link names each of those. @param {Record<string, any>} record */
export function jobLogsLink({ id, call = "", history }) {
  const stem = stemOf(call);
  const others = history.map((attempt) => attempt.call).filter((other) => other && stemOf(other) !== stem);
  return h("a", { href: hashOf("logs", { job: id, stem, calls: others.join(" ") }) }, "Log lines");
}

/** Answers as GET /v1/activity/logs does. @param {Record<string, string>} query of jobLogsLink, with the view's level and search */
export async function jobLines({ job, stem, calls = "", level, search = "" }) {
  const linesWith = async (field, isOwn) => {
    const { entries, missing } = await get(`/v1/activity/logs?${queryOf({ search: field, level })}`);
    return { missing, entries: entries.filter((entry) => ` ${entry.detail} `.includes(` ${field}`) && isOwn(entry)) };
  };
  const isOfTool = ({ worker, detail }) => Boolean(worker) && / job=/.test(detail);
  const isOfHost = ({ worker, detail }) => !worker && /^(pool|error)=/.test(detail.slice(`job=${job} `.length));
  // A job that began as a call with an idempotency key keeps that key as its call id.
  const ofCalls = [stem && `call=${stem}`, ...[job, ...calls.split(" ")].map((call) => call && `call=${call} `)].filter(Boolean);
  const answers = await Promise.all([linesWith(`job=${job} `, isOfHost), ...ofCalls.map((field) => linesWith(field, isOfTool))]);
  const found = answers.flatMap(({ entries }) => entries).filter(({ message, detail }) => hasWords(search, `${message} ${detail}`));
  return { missing: answers[0].missing, entries: found.sort((a, b) => Date.parse(b.at) - Date.parse(a.at) || b.number - a.number) };
}
