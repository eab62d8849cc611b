// Shows a result or a chunk: its JSON, and the files, pictures and sounds at any depth of it.

import { h, pre, save } from "./dom.js";
import { bytes, count } from "./format.js";
import { bytesOf, pngOf } from "./pixels.js";
import { fileKind, mapParts, optionsOf, partOf, resolve } from "./schema.js";

const MAX_TEXT = 100_000;
const MAX_FILES = 200;
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** How media begin. No type is here that a browser would run. */
const MEDIA = {
  "image/png": /^\x89PNG/, "image/jpeg": /^\xff\xd8\xff/, "image/gif": /^GIF8[79]a/, "image/webp": /^RIFF.{4}WEBP/s, "image/avif": /^.{4}ftypavif/s,
  "audio/wav": /^RIFF.{4}WAVE/s, "audio/mp3": /^(ID3|\xff\xfb)/, "audio/ogg": /^OggS/, "audio/flac": /^fLaC/,
};

/** Says that only the beginning of something is shown. @param {number} shown @param {number} all @param {string} what */
export const cutNote = (shown, all, what) =>
  h("p", { class: "quiet" }, `Only the first ${count(shown)} of ${count(all)} ${what} are shown. "Save as JSON" gives them all.`);

/** Reports whether a chunk is a text, and no file in base64. @param {Record<string, any>} tool @param {unknown} value */
export const isText = (tool, value) => typeof value === "string" && !fileOf(value, schemaOf(tool), tool.output_schema);

/** @param {Record<string, any>} tool @param {unknown} value */
export function resultOf(tool, value) {
  const root = tool.output_schema;
  const figures = [];
  let files = 0;
  const withoutFiles = (part, schema, path) => {
    const file = fileOf(part, schema, root);
    if (!file) return mapParts(part, (inner, key) => withoutFiles(inner, partOf(schema, key, root), [...path, key]));
    const suffix = mediaOf(file.content)?.split("/")[1] ?? "bin";
    const name = file.name ?? `${path.join("-")}.${suffix}`;
    files++;
    if (files <= MAX_FILES) figures.push(figure(name, file.content));
    return `‹${name}›`;
  };
  const rest = withoutFiles(value, schemaOf(tool), [tool.name]);
  const text = typeof rest === "string" ? rest : JSON.stringify(rest, null, 2);
  const isOnlyFile = files > 0 && typeof rest === "string";
  return h("div", {},
    !isOnlyFile && pre(text.slice(0, MAX_TEXT)), text.length > MAX_TEXT && cutNote(MAX_TEXT, text.length, "characters"),
    figures, files > MAX_FILES && cutNote(MAX_FILES, files, "files"));
}

/** Gives the schema of the result, or of one chunk. @param {Record<string, any>} tool */
const schemaOf = ({ stream, output_schema: root }) => resolve(stream ? root.items : root, root);

/** @returns {{name?: string, content: string} | undefined} */
function fileOf(value, schema, root) {
  if (typeof value?.$file === "string" && isBase64(value.content)) return { name: value.$file, content: value.content };
  if (typeof value === "string") {
    const leastGuessed = 48;
    const isFile = isBase64(value) && (schema.contentEncoding === "base64" || (value.length >= leastGuessed && mediaOf(value)));
    return isFile ? { content: value } : undefined;
  }
  if (typeof value !== "object") return undefined;
  const content = pngOf(value, [schema, ...optionsOf(schema, root)].some((s) => fileKind(s) === "image"));
  return content ? { content } : undefined;
}

const isBase64 = (text) => typeof text === "string" && text.length % 4 === 0 && BASE64.test(text);

function mediaOf(base64) {
  const head = atob(base64.slice(0, 16));
  return Object.keys(MEDIA).find((type) => MEDIA[type].test(head));
}

function figure(name, base64) {
  const type = mediaOf(base64) ?? "";
  const src = `data:${type};base64,${base64}`;
  const padding = base64.slice(-2).split("=").length - 1;
  return h("figure", {},
    type.startsWith("image/") && h("img", { src, alt: `The picture ${name}` }),
    type.startsWith("audio/") && h("audio", { src, controls: "", "aria-label": name }),
    h("figcaption", { class: "row" }, h("code", {}, name), h("small", {}, bytes((base64.length / 4) * 3 - padding)),
      h("button", { "aria-label": `Save ${name}`, onclick: () => save(name, bytesOf(base64)) }, "Save")));
}
