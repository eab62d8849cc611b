// The fields of a tool's arguments. Each gives JSON as text, so that no number is rounded.

import { h } from "./dom.js";
import { exampleOf, exampleOfChunk, SOME_FILE } from "./example.js";
import { fileKind, holdsFiles, optionsOf, partOf, resolve, takesNull } from "./schema.js";

/** @typedef {import("./schema.js").Schema} Schema */
/** @typedef {{name: string, schema: Schema, json?: string, files: File[]}} Argument with both json and files, the JSON names the files */
/** @typedef {{name: string, element: HTMLElement, input: HTMLElement, example?: string, read: () => any}} Field */

/** A text field is never an <input>, which would turn pasted line breaks into spaces. */
const textArea = (placeholder) => h("textarea", { rows: Math.min(placeholder.split("\n").length, 12), placeholder, spellcheck: "false" });

const picker = (multiple, kind) => h("input", { type: "file", multiple: multiple && "", accept: kind === "image" && "image/*" });

const labelled = (name, notes, input) => h("label", {}, h("code", {}, name), " ", h("small", {}, notes.filter(Boolean).join(" · ")), input);

/** Gives the fields of the parameters. Their read gives an Argument, or undefined if it's left out. @param {Schema} root @returns {Field[]} */
export function fieldsOf(root) {
  return Object.entries(root.properties ?? {}).map(([name, given]) => {
    const schema = resolve(given, root);
    const required = root.required?.includes(name);
    const control = fileControl(schema, root, required) ?? choiceControl(schema) ?? textControl(schema, root, required) ?? jsonControl(schema, root, required);
    const description = fileKind(schema) === "file" ? given.description : schema.description;
    const notes = [control.note ?? schema.format ?? schema.type, required && "required", "default" in schema && `default ${JSON.stringify(schema.default)}`, description];
    const none = takesNull(given) && schema.default !== null ? noneBox(name, control.input) : undefined;
    const read = () => {
      const value = none?.control.checked ? { json: "null" } : control.read();
      return value && { name, schema, files: [], ...value };
    };
    return { ...control, name, read, element: h("div", {}, labelled(name, notes, control.input), control.more, none) };
  });
}

/** Makes the labelled box that sends None in the place of a field's value. @param {string} name @param {HTMLElement} input */
function noneBox(name, input) {
  const onchange = (event) => {
    input.disabled = event.target.checked;
  };
  return h("label", { class: "none" }, h("input", { type: "checkbox", "aria-label": `None for ${name}`, onchange }), h("small", {}, "None"));
}

function fileControl(schema, root, required) {
  const isList = schema.type === "array" && !schema.prefixItems;
  const kind = fileKind(isList ? partOf(schema, 0, root) : schema);
  if (!kind) return undefined;
  const input = picker(isList, kind);
  const read = () => {
    if (input.files.length > 0) return { files: [...input.files] };
    return isList && required ? { json: "[]" } : undefined;
  };
  return { input, read, note: isList ? "files" : kind };
}

function choiceControl(schema) {
  const choices = schema.type === "boolean" ? [true, false] : schema.enum;
  if (!choices) return undefined;
  const input = h("select", {}, h("option"), choices.map((c) => h("option", { value: JSON.stringify(c) }, typeof c === "string" ? c : JSON.stringify(c))));
  return { input, example: JSON.stringify(exampleOf(schema, {})), read: () => (input.value ? { json: input.value } : undefined) };
}

function textControl(schema, root, required) {
  if (schema.type !== "string") return undefined;
  const example = String(exampleOf(schema, root));
  const input = textArea(example);
  if (required && schema.examples) input.value = example;
  return { input, example, read: () => (input.value || required ? { json: JSON.stringify(input.value) } : undefined) };
}

function jsonControl(schema, root, required) {
  const value = exampleOf(schema, root) ?? "text";
  const short = JSON.stringify(value);
  const example = short.length > 40 ? JSON.stringify(value, null, 2) : short;
  const isNumber = ["integer", "number"].includes(schema.type);
  const input = isNumber ? h("input", { placeholder: example }) : textArea(example);
  if (required && (schema.examples || typeof value === "object")) input.value = example;
  const files = new Map();
  const read = () => (input.value ? { json: asJSON(input.value, optionsOf(schema, root)), files: [...files.values()] } : undefined);
  const note = schema.$ref ? schema.title : (schema.type ?? "JSON");
  return { input, example, read, note, more: holdsFiles(schema, root) && innerPicker(input, files) };
}

/** Reads what was typed. A text that isn't JSON is a string, unless a number, a list or an object is meant.
 * @param {string} text @param {Schema[]} options the types that the parameter takes */
function asJSON(text, options) {
  const trimmed = text.trim();
  const fault = syntaxFaultOf(trimmed);
  const takes = (type) => options.some((s) => [s.type].flat().includes(type) && !fileKind(s) && !s.enum);
  if (!fault) return takes("string") && !mayFit(JSON.parse(trimmed), options) ? JSON.stringify(text) : trimmed;
  if (takes("string") || options.some((s) => s.enum?.includes(text))) return JSON.stringify(text);
  const number = numberOf(trimmed);
  if (number && (takes("number") || takes("integer"))) return number;
  if (options.every((s) => ["object", "array"].includes(s.type))) throw fault;
  if (/^[[{]/.test(trimmed)) throw new Error(`${fault.message}. To send this as a text, write it as a JSON string.`);
  return JSON.stringify(text); // the tool says what it wants instead
}

/** Reports false for a number or a bool that none of the options takes. @param {unknown} value @param {Schema[]} options */
function mayFit(value, options) {
  const types = { number: ["number", "integer"], boolean: ["boolean"] }[typeof value];
  return !types || options.some((s) => !s.type || [s.type].flat().some((type) => types.includes(type)));
}

/** @param {string} text @returns {Error | undefined} */
function syntaxFaultOf(text) {
  try {
    JSON.parse(text);
  } catch (e) {
    return e;
  }
}

/** Writes a number such as .5, +1, 5. or 007 as JSON, with all its digits. Gives undefined for another text. @param {string} text */
function numberOf(text) {
  const found = /^([+-]?)(?=\.?\d)0*(\d*)(?:\.(\d*))?(e[+-]?\d+)?$/i.exec(text);
  if (!found) return undefined;
  const [, sign, whole, fraction, exponent = ""] = found;
  return [sign === "-" ? sign : "", whole || "0", fraction ? `.${fraction}` : "", exponent].join("");
}

/** Picks the files inside a class or a dict, and writes their names into its JSON. @param {HTMLTextAreaElement} json @param {Map<string, File>} files */
function innerPicker(json, files) {
  const input = picker(true);
  input.onchange = () => {
    for (const file of input.files) {
      let name = file.name;
      for (let n = 2; files.has(name) && json.value.includes(JSON.stringify(SOME_FILE)); n++) name = `${file.name} (${n})`;
      files.set(name, file);
      json.value = (json.value || json.placeholder).replace(JSON.stringify(SOME_FILE), () => JSON.stringify(`@${name}`));
    }
  };
  return h("label", {}, h("small", {}, 'Files, which the JSON above names as "@NAME"'), input);
}

/** Gives the field of an Input. Its read gives the files, or a file of what was typed.
 * @param {{name: string, kind: string, type: object, structs: object[]}} stream @returns {Field} */
export function streamField({ name, kind, type, structs }) {
  const files = picker(kind === "files", type.kind);
  if (kind === "bytes" || kind === "files") {
    return { name, input: files, element: labelled(name, [`stream of ${kind}`, "required"], files), read: () => atLeastOne([...files.files]) };
  }
  const example = kind === "lines" ? "one line\nanother line" : JSON.stringify(exampleOfChunk(type, structs));
  const input = textArea(example);
  files.onchange = () => {
    input.disabled = files.files.length > 0;
  };
  const read = () => {
    const typed = input.value ? [new File([input.value], `${name}.txt`)] : [];
    const [file] = atLeastOne([...files.files, ...typed]);
    const ofValues = file.name.endsWith(".json") ? "application/json" : "application/x-ndjson";
    return [new File([file], file.name, { type: kind === "lines" ? "text/plain" : ofValues })];
  };
  const notes = [kind === "lines" ? "stream of lines" : "stream of JSON, one value a line", "required"];
  return { name, input, example, read, element: h("div", {}, labelled(name, notes, input), h("label", {}, h("small", {}, "Or from a file"), files)) };
}

/** A forgotten field mustn't run the tool with an empty stream. @param {File[]} files */
function atLeastOne(files) {
  if (files.length === 0) throw new Error("The stream is missing. For an empty stream, choose an empty file.");
  return files;
}
