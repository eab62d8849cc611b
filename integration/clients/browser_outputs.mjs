// Chromium on the page of a host with testdata/outputs.py.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, test } from "node:test";
import { address, browser, faults, page, pictures, press, see } from "./browser_page.mjs";

after(() => browser.close());
await page.goto(address);
await see("1 of 1 ready");
await page.goto(`${address.split("#")[0]}#tools=/v1/tools/show`);
await press("button", "Run");
await see("Done in");
const frame = (title) => page.frameLocator(`iframe[title="${title}"]`);

test("outputs keep their order, and a picture is shown once", async () => {
  const tags = await page.locator(".output > :first-child").evaluateAll((all) => all.map((element) => element.localName));
  assert.deepEqual(tags, ["pre", "iframe", "figure", "iframe", "p", "iframe"]);
  await see("first <b>line</b>");
  assert.equal(await page.locator("figure img").count(), 1);
});

test("markup keeps its style, and its frame fits it", async () => {
  await frame("show-2").locator("td").waitFor();
  await frame("show-4").locator("circle").waitFor();
  const [colour, height] = await page.evaluate(() => {
    const [table, svg] = document.querySelectorAll("iframe");
    return [table.contentWindow.getComputedStyle(table.contentDocument.querySelector("td")).color, svg.clientHeight];
  });
  assert.equal(colour, "rgb(0, 0, 200)");
  assert.ok(height >= 200 && height < 240, `${height} pixels`);
});

test("a chart that needs scripts is named, and can be saved", async () => {
  await see("A plotly chart needs scripts");
  const [download] = await Promise.all([page.waitForEvent("download"), press("button", "Save show-5.json")]);
  assert.equal(await readFile(await download.path(), "utf8"), '{"data": []}');
});

test("markup runs nothing, and leads nowhere", async () => {
  for (const text of ["link", "send"]) await frame("show-6").getByText(text, { exact: true }).click();
  await frame("show-6").getByText("unruly").waitFor();
  if (pictures) await page.screenshot({ path: `${pictures}/outputs.png`, fullPage: true });
  // Chromium also reports the requests that a policy has refused. The test's other server tells whether one was made.
  assert.deepEqual(faults.filter((fault) => !fault.startsWith("asked for")), []);
});
