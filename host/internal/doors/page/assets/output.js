// What a call has sent: its progress, and its result or its chunks.
//
// A chunk is only noted when it arrives. The page is drawn a few times a second and a bounded piece at a time,
// so a quick stream doesn't block the tab.

import { h, save, show } from "./dom.js";
import { bytes, count } from "./format.js";
import { parse, plain } from "./json.js";
import { inUse } from "./patch.js";
import { cellErrorOf, hasOutputs, isText, resultOf } from "./result.js";
import { TextRun } from "./textrun.js";

const MAX_KEPT = 128 * 2 ** 20; // characters of JSON
const CHUNK_COST = 64; // what a kept chunk counts beside its JSON
const DRAW_MS = 100;
const MAX_DRAWN = 200_000; // characters of JSON, at one time
const PARTS_AT_ONCE = 200;

export class Output {
  #tool;
  /** The JSON of each kept chunk. @type {string[]} */
  #kept = [];
  #size = 0;
  #dropped = 0;
  /** A part is a run of texts, or the JSON of another chunk. @type {(TextRun | string)[]} */
  #parts = [];
  #wanted = PARTS_AT_ONCE;
  /** The runs that may have texts to draw. @type {Set<TextRun>} */
  #staleRuns = new Set();
  #newestIndex;
  #latestProgress;
  #isLayoutChosen = false;
  #timer;
  /** Why the call's cell hasn't run to its end. @type {{type: string} | undefined} */
  cellError;

  #progress = h("div");
  #list = h("div");
  #gap = h("div");
  #newest = h("div");
  #footer = h("div");
  #asLines = h("input", { type: "checkbox", checked: "", onchange: () => this.#chooseLayout() });
  #layout = h("label", { class: "none", hidden: "" }, this.#asLines, h("small", {}, "A line for each chunk"));
  element = h("div", {}, this.#progress, this.#layout, this.#list, this.#gap, this.#newest, this.#footer);

  /** @param {Record<string, any>} tool */
  constructor(tool) {
    this.#tool = tool;
  }

  /** @param {{message?: string, done: any, total: any}} progress */
  setProgress(progress) {
    this.#latestProgress = progress;
    this.#drawSoon();
  }

  /** Takes a chunk, or the result of a tool that doesn't stream. @param {unknown} chunk */
  add(chunk) {
    this.#drawSoon();
    this.cellError = cellErrorOf(this.#tool, chunk);
    const json = JSON.stringify(chunk);
    this.#size += json.length + CHUNK_COST;
    if (this.#size > MAX_KEPT && this.#kept.length > 0) {
      this.#dropped++;
      return;
    }
    this.#kept.push(json);
    if (!this.#tool.stream && hasOutputs(this.#tool, chunk)) { // they repeat what the cell has streamed
      this.#parts = [];
      this.#list.replaceChildren();
    }
    if (this.#tool.stream && isText(this.#tool, chunk)) this.#addText(chunk);
    else this.#parts.push(json);
  }

  /** Draws what has arrived. If that is much, the rest follows later. */
  draw() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#drawProgress();
    this.#drawParts();
    this.#drawNewest();
    this.#drawRuns();
    this.#drawFooter();
  }

  #drawSoon() {
    this.#timer ??= setTimeout(() => this.draw(), DRAW_MS);
  }

  /** @param {string} text */
  #addText(text) {
    if (!(this.#parts.at(-1) instanceof TextRun)) this.#parts.push(new TextRun());
    const run = this.#parts.at(-1);
    run.add(text);
    this.#staleRuns.add(run);
    // A model's tokens and a file's lines bring their own spaces and line breaks.
    const bringsSpace = text !== text.trim();
    if (bringsSpace && !this.#isLayoutChosen) {
      this.#asLines.checked = false;
      this.#chooseLayout();
    }
  }

  #chooseLayout() {
    this.#isLayoutChosen = true;
    this.#staleRuns = new Set(this.#parts.filter((part) => part instanceof TextRun));
    this.#drawSoon();
  }

  #drawProgress() {
    if (!this.#latestProgress) return;
    const { message, done, total } = this.#latestProgress;
    show(this.#progress, h("label", {}, message || "Progress", h("progress", plain(total) ? { value: plain(done), max: plain(total) } : {})));
  }

  #drawParts() {
    const end = Math.min(this.#wanted, this.#parts.length);
    let drawn = 0;
    for (const part of this.#parts.slice(this.#list.childElementCount, end)) {
      if (drawn > MAX_DRAWN) return this.#drawSoon();
      this.#list.append(this.#elementOf(part));
      if (typeof part === "string") drawn += part.length;
    }
  }

  /** Shows the newest part below the wanted ones, and says how many parts lie between. */
  #drawNewest() {
    const last = this.#parts.length - 1;
    if (last < this.#wanted) {
      this.#newest.replaceChildren();
      show(this.#gap);
      return;
    }
    if (this.#newestIndex !== last && !inUse(this.#newest)) {
      this.#newest.replaceChildren(this.#elementOf(this.#parts[last]));
      this.#newestIndex = last;
    }
    const hidden = last - this.#wanted;
    const onclick = () => {
      this.#wanted += PARTS_AT_ONCE;
      this.draw();
    };
    show(this.#gap, hidden > 0 && h("p", { class: "row" }, h("span", { class: "quiet" }, `${count(hidden)} more aren't shown here.`), h("button", { onclick }, "Show more")));
    if (this.#newestIndex !== last) this.#drawSoon();
  }

  /** @param {TextRun | string} part */
  #elementOf(part) {
    if (typeof part === "string") return resultOf(this.#tool, parse(part));
    this.#staleRuns.add(part);
    return part.element;
  }

  #drawRuns() {
    for (const run of this.#staleRuns) {
      if (!this.element.contains(run.element)) continue;
      this.#layout.hidden = false;
      run.draw(this.#asLines.checked ? "\n" : "");
    }
    this.#staleRuns.clear();
  }

  #drawFooter() {
    if (this.#kept.length === 0) return;
    const all = this.#kept.length + this.#dropped;
    const lost = `The page keeps ${bytes(MAX_KEPT)} of a stream, so the last ${count(this.#dropped)} chunks are neither shown nor saved. The command for curl gives them all.`;
    show(this.#footer, this.#dropped > 0 && h("p", { class: "bad" }, lost),
      h("div", { class: "row" }, h("button", { onclick: () => this.#save() }, "Save as JSON"), this.#isStream && h("small", {}, all === 1 ? "1 chunk" : `${count(all)} chunks`)));
  }

  get #isStream() {
    return Boolean(this.#tool.stream) || this.#kept.length > 1;
  }

  #save() {
    save(`${this.#tool.name}.json`, this.#isStream ? `[${this.#kept.join(",\n")}]` : this.#kept[0]);
  }
}
