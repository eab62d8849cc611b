// The view in which tools are found, read about and tried.

import { read } from "./api.js";
import { h, notify, save, show } from "./dom.js";
import { parseSchemas } from "./json.js";
import { PAGE, pager, searchBox } from "./lists.js";
import { Trial } from "./trial.js";

/** The list of tools beside the form of one. Only the user's choice of another tool or view removes a form. */
export class ToolsView {
  #parent;
  #heading = h("div", { class: "row spread" }, h("h1", {}, "Tools"), h("button", { onclick: saveDocument }, "Save openapi.json"));
  #list = h("nav", { class: "card", "aria-label": "Tools" });
  #columns = h("div", { class: "tools" }, this.#list);
  #none = h("p", { class: "card quiet" }, "There is no tool for this token.");
  #firstPath;
  /** Without an offset, the host gives the page that has the chosen tool. @type {{search: string, offset?: number}} */
  #query = { search: "" };
  /** @type {Trial | undefined} */
  #trial;

  /** @param {HTMLElement} parent */
  constructor(parent) {
    this.#parent = parent;
  }

  /** Removes the form, unless it's the chosen tool's. @param {string | undefined} path undefined: the first tool */
  choose(path) {
    delete this.#query.offset;
    if (this.#trial?.path !== (path ?? this.#firstPath)) this.close();
  }

  /** Removes the form, and cancels its call. */
  close() {
    this.#trial?.close();
    this.#trial = undefined;
  }

  /** Lists a page of tools. If no form is shown, it shows that of the chosen tool. @param {string | undefined} path @param {AbortSignal} left */
  async load(path, left) {
    const page = parseSchemas(await read(`/v1/forms?${new URLSearchParams({ ...this.#query, chosen: path ?? "" })}`));
    if (left.aborted) return;
    if (!path) this.#firstPath = page.chosen?.path;
    const opens = !this.#trial && page.chosen;
    if (opens) {
      this.#trial = new Trial(page.chosen);
      this.#columns.append(...this.#trial.cards);
      if (path && path !== page.chosen.path) notify(`There is no tool at ${path}.`);
    }
    this.#showList(page);
    const body = this.#trial ? this.#columns : this.#none;
    if (!body.isConnected) this.#parent.replaceChildren(this.#heading, body);
    if (opens) this.#reveal();
  }

  /** Lists the tools under the names of their pools. @param {{tools: Record<string, any>[], offset: number, total: number}} page */
  #showList(page) {
    const rows = [];
    for (const [pool, tools] of Map.groupBy(page.tools, (tool) => tool.pool || "host")) {
      rows.push(h("h2", { "data-key": pool }, pool), tools.map((tool) => this.#link(tool)));
    }
    const onSearch = (search) => {
      this.#query = { search, offset: 0 };
    };
    const turn = (pages) => {
      this.#query.offset = page.offset + pages * PAGE;
    };
    show(this.#list, searchBox("tools", this.#query.search, onSearch),
      h("div", { class: "links", "data-key": page.offset }, rows, page.total === 0 && h("p", { class: "quiet" }, "Nothing fits the search.")),
      pager("tools", page, turn));
  }

  /** @param {Record<string, any>} tool */
  #link({ name, title, path }) {
    return h("a", { href: `#tools=${path}`, "data-key": path, "aria-current": path === this.#trial.path && "page" }, name, title !== "" && h("small", {}, title));
  }

  #reveal() {
    this.#list.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
    this.#trial.cards[0].querySelector("h2").scrollIntoView({ block: "nearest" });
  }
}

async function saveDocument() {
  try {
    save("openapi.json", await read("/openapi.json"));
  } catch (e) {
    notify(e.message);
  }
}
