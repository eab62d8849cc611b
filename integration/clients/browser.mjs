// Chromium on the page of a node with testdata/shapes.py: its path, and the address with the code.
// With SNAKEPIT_TEST_SCREENSHOTS it puts load on the host, and writes pictures to that folder.

import assert from "node:assert/strict";
import { address, browser, check, faults, origin, page, pictures, press, see } from "./browser_page.mjs";

async function run(tool, values, expected) {
  await press("link", tool);
  await see(`POST /v1/tools/${tool}`);
  for (const [name, value] of Object.entries(values)) await page.getByLabel(new RegExp(`^${name} `)).fill(value);
  await press("button", "Run");
  await see(expected);
}

async function load(seconds) {
  const headers = { Authorization: `Bearer ${process.env.TOKEN}`, "Content-Type": "application/json" };
  for (const end = Date.now() + 1000 * seconds; Date.now() < end; ) {
    const wave = 1.1 + Math.sin(Date.now() / 4000);
    const body = JSON.stringify({ size: Math.ceil(30 + 20 * wave) });
    await Promise.all(Array.from({ length: Math.ceil(8 * wave) }, async () => (await fetch(`${origin}/v1/tools/picture`, { method: "POST", headers, body })).blob()));
  }
}

try {
  await page.goto(address);
  await see("1 of 1 ready");
  assert.ok(!page.url().includes("code"));
  await press("button", "Resize default");
  await page.getByLabel("Workers", { exact: true }).fill("3");
  await press("button", "Resize");
  await see("3 of 3 ready");
  assert.match(await page.title(), /^Overview · 127.0.0.1:\d+ · Snakepit$/);
  assert.doesNotMatch(await page.locator("main").innerText(), /[0-9a-f]{8}-[0-9a-f]{4}-/);
  const ofOtherNode = page.getByRole("row").filter({ hasText: process.env.OTHER });
  const drain = await ofOtherNode.getByRole("button", { name: /^Drain / }).first().getAttribute("aria-label");
  await press("button", drain);
  await press("button", "Drain");
  await page.getByRole("button", { name: drain, exact: true }).waitFor({ state: "detached" });
  await press("button", "Reload default");
  await press("button", "Reload");
  await see("Reload default: done.");
  if (pictures) await load(60);
  await page.setViewportSize({ width: 1280, height: 940 });
  await check("overview");

  await press("link", "Tools");
  await run("add", { a: "9007199254740992" }, "9007199254740993");
  await see("<img src=x onerror=alert(1)>");
  await run("count", { n: "many" }, "invalid_arguments");
  await run("count", { n: "3" }, "line 2");
  await run("crash", {}, "worker_crashed");
  await run("visit", { Session: "<b>é/1</b>" }, "Done in");
  await run("picture", { size: "384" }, "Done in");
  await page.waitForFunction(() => document.querySelector("main img").naturalWidth === 384);
  await check("tools");

  await press("link", "Sessions");
  await press("button", "Move <b>é/1</b>");
  await page.getByLabel("To node").selectOption({ label: process.env.OTHER });
  await press("button", "Move");
  await page.getByRole("cell", { name: process.env.OTHER }).waitFor();
  await check("sessions");
  await press("link", "Nodes");
  await see("leader");
  await check("nodes");
  await press("link", "Crashes");
  await see(/shapes.py:\d+ in crash/);
  await check("crashes");

  await press("button", "Sign out");
  await see("Sign in");
  await page.goto(address);
  await see("This address works once");
  await check("sign-in");
  await page.getByLabel("Token").fill(process.env.TOKEN);
  await press("button", "Sign in");
  await see("POST /v1/tools/add");
  assert.equal(await page.getByRole("link", { name: "Overview" }).count(), 0);
  assert.deepEqual(faults, []);
} catch (e) {
  console.error(faults, await page.locator("body").innerText());
  throw e;
} finally {
  await browser.close();
}
