// Chromium on the view of jobs, at a host of testdata/chores.py whose jobs are paused.

import assert from "node:assert/strict";
import { address, browser, check, faults, page, press, see } from "./browser_page.mjs";

async function signInAs(token) {
  await press("button", "Sign out");
  await page.getByLabel("Token").fill(token);
  await press("button", "Sign in");
  await page.getByRole("link", { name: "Tools" }).waitFor();
}

try {
  await page.goto(address);
  await press("link", "Jobs");
  await see("No job starts until");
  await see("<i>pages</i>");
  await see("due in 2 h");
  await check("jobs");
  await press("button", "Next jobs");
  await see("shop/later-59");
  await press("button", "Previous jobs");
  await press("button", "Cancel job shop/w");
  await press("button", "Cancel job");
  await see("Cancel job shop/w: ");
  await page.getByLabel("State").selectOption("cancelled");
  await page.getByRole("button", { name: "Retry job shop/w" }).waitFor();
  await page.getByLabel("State").selectOption("failed");
  await see("<b>missing</b>");

  await signInAs(process.env.TOKEN);
  await press("link", "Jobs");
  await page.getByLabel("State").selectOption("failed");
  await see("ValueError: internal error");
  await check("failed-jobs");
  await press("button", "Retry job <b>é/1</b>");
  await press("button", "Retry job");
  await see("No job fits the filter.");

  await signInAs(process.env.READER);
  assert.equal(await page.getByRole("link", { name: "Jobs" }).count(), 0);
  assert.deepEqual(faults, []);
} catch (e) {
  console.error(faults, await page.locator("body").innerText());
  throw e;
} finally {
  await browser.close();
}
