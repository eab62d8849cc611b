// No refresh and no late answer discards what a user has typed, selected or focused.
// The arguments are Chromium's path and the folder of the page's files.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, test } from "node:test";
import { chromium } from "playwright-core";
import { crash, FakeHost, problem, tool, worker } from "./fake_host.mjs";

const REFRESH_MS = 2000;

const [executablePath, assets] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath, args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"] });
after(() => browser.close());

// A new page costs a process. The tests share this one, and each loads it anew.
const page = await browser.newPage();
page.setDefaultTimeout(60_000);
const faults = [];
page.on("pageerror", (e) => faults.push(e.message));
await page.clock.install();

const see = (text) => page.getByText(text).first().waitFor();
const role = (kind, name) => page.getByRole(kind, { name, exact: true });
const selection = () => page.evaluate(() => getSelection().toString().trim());
const hasFocus = (locator) => locator.evaluate((element) => element === document.activeElement);
const workers = (...ids) => ({ missing: [], workers: ids.map((id) => worker(id)) });

/** Brings the next refresh forward, and waits for a text that it shows. */
async function refresh(text) {
  await page.clock.fastForward(REFRESH_MS);
  await see(text);
}

/** Opens a view of a new fake host, whose answers replace the usual ones. */
async function open(t, view, answers = {}) {
  const host = new FakeHost(assets);
  Object.assign(host.answers, answers);
  t.after(async () => {
    await page.goto("about:blank");
    host.close();
    assert.deepEqual(faults.splice(0), []);
  });
  await page.goto(`${await host.listen()}/#${view}`);
  return host;
}

test("a form keeps its values and focus when the answer to the choice of its tool comes late", async (t) => {
  const host = await open(t, "tools");
  await see("POST /v1/tools/add");
  const list = host.hold("/v1/forms");
  await role("link", "add").press("Enter");
  await list.asked;
  await page.getByLabel(/^exact /).selectOption("true");
  await page.getByLabel(/^a /).fill("41");
  host.tools.unshift(tool("abs"));
  list.release();
  await role("link", "abs").waitFor();
  assert.ok(await hasFocus(page.getByLabel(/^a /)));
  const sent = page.waitForRequest(/tools\/add$/);
  await role("button", "Run").press("Enter");
  assert.deepEqual((await sent).postDataJSON(), { a: 41, exact: true });
});

for (const [kind, name, path, next] of [["link", "count", "/v1/whoami", "POST /v1/tools/count"], ["link", "Nodes", "/v1/whoami", "One host"], ["button", "Sign out", "/logout", "Sign in"]]) {
  test(`a form that is left by "${name}" takes no input while the host is asked`, async (t) => {
    const host = await open(t, "tools", { "/logout": {} });
    await see("POST /v1/tools/add");
    const answer = host.hold(path);
    await role(kind, name).press("Enter");
    await answer.asked;
    assert.equal(await page.locator("form input").count(), 0);
    if (path === "/logout") host.answers["/v1/whoami"] = problem(401, "no token");
    answer.release();
    await see(next);
  });
}

test("links keep the focus when an answer comes late", async (t) => {
  const host = await open(t, "tools");
  for (const [chosen, focused, next] of [["count", "add", "POST /v1/tools/count"], ["Nodes", "Sessions", "One host"]]) {
    await role("link", chosen).waitFor();
    const answer = host.hold("/v1/whoami");
    await role("link", chosen).press("Enter");
    await answer.asked;
    await role("link", focused).focus();
    answer.release();
    await see(next);
    assert.ok(await hasFocus(role("link", focused)), focused);
  }
});

test("a token that is being typed stays when a code is refused late", async (t) => {
  const host = await open(t, "", { "/v1/whoami": problem(401, "no token"), "/login": problem(401, "unknown") });
  await see("Sign in");
  const login = host.hold("/login");
  await page.goto(new URL("/#code=used", page.url()).href);
  await login.asked;
  await page.getByLabel("Token").fill("spk_half");
  login.release();
  await see("This address works once");
  assert.equal(await page.getByLabel("Token").inputValue(), "spk_half");
  assert.ok(await hasFocus(page.getByLabel("Token")));
});

test("a button keeps the focus when rows around it come, go and move", async (t) => {
  const host = await open(t, "overview");
  await role("button", "Kill w2").focus();
  for (const ids of [["w2", "w3", "w4"], ["w5", "w4", "w3", "w2"], ["w2", "w6", "w3"]]) {
    const added = ids.toSorted().at(-1);
    host.answers["/v1/activity/workers"] = workers(...ids);
    await refresh(added);
    assert.ok(await hasFocus(role("button", "Kill w2")), added);
    assert.deepEqual(await page.getByRole("rowheader").allTextContents(), ["default", ...ids]);
  }
});

test("the focus never passes to the button of another worker", async (t) => {
  const host = await open(t, "overview");
  await role("button", "Kill w2").focus();
  host.answers["/v1/activity/workers"] = workers("w1", "w4", "w3");
  await refresh("w4");
  assert.equal(await page.locator("button:focus").count(), 0);
});

test("selected text stays as it is, and follows the host again afterwards", async (t) => {
  const host = await open(t, "overview", { "/v1/activity/workers": { missing: [], workers: [worker("w1", { calls: 123 })] } });
  await page.getByText("123", { exact: true }).selectText();
  host.answers["/v1/activity/workers"] = { missing: [], workers: [worker("w0"), worker("w1", { calls: 456, state: "draining" })] };
  await refresh("draining");
  assert.equal(await selection(), "123");
  await page.evaluate(() => getSelection().removeAllRanges());
  await refresh(/^456$/);
});

test("a crash's log stays selected when a newer crash comes", async (t) => {
  const host = await open(t, "crashes", { "/v1/crashes": { crashes: [crash("w1")] } });
  await page.getByText("the log of w1").selectText();
  host.answers["/v1/crashes"].crashes.unshift(crash("w2"));
  await refresh("the log of w2");
  assert.equal(await selection(), "the log of w1");
});

test("a session's button keeps the focus when the number of sessions changes", async (t) => {
  const sessions = (...ids) => ({ offset: 0, total: ids.length, sessions: ids.map((id) => ({ id, pool: "default", node: "n1", opened_at: null })) });
  const host = await open(t, "sessions", { "/v1/sessions": sessions("b") });
  await role("button", "End b").focus();
  host.answers["/v1/sessions"] = sessions("a", "b");
  await refresh("2 open");
  assert.ok(await hasFocus(role("button", "End b")));
});

test("the columns of memory come with the first session that has any, and the focus stays", async (t) => {
  const session = (id, memory) => ({ id, pool: "default", node: "n1", opened_at: null, memory });
  const host = await open(t, "sessions", { "/v1/sessions": { offset: 0, total: 1, sessions: [session("plain")] } });
  await role("button", "End plain").focus();
  assert.equal(await role("columnheader", "Memory").count(), 0);
  const saved = { size: "3145728", checkpoint_at: new Date().toISOString(), nodes: ["<b>x</b>", "y"], lost_calls: "0", unpicklable_keys: 0 };
  const sessions = [
    session("hurt", { ...saved, asleep: true, lost_calls: "2", may_have_lost_more: true, unpicklable_keys: 1 }),
    session("new", { ...saved, size: "0", checkpoint_at: null, nodes: [] }),
    session("plain"),
  ];
  host.answers["/v1/sessions"] = { offset: 0, total: 3, sessions };
  await refresh("3 open");
  const row = async (id) => (await page.locator(`tr[data-key="${id}"]`).innerText()).replace(/\s+/g, " ");
  assert.match(await row("hurt"), /asleep at least 2 calls lost 1 key can't be pickled 3 MiB, .+ old 2, on <b>x<\/b>, y/);
  assert.match(await row("new"), /awake – –/);
  assert.ok(await hasFocus(role("button", "End plain")));
});

test("the focus stays while the host fails and when it's back", async (t) => {
  const host = await open(t, "overview");
  await role("button", "Drain w2").focus();
  host.answers["/v1/activity/workers"] = problem(503, "the host is away");
  await refresh("the host is away");
  host.answers["/v1/activity/workers"] = workers("w1", "w2", "w3", "w4");
  await refresh("w4");
  assert.ok(await hasFocus(role("button", "Drain w2")));
});

test("a dialog keeps its value through a refresh and a late stack, and gives the focus back", async (t) => {
  const host = await open(t, "overview", { "/v1/nodes/n1/workers/w1/stacks": { stacks: [] } });
  const stacks = host.hold("/v1/nodes/n1/workers/w1/stacks");
  await role("button", "Stack w1").press("Enter");
  await stacks.asked;
  assert.equal(await role("dialog", "w1").count(), 1, "the dialog opens before its answer");
  await role("button", "Close").press("Enter");
  await role("button", "Resize default").press("Enter");
  await page.getByLabel("Workers", { exact: true }).fill("7");
  const answered = page.waitForResponse(/stacks$/);
  stacks.release();
  await (await answered).finished();
  host.answers["/v1/status"].pools = [{ ...host.answers["/v1/status"].pools[0], size: 2 }];
  await refresh("1 of 2 ready");
  assert.equal(await page.getByLabel("Workers", { exact: true }).inputValue(), "7");
  assert.ok(await hasFocus(page.getByLabel("Workers", { exact: true })));
  await role("button", "Go back").press("Enter");
  await page.locator("dialog").waitFor({ state: "detached" });
  assert.ok(await hasFocus(role("button", "Resize default")));
});

test("a search and an opened traceback stay through a refresh", async (t) => {
  const entry = (number) => ({ id: `c${number}`, node: "first", at: "2020-01-01T00:00:00Z", tool: "add", reason: "deadline", message: `error ${number}`, detail: `trace ${number}` });
  const host = await open(t, "errors", { "/v1/activity/calls": { calls: [entry(1)], dropped: [], missing: [] } });
  await page.getByText("Details").click();
  await role("searchbox", "Search errors").fill("add ");
  host.answers["/v1/activity/calls"] = { calls: [entry(2), entry(1)], dropped: [], missing: [{ node: "second", why: "doesn't answer" }] };
  await refresh("Node second doesn't answer");
  assert.ok(await page.getByText("trace 1").isVisible());
  assert.equal(await role("searchbox", "Search errors").inputValue(), "add ");
  assert.ok(await hasFocus(role("searchbox", "Search errors")));
});

test("an open dialog makes way for the form to sign in", async (t) => {
  const host = await open(t, "overview");
  await role("button", "Resize default").press("Enter");
  await page.locator("dialog").waitFor();
  host.answers["/v1/status"] = problem(401, "no token");
  await refresh("Sign in");
  await page.locator("dialog").waitFor({ state: "detached" });
  assert.ok(await hasFocus(page.getByLabel("Token")));
});

test("a schedule has its exact interval, and says why it's late", async (t) => {
  const job = (id, every) => ({ id, every, state: "queued", tool: "add", attempt: 0, attempts: 1, due_at: "2020-01-01T00:00:00Z" });
  await open(t, "jobs", { "/v1/jobs": { jobs: [job("a", 90_000), job("b", 630)], total: { jobs: 2 } } });
  for (const text of ["every 1 d 1 h", "every 10 min 30 s", "waits for room in its pool"]) await see(text);
  assert.equal(await page.getByText("next 2020").count(), 0);
});

test("a session names only a worker that exists, and a search takes two words", async (t) => {
  const session = (id, home) => ({ id, worker: home, pool: "default", node: "n1", opened_at: "2020-01-01T00:00:00Z" });
  await open(t, "sessions", { "/v1/sessions": { sessions: [session("ann", "w2"), session("bob", "ended")], offset: 0, total: 2 } });
  await see("bob");
  assert.equal(await page.getByText("ended").count(), 0);
  await role("link", "w2").press("Enter");
  await role("searchbox", "Search workers").fill("ready w3");
  await refresh("w3");
  await role("rowheader", "w2").waitFor({ state: "detached" });
});

test("a proxy's own error page is reported with its status", async (t) => {
  await open(t, "tools", { "/v1/tools/add": (response) => response.writeHead(413).end("<html>too large</html>") });
  await role("button", "Run").press("Enter");
  await see(/413 .* a proxy has answered/);
});

/** Runs a tool that streams, and gives the function that sends events to the page. */
async function stream(t) {
  let begin;
  const begun = new Promise((resolve) => (begin = resolve));
  const forms = { tools: [tool("add")], offset: 0, total: 1, chosen: { ...tool("add"), stream: true } };
  await open(t, "tools", { "/v1/forms": forms, "/v1/tools/add": begin });
  await role("button", "Run").press("Enter");
  const response = await begun;
  return (events) => response.write(events.map((event) => `${JSON.stringify(event)}\n`).join(""));
}

const range = (length, make) => Array.from({ length }, (_, i) => make(i));
const asEvents = (chunks) => [...chunks.map((chunk) => ({ chunk })), { done: {} }];
const shownTexts = () => page.locator("section:last-child > div pre").allTextContents();

async function savedJSON() {
  const saved = page.waitForEvent("download");
  await role("button", "Save as JSON").press("Enter");
  return JSON.parse(await readFile(await (await saved).path(), "utf8"));
}

test("a selected chunk stays when later chunks come", async (t) => {
  const send = await stream(t);
  send([{ chunk: "the first" }]);
  await page.getByText("the first", { exact: true }).selectText();
  const lines = range(250, (i) => `chunk ${i}`);
  send(asEvents(lines));
  await see("Done in");
  assert.equal(await selection(), "the first");
  assert.deepEqual(await shownTexts(), [`the first\n${lines.join("\n")}\n`]);
});

test("a model's tokens are shown as one whole text, and are all saved", async (t) => {
  const tokens = range(5000, (i) => ` word${i}`);
  (await stream(t))(asEvents(tokens));
  await see("Done in");
  await see("5,000 chunks");
  assert.deepEqual(await shownTexts(), [tokens.join("")]);
  assert.deepEqual(await savedJSON(), tokens);
  await page.getByLabel("A line for each chunk").check();
  await page.waitForFunction(() => document.querySelector("section:last-child pre").textContent.startsWith(" word0\n word1\n"));
});

test("chunks that aren't shown are counted, can be shown, and are saved", async (t) => {
  const rows = range(350, (n) => ({ n }));
  (await stream(t))(asEvents(rows));
  await see("Done in");
  await see("149 more aren't shown");
  assert.deepEqual((await shownTexts()).map(JSON.parse), [...rows.slice(0, 200), rows.at(-1)]);
  await role("button", "Show more").press("Enter");
  assert.deepEqual((await shownTexts()).map(JSON.parse), rows);
  assert.deepEqual(await savedJSON(), rows);
});

test("a quick stream changes the page in few steps, and can be cancelled", async (t) => {
  const send = await stream(t);
  await page.evaluate(() => {
    globalThis.changes = 0;
    new globalThis.MutationObserver((all) => (globalThis.changes += all.length)).observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
  });
  send(range(20_000, (n) => ({ chunk: { n }, progress: { done: n, total: 20_000 } })));
  await see("20,000 chunks");
  assert.ok(await page.evaluate(() => globalThis.changes) < 5000);
  await role("button", "Cancel").click();
  await see("Cancelled.");
});

test("a stream beyond the page's bounds says what is missing", async (t) => {
  (await stream(t))(asEvents(range(130, () => "a line\n".padStart(128, "-").repeat(2 ** 13))));
  await see("Done in");
  await see("Only the first 1,000,000 of");
  await see("the last 4 chunks are neither shown nor saved");
});

test("a result that is cut says so, and is saved whole", async (t) => {
  const chunk = { files: range(201, (i) => ({ $file: `${i}.txt`, content: "YQ==" })), text: "a ".repeat(60_000) };
  await open(t, "tools", { "/v1/tools/add": (response) => response.end(`${JSON.stringify({ chunk })}\n{"done":{}}\n`) });
  await role("button", "Run").press("Enter");
  await see(/Only the first 100,000 of [\d,]+ characters/);
  await see("Only the first 200 of 201 files");
  assert.deepEqual(await savedJSON(), chunk);
});

test("fields read numbers as people write them, and refuse broken JSON", async (t) => {
  const properties = { n: { type: "number" }, any: {}, named: { anyOf: [{ type: "string" }, { type: "object" }, { type: "integer" }] } };
  const chosen = { ...tool("add"), input_schema: { properties } };
  await open(t, "tools", { "/v1/forms": { tools: [chosen], offset: 0, total: 1, chosen } });
  const field = (name) => page.getByLabel(new RegExp(`^${name} `));
  for (const [name, typed, json] of [
    ["n", ".5", "0.5"], ["n", "+1", "1"], ["n", "007", "7"], ["n", " -00.50E3 ", "-0.50E3"], ["n", "5.", "5"], ["n", "00", "0"],
    ["n", "+9007199254740993", "9007199254740993"], ["n", ".", '"."'], ["any", "007", '"007"'], ["named", "007", '"007"'], ["named", "{a}", '"{a}"'],
    ["named", "7", "7"], ["named", "true", '"true"'],
  ]) {
    await field(name).fill(typed);
    const sent = page.waitForRequest(/tools\/add$/);
    await role("button", "Run").press("Enter");
    assert.equal((await sent).postData(), `{"${name}": ${json}}`);
    await see("refused: /v1/tools/add");
    await field(name).fill("");
  }
  for (const broken of ['{"a":1,}', " [1, 2"]) {
    await field("any").fill(broken);
    await role("button", "Run").press("Enter");
    await see("write it as a JSON string");
    assert.equal(await field("any").getAttribute("aria-invalid"), "true");
  }
});

test("the long integers of a schema keep their digits", async (t) => {
  const properties = { n: { type: "integer", default: "LONG", maximum: "LONG" }, choice: { enum: ["LONG", 1] } };
  const chosen = { ...tool("add"), input_schema: { properties } };
  const forms = JSON.stringify({ tools: [chosen], offset: 0, total: 1, chosen }).replaceAll('"LONG"', "9007199254740993");
  await open(t, "tools", { "/v1/forms": (response) => response.end(forms) });
  await role("button", "Fill in examples").press("Enter");
  const sent = page.waitForRequest(/tools\/add$/);
  await role("button", "Run").press("Enter");
  assert.equal((await sent).postData(), '{"n": 9007199254740993, "choice": 9007199254740993}');
});

test("Run starts one call, on a double click and while a call runs", async (t) => {
  let calls = 0;
  const host = await open(t, "tools", { "/v1/tools/add": (response) => response.end(`{"chunk":"call ${++calls}"}\n{"done":{}}\n`) });
  await role("button", "Run").hover();
  for (const clickCount of [1, 2]) { // the tool ends between the two clicks
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await see("Done in");
  }
  const running = host.hold("/v1/tools/add");
  await role("button", "Run").press("Enter");
  await running.asked;
  await role("button", "Run").press("Enter");
  running.release();
  await see("Done in");
  assert.deepEqual([calls, await shownTexts()], [2, ["call 2"]]);
});

test("a tool's form outlasts a login that ends just before its run", async (t) => {
  const unknown = (response) => response.writeHead(401).end(JSON.stringify({ status: 401, reason: "unauthenticated", detail: "the request has no token" }));
  const host = await open(t, "tools", { "/login": { key: "k" } });
  const me = host.answers["/v1/whoami"];
  await page.getByLabel(/^a /).fill("41");
  host.answers["/v1/tools/add"] = (response) => {
    host.answers["/v1/whoami"] = unknown;
    unknown(response);
  };
  await role("button", "Run").press("Enter");
  await page.getByLabel("Token").fill("spk_right");
  assert.equal(await role("button", "Sign out").count(), 0);
  host.answers["/v1/whoami"] = me;
  await role("button", "Sign in").press("Enter");
  assert.equal(await page.getByLabel(/^a /).inputValue(), "41");
  assert.match(await page.locator("main").innerText(), /The tool hasn't run, because the host refused your login\.\n/);
});

const job = (id, more) => ({ id, state: "queued", tool: "add", created_at: "2020-01-01T00:00:00Z", due_at: "2020-01-01T00:00:00Z", attempt: 0, attempts: 1, ...more });

test("a record with 10,000 needs stays small, and is read again only when its job changes", async (t) => {
  let reads = 0;
  const waiting = (done) => job("sum", { needs: 10_000, progress: { done, total: 10_000, message: "" } });
  const host = await open(t, "jobs?id=sum", {
    "/v1/jobs": { jobs: [waiting(1)] },
    "/v1/jobs/sum/record": (response) => response.end(JSON.stringify({ ...host.answers["/v1/jobs"].jobs[0], history: [], needed: range(10_000, (i) => `p${i}`), arguments: { reads: ++reads } })),
  });
  await see("1–50 of 10,000");
  assert.ok(await page.locator("main *").count() < 400);
  host.answers["/v1/jobs"] = { jobs: [waiting(2)] };
  await refresh("2 of 10,000 have ended");
  assert.equal(reads, 1);
  host.answers["/v1/jobs"] = { jobs: [job("sum", { needs: 10_000, state: "running" })] };
  await refresh('"reads": 2');
});

test("the states of a few needed jobs follow their changes", async (t) => {
  const waiting = job("sum", { needs: 2, progress: { done: 0, total: 2, message: "" } });
  const record = (...states) => ({ ...waiting, history: [], needed: ["a", "b"], needed_states: states });
  const host = await open(t, "jobs?id=sum", { "/v1/jobs": { jobs: [waiting] }, "/v1/jobs/sum/record": record("queued", "queued") });
  await see("2 queued");
  host.answers["/v1/jobs/sum/record"] = record("queued", "running");
  await refresh("1 running, 1 queued");
});

test("a total that has stopped early says so, and a name that a browser would resolve is never sent", async (t) => {
  await open(t, "jobs", { "/v1/jobs": { jobs: [job("..")], next: "x", total: { jobs: 10_000, at_least: true } } });
  await see("At least 10,000 jobs");
  await role("button", "Cancel job ..").press("Enter");
  await role("button", "Cancel job").press("Enter");
  await see("A browser can't ask for the name");
});

test("a search outlasts a reload", async (t) => {
  await open(t, "overview");
  await role("searchbox", "Search workers").fill("w2");
  await page.reload();
  await role("button", "Kill w2").waitFor();
  assert.deepEqual(await page.getByRole("rowheader").allTextContents(), ["default", "w2"]);
});

test("a login that the next node doesn't know is explained", async (t) => {
  const unknown = (response) => response.writeHead(401).end(JSON.stringify({ status: 401, reason: "unauthenticated", detail: "no token" }));
  const host = await open(t, "tools", { "/v1/whoami": unknown, "/v1/tools/add": unknown, "/login": { key: "k" }, "/logout": {} });
  await page.getByLabel("Token").fill("spk_right");
  assert.equal(await page.getByText("must be sticky").count(), 0);
  await role("button", "Sign in").press("Enter");
  await see("must be sticky");
  host.answers["/v1/whoami"] = { name: "me", role: "call" };
  await role("button", "Sign in").press("Enter");
  await role("button", "Run").press("Enter");
  await see("must be sticky");
  host.answers["/v1/whoami"] = unknown;
  await role("button", "Sign out").press("Enter");
  await page.getByLabel("Token").waitFor();
  assert.equal(await page.getByText("must be sticky").count(), 0);
});
