// Elements are made of nodes and text, never of markup, so what users wrote stays text. Only frame.js reads markup.

import { patch } from "./patch.js";

const SVG = new Set(["svg", "g", "polyline", "polygon"]);

/** Makes an element. Attributes and children that are false or undefined are left out.
 * @param {string} tag @param {Record<string, any>} attributes @param {...any} children */
export function h(tag, attributes = {}, ...children) {
  const node = SVG.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) node[name] = value;
    else if (value !== false && value !== undefined) node.setAttribute(name, value);
  }
  node.append(...children.flat(2).filter((child) => child !== false && child !== undefined));
  return node;
}

/** Makes content the children of an element, by patching those that it has. @param {Element} element @param {...any} content */
export const show = (element, ...content) => patch(element, h("div", {}, ...content));

/** Names an element, so that a refresh finds it again when its neighbours come, go or move.
 * @param {string} key @param {HTMLElement} element */
export function keyed(key, element) {
  element.dataset.key = key;
  return element;
}

/** @param {string} title @param {...any} content */
export const card = (title, ...content) => h("section", { class: "card" }, h("h2", {}, title), ...content);

/** @param {string} text @param {boolean} good */
export const badge = (text, good) => h("span", { class: good ? "badge good" : "badge" }, text);

/** @param {string} text */
export const pre = (text) => h("pre", { tabindex: 0 }, text);

/** @param {string} text */
export const warning = (text) => h("p", { class: "card bad", "data-key": text }, text);

/** @param {string} title @param {any} content shown when the user opens it */
export const more = (title, content) => h("details", {}, h("summary", {}, title), content);

/** Saves a file, under a type that no browser runs. @param {string} name @param {BlobPart} content */
export function save(name, content) {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** The first column names a row, by a text or a link.
 * @param {any[]} items @param {Record<string, false | ((item: any) => any)>} columns @param {string} empty */
export function table(items, columns, empty) {
  if (!items.length) return h("p", { class: "quiet" }, empty);
  const shown = Object.entries(columns).filter(([, cell]) => cell);
  const [[, nameOf]] = shown;
  const keyOf = (name) => name.textContent ?? name;
  const row = (item) => h("tr", { "data-key": keyOf(nameOf(item)) }, shown.map(([name, cell], i) => h(i ? "td" : "th", { scope: !i && "row", "data-key": name }, cell(item))));
  const head = h("thead", {}, h("tr", {}, shown.map(([name]) => h("th", { scope: "col" }, name))));
  return h("div", { class: "wide", tabindex: 0, "data-key": "table" }, h("table", {}, head, h("tbody", {}, items.map(row))));
}

/** Shows a form in a dialog, which is removed when it closes.
 * @param {string} title @param {Record<string, any>} attributes of the form @param {...any} content @returns {HTMLDialogElement} */
export function openDialog(title, attributes, ...content) {
  const dialog = h("dialog", { "aria-label": title, onclose: () => dialog.remove() }, h("form", { method: "dialog", ...attributes }, h("h2", {}, title), ...content));
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

const MAX_NOTICE_MS = 15_000;
let noticeTimer;

/** Tells what has happened, also to screen readers. @param {string} text */
export function notify(text) {
  const notice = document.getElementById("notice");
  notice.textContent = text;
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => notice.replaceChildren(), Math.min(3000 + 100 * text.length, MAX_NOTICE_MS));
}
