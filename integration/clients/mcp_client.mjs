// The official MCP client for TypeScript, against testdata/shapes.py: URL, or a command.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";
import { ToolListChangedNotificationSchema } from "@modelcontextprotocol/sdk/types.js";

const [command, ...args] = process.argv.slice(2);
const transport = args.length
  ? new StdioClientTransport({ command, args, env: process.env })
  : new StreamableHTTPClientTransport(new URL(command), { requestInit: { headers: { Authorization: `Bearer ${process.env.TOKEN}` } } });
const client = new Client({ name: "test", version: "1" });
await client.connect(transport);

const call = (name, given = {}, options = {}) => client.callTool({ name, arguments: given }, undefined, options);
const result = async (...what) => (await call(...what)).structuredContent.result;
const names = async () => (await client.listTools()).tools.map((t) => t.name);
async function until(fact) {
  while (!(await fact())) await setTimeout(10);
}

assert.ok((await names()).includes("add"));
assert.ok(!(await names()).includes("crash"), "it isn't on the list of allowed tools");
await assert.rejects(call("crash"));
assert.equal(await result("add", { a: 2, b: 3 }), 5);
assert.equal((await result("odd")).ratio, "NaN");
assert.equal((await result("grow", { tree: { name: "a" } })).children[0].name, "a");
assert.deepEqual([await result("visit"), await result("visit")], [1, 2]);
assert.equal((await call("picture", { size: 4 })).content[0].type, "image");
assert.ok((await call("count", { n: 1, fail: true })).isError);

const [path, stop, reports] = [resolve("waits"), new AbortController(), []];
const waiting = call("wait", { path }, { signal: stop.signal, onprogress: (p) => reports.push(p.message) });
await until(() => existsSync(path) && reports.includes("waiting"));
stop.abort();
await assert.rejects(waiting);
await until(() => !existsSync(path));

if (!args.length) {
  let heard = [];
  client.setNotificationHandler(ToolListChangedNotificationSchema, async () => (heard = await names()));
  await call("offer");
  await until(() => heard.includes("new_tool"));
  await transport.terminateSession();
}
await client.close();
