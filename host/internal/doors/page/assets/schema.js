// Reads JSON Schemas. root is the schema that has the definitions.

import { ordered } from "./json.js";

/** @typedef {Record<string, any>} Schema */

/** Follows a reference, and takes the other side of "or null". @param {Schema | undefined} schema @param {Schema} root @returns {Schema} */
export function resolve(schema, root) {
  const { anyOf, oneOf, ...own } = schema ?? {};
  const options = (anyOf ?? oneOf ?? []).filter((s) => s.type !== "null");
  if (options.length === 1) return { ...resolve(options[0], root), ...own };
  const target = own.$ref === "#" ? root : root.$defs?.[own.$ref?.split("/").at(-1)];
  const found = { ...target, ...own };
  if (options.length > 1) found.anyOf = options;
  const types = [found.type].flat().filter((type) => type !== "null");
  if (types.length === 1) found.type = types[0];
  return found;
}

/** @param {Schema} schema not resolved */
export const takesNull = (schema) => [schema.type].flat().includes("null") || (schema.anyOf ?? schema.oneOf ?? []).some(takesNull);

/** Lists the options of a union, or else the schema alone. @param {Schema} schema resolved @param {Schema} root */
export const optionsOf = (schema, root) => (schema.anyOf ?? schema.oneOf)?.map((s) => resolve(s, root)) ?? [schema];

/** Gives the schema of an item or a member. @param {Schema} schema resolved @param {string | number} key @param {Schema} root */
export function partOf(schema, key, root) {
  const ofItem = (s) => s.prefixItems?.[key] ?? s.items;
  const ofMember = (s) => s.properties?.[key] ?? s.additionalProperties;
  return resolve(optionsOf(schema, root).map(typeof key === "number" ? ofItem : ofMember).find(Boolean), root);
}

/** @param {Schema} schema resolved @returns {"file" | "image" | "bytes" | undefined} */
export function fileKind(schema) {
  if (schema.properties?.$file) return "file";
  if (schema["x-image"]) return "image";
  if (schema.contentEncoding === "base64" || schema.format === "binary") return "bytes";
}

/** Reports whether a value can have a file at any depth. @param {any} schema @param {Schema} root */
export function holdsFiles(schema, root, seen = new Set()) {
  if (typeof schema !== "object" || schema === null || seen.has(schema)) return false;
  seen.add(schema);
  const s = resolve(schema, root);
  const parts = [s.items, s.prefixItems, s.anyOf, s.additionalProperties, Object.values(s.properties ?? {})].flat();
  return Boolean(fileKind(s)) || parts.some((part) => holdsFiles(part, root, seen));
}

/** Copies an array or an object, with each part changed. Any other value stays as it is.
 * @param {any} value @param {(part: any, key: string | number) => any} change */
export function mapParts(value, change) {
  if (Array.isArray(value)) return value.map(change);
  if (typeof value !== "object" || value === null || JSON.isRawJSON?.(value)) return value;
  return ordered(Object.entries(value).map(([key, part]) => [key, change(part, key)]));
}
