// The buttons that move, end and erase a session.

import { action } from "./actions.js";
import { h } from "./dom.js";

const ENDS = "The session ends after its calls, and its state and memory are lost. Its unfinished jobs and its schedules are cancelled.";
const IS_ERASED = "The session ends, and its state, memory, jobs, results and records of calls are deleted from every node. Logs and earlier backups stay.";

/** @param {string} label @param {string} name @param {[string, string][]} options each with its value and its text */
const choice = (label, name, options) => h("label", {}, label, h("select", { name }, options.map(([value, text]) => h("option", { value }, text))));

/** @param {{pending_nodes?: string[]}} answer */
const erased = ({ pending_nodes: pending = [] }) =>
  (pending.length > 0 ? `erased on the live nodes. These nodes erase it when they are back: ${pending.join(", ")}.` : "erased.");

/** @param {{id: string, pool: string}} session @param {{id: string, name: string}[]} members @param {{name: string}[]} pools
 * @param {string} prefix the host puts it before the id of a session that this user ends or erases */
export function sessionActions({ id, pool }, members, pools, prefix) {
  const own = id.startsWith(prefix) && id.slice(prefix.length);
  const otherPools = pools.filter(({ name }) => name !== pool).map(({ name }) => [name, name]);
  return h("div", { class: "row" },
    members.length > 1 && action("Move", id, choice("To node", "node", members.map((n) => [n.id, n.name])), "POST /v1/sessions/*/move"),
    otherPools.length > 0 && action("Change pool", id, choice("To pool", "pool", otherPools), "POST /v1/sessions/*/pool"),
    own && action("End", own, ENDS, "DELETE /v1/sessions/*"),
    own && action("Erase", own, IS_ERASED, "POST /v1/erasures", { body: () => ({ sessions: [own] }), outcome: erased }));
}
