// The views that are drawn again every few seconds. operates says whether they have buttons.

import { action, button } from "./actions.js";
import { absences } from "./activity.js";
import { get } from "./api.js";
import { charts } from "./charts.js";
import { badge, card, h, keyed, openDialog, pre, table, warning } from "./dom.js";
import { age, bytes, count, moment, nameOf, span, stacksText, sum } from "./format.js";
import { workerLink } from "./links.js";
import { currentSearch, keptSearchBox, PAGE, PagedTable, pager } from "./lists.js";
import { sessionActions } from "./sessionactions.js";

const workerTable = new PagedTable("workers");

/** ends has the last id of each page before the one that is shown. */
let sessionQuery = { search: "", ends: [] };

/** @param {Record<string, any>} pool */
function poolActions(pool) {
  const field = (label, name, value) => h("label", {}, label, h("input", { name, value, type: "number", required: "" }));
  const sizes = pool.min_size === pool.max_size
    ? [field("Workers", "pool_size", pool.size)]
    : [field("At least", "min_size", pool.min_size), field("At most", "max_size", pool.max_size)];
  return h("div", { class: "row" },
    action("Resize", pool.name, [...sizes, "This holds on every node, until snakepit pools unset."], "PATCH /v1/pools/*", { body: (knobs) => ({ knobs }) }),
    action("Reload", pool.name, "Every worker is recycled, and the new ones run the adapter as it is now. No call fails.", "POST /v1/pools/*/reload"));
}

/** Opens the dialog before the host answers: a dialog that opened later would take the focus from the user. @param {string} id @param {string} workers the path of its node's workers */
async function showStacks(id, workers) {
  const text = pre("Reading …");
  openDialog(id, {}, text, h("button", {}, "Close"));
  try {
    const { stacks } = await get(`${workers}/${id}/stacks`);
    text.textContent = stacksText(stacks.reverse());
  } catch (e) {
    text.textContent = e.message;
  }
}

/** @param {{id: string, node: string}} worker */
function workerActions({ id, node }) {
  const workers = `/v1/nodes/${encodeURIComponent(node)}/workers`;
  return h("div", { class: "row" },
    button("Stack", id, () => showStacks(id, workers)),
    action("Drain", id, "The worker is recycled: a new one starts, and this one ends after its calls. No call fails.", `POST ${workers}/*/drain`),
    action("Kill", id, "Its running calls fail, and its sessions lose what they keep in it, unless a checkpoint has that.", `POST ${workers}/*/kill`));
}

/** @param {boolean} operates */
export async function overview(operates) {
  const [status, { workers, missing }, { nodes: members }, points] = await Promise.all(["/v1/status", "/v1/activity/workers", "/v1/nodes", "/v1/charts"].map(get));
  const isCluster = members.length > 1;
  const troubles = [...status.warnings, ...status.pools.map((p) => p.last_start_error).filter(Boolean)];
  return [
    h("div", { class: "row" }, h("h1", {}, "Overview"), badge(status.state, status.state === "ready"),
      h("span", { class: "quiet" }, `node ${nameOf(members, status.node)} · up ${age(status.started_at)} · version ${status.version}`)),
    h("div", {}, troubles.map(warning)),
    absences(missing, "workers"),
    charts(points ?? []),
    card(isCluster ? "Pools of this node" : "Pools", table(status.pools, {
      Pool: (p) => p.name,
      Adapter: (p) => p.adapter.split("/").at(-1),
      Workers: (p) => (p.breaker?.state === "open" ? badge("breaker open", false) : badge(`${p.ready} of ${p.size} ready`, p.ready >= p.size)),
      Busy: (p) => `${p.busy} / ${p.slots}`,
      Waiting: (p) => count(p.queued),
      Calls: (p) => count(p.calls),
      Errors: (p) => count(sum(p.errors)),
      p99: (p) => span(p.run_time?.p99_us / 1e6),
      Actions: operates && poolActions,
    }, "This host has no pools.")),
    card(isCluster ? "Workers of all nodes" : "Workers", workerTable.draw(workers, (w) => `${w.id} ${nameOf(members, w.node)} ${w.state} ${w.pid}`, {
      Worker: (w) => w.id,
      Node: isCluster && ((w) => nameOf(members, w.node)),
      State: (w) => badge(w.state, w.state === "ready"),
      PID: (w) => w.pid || "–",
      Busy: (w) => `${w.busy} / ${w.slots}`,
      Calls: (w) => count(w.calls),
      Sessions: (w) => count(w.session_count),
      Memory: (w) => bytes(w.rss_bytes),
      Age: (w) => age(w.started_at),
      Actions: operates && workerActions,
    }, "No worker runs.")),
  ];
}

const cluster = async () => ((await get("/v1/status")).is_node ? get("/v1/cluster") : { nodes: [], warnings: [] });

/** Asks for one page. If its sessions have all ended, it gives the page before. @param {{search: string, ends: string[]}} query */
async function sessionPage({ search, ends }) {
  const list = await get(`/v1/sessions?${new URLSearchParams({ search, after: ends.at(-1) ?? "", limit: PAGE })}`);
  if (list.sessions.length === 0 && ends.length > 0) return sessionPage({ search, ends: ends.slice(0, Math.min(ends.length - 1, list.total / PAGE)) });
  return { ...list, search, ends };
}

/** @param {Record<string, any>} list from sessionPage */
function sessionControls(list) {
  const turn = (pages) => {
    sessionQuery.ends = pages > 0 ? [...list.ends, list.sessions.at(-1).id] : list.ends.slice(0, -1);
  };
  return h("div", { class: "row spread" }, keptSearchBox("sessions"), pager("sessions", list, turn));
}

/** Says what a session's checkpoint lacks. @param {Record<string, any>} memory */
function memoryTroubles(memory) {
  const [calls, keys] = [Number(memory.lost_calls), memory.unpicklable_keys];
  const lost = `${memory.may_have_lost_more ? "at least " : ""}${count(calls)} ${calls === 1 ? "call" : "calls"} lost`;
  return [
    memory.unloadable && "the checkpoint can't be loaded",
    memory.checkpoints_fail && "checkpoints fail",
    calls > 0 ? lost : memory.may_have_lost_more && "calls may be lost",
    keys > 0 && `${keys} ${keys === 1 ? "key" : "keys"} can't be pickled`,
  ].filter(Boolean);
}

/** The columns for a page on which a session has memory. @param {Record<string, any>[]} members */
const memoryColumns = (members) => ({
  Memory: ({ memory: m }) => (m ? h("div", { class: "row" }, h("span", {}, m.asleep ? "asleep" : "awake"), memoryTroubles(m).map((text) => badge(text, false))) : "–"),
  Checkpoint: ({ memory: m }) => (m?.checkpoint_at ? `${bytes(m.size)}, ${age(m.checkpoint_at)} old` : "–"),
  Copies: ({ memory: m }) => (m?.nodes.length ? `${m.nodes.length}, on ${m.nodes.map((id) => nameOf(members, id)).join(", ")}` : "–"),
});

/** @param {boolean} operates */
export async function sessions(operates) {
  if (sessionQuery.search !== currentSearch()) sessionQuery = { search: currentSearch(), ends: [] };
  const [list, { nodes: members }, { workers }, { pools }, { prefix = "" }] =
    await Promise.all([sessionPage(sessionQuery), ...["/v1/nodes", "/v1/activity/workers", "/v1/status", "/v1/whoami"].map(get)]);
  const live = new Set(workers.map((w) => w.id)); // a session's record names its last worker, also after that worker has ended
  return [h("h1", {}, "Sessions"), card(`${count(list.total)} ${list.search ? "found" : "open"}`, sessionControls(list), table(list.sessions, {
    Session: (s) => s.id,
    Pool: (s) => s.pool,
    Node: (s) => nameOf(members, s.node),
    Worker: (s) => (live.has(s.worker) ? workerLink(s.worker) : "–"),
    Age: (s) => age(s.opened_at),
    "Last used": (s) => (s.used_at ? `${span(Math.max(1, Math.round((Date.now() - Date.parse(s.used_at)) / 1000)))} ago` : "–"),
    Size: (s) => bytes(Number(s.state_bytes ?? 0) + Number(s.memory?.size ?? 0)),
    ...(list.sessions.some((s) => s.memory) && memoryColumns(members)),
    Actions: operates && ((s) => sessionActions(s, members, pools, prefix)),
  }, list.search ? "Nothing fits the search." : "A call that names a session opens it."))];
}

/** @param {{leader: boolean, voter: boolean}} node */
function roleOf(node) {
  if (node.leader) return "leader";
  return node.voter ? "voter" : "member";
}

export async function nodes() {
  const c = await cluster();
  return [h("h1", {}, "Nodes"), card(c.summary ?? "One host", table(c.nodes, {
    Address: (n) => n.address,
    Name: (n) => n.name,
    State: (n) => badge(n.answers ? n.status : "doesn't answer", n.answers),
    Role: roleOf,
    Sessions: (n) => count(n.sessions),
    "Free disk": (n) => (n.disk ? bytes(n.disk.free_bytes) : "–"),
    Version: (n) => n.version,
  }, "This host isn't a node of a cluster.")), c.warnings.map((w) => warning(`${w.text}: ${w.hint}`))];
}

export async function crashes() {
  const all = (await get("/v1/crashes")).crashes;
  return [h("h1", {}, "Crashes"), !all.length && h("p", { class: "card quiet" }, "No worker has crashed."), all.map(crash)];
}

/** @param {Record<string, any>} c */
function crash(c) {
  return keyed(`${c.worker} ${c.at}`, card(c.worker,
    h("p", { class: "row" }, badge(c.exit, false), `${moment(c.at)} · ${c.message} · ${bytes(c.rss_bytes)}`),
    table(c.calls, { Tool: (x) => x.tool, Session: (x) => x.session ?? "–", "Bytes of arguments": (x) => count(x.argument_bytes), Time: (x) => span(x.seconds) }, "It had no call."),
    c.stacks.length > 0 && pre(stacksText(c.stacks)),
    c.log.length > 0 && [h("small", {}, "The last lines of its output"), pre(c.log.join("\n"))]));
}
