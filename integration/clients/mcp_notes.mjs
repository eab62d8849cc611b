// The official MCP client for TypeScript, against testdata/notebook.py: URL, or a command.
// It speaks the revision 2025-11-25. UPGRADE may have a command, as JSON, that it runs beside a task.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";
import * as types from "@modelcontextprotocol/sdk/types.js";

const [target, ...args] = process.argv.slice(2);
const transport = args.length
  ? new StdioClientTransport({ command: target, args, env: process.env })
  : new StreamableHTTPClientTransport(new URL(target), { requestInit: { headers: { Authorization: `Bearer ${process.env.TOKEN}` } } });
const client = new Client({ name: "test", version: "1" }, { capabilities: { elicitation: {} } });
const lines = [];
client.setNotificationHandler(types.LoggingMessageNotificationSchema, (n) => lines.push(n.params.data));
client.setRequestHandler(types.ElicitRequestSchema, ({ params }) => ({
  action: "accept",
  content: { "What?": { size: "small", count: 2 }, "How many?": { value: 7 } }[params.message],
}));
await client.connect(transport);
await client.listTools(); // From now on the client checks results against their schemas.

const tasks = client.experimental.tasks;
const path = `${process.cwd()}/held`;

async function result(name, given, options) {
  const got = await client.callTool({ name, arguments: given }, undefined, options);
  assert(!got.isError, JSON.stringify(got));
  return got.structuredContent.result;
}

async function until(fact) {
  while (!(await fact())) await setTimeout(20);
}

async function startTask(name, given, key) {
  const params = { name, arguments: given, task: {}, _meta: { "snakepit/idempotency-key": key } };
  const created = await client.request({ method: "tools/call", params }, types.CreateTaskResultSchema);
  return created.task.taskId;
}

assert.equal(JSON.parse((await client.callTool({ name: "report" })).content[0].text).pages.cover[1].$file, "image.png");
assert.equal((await client.callTool({ name: "table" })).content[1].resource.text, "hi");
for (const n of [1, 2, 3, 4]) assert.equal(await result("visit"), n);
assert.equal(await result("order"), "2 SMALL: accept");

await client.setLoggingLevel("error");
await result("chatter", { word: "a" });
await client.setLoggingLevel("debug");
await result("chatter", { word: "b" });
assert.deepEqual([lines[0], lines.length], ["b in detail", 21]);

const abort = new AbortController();
const holding = assert.rejects(result("hold", { path }, { signal: abort.signal }));
await until(() => existsSync(path));
abort.abort();
await holding;
await until(() => !existsSync(path));

const steps = [];
for await (const step of tasks.callToolStream({ name: "survey" })) steps.push(step);
assert.deepEqual([steps[0].type, steps.at(-1).result?.structuredContent], ["taskCreated", { result: 7 }], JSON.stringify(steps));

const refused = await startTask("hold", {});
assert((await tasks.getTaskResult(refused, types.CallToolResultSchema)).isError);
assert.equal((await tasks.getTask(refused)).status, "failed");
await assert.rejects(startTask("visit"), /task=True/);
await assert.rejects(tasks.getTask("none"), /no such task/);

const cancelled = await startTask("hold", { path });
await until(async () => (await tasks.getTask(cancelled)).statusMessage === "holding");
assert.equal((await tasks.cancelTask(cancelled)).status, "cancelled");
await until(() => !existsSync(path));
await assert.rejects(tasks.cancelTask(cancelled), /cancelled already/);

const keyed = await startTask("double", { n: 1 }, "key");
assert.equal((await tasks.getTaskResult(keyed, types.CallToolResultSchema)).content[0].text, "2");
const conflicting = await startTask("double", { n: 2 }, "key");
assert.match((await tasks.getTaskResult(conflicting, types.CallToolResultSchema)).content[0].text, /conflict/);

const held = await startTask("hold", { path });
await until(() => existsSync(path));
const queued = await startTask("double", { n: 4 });
if (process.env.UPGRADE) {
  const [command, ...words] = JSON.parse(process.env.UPGRADE);
  await promisify(execFile)(command, words);
  await assert.rejects(tasks.getTask(conflicting), /no such task/);
  assert.equal((await tasks.getTaskResult(keyed, types.CallToolResultSchema)).content[0].text, "2");
}
assert.equal((await tasks.getTask(held)).status, "working");
rmSync(path);
assert.equal((await tasks.getTaskResult(held, types.CallToolResultSchema)).content[0].text, "released");
assert.equal((await tasks.getTaskResult(queued, types.CallToolResultSchema)).content[0].text, "8");
assert.equal(await result("visit"), 5);

if (process.env.UPGRADE) { // The first process still has the request when its cancel comes to the third.
  const [command, ...words] = JSON.parse(process.env.UPGRADE);
  const late = new AbortController();
  const carried = assert.rejects(result("hold", { path }, { signal: late.signal }));
  await until(() => existsSync(path));
  await promisify(execFile)(command, words);
  await promisify(execFile)(command, words);
  late.abort();
  await carried;
  await until(() => !existsSync(path));
}

assert.deepEqual(await result("whoami"), args.length ? ["", ""] : ["agent", "127.0.0.1"]);

client.setRequestHandler(types.ElicitRequestSchema, () => new Promise(() => {}));
const [late] = (await client.callTool({ name: "hurry" })).content;
assert(late.text.startsWith("deadline") && !late.text.includes("snakepit-mcp"), late.text);

await transport.terminateSession?.();
await client.close();
