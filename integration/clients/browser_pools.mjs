// Chromium on a host with the pools stable and canary, of which stable has the session ann. TOKEN operates only those pools.

import assert from "node:assert/strict";
import { address, browser, check, faults, page, press, see } from "./browser_page.mjs";

try {
  await page.goto(address);
  await press("link", "Sessions");
  await page.getByRole("cell", { name: "stable", exact: true }).waitFor();
  await check("sessions-of-two-pools");
  await press("button", "Change pool ann");
  assert.deepEqual(await page.getByLabel("To pool").getByRole("option").allInnerTexts(), ["canary"]);
  await press("button", "Change pool", page.getByRole("dialog"));
  await see("Change pool ann: done.");
  await page.getByRole("cell", { name: "canary", exact: true }).waitFor();
  await press("button", "Sign out");
  await page.getByLabel("Token").fill(process.env.TOKEN);
  await press("button", "Sign in");
  await page.getByRole("button", { name: "Change pool ann" }).waitFor();
  assert.equal(await page.getByRole("button", { name: /^(End|Erase) / }).count(), 0, "this token can't name the session");
  assert.deepEqual(faults, []);
} finally {
  await browser.close();
}
