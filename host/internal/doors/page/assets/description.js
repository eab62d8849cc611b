// A tool's docstring, of which only the first paragraph stands above the form.

import { h, more } from "./dom.js";

const ARGS = /\n+Args:(\n +.*)+/; // the fields show that part
/** A line break inside a sentence, and not before an indented line or the item of a list. */
const WRAP = /\n(?<=^\S.*\n)(?![\s*•-]|\d+[.)] |>>>|$)/gm;

/** @param {string} docstring */
export function descriptionOf(docstring) {
  const [first, ...rest] = docstring.replace(ARGS, "").trim().split(/\n{2,}/).map(paragraphOf);
  return [first, rest.length > 0 && more("More about this tool", rest)];
}

/** @param {string} text */
function paragraphOf(text) {
  const reflowed = text.includes("```") ? [text] : text.replace(WRAP, " ").split(/``?([^`]+)``?/);
  return h("p", { class: "prose" }, reflowed.map((part, i) => (i % 2 ? h("code", {}, part) : part)));
}
