// Chromium uses examples/service from another origin: its path, the page, the service's address, and which twin runs.

import { chromium } from "playwright-core";

async function use({ base, jwt, hasTickets }) {
  const headers = { Authorization: `Bearer ${jwt}` };
  const post = async (path, body, more) => (await fetch(base + path, { method: "POST", body, headers: { ...headers, ...more } })).json();
  const asJSON = { "Content-Type": "application/json" };

  const form = new FormData();
  form.append("file", new File([new Uint8Array(3e6)], "übung.bin"));
  const measured = await post("/v1/tools/measure", form);

  const url = `${base}/v1/tools/count?to=3`;
  const source = new EventSource(hasTickets ? (await post("/v1/tickets", JSON.stringify({ url }), asJSON)).url : `${url}&token=${jwt}`);
  const counted = [];
  source.addEventListener("message", (e) => counted.push(e.data));
  // Snakepit stops a source that its page leaves open. FastAPI would run the stream again.
  await new Promise((resolve) => source.addEventListener("error", () => (!hasTickets || source.readyState === EventSource.CLOSED) && resolve()));
  source.close();

  const job = await post("/v1/tools/train", '{"seconds": 1}', { ...asJSON, Prefer: "respond-async" });
  const poll = async () => {
    const answer = await fetch(new URL(job.url, base), { headers });
    return answer.status === 202 ? poll() : answer.json();
  };
  return [measured, counted, await poll(), (await fetch(url)).status].join("; ");
}

const [executablePath, address, base, twin] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath, args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*"] });
const page = await browser.newPage();
await page.goto(address);
process.stdout.write(await page.evaluate(use, { base, jwt: process.env.JWT, hasTickets: twin === "snakepit" }));
await browser.close();
