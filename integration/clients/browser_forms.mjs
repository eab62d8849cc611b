// Chromium on the page of a host with testdata/forms.py, 2,000 more tools and 120 sessions, under a sub-path.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { after, test } from "node:test";
import { address, browser, check, faults, page, press, see } from "./browser_page.mjs";

const [base] = address.split("#");
after(() => browser.close());
await page.goto(address);
await see("1 of 1 ready");
const screenshot = await page.screenshot();

const field = (name) => page.getByLabel(new RegExp(`^${name} `));
const file = (name, content) => ({ name, mimeType: "application/octet-stream", buffer: Buffer.from(content) });
const widths = () => page.locator("figure img").evaluateAll((all) => Promise.all(all.map((img) => img.decode().then(() => img.naturalWidth))));

async function open(tool) {
  await page.goto(`${base}#tools=/v1/tools/${tool}`);
  await see(`POST /v1/tools/${tool}`);
}

async function run(expected) {
  await press("button", "Run");
  await see(expected);
}

test("/docs leads to the tools", async () => {
  for (const path of ["docs", "docs/"]) {
    await page.goto(base + path);
    assert.equal(page.url(), `${base}#tools`);
  }
});

test("pasted lines stay lines", async () => {
  await open("lines");
  await field("source").focus();
  await page.keyboard.insertText("one\ntwo\nthree");
  await page.keyboard.press("Control+Enter");
  await see("got 3 lines");
});

test("a model's example runs, and all faults are shown", async () => {
  await open("order");
  await page.getByRole("heading", { name: "Place an order" }).waitFor();
  await run("1 times teapot");
  await press("button", "Fill in examples");
  await run("3 times teapot");
  await check("example");
  await field("order").fill("{");
  await run("nothing was sent");
  await field("order").fill("{}");
  await field("copies").fill("many");
  await run("$.order.due");
  assert.equal(await page.getByRole("listitem").count(), 3);
  assert.equal(await page.locator("[aria-invalid]").count(), 2);
});

test("files keep their names and bytes, there and back", async () => {
  await open("shout");
  await field("first").setInputFiles(file('é "<b>".txt', ""));
  await run('loud-é "<b>".txt');
  await field("more").setInputFiles([file("a.txt", "one\r\ntwo\n"), file("b.html", "<p>")]);
  await run("loud-b.html");
  await see('loud-é "<b>".txt');
  const saved = page.waitForEvent("download");
  await press("button", "Save loud-a.txt");
  assert.equal((await saved).suggestedFilename(), "loud-a.txt");
  assert.equal(await readFile(await (await saved).path(), "utf8"), "ONE\r\nTWO\n");
});

test("a file inside a class has a picker", async () => {
  await open("mail");
  await field("mail").fill((await field("mail").inputValue()).replace("1", "9007199254740993"));
  await field("cover").setInputFiles(file("cover", "front"));
  await run("No file is chosen for @FILE");
  await field("Files,").setInputFiles(file("a.txt", "a"));
  await run("mail 9007199254740993 has a.txt and b'front'");
});

test("a file inside a pydantic model has a picker, and comes back as a file", async () => {
  await open("rescan");
  await field("Files,").setInputFiles(file("a.png", screenshot));
  await run("new-a.png");
  assert.deepEqual(await widths(), [1280]);
});

test("images are shown as pictures, small or large, declared or not", async () => {
  const small = file("small.png", await page.screenshot({ clip: { x: 0, y: 0, width: 40, height: 30 } }));
  await open("flip");
  await field("pictures").setInputFiles([small, file("large.png", screenshot)]);
  await run("Done in");
  assert.deepEqual(await widths(), [40, 1280]);
  await open("tint");
  await field("picture").setInputFiles(file("overview.png", screenshot));
  await run("Done in");
  assert.deepEqual(await widths(), [1280]);
  await check("files");
});

test("None can be sent, and a result keeps its order, its numbers and its small pictures", async () => {
  await open("exact");
  await page.getByLabel("None for text").check();
  await run(/"10": null,\s+"2": 2\.0,\s+"~1"/);
  assert.deepEqual(await widths(), [3]);
});

test("an Input takes a file, and the command for curl gives the same", async () => {
  await open("size");
  await run("The stream is missing");
  await writeFile("it's, a;b.bin", Buffer.alloc(300_000));
  await field("data").setInputFiles("it's, a;b.bin");
  await field("unit").fill("@a\nb");
  await run("300000 '@a\\nb'");
  const command = await page.getByText(/^curl /).textContent();
  assert.equal(JSON.parse(execFileSync("sh", ["-c", `${command} -s --noproxy '*'`])), "300000 '@a\\nb'");
});

test("an Input takes files, values and lines", async () => {
  await open("names");
  await field("files").setInputFiles([file("b", "2"), file("c", "3")]);
  await field("beside").setInputFiles(file("a", "1"));
  await run("a and b and c");
  await open("total");
  await press("button", "Fill in examples");
  await run("1 in all");
  await open("upper");
  await field("text").fill("one\ncafé");
  await run(/CAFÉ/);
  await page.getByLabel("Or from a file").setInputFiles(file("long.txt", `${"long ".repeat(2000)}\n`.repeat(1400)));
  await run(/LONG LONG/);
  await see("Done in");
});

test("a tool's own 401 signs nobody out", async () => {
  await open("private");
  await run("the shop doesn't know you");
  await open("lines");
});

for (const [name, width] of [["phone", 390], ["desk", 1280]]) {
  test(`a late tool's form is in view on a ${name}`, async () => {
    await page.setViewportSize({ width, height: 820 });
    await open("weigh_1950");
    await page.getByRole("link", { name: "weigh_1985" }).click();
    await see("POST /v1/tools/weigh_1985");
    const { y } = await page.getByRole("heading", { name: "weigh_1985" }).boundingBox();
    assert.ok(y > 0 && y < 600, `the form begins at ${y}`);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth) <= width);
    await check(name);
  });
}

test("tools are searched and paged, and the form keeps its content", async () => {
  await open("lines");
  await field("source").fill("kept");
  await press("button", "Next tools");
  await see("51–100 of 2,013");
  await page.getByRole("searchbox").fill("HISTOGRAM picture");
  await see("Tint a picture");
  assert.equal(await page.locator(".links a").count(), 1);
  assert.equal(await field("source").inputValue(), "kept");
});

test("sessions are searched and paged", async () => {
  await press("link", "Sessions");
  for (const [button, range] of [["Next", "51–100"], ["Next", "101–120"], ["Previous", "51–100"]]) {
    await press("button", `${button} sessions`);
    await see(`${range} of 120`);
  }
  await page.getByRole("searchbox").fill("CART-11");
  await see("10 found");
  assert.equal(await page.getByRole("rowheader").count(), 10);
});

test("calls, errors and logs are listed", async () => {
  for (const [view, text] of [["Calls", "1 invalid_arguments"], ["Errors", "the shop doesn't know you"], ["Logs", "printed by lines"]]) {
    await press("link", view);
    await see(text);
    await check(view.toLowerCase());
  }
  await page.getByLabel("Level").selectOption("warn");
  await page.getByText("printed by lines").waitFor({ state: "detached" });
  assert.match(await page.getByText("counting <b>lines</b>").first().innerText(), /\nof a text/);
});

test("the page had no fault", () => assert.deepEqual(faults, []));
