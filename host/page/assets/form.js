// The fields of a tool's arguments. Each gives JSON as text, so that no number is rounded.

import { h } from "./dom.js";

/** @typedef {Record<string, any>} Schema */
/** @typedef {{name: string, label: HTMLElement, input: HTMLElement, json: () => Promise<string>}} Field */

/** Follows a reference, and takes the other side of "or null". @param {Schema} schema @param {Schema} root @returns {Schema} */
function resolve(schema, root) {
  const options = (schema.anyOf ?? []).filter((s) => s.type !== "null");
  const one = options.length === 1 ? options[0] : schema;
  return { ...root.$defs?.[one.$ref?.split("/").at(-1)], ...one, ...schema };
}

/** @param {File} file @returns {Promise<string>} */
const base64 = (file) => new Promise((resolve, reject) => {
  const reader = Object.assign(new FileReader(), { onload: () => resolve(reader.result.split(",").at(-1)), onerror: () => reject(reader.error) });
  reader.readAsDataURL(file);
});

/** @param {Schema} schema @returns {[HTMLElement, (input: any) => string | Promise<string>]} */
function control(schema) {
  const choices = schema.type === "boolean" ? [true, false] : schema.enum;
  if (choices) return [h("select", {}, h("option"), choices.map((c) => h("option", { value: JSON.stringify(c) }, String(c)))), (i) => i.value];
  if (schema.contentEncoding === "base64") return [h("input", { type: "file" }), async (i) => JSON.stringify({ $bytes: await base64(i.files[0]) })];
  if (schema.type === "string") return [h("input"), (i) => JSON.stringify(i.value)];
  const checked = ({ value }) => {
    try {
      JSON.parse(value);
      return value.trim();
    } catch {
      return JSON.stringify(value); // the tool says what it wants instead
    }
  };
  return [["integer", "number"].includes(schema.type) ? h("input") : h("textarea", { rows: 3, placeholder: "JSON" }), checked];
}

/** @param {Schema} root @returns {Field[]} */
export function fieldsOf(root) {
  return Object.entries(root.properties ?? {}).map(([name, given]) => {
    const schema = resolve(given, root);
    const [input, read] = control(schema);
    const required = root.required?.includes(name);
    const notes = [schema.format ?? schema.type, required && "required", "default" in schema && `default ${JSON.stringify(schema.default)}`, schema.description];
    const label = h("label", {}, h("code", {}, name), " ", h("small", {}, notes.filter(Boolean).join(" · ")), input);
    const isGiven = () => input.value !== "" || (required && schema.type === "string" && input.type === "text");
    return { name, label, input, json: async () => (isGiven() ? `${JSON.stringify(name)}: ${await read(input)}` : "") };
  });
}

/** @param {Field[]} fields */
export const bodyOf = async (fields) => `{${(await Promise.all(fields.map((f) => f.json()))).filter(Boolean).join(", ")}}`;
