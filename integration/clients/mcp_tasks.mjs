// The extension for tasks of the revision 2026-07-28, against testdata/notebook.py at a URL.
// Each answer is checked against the official schemas.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import * as schemas from "@modelcontextprotocol/ext-tasks/core/v2";

const revision = "2026-07-28";
const meta = {
  "io.modelcontextprotocol/protocolVersion": revision,
  "io.modelcontextprotocol/clientCapabilities": { elicitation: {}, extensions: { "io.modelcontextprotocol/tasks": {} } },
};

async function request(method, params, schema, token = process.env.TOKEN) {
  const headers = {
    Authorization: `Bearer ${token}`,
    Accept: "application/json, text/event-stream",
    "Content-Type": "application/json",
    "Mcp-Protocol-Version": revision,
    "Mcp-Method": method,
    "Mcp-Name": params.name ?? params.taskId,
  };
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params: { ...params, _meta: meta } });
  const text = await (await fetch(process.argv[2], { method: "POST", headers, body })).text();
  const { result } = JSON.parse(text.slice(text.indexOf("{")));
  assert(result, text);
  return schema.parse(result);
}

const start = async (name, given) => (await request("tools/call", { name, arguments: given }, schemas.CreateTaskResultV2Schema)).taskId;

async function settled(taskId) {
  for (;;) {
    const task = await request("tasks/get", { taskId }, schemas.GetTaskResultV2Schema);
    if (task.status !== "working") return task;
    await setTimeout(20);
  }
}

const taskId = await start("survey");
const [key] = Object.keys((await settled(taskId)).inputRequests);
for (const method of ["tasks/get", "tasks/update", "tasks/cancel"]) {
  await assert.rejects(request(method, { taskId }, null, process.env.OTHER_TOKEN), /no such task/);
}
await request("tasks/update", { taskId, inputResponses: { [key]: { action: "accept", content: { value: 7 } } } }, schemas.UpdateTaskResultV2Schema);
assert.deepEqual((await settled(taskId)).result.structuredContent, { result: 7 });
assert((await settled(await start("hold", {}))).result.isError);

// A repeat with the same key gets the open question, as a task and as a plain call.
meta["snakepit/idempotency-key"] = "asks";
await settled(await start("survey"));
const repeat = await start("survey");
const [open] = Object.keys((await settled(repeat)).inputRequests);
await request("tasks/update", { taskId: repeat, inputResponses: { [open]: { action: "accept", content: { value: 8 } } } }, schemas.UpdateTaskResultV2Schema);
assert.deepEqual((await settled(repeat)).result.structuredContent, { result: 8 });

meta["snakepit/idempotency-key"] = "orders";
const order = (more) => request("tools/call", { name: "order", ...more }, { parse: (result) => result });
await order();
let step = await order();
for (const content of [{ size: "small" }, {}]) {
  step = await order({ requestState: step.requestState, inputResponses: { [Object.keys(step.inputRequests)[0]]: { action: "accept", content } } });
}
assert.deepEqual([step.structuredContent, (await order()).structuredContent], [{ result: "1 SMALL: accept" }, { result: "1 SMALL: accept" }]);
delete meta["snakepit/idempotency-key"];

// A task, and a call with several rounds, name the session that they have run in.
const begin = { snakepit_session: "new" };
const visits = async ({ structuredContent: { snakepit_session } }) =>
  (await request("tools/call", { name: "visit", arguments: { snakepit_session } }, { parse: (result) => result })).structuredContent.result;
step = await request("tools/call", { name: "visit_and_ask", arguments: begin }, { parse: (result) => result });
const inputResponses = { [Object.keys(step.inputRequests)[0]]: { action: "decline" } };
step = await request("tools/call", { name: "visit_and_ask", arguments: begin, requestState: step.requestState, inputResponses }, { parse: (result) => result });
assert.deepEqual([await visits(step), await visits((await settled(await start("visit_as_task", begin))).result)], [2, 2]);

const path = `${process.cwd()}/held`;
const held = await start("hold", { path });
while (!existsSync(path)) await setTimeout(20);
await request("tasks/cancel", { taskId: held }, schemas.CancelTaskResultV2Schema);
assert.equal((await settled(held)).status, "cancelled");
while (existsSync(path)) await setTimeout(20);
