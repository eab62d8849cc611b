// Shows a result or a chunk: its JSON, and the files, pictures and sounds at any depth of it.

import { h, pre, save } from "./dom.js";
import { bytes, count } from "./format.js";
import { frame } from "./frame.js";
import { bytesOf, pngOf } from "./pixels.js";
import { fileKind, mapParts, optionsOf, partOf, resolve } from "./schema.js";

export const MAX_TEXT = 100_000;
const MAX_FILES = 200;
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** How media begin. No type is here that a browser would run. */
const MEDIA = {
  "image/png": /^\x89PNG/, "image/jpeg": /^\xff\xd8\xff/, "image/gif": /^GIF8[79]a/, "image/webp": /^RIFF.{4}WEBP/s, "image/avif": /^.{4}ftypavif/s,
  "audio/wav": /^RIFF.{4}WAVE/s, "audio/mp3": /^(ID3|\xff\xfb)/, "audio/ogg": /^OggS/, "audio/flac": /^fLaC/,
};

const PICTURES = ["image/png", "image/jpeg", "image/gif", "image/webp"];
/** The forms of an output that the page can show, the richest first. */
const FORMS = ["text/html", "image/svg+xml", ...PICTURES, "text/markdown", "text/latex", "application/json", "text/plain"];
const CHARTS = { "application/vnd.plotly.": "A plotly chart", "application/vnd.vega": "A Vega chart" };

/** Says that only the beginning of something is shown. @param {number} shown @param {number} all @param {string} what */
export const cutNote = (shown, all, what) =>
  h("p", { class: "quiet" }, `Only the first ${count(shown)} of ${count(all)} ${what} are shown. "Save as JSON" gives them all.`);

/** Reports whether a chunk is a text, and no file in base64. @param {Record<string, any>} tool @param {unknown} value */
export const isText = (tool, value) => typeof value === "string" && !fileOf(value, schemaOf(tool), tool.output_schema);

/** Reports whether a chunk is a cell's result with its outputs. @param {Record<string, any>} tool @param {any} value */
export const hasOutputs = (tool, value) => Array.isArray(value?.outputs) && Boolean(partOf(schemaOf(tool), "outputs", tool.output_schema)["x-bundles"]);

/** Gives the error of a cell's result. @param {Record<string, any>} tool @param {any} value */
export const cellErrorOf = (tool, value) =>
  (typeof value?.error?.type === "string" && partOf(schemaOf(tool), "outputs", tool.output_schema)["x-bundles"] ? value.error : undefined);

/** @param {Record<string, any>} tool @param {any} value */
export function resultOf(tool, value) {
  const root = tool.output_schema;
  const figures = [];
  let files = 0;
  const outputs = [];
  const withoutFiles = (part, schema, path) => {
    if (schema["x-bundles"] && Array.isArray(part)) {
      for (const output of part) outputs.push(output);
      return "‹shown above›";
    }
    const file = fileOf(part, schema, root);
    if (!file) return mapParts(part, (inner, key) => withoutFiles(inner, partOf(schema, key, root), [...path, key]));
    const suffix = mediaOf(file.content)?.split("/")[1] ?? "bin";
    const name = file.name ?? `${path.join("-")}.${suffix}`;
    files++;
    if (files <= MAX_FILES) figures.push({ name, content: file.content });
    return `‹${name}›`;
  };
  const error = cellErrorOf(tool, value);
  const rest = withoutFiles(error ? { ...value, error: "‹shown above›" } : value, schemaOf(tool), [tool.name]);
  const text = typeof rest === "string" ? rest : JSON.stringify(rest, null, 2);
  const isOnlyFile = files > 0 && typeof rest === "string";
  const drawn = outputs.slice(0, MAX_FILES);
  const inOutputs = new Set(drawn.flatMap((output) => PICTURES.map((type) => output?.bundle?.[type]?.trim?.())));
  return h("div", {},
    drawn.map((output, i) => outputOf(output, `${tool.name}-${i + 1}`)), outputs.length > MAX_FILES && cutNote(MAX_FILES, outputs.length, "outputs"),
    error && h("div", { class: "output bad" }, formOf("text/plain", errorText(error))),
    !isOnlyFile && pre(text.slice(0, MAX_TEXT)), text.length > MAX_TEXT && cutNote(MAX_TEXT, text.length, "characters"),
    figures.filter(({ content }) => !inOutputs.has(content)).map(({ name, content }) => figure(name, content)),
    files > MAX_FILES && cutNote(MAX_FILES, files, "files"));
}

/** A crash has no traceback, and that of a timeout may lack the message. @param {{type: string, message: string, traceback?: string}} error */
const errorText = ({ type, message, traceback = "" }) => (traceback.includes(type) && traceback.includes(message) ? traceback : `${traceback}${type}: ${message}`);

/** Shows an output of a cell by its richest form, and offers a form that the page can't show as a file.
 * @param {any} output @param {string} name for files, without a suffix */
function outputOf(output, name) {
  const bundle = new Map(Object.entries(output?.bundle ?? {}).filter(([, form]) => typeof form === "string"));
  const hasScripts = /<script/i.test(bundle.get("text/html") ?? "");
  const picture = PICTURES.find((type) => isBase64(bundle.get(type)?.trim()));
  const richest = (hasScripts && picture) || FORMS.find((type) => bundle.has(type) && (type === picture || !PICTURES.includes(type)));
  const unshown = [...bundle.keys()].find((type) => !FORMS.includes(type)) ?? (hasScripts && "text/html");
  return h("div", { class: output?.type === "stderr" ? "output bad" : "output" },
    richest !== undefined && formOf(richest, bundle.get(richest), name), unshown && offer(unshown, bundle.get(unshown), name));
}

function formOf(type, form, name) {
  if (type === "text/html" || type === "image/svg+xml") return frame(form, name);
  if (PICTURES.includes(type)) return figure(`${name}.${type.split("/")[1]}`, form.trim());
  return [pre(form.slice(0, MAX_TEXT)), form.length > MAX_TEXT && cutNote(MAX_TEXT, form.length, "characters")];
}

function offer(type, form, stem) {
  const chart = Object.entries(CHARTS).find(([prefix]) => type.startsWith(prefix))?.[1];
  const scripted = chart ?? (type === "text/html" && (form.includes("vegaEmbed") ? "A Vega chart" : "This HTML"));
  const name = `${stem}.${type.split(/\W/).at(-1)}`;
  const isBinary = !/^text\/|json$|xml$|javascript$/.test(type) && isBase64(form.trim());
  return h("p", { class: "row" },
    h("span", { class: "quiet" }, scripted ? `${scripted} needs scripts, which don't run here.` : `The page can't show ${type.slice(0, 100)}.`),
    h("button", { "aria-label": `Save ${name}`, onclick: () => save(name, isBinary ? bytesOf(form) : form) }, "Save"));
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
