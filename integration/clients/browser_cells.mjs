// Chromium on the page of a host with builtin:interpreter.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { address, browser, check, faults, page, press, see } from "./browser_page.mjs";

after(() => browser.close());
await page.goto(address);
await see("1 of 1 ready");
await page.goto(`${address.split("#")[0]}#tools=/v1/tools/run`);
const code = page.locator("textarea").first();

async function run(source, state) {
  await code.fill(source);
  await press("button", "Run");
  await see(state);
}

test("the box for code is in the upper half of the first screen, below a reflowed paragraph", async () => {
  await code.waitFor();
  const { y, height } = await code.boundingBox();
  assert.ok(y + height + (await page.evaluate(() => document.documentElement.scrollTop)) < 410, `at ${y}`);
  const paragraphs = await page.locator(".prose").allTextContents();
  assert.ok(paragraphs.length > 1 && paragraphs.every((text) => !/[\n`]/.test(text)), paragraphs.join("|"));
});

test("a failed cell is shown as failed, with its traceback as text", async () => {
  await run("print('before')\nraise ValueError('<b>bold</b>')", "The cell has failed with ValueError.");
  assert.match(await page.locator(".output.bad pre").textContent(), /^Traceback.*\n.*line 2.*ValueError: <b>bold<\/b>\n$/s);
  await check("failed-cell");
});

test("a crash, which has no traceback, is shown with its message", async () => {
  await run("import ctypes; ctypes.string_at(0)", "The cell has failed with Crash.");
  assert.match(await page.locator(".output.bad pre").last().textContent(), /^Crash: ./);
});

test("a value that looks like an error is no failure", async () => {
  await run("{'error': {'type': 'A'}}", "Done in");
  assert.deepEqual(faults, []);
});
