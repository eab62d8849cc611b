// Makes up values for forms. What a tool's author has given comes first.

import { fileKind, optionsOf, resolve } from "./schema.js";

/** Stands for a file in JSON until the user chooses one. */
export const SOME_FILE = "@FILE";

const MAX_DEPTH = 8;
const MAX_ITEMS = 10;
const OPTIONAL_DEPTH = 3; // deeper objects get only their required members
const TEXTS = {
  date: "2030-01-31", time: "12:00:00", "date-time": "2030-01-31T12:00:00Z", duration: "PT90S", decimal: "1.5", email: "name@example.com",
  uuid: "3fa85f64-5717-4562-b3fc-2c963f66afa6", uuid4: "3fa85f64-5717-4562-b3fc-2c963f66afa6", uri: "https://example.com/", ipv4: "192.0.2.1", ipv6: "2001:db8::1",
};

/** Gives undefined where a class contains itself.
 * @param {Record<string, any>} given @param {Record<string, any>} root @param {(string | undefined)[]} within the references of the enclosing values */
export function exampleOf(given, root, within = []) {
  const schema = resolve(given, root);
  const isEmptyList = Array.isArray(schema.default) && schema.default.length === 0;
  const own = schema.examples?.[0] ?? schema.example ?? schema.const ?? (isEmptyList ? undefined : schema.default) ?? schema.enum?.[0];
  if (own !== undefined) return own;
  if (fileKind(schema)) return SOME_FILE;
  if (within.length > MAX_DEPTH || (schema.$ref && within.includes(schema.$ref))) return undefined;
  const inner = (part) => exampleOf(part, root, [...within, schema.$ref]);
  if (schema.anyOf || schema.oneOf) return optionsOf(schema, root).map(inner).find((value) => value !== undefined);
  switch ([schema.type].flat()[0]) {
    case "string": return TEXTS[schema.format] ?? "text".padEnd(Math.min(schema.minLength ?? 0, 1000), "x").slice(0, schema.maxLength);
    case "boolean": return true;
    case "integer":
    case "number": return numberOf(schema);
    case "array": return listOf(schema, inner);
    case "object": return objectOf(schema, inner, within.length < OPTIONAL_DEPTH);
    default: return null;
  }
}

function numberOf(schema) {
  const step = schema.multipleOf ?? 1;
  const least = schema.minimum ?? (schema.exclusiveMinimum ?? -Infinity) + step;
  const most = schema.maximum ?? (schema.exclusiveMaximum ?? Infinity) - step;
  if (least > most) return ((schema.minimum ?? schema.exclusiveMinimum) + (schema.maximum ?? schema.exclusiveMaximum)) / 2;
  return Math.min(Math.max(step, Math.ceil(least / step) * step), most);
}

function listOf(schema, inner) {
  if (schema.prefixItems) return schema.prefixItems.map(inner);
  const item = inner(schema.items) ?? null;
  return item === null ? [] : Array(Math.min(schema.minItems || 1, MAX_ITEMS)).fill(item);
}

function objectOf(schema, inner, withOptional) {
  if (!schema.properties) {
    const value = inner(schema.additionalProperties) ?? null;
    const key = inner(schema.propertyNames) ?? "1"; // a schema doesn't say whether keys are texts or numbers
    return value === null ? {} : { [key]: value };
  }
  const members = [];
  for (const [name, part] of Object.entries(schema.properties)) {
    if (schema.required?.includes(name)) members.push([name, inner(part) ?? null]);
    else if (withOptional) members.push([name, inner(part)]);
  }
  return Object.fromEntries(members);
}

/** Makes up a chunk of an Input, which has a type as in package tooltypes, and no schema.
 * @param {Record<string, any>} type @param {Record<string, any>[]} structs */
export function exampleOfChunk(type, structs, depth = 0) {
  const inner = (part) => (depth < MAX_DEPTH ? exampleOfChunk(part, structs, depth + 1) : null);
  if (/^(u?int|float)/.test(type.kind)) return 1;
  switch (type.kind) {
    case "ref": return inner(structs[type.ref ?? 0]);
    case "struct": return Object.fromEntries((type.fields ?? []).filter((f) => !f.default).map((f) => [f.key, inner(f.type)]));
    case "union": return inner(type.of[0]);
    case "list":
    case "tuple": return (type.of ?? []).map(inner);
    case "array": return [1];
    case "map": return {};
    case "enum": return type.of[0].kind === "str" ? type.members?.[0].value : Number(type.members?.[0].value);
    case "bool": return true;
    case "datetime": return TEXTS["date-time"];
    default: return TEXTS[type.kind] ?? "text";
  }
}
