// The view in which tools are read about and tried.

import { events, Problem, send } from "./api.js";
import { card, h, pre, show } from "./dom.js";
import { bodyOf, fieldsOf } from "./form.js";
import { span } from "./format.js";
import { inUse } from "./patch.js";

const MAX_CHUNKS = 200;
const MAX_TEXT = 100_000;
const ARGS = /\n+Args:(\n +.*)+/; // the fields show that part of a docstring
const IMAGES = { iVBORw0KGg: "png", "/9j/": "jpeg", R0lGOD: "gif" }; // how they begin in base64

/** The list of tools beside the form of one. Only the user's choice of another tool or view removes a form. */
export class ToolsView {
  #parent;
  #heading = h("div", { class: "row spread" }, h("h1", {}, "Tools"), h("button", { onclick: saveDocument }, "Save openapi.json"));
  #links = h("nav", { class: "card", "aria-label": "Tools" });
  #columns = h("div", { class: "tools" }, this.#links);
  #none = h("p", { class: "card quiet" }, "There is no tool for this token.");
  #firstPath;
  /** @type {{path: string, cards: HTMLElement[], left: AbortController} | undefined} */
  #trial;

  /** @param {HTMLElement} parent */
  constructor(parent) {
    this.#parent = parent;
  }

  /** Removes the form, unless it's the chosen tool's. @param {string | undefined} path undefined: the first tool */
  choose(path) {
    if (this.#trial?.path !== (path ?? this.#firstPath)) this.close();
  }

  /** Removes the form, and cancels its call. */
  close() {
    if (!this.#trial) return;
    this.#trial.left.abort();
    for (const part of this.#trial.cards) part.remove();
    this.#trial = undefined;
  }

  /** Lists the tools. If no form is shown, it shows that of the chosen tool.
   * @param {Record<string, any>[]} all @param {string | undefined} path */
  show(all, path) {
    this.#firstPath = all[0]?.path;
    if (!this.#trial && all.length > 0) this.#open(all.find((t) => t.path === path) ?? all[0]);
    const link = (t) => h("a", { href: `#tools=${t.path}`, "data-key": t.path, "aria-current": t.path === this.#trial.path && "page" }, t.name);
    const pools = [...Map.groupBy(all, (t) => t.pool || "host")];
    show(this.#links, pools.map(([pool, own]) => [h("h2", { "data-key": pool }, pool), ...own.map(link)]));
    const body = this.#trial ? this.#columns : this.#none;
    if (!body.isConnected) this.#parent.replaceChildren(this.#heading, body);
  }

  /** @param {Record<string, any>} tool */
  #open(tool) {
    const left = new AbortController();
    this.#trial = { path: tool.path, cards: trial(tool, left.signal), left };
    this.#columns.append(...this.#trial.cards);
  }
}

async function saveDocument() {
  const href = URL.createObjectURL(await (await send("GET", "/openapi.json")).blob());
  h("a", { href, download: "openapi.json" }).click();
  URL.revokeObjectURL(href);
}

/** @param {Record<string, any>} tool @param {AbortSignal} left */
function trial(tool, left) {
  const fields = fieldsOf(tool.input_schema);
  const session = h("input");
  const state = h("p", { role: "status", class: "quiet" }, "Nothing has run yet.");
  const [output, command] = [h("div"), pre("Run the tool first.")];
  let running = new AbortController();
  const submit = async (event) => {
    event.preventDefault();
    running.abort();
    const own = new AbortController();
    running = own;
    const signal = AbortSignal.any([own.signal, left]);
    const body = await bodyOf(fields);
    if (running !== own) return;
    const began = performance.now();
    command.textContent = curl(tool, body, session.value);
    state.textContent = "Running …";
    const headers = { Accept: "application/x-ndjson", "Snakepit-Session": String.fromCharCode(...new TextEncoder().encode(session.value)) };
    const failure = await run(tool, { body, headers, signal }, output).catch((e) => e);
    if (running !== own) return; // the result's card belongs to a later run
    for (const f of fields) f.input.ariaInvalid = failure?.details?.path?.split(/[.[]/)[1] === f.name ? "true" : null;
    if (failure?.details?.exception?.traceback) output.append(pre(failure.details.exception.traceback));
    state.className = failure ? "bad" : "good";
    state.textContent = signal.aborted ? "Cancelled." : (failure?.message ?? `Done in ${span((performance.now() - began) / 1000)}.`);
  };
  const more = (title, content) => h("details", {}, h("summary", {}, title), content);
  return [
    card(tool.name, h("code", { class: "quiet" }, `POST ${tool.path}`), h("p", { class: "prose" }, tool.description.replace(ARGS, "")),
      h("form", { onsubmit: submit }, fields.map((f) => f.label), h("label", {}, "Session ", h("small", {}, "optional"), session),
        h("div", { class: "row" }, h("button", { class: "primary" }, "Run"), h("button", { type: "button", onclick: () => running.abort() }, "Cancel"))),
      more("Schema of the arguments", pre(JSON.stringify(tool.input_schema, null, 2))),
      more("Schema of the result", pre(JSON.stringify(tool.output_schema, null, 2)))),
    card("Result", state, output, more("With curl", command)),
  ];
}

/** @param {Record<string, any>} tool @param {RequestInit} request @param {HTMLElement} output */
async function run(tool, request, output) {
  const [progress, chunks] = [h("div"), h("div")];
  output.replaceChildren(progress, chunks);
  for await (const event of events(await send("POST", tool.path, request))) {
    if (event.done) return;
    if (event.error) throw new Problem(event.error);
    const p = event.progress;
    if (p) show(progress, h("label", {}, p.message || "Progress", h("progress", p.total ? { value: p.done, max: p.total } : {})));
    if ("chunk" in event) chunks.append(shown(tool, event.chunk));
    if (chunks.childElementCount > MAX_CHUNKS) dropOldest(chunks);
  }
  throw new Error("The connection broke; the call may have run.");
}

/** Removes the oldest chunk that has neither the focus nor a part of the selection. @param {HTMLElement} chunks */
function dropOldest(chunks) {
  [...chunks.children].find((chunk) => !inUse(chunk))?.remove();
}

/** @param {Record<string, any>} tool @param {unknown} value */
function shown(tool, value) {
  const file = value?.$file;
  const text = file ? String(value.content) : typeof value === "string" ? value : JSON.stringify(value, null, 2);
  if (!file && (tool.stream ? tool.output_schema.items : tool.output_schema).contentEncoding !== "base64") {
    return pre(text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)} …` : text);
  }
  const start = Object.keys(IMAGES).find((s) => text.startsWith(s));
  return start
    ? h("img", { src: `data:image/${IMAGES[start]};base64,${text}`, alt: `The image from ${tool.name}` })
    : h("a", { href: `data:application/octet-stream;base64,${text}`, download: file ?? tool.name }, "Save the file");
}

/** @param {{path: string}} tool @param {string} body @param {string} session */
function curl(tool, body, session) {
  const quoted = (text) => `'${text.replaceAll("'", "'\\''")}'`;
  const parts = [`curl ${quoted(location.origin + tool.path)}`, '-H "Authorization: Bearer $TOKEN"', session && `-H ${quoted(`Snakepit-Session: ${session}`)}`];
  return [...parts, `--json ${body.length > MAX_TEXT ? "@arguments.json" : quoted(body)}`].filter(Boolean).join(" \\\n  ");
}
