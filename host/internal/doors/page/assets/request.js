// Makes the body of a call from a form's fields. Files go as multipart/form-data, which the browser reads
// from the disk while it sends. They go as base64 in JSON only beside a value that a form can't express.

import { addressOf, Problem } from "./api.js";
import { parse } from "./json.js";
import { fileKind, holdsFiles, mapParts, optionsOf, partOf } from "./schema.js";

const MAX_COMMAND = 100_000;
const MAX_BASE64 = 256 * 2 ** 20; // no pool takes more

/** @typedef {import("./form.js").Argument} Argument @typedef {import("./form.js").Field} Field */
/** @typedef {{content: string | Blob, type: string, flags: string[]}} Body flags are those of curl */

const quoted = (text) => `'${text.replaceAll("'", "'\\''")}'`;

const fault = (name, detail) => new Problem({ reason: "invalid_arguments", detail: "nothing was sent", errors: [{ path: `$.${name}`, detail }] });

/** @param {Field[]} fields @param {Field | undefined} stream @param {object} root @returns {Promise<Body>} */
export async function bodyOf(fields, stream, root) {
  const given = fields.map(read).filter(Boolean);
  const unfit = given.find((argument) => !fitsForm(argument, root));
  if (stream && unfit) throw fault(unfit.name, "A form can't send this value beside a stream; snakepit.Client can.");
  if (stream) return formBody([...given, { name: stream.name, files: read(stream) }]);
  if (!unfit && given.some((argument) => argument.files.length > 0)) return formBody(given);
  const members = await Promise.all(given.map(async (argument) => `${JSON.stringify(argument.name)}: ${await jsonOf(argument, root)}`));
  const content = `{${members.join(", ")}}`;
  return { content, type: "application/json", flags: [content.length > MAX_COMMAND ? "--json @arguments.json" : `--json ${quoted(content)}`] };
}

/** @param {string} path @param {Body} body @param {string} session */
export function curl(path, body, session) {
  const parts = [`curl ${quoted(addressOf(path))}`, '-H "Authorization: Bearer $TOKEN"'];
  if (session) parts.push(`-H ${quoted(`Snakepit-Session: ${session}`)}`);
  return [...parts, ...body.flags].join(" \\\n  ");
}

/** @param {Field} field */
function read(field) {
  try {
    return field.read();
  } catch (e) {
    throw fault(field.name, e.message);
  }
}

/** In a form, a parameter that takes a string gets any part as a string. @param {Argument} argument */
function fitsForm({ schema, json }, root) {
  if (json === undefined) return true;
  const takesText = optionsOf(schema, root).some((s) => [s.type].flat().includes("string") && s.format !== "duration");
  return !holdsFiles(schema, root) && (json.startsWith('"') || !takesText);
}

/** Writes the form itself, since FormData would turn each line break into CR LF. @param {Argument[]} given @returns {Body} */
function formBody(given) {
  const boundary = `snakepit-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
  const parts = given.flatMap(({ name, json, files }) => (json === undefined ? files.map((file) => filePart(name, file)) : valuePart(name, json)));
  const pieces = parts.flatMap((p) => [`--${boundary}\r\nContent-Disposition: form-data; ${p.names}\r\nContent-Type: ${p.type}\r\n\r\n`, p.content, "\r\n"]);
  return { content: new Blob([...pieces, `--${boundary}--\r\n`]), type: `multipart/form-data; boundary=${boundary}`, flags: parts.map((p) => p.flag) };
}

const escaped = (text) => `"${text.replaceAll(/["\\]/g, "\\$&")}"`;

const inHeader = (text) => escaped(text.replaceAll(/\p{Cc}/gu, ""));

function filePart(name, file) {
  const type = file.type || "application/octet-stream";
  const flag = `-F ${quoted(`${name}=@${escaped(file.name)};type=${type}`)}`;
  return { names: `name=${inHeader(name)}; filename=${inHeader(file.name)}`, type, content: file, flag };
}

function valuePart(name, json) {
  const names = `name=${inHeader(name)}`;
  if (!json.startsWith('"')) return { names, type: "application/json", content: json, flag: `-F ${quoted(`${name}=${escaped(json)};type=application/json`)}` };
  const content = JSON.parse(json);
  return { names, type: "text/plain", content, flag: `--form-string ${quoted(`${name}=${content}`)}` };
}

/** @param {Argument} argument */
async function jsonOf({ name, schema, json, files }, root) {
  if (!holdsFiles(schema, root)) return json;
  if (files.reduce((sum, file) => sum + file.size, 0) > MAX_BASE64) throw fault(name, "The files have more than 256 MiB.");
  const loaded = await Promise.all(files.map(async (file) => ({ $file: file.name, content: await base64(file) })));
  const as = (kind, file) => (kind === "file" ? file : { $bytes: file.content });
  if (json === undefined) {
    return JSON.stringify(fileKind(schema) ? as(fileKind(schema), loaded[0]) : loaded.map((file) => as(fileKind(partOf(schema, 0, root)), file)));
  }
  const withFiles = (value, part) => {
    const kind = [part, ...optionsOf(part, root)].map(fileKind).find(Boolean);
    const namesFile = kind && typeof value === "string" && value.startsWith("@");
    if (!namesFile) return mapParts(value, (inner, key) => withFiles(inner, partOf(part, key, root)));
    const file = loaded.find((f) => f.$file === value.slice(1));
    if (file) return as(kind, file);
    const takesText = optionsOf(part, root).some((s) => s.type === "string" && !fileKind(s));
    if (takesText) return value;
    throw fault(name, `No file is chosen for ${value}.`);
  };
  return JSON.stringify(withFiles(parse(json), schema));
}

/** @param {File} file @returns {Promise<string>} */
const base64 = (file) => new Promise((resolve, reject) => {
  const reader = Object.assign(new FileReader(), { onload: () => resolve(reader.result.split(",")[1] ?? ""), onerror: () => reject(reader.error) });
  reader.readAsDataURL(file);
});
