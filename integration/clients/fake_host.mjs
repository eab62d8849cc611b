// A server of the page's files whose API a test scripts: what each path answers, and when.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join } from "node:path";

const TYPES = { ".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml" };

export const tool = (name) => ({
  name, title: "", pool: "default", path: `/v1/tools/${name}`, description: "", output_schema: {},
  input_schema: { properties: { a: { type: "integer" }, exact: { type: "boolean" } } },
});
export const worker = (id, more = {}) => ({ id, node: "n1", state: "ready", pid: 1, busy: 0, slots: 1, calls: 0, session_count: 0, rss_bytes: 0, started_at: null, ...more });
export const crash = (id) => ({ worker: id, at: "2020-01-01T00:00:00Z", exit: "SIGKILL", message: "", rss_bytes: 0, calls: [], stacks: [], log: [`the log of ${id}`] });

/** An answer that is an error. */
export const problem = (status, detail) => (response) => response.writeHead(status).end(JSON.stringify({ status, reason: "refused", detail }));

const pool = { name: "default", adapter: "a.py", size: 1, min_size: 1, max_size: 1, ready: 1, busy: 0, slots: 1, queued: 0, calls: 0, errors: {} };

export class FakeHost {
  tools = [tool("add"), tool("count")];

  /** By path: a value, which is sent as JSON, or a function that writes the response. */
  answers = {
    "/v1/whoami": { name: "me", role: "operate" },
    "/v1/status": { state: "ready", node: "n1", version: "1", started_at: null, warnings: [], pools: [pool] },
    "/v1/charts": [],
    "/v1/activity/workers": { missing: [], workers: [worker("w1"), worker("w2"), worker("w3")] },
    "/v1/sessions": { sessions: [], offset: 0, total: 0 },
    "/v1/nodes": { nodes: [{ id: "n1", name: "first", self: true }] },
    "/v1/crashes": { crashes: [] },
    "/v1/forms": (response, query) => {
      const chosen = this.tools.find((t) => t.path === query.get("chosen")) ?? this.tools[0];
      response.end(JSON.stringify({ tools: this.tools, offset: 0, total: this.tools.length, chosen }));
    },
  };

  #held = new Map();
  #server = createServer((request, response) => this.#answer(new URL(request.url, "http://127.0.0.1"), response));

  /** @param {string} assets the folder of the page's files */
  constructor(assets) {
    this.assets = assets;
  }

  /** @returns {Promise<string>} its address */
  async listen() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${this.#server.address().port}`;
  }

  close() {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Keeps the answers of a path back until release. asked resolves with the first request. */
  hold(path) {
    const gate = {};
    gate.asked = new Promise((resolve) => (gate.onRequest = resolve));
    gate.released = new Promise((resolve) => (gate.release = resolve));
    this.#held.set(path, gate);
    return gate;
  }

  async #answer({ pathname: path, searchParams }, response) {
    if (path === "/" || path.startsWith("/assets/")) {
      const name = path.slice("/assets/".length) || "index.html";
      response.writeHead(200, { "Content-Type": TYPES[extname(name)] }).end(await readFile(join(this.assets, name)));
      return;
    }
    const gate = this.#held.get(path);
    gate?.onRequest();
    await gate?.released;
    const answer = this.answers[path] ?? problem(404, path);
    if (typeof answer === "function") answer(response, searchParams);
    else response.end(JSON.stringify(answer));
  }
}
