// Chromium on a host of testdata/lastnight.py that freezes, stops and restarts. The server at CONTROL does that to it.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { address, browser, check, faults, page, press, see } from "./browser_page.mjs";

const SILENT = "The host doesn't answer. What is shown may be out of date.";

after(() => browser.close());
const control = async (step) => assert.ok((await fetch(`${process.env.CONTROL}/${step}`)).ok);

async function signIn() {
  await page.getByLabel("Token").fill(process.env.TOKEN);
  await press("button", "Sign in");
  await see("admin · operate");
}

test("a used link leaves a login as it is", async () => {
  await page.goto(address);
  await see("1 of 1 ready");
  await page.goto("about:blank");
  await page.goto(address);
  await see("1 of 1 ready");
});

test("a refused size is explained in its dialog, which can be corrected", async () => {
  await press("button", "Resize default");
  await page.getByLabel("Workers", { exact: true }).fill("0");
  await press("button", "Resize");
  const refusal = page.getByRole("dialog").getByText("1 to 10000");
  assert.ok((await refusal.innerText()).length < 200, await refusal.innerText());
  await check("refusal");
  await page.getByLabel("Workers", { exact: true }).fill("2");
  await press("button", "Resize");
  await see("2 of 2 ready");
});

test("a frozen host gets a banner that stays in sight", async (t) => {
  t.after(() => page.setViewportSize({ width: 1280, height: 800 }));
  await page.setViewportSize({ width: 1280, height: 400 });
  await page.getByRole("button", { name: /^Kill / }).last().scrollIntoViewIfNeeded();
  await control("freeze");
  await see(SILENT);
  const { y } = await page.getByText(SILENT).boundingBox();
  assert.ok(y >= 0 && y < 100 && await page.evaluate(() => document.documentElement.scrollTop) > 200, `the banner is at ${y}`);
  await check("frozen");
  await control("thaw");
  await page.getByText(SILENT).waitFor({ state: "detached" });
});

test("a tool's form keeps its input through a restart and signing in again", async () => {
  await page.goto(new URL("#tools=/v1/tools/load", address).href);
  await page.getByLabel(/^path /).fill(`${process.cwd()}/lastnight.py`);
  await control("stop");
  await see(SILENT);
  await control("start");
  await see("Your login has ended");
  assert.doesNotMatch(await page.locator("body").innerText(), /sticky|Sign out/);
  await signIn();
  await press("button", "Run");
  await see("Jobs and schedules, as the web page shows them.");
});

test("signing out works without the host", async () => {
  await control("stop");
  await press("button", "Sign out");
  await see("This browser is signed out");
  await control("start");
  await page.reload();
  await signIn();
});

test("a revoked token is named as the reason", async () => {
  await control("revoke");
  await see("You are signed out: the token was revoked.");
});

test("the page had no fault", () => assert.deepEqual(faults, []));
