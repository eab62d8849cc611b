// Shows a result or a chunk: its JSON, and the files, pictures and sounds at any depth of it.

import { h, pre, save } from "./dom.js";
import { bytes } from "./format.js";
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

/** @param {Record<string, any>} tool @param {unknown} value */
export function resultOf(tool, value) {
  const root = tool.output_schema;
  const files = [];
  const withoutFiles = (part, schema, path) => {
    const file = files.length < MAX_FILES && fileOf(part, schema, root);
    if (!file) return mapParts(part, (inner, key) => withoutFiles(inner, partOf(schema, key, root), [...path, key]));
    const suffix = mediaOf(file.content)?.split("/")[1] ?? "bin";
    const name = file.name ?? `${path.join("-")}.${suffix}`;
    files.push(figure(name, file.content));
    return `‹${name}›`;
  };
  const rest = withoutFiles(value, resolve(tool.stream ? root.items : root, root), [tool.name]);
  const text = typeof rest === "string" ? rest : JSON.stringify(rest, null, 2);
  const isOnlyFile = files.length > 0 && typeof rest === "string";
  const isCut = text.length > MAX_TEXT;
  const saveAll = () => save(`${tool.name}.json`, JSON.stringify(value));
  return h("div", {}, !isOnlyFile && pre(isCut ? `${text.slice(0, MAX_TEXT)} …` : text), files,
    (isCut || files.length > 0) && h("button", { onclick: saveAll }, "Save as JSON"));
}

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
