// A tool's form, and the card with its result.

import { events, get, Problem, send } from "./api.js";
import { descriptionOf } from "./description.js";
import { card, h, more, pre } from "./dom.js";
import { fieldsOf, streamField } from "./form.js";
import { span } from "./format.js";
import { parse } from "./json.js";
import { refresh } from "./lists.js";
import { Output } from "./output.js";
import { bodyOf, curl } from "./request.js";
import { STICKY } from "./signin.js";

/** A browser reads no answer until it has sent the body. A tool that answers a larger stream piece by piece would wait for ever. */
const MAX_DUPLEX = 64 * 1024;

export class Trial {
  #tool;
  #fields;
  #stream;
  #session = h("input");
  #state = h("p", { role: "status", class: "quiet" }, "Nothing has run yet.");
  #output = h("div");
  #command = pre("Run the tool first.");
  #run = h("button", { class: "primary", title: "Ctrl+Enter" }, "Run");
  #running = new AbortController();

  /** @param {Record<string, any>} tool */
  constructor(tool) {
    this.#tool = tool;
    this.#fields = fieldsOf(tool.input_schema);
    this.#stream = tool.input && streamField(tool.input);
    this.path = tool.path;
    this.cards = [
      card(tool.title || tool.name, h("code", { class: "quiet" }, `POST ${tool.path}`), descriptionOf(tool.description),
        this.#form(),
        more("Schema of the arguments", pre(JSON.stringify(tool.input_schema, null, 2))),
        more("Schema of the result", pre(JSON.stringify(tool.output_schema, null, 2)))),
      card("Result", this.#state, this.#output, more("With curl", this.#command)),
    ];
  }

  /** Removes the cards, and cancels the call. */
  close() {
    this.#running.abort();
    for (const part of this.cards) part.remove();
  }

  get #allFields() {
    return [...this.#fields, this.#stream].filter(Boolean);
  }

  #form() {
    const onsubmit = (event) => {
      event.preventDefault();
      this.#submit();
    };
    const onkeydown = (event) => {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) onsubmit(event);
    };
    const withExample = this.#allFields.filter((field) => field.example);
    const fill = () => {
      for (const field of withExample) field.input.value ||= field.example;
    };
    return h("form", { onsubmit, onkeydown }, this.#allFields.map((field) => field.element),
      h("label", {}, "Session ", h("small", {}, "optional"), this.#session),
      h("div", { class: "row" },
        this.#run,
        h("button", { type: "button", onclick: () => this.#running.abort() }, "Cancel"),
        withExample.length > 0 && h("button", { type: "button", onclick: fill }, "Fill in examples")));
  }

  /** Runs the tool, unless it's running. */
  async #submit() {
    if (this.#run.ariaDisabled) return;
    this.#run.ariaDisabled = "true"; // a button that is really disabled would lose the focus
    const own = new AbortController();
    this.#running = own;
    const output = new Output(this.#tool);
    this.#output.replaceChildren(output.element);
    this.#tell("quiet", "Running …");
    this.#state.scrollIntoView({ block: "nearest" });
    const began = performance.now();
    const failure = await this.#call(output, own.signal).catch((e) => e);
    this.#run.ariaDisabled = null;
    output.draw();
    this.#showFaults(failure?.details ?? {});
    if (own.signal.aborted) this.#tell("bad", "Cancelled.");
    else if (isLoginRefused(failure?.details)) await this.#explainRefusal();
    else if (failure) this.#tell("bad", failure.message);
    else if (output.cellError) this.#tell("bad", `The cell has failed with ${output.cellError.type}.`);
    else this.#tell("good", `Done in ${span((performance.now() - began) / 1000)}.`);
  }

  /** If the next request has a login, another node has refused this one. Otherwise the page asks to sign in. */
  async #explainRefusal() {
    const refused = "The tool hasn't run, because the host refused your login.";
    this.#tell("bad", refused);
    await get("/v1/whoami").then(() => this.#tell("bad", `${refused} ${STICKY}`), refresh);
  }

  #tell(className, textContent) {
    Object.assign(this.#state, { className, textContent });
  }

  /** @param {Output} output @param {AbortSignal} signal */
  async #call(output, signal) {
    const tool = this.#tool;
    const body = await bodyOf(this.#fields, this.#stream, tool.input_schema);
    signal.throwIfAborted();
    this.#command.textContent = curl(tool.path, body, this.#session.value);
    const isLive = !this.#stream || body.content.size <= MAX_DUPLEX;
    const headers = { Accept: isLive ? "application/x-ndjson" : "application/json", "Content-Type": body.type, "Snakepit-Session": asHeader(this.#session.value) };
    headers["Snakepit-Pictures"] = "true";
    const response = await send("POST", tool.path, { body: body.content, headers, signal });
    if (isLive) return readEvents(response, output);
    const result = parse(await response.text());
    const chunks = tool.stream && Array.isArray(result) ? result : [result];
    for (const chunk of chunks) output.add(chunk);
  }

  /** Lists all faults of the arguments, and marks their fields. @param {Record<string, any>} problem */
  #showFaults({ errors = [], more_errors: hasMore, data, exception }) {
    const refused = errors.map((fault) => argumentOf(fault.path));
    for (const field of this.#allFields) field.input.ariaInvalid = refused.includes(field.name) ? "true" : null;
    const items = errors.map((fault) => h("li", {}, h("code", {}, fault.path), ": ", fault.detail));
    if (items.length > 0) this.#output.append(h("ul", {}, items, hasMore && h("li", {}, "There are more faults.")));
    if (data !== undefined) this.#output.append(pre(JSON.stringify(data, null, 2)));
    if (exception?.traceback) this.#output.append(pre(exception.traceback));
  }
}

/** Gives a text's UTF-8 with one character for each byte, because a header can't hold other characters. @param {string} text */
const asHeader = (text) => String.fromCharCode(...new TextEncoder().encode(text));

/** Names the argument that a path leads into: "pixels" for $.pixels[3]. @param {string} path */
const argumentOf = (path) => path.split(/[.[]/)[1];

/** Tells the host's 401 from a tool's own, which names its worker. @param {Record<string, any> | undefined} problem */
const isLoginRefused = (problem) => problem?.reason === "unauthenticated" && !problem.where?.worker;

/** @param {Response} response @param {Output} output */
async function readEvents(response, output) {
  for await (const event of events(response)) {
    if (event.done) return;
    if (event.error) throw new Problem(event.error);
    if (event.progress) output.setProgress(event.progress);
    if ("chunk" in event) output.add(event.chunk);
  }
  throw new Error("The connection broke; the call may have run.");
}
