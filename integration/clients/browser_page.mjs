// Chromium for the tests on a real host. The arguments are its path, and the page's address with the code.
// With SNAKEPIT_TEST_SCREENSHOTS, check writes pictures to that folder.

import axe from "axe-core";
import { chromium } from "playwright-core";

export const [executablePath, address] = process.argv.slice(2);
export const { origin } = new URL(address);
export const pictures = process.env.SNAKEPIT_TEST_SCREENSHOTS;
export const browser = await chromium.launch({ executablePath, args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"] });
export const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
page.setDefaultTimeout(60_000);
export const faults = [];
page.on("pageerror", (e) => faults.push(e.message));
page.on("dialog", (d) => faults.push(`text became code: ${d.message()}`));
page.on("request", (r) => r.url().startsWith(origin) || faults.push(`asked for ${r.url()}`));

export const press = (role, name, within = page) => within.getByRole(role, { name, exact: true }).press("Enter");
export const see = (text) => page.getByText(text).first().waitFor();

export async function check(name) {
  await page.evaluate(axe.source);
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await page.evaluate(() => axe.run());
    faults.push(...violations.map((v) => `${name}, ${colorScheme}: ${v.id}: ${v.nodes[0].html}`));
    if (pictures) await page.screenshot({ path: `${pictures}/${name}-${colorScheme}.png` });
  }
}
