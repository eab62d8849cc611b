// Chromium on the jobs of a host or a cluster with testdata/lastnight.py. TOKEN is that of the caller shop.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { after, test } from "node:test";
import { address, browser, check, faults, origin, page, press, see } from "./browser_page.mjs";

const ODD = "<b>é/1 ?a=b&c#%2F";
const MISSING = `${process.cwd()}/${"folder/".repeat(12)}minutes.txt`;

after(() => browser.close());

async function ask(path, body, more = {}) {
  const headers = { Authorization: `Bearer ${process.env.TOKEN}`, "Content-Type": "application/json", ...more };
  return fetch(`${origin}/v1/${path}`, { method: body ? "POST" : "GET", headers, body });
}

async function submit(job) {
  const response = await ask("jobs", JSON.stringify(job).replace('"LONG"', "9007199254740993"));
  assert.equal(response.status, 202, await response.text());
}

const end = async (id) => assert.notEqual((await ask(`jobs/${encodeURIComponent(id)}`, undefined, { Prefer: "wait=50" })).status, 202);
const open = (query) => page.goto(`${origin}/#jobs?${new URLSearchParams(query)}`);
const heading = (name) => page.getByRole("heading", { name, exact: true }).waitFor();
const section = (name) => page.locator("section").filter({ has: page.getByRole("heading", { name }) });
const row = (id) => page.getByRole("row").filter({ has: page.getByRole("rowheader", { name: id, exact: true }) });
const confirm = (verb) => press("button", verb, page.getByRole("dialog"));

async function checkAtBothWidths(name) {
  for (const width of [1024, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    const overflows = await page.locator("html, .card, .wide").evaluateAll((all) => all.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.className));
    assert.deepEqual(overflows, [], `${name} scrolls sideways at ${width}`);
    await check(`${name}-${width}`);
  }
}

await writeFile("there.txt", "<i>found</i>");
await submit({ tool: "load", id: ODD, arguments: { path: MISSING, number: "LONG" }, attempts: 2 });
await submit({ tool: "load", id: `${ODD}0`, arguments: { path: `${process.cwd()}/there.txt` }, session: "cart" });
const parts = Array.from({ length: 120 }, (_, i) => `part-${String(i).padStart(3, "0")}`);
await Promise.all(parts.map((id) => submit({ tool: "nothing", id, after: "9000h" })));
await submit({ tool: "nothing", id: "summary", needs: [ODD, ...parts] });
await Promise.all([ODD, `${ODD}0`].map(end));
await submit({ tool: "until", id: "slow", arguments: { path: `${process.cwd()}/go` } });
await page.goto(address);
await press("link", "Jobs");

test("the list says what each job is doing, and fits the window", async () => {
  await heading("125 jobs");
  await row("shop/slow").getByText("4 <i>pages</i>").waitFor();
  assert.match(await row("shop/slow").innerText(), /runs now\s+1 of 1\s+3 of 10\n+4 <i>/);
  assert.match(await row("shop/summary").innerText(), /waits for 121 jobs[^]*blocked by shop\/<b>/);
  assert.match(await row("schedule:default:reindex").innerText(), /next \d{4}-\d\d-\d\d 03:00:00 Asia\/Tokyo/);
  assert.deepEqual(await row("schedule:default:reindex").getByRole("button").allInnerTexts(), ["Run now"]);
  await checkAtBothWidths("list");
});

test("filters narrow the total, and outlast a reload", async () => {
  await page.getByLabel("Start of id").fill("shop/part-");
  await heading("120 jobs");
  await press("button", "Next jobs");
  await see("shop/part-099");
  await page.getByLabel("Start of id").fill("");
  for (const [label, value, total] of [["Caller", "shop", "124 jobs"], ["Tool", "load", "2 jobs"], ["Session", "shop/cart", "1 job"], ["Until", "2020-01-01T00:00", "0 jobs"]]) {
    await page.getByLabel(new RegExp(`^${label}`)).fill(value);
    await heading(total);
  }
  await page.reload();
  await heading("0 jobs");
  assert.deepEqual(await page.locator(".filter input").evaluateAll((all) => all.map((input) => input.value)), ["", "load", "shop/cart", "shop", "", "2020-01-01T00:00"]);
  await press("link", "Clear the filter");
  await heading("125 jobs");
  await page.getByLabel(/^Since/).fill("2020-01-01T00:00");
  await page.getByLabel("State").selectOption("failed");
  await heading("1 job");
  await checkAtBothWidths("failed");
});

test("an error opens its job's record, which outlasts a reload", async () => {
  await page.getByRole("link", { name: /FileNotFoundError/ }).click();
  await heading(`shop/${ODD}`);
  await page.reload();
  const attempts = section("Attempts").getByRole("listitem");
  await attempts.first().waitFor();
  assert.equal(await attempts.count(), 2);
  assert.match(await attempts.first().innerText(), /node \S+ · worker default-[^]*minutes\.txt[^]*lastnight\.py", line \d+, in load/);
  assert.doesNotMatch(await attempts.first().innerText(), /[0-9a-f]{8}-[0-9a-f]{4}-/);
  assert.match(await section("Arguments").innerText(), /"number": 9007199254740993/);
  await checkAtBothWidths("record");
});

test("a record leads to the lines of the tool and the host, and to no other job's", async () => {
  await press("link", "Log lines");
  await see("loading <b>minutes.txt</b>");
  await see("a job has failed");
  assert.equal(await page.getByText("there.txt").count(), 0);
  await check("job-logs");
});

test("a record has the result", async () => {
  await open({ id: `shop/${ODD}0` });
  await section("Result").getByText('"text": "<i>found</i>"').waitFor();
  await open({ id: "absent" });
  await see("There is no such job");
});

test("a cancel that comes too late says so", async () => {
  await open({ id: "shop/slow" });
  await press("button", "Cancel job shop/slow");
  assert.deepEqual(await page.getByRole("dialog").getByRole("button").allTextContents(), ["Cancel job", "Go back"]);
  await writeFile("go", "");
  await end("slow");
  await confirm("Cancel job");
  await see("It had already finished.");
  await section("Result").getByText('"found"').waitFor();
});

// A node may have only one worker, so these calls wait until the slow job has ended.
test("errors name their job, and keep the tracebacks of two places", async () => {
  for (const early of [true, false]) assert.equal((await ask("tools/lookup", JSON.stringify({ early }))).status, 500);
  await press("link", "Errors");
  for (const place of ["+ 1", "+ 2"]) await page.getByText(`prices["tea"] ${place}`).waitFor({ state: "attached" });
  await page.getByRole("link", { name: `shop/${ODD}`, exact: true }).first().click();
  await heading("Arguments");
});

test("equal errors are found by each session, and by the id that their caller got", async () => {
  const shown = [];
  for (const session of ["ann", "bob"]) {
    const response = await ask("tools/lookup", '{"early": true}', { "Snakepit-Session": session });
    shown.push(/internal error [0-9a-f]{12}/.exec(await response.text())[0]);
  }
  for (const query of [{ session: "ann" }, { search: shown[0] }, { id: shown[0].slice(-12) }, { search: "tea shop/ann" }]) {
    await page.goto(`${origin}/#errors?${new URLSearchParams(query)}`);
    await see("session shop/ann");
    assert.equal(await page.locator(".entries li").count(), 1);
  }
  await checkAtBothWidths("errors");
  await page.goto(`${origin}/#errors?tool=until`);
  await page.getByLabel("Calls").selectOption("slow");
  await see("job shop/slow");
});

test("needed jobs come in pages, and jobs are cancelled and retried together", async () => {
  await open({ id: "shop/summary" });
  await see("1–50 of 121");
  assert.equal(await section("Needs").getByRole("link").count(), 50);
  await checkAtBothWidths("needs");
  await page.getByRole("searchbox").fill("part-119");
  await press("link", "shop/part-119");
  await heading("shop/part-119");
  await open({ prefix: "shop/part-11" });
  await press("button", "Cancel all unfinished");
  await check("cancel-all");
  await confirm("Cancel all unfinished");
  await see("10 jobs cancelled.");
  await open({ id: "shop/summary" });
  await press("button", "Cancel with needs shop/summary");
  await confirm("Cancel with needs");
  await see("It's cancelled.");
  await open({ state: "cancelled", prefix: "shop/part-" });
  await heading("120 jobs");
  await page.getByLabel("Start of id").fill("shop/part-00");
  await heading("10 jobs");
  await press("button", "Retry all cancelled");
  await confirm("Retry all cancelled");
  await see("10 jobs retried.");
  await see("No job fits the filter.");
});

test("a schedule has its last runs, and each run its own lines", async () => {
  await submit({ tool: "load", id: "poll", every: "1h", attempts: 1, arguments: { path: `${process.cwd()}/feed.xml` } });
  await open({ prefix: "shop/poll" });
  await press("link", "Last runs");
  const run = section("Last runs").getByRole("link", { name: /^shop\/poll@/ });
  await run.waitFor();
  await see("Next run");
  await checkAtBothWidths("schedule");
  await run.click();
  await see("Run of");
  await press("link", "Log lines");
  await see("loading <b>feed.xml</b>");
  await open({ id: "schedule:default:reindex" });
  await see("03:00:00 Asia/Tokyo");
  assert.equal(await page.getByRole("button", { name: /^Cancel/ }).count(), 0);
  await press("button", "Run now schedule:default:reindex");
  await page.locator("dialog").getByRole("button", { name: "Run now" }).click();
  await section("Last runs").getByRole("link", { name: /^schedule:default:reindex@/ }).waitFor();
  await see("03:00:00 Asia/Tokyo");
});

test("a record has a long error whole, and only its own printed lines", async () => {
  const other = { Authorization: `Bearer ${process.env.OTHER_TOKEN}` };
  await ask("jobs", JSON.stringify({ tool: "reject", id: "inv-47", arguments: { tag: "theirs" } }), other);
  await ask("jobs/inv-47", undefined, { ...other, Prefer: "wait=50" });
  await submit({ tool: "reject", id: "inv-47", arguments: { tag: "ours" }, session: "cay" });
  await end("inv-47");
  assert.ok((await ask("jobs/inv-47/retry", "{}")).ok);
  await end("inv-47");
  await open({ id: "shop/inv-47" });
  await see("1 of 1 since the last retry, and 1 before");
  assert.match(await section("Attempts").locator("code").first().innerText(), /(row ){320}the cause$/);
  assert.equal(await section("Attempts").getByRole("link", { name: /^default-/ }).count(), 2);
  await press("link", "Log lines");
  await page.getByText("printed by shop ours").nth(1).waitFor();
  assert.equal(await page.getByText("theirs").count(), 0);
});

test("an operator finds jobs by the names that their callers use", async () => {
  await open({ prefix: "inv-47" });
  await heading("2 jobs");
  assert.equal(await page.getByRole("button", { name: /^(Retry|Cancel|Delete) all/ }).count(), 0);
  await open({ session: "cay" });
  await heading("1 job");
  await row("shop/inv-47").waitFor();
});

test("a record has the state of each job that it needs", async () => {
  for (const id of ["p1", "p2"]) await submit({ tool: "reject", id, arguments: { tag: id } });
  for (const id of ["p3", "p4"]) await submit({ tool: "nothing", id });
  await submit({ tool: "nothing", id: "whole", needs: ["p3", "p1", "p4", "p2"] });
  await Promise.all(["p1", "p2", "p3", "p4"].map(end));
  await open({ id: "shop/whole" });
  await see("2 failed, 2 done");
  assert.match(await row("shop/p2").innerText(), /failed/);
  assert.equal(await page.locator("progress").count(), 0);
});

test("a retried run has its own lines, and not those of other runs", async () => {
  await submit({ tool: "reject", id: "often", every: "1s", arguments: { tag: "often" } });
  await open({ id: "shop/often" });
  const runs = section("Last runs").getByRole("link", { name: /^shop\/often@/ });
  await runs.nth(2).waitFor();
  const id = await runs.last().innerText();
  const own = id.slice("shop/".length);
  await fetch(`${origin}/v1/jobs/often`, { method: "DELETE", headers: { Authorization: `Bearer ${process.env.TOKEN}` } });
  assert.ok((await ask(`jobs/${encodeURIComponent(own)}/retry`, "{}")).ok);
  await end(own);
  await open({ id });
  await see("and 1 before");
  await press("link", "Log lines");
  await page.getByText("printed by shop often").nth(1).waitFor();
  assert.equal(await page.getByText("printed by shop often").count(), 2);
});

test("a session has its last use and the size of its state, and its end names its jobs", async () => {
  for (const session of ["dee", "dee-2", "dee-3"]) assert.ok((await ask("tools/remember", "{}", { "Snakepit-Session": session })).ok);
  await page.goto(`${origin}/#sessions?search=dee+shop`);
  await heading("3 found");
  for (const id of ["dee", "dee-2", "dee-3"]) await row(`shop/${id}`).filter({ hasText: /(s|min) ago\s*2 KiB/ }).waitFor();
  await checkAtBothWidths("sessions");
  await press("button", "End shop/dee");
  await see("jobs and its schedules are cancelled");
  await press("button", "Go back");
  await open({ id: "schedule:default:reindex" });
});

test("ended jobs are deleted singly and by a filter", async () => {
  const ids = ["old-1", "old-2", "old-3"];
  for (const id of ids) await submit({ tool: "nothing", id });
  await Promise.all(ids.map(end));
  await open({ id: "shop/old-1" });
  await press("button", "Delete job shop/old-1");
  await confirm("Delete job");
  await see("There is no such job");
  await open({ prefix: "shop/old-" });
  await heading("2 jobs");
  await checkAtBothWidths("ended");
  await press("button", "Delete all ended");
  await confirm("Delete all ended");
  await see("2 jobs deleted.");
  for (const id of ids) assert.equal((await ask(`jobs/${id}`)).status, 404);
});

test("an erased session takes its jobs along", async () => {
  await submit({ tool: "nothing", id: "of-dee", session: "dee-2" });
  await end("of-dee");
  await page.goto(`${origin}/#sessions?search=dee+shop`);
  await press("button", "Erase shop/dee-2");
  await confirm("Erase");
  await see("Erase shop/dee-2: erased.");
  await heading("2 found");
  assert.equal((await ask("jobs/of-dee")).status, 404);
  await open({ id: "schedule:default:reindex" });
});

test("a caller reads its own record, without what is for operators", async () => {
  await press("button", "Sign out");
  await page.getByLabel("Token").fill(process.env.TOKEN);
  await press("button", "Sign in");
  await see("There is no such job");
  await open({ id: ODD });
  await heading("Attempts, newest first");
  assert.doesNotMatch(await page.locator("main").innerText(), /lastnight\.py|Log lines/);
  await open({ tool: "load", state: "done" });
  await heading("1 job");
});

test("the page had no fault", () => assert.deepEqual(faults, []));
