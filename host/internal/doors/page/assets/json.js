// Reads JSON so that JSON.stringify writes it again as it was.

/** JavaScript sorts the keys that are integers, so they get one more tilde while they are read. */
const NUMERIC_KEY = /([{,]\s*")(~*\d+"\s*:)/g;
const TILDE = /^~(?=~*\d+$)/;

/** Makes an object that keeps the order of any keys. @param {[string, unknown][]} entries */
export function ordered(entries) {
  const keys = entries.map(([key]) => key);
  return new Proxy(Object.fromEntries(entries), { ownKeys: () => keys });
}

/** Keys keep their order, and a number that JavaScript would write otherwise keeps its text. @param {string} text */
export function parse(text) {
  const marked = text.replaceAll(NUMERIC_KEY, "$1~$2");
  const mayChange = marked !== text || /[:,[]\s*-?(\d+[.eE]|\d{16})/.test(`[${text}`); // the check of each value is slow for a picture's pixels
  return mayChange ? JSON.parse(marked, asWritten) : JSON.parse(text);
}

function asWritten(_, value, context) {
  if (typeof value === "number") return context && String(value) !== context.source ? JSON.rawJSON(context.source) : value;
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return ordered(Object.entries(value).map(([key, part]) => [key.replace(TILDE, ""), part]));
}

/** Reads a text with schemas. Their long integers keep all digits, apart from bounds, with which the page calculates. @param {string} text */
export function parseSchemas(text) {
  const isLong = (value, context) => typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source);
  return JSON.parse(text, (key, value, context) => (isLong(value, context) && !/(inimum|aximum|^multipleOf)$/.test(key) ? JSON.rawJSON(context.source) : value));
}

/** @param {any} value as parse gives it */
export const plain = (value) => (JSON.isRawJSON?.(value) ? Number(value.rawJSON) : value);
