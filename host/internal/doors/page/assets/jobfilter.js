// The filter of the list of jobs: its fields, and the buttons that change all jobs that fit it.

import { action } from "./actions.js";
import { address, queryOf } from "./address.js";
import { h } from "./dom.js";
import { filterControls } from "./filter.js";
import { counted, moment } from "./format.js";

const STATES = ["queued", "running", "done", "failed", "cancelled"];
/** By the names that the page's address and the host's query have. */
const LABELS = { state: "State", prefix: "Start of id", tool: "Tool", session: "Session", caller: "Caller", since: "Since", until: "Until" };

/** @typedef {Record<string, string>} Filter has only the fields that are set */

/** @returns {Filter} */
export const currentFilter = () => Object.fromEntries(Object.entries(address().query).filter(([name, value]) => Object.hasOwn(LABELS, name) && value));

/** @param {Filter} filter @param {boolean} operates */
export function filterFields(filter, operates) {
  const { choice, text, time } = filterControls(LABELS, filter);
  return h("div", { class: "filter", role: "search" },
    choice("state", { "": "All", ...Object.fromEntries(STATES.map((state) => [state, state])) }),
    text("prefix"), text("tool"), text("session"), operates && text("caller"), h("div", { class: "times" }, time("since"), time("until")));
}

/** The host refuses to change jobs without a filter. @param {Filter} filter @param {boolean} isExact the list has the jobs that a change would reach */
export function filterActions(filter, isExact) {
  if (Object.keys(filter).length === 0) return [];
  const { state } = filter;
  const conditions = () => h("ul", {}, Object.entries(filter).map(([name, value]) =>
    h("li", {}, `${LABELS[name]}: `, h("code", {}, name === "since" || name === "until" ? moment(value) : value))));
  const change = (verb, question, route, participle) =>
    action(verb, "", [question, conditions()], `${route}?${queryOf(filter)}`, { outcome: ({ jobs }) => `${counted(jobs, "job")} ${participle}.` });
  return [
    isExact && [undefined, "failed", "cancelled"].includes(state) &&
      change(`Retry all ${state ?? "failed"}`, `Each ${state ?? "failed"} job that fits this filter runs again, on all pages.`, "POST /v1/jobs/retry", "retried"),
    isExact && [undefined, "queued", "running"].includes(state) &&
      change(`Cancel all ${state ?? "unfinished"}`, `Each ${state ?? "unfinished"} job that fits this filter ends, on all pages. Schedules that tools declare stay.`, "DELETE /v1/jobs", "cancelled"),
    isExact && [undefined, "done", "failed", "cancelled"].includes(state) &&
      change(`Delete all ${state ?? "ended"}`, `Each ${state ?? "ended"} job that fits this filter is deleted with its arguments and its result, on all pages.`, "POST /v1/jobs/delete", "deleted"),
    h("a", { href: "#jobs" }, "Clear the filter"),
  ];
}
