// Runs MCP's conformance suite. SUITE=newest-conformance chooses the version that knows the revision 2026-07-28.
// The suite imports fs.globSync, which Node 20 lacks and no scenario calls.
import fs from "node:fs";
import { register } from "node:module";

const asModule = (source) => `data:text/javascript,${encodeURIComponent(source)}`;

if (!fs.globSync) {
  const withGlob = asModule(`export * from "node:fs"; export const globSync = undefined;`);
  const isSuite = `name === "fs" && context.parentURL.includes("conformance/dist/")`;
  register(asModule(`export const resolve = (name, context, next) => next(${isSuite} ? "${withGlob}" : name, context);`));
}
await import(`./node_modules/${process.env.SUITE ?? "@modelcontextprotocol/conformance"}/dist/index.js`);
