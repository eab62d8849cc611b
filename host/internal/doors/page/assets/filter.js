// The fields of a filter whose values the page's address keeps.

import { amend } from "./address.js";
import { h } from "./dom.js";
import { LOCAL_ZONE, moment } from "./format.js";
import { refreshAfterTyping } from "./lists.js";

/** Gives the functions that make a filter's fields, by their names. @param {Record<string, string>} labels @param {Record<string, string>} filter */
export function filterControls(labels, filter) {
  const field = (name, control, value = filter[name], valueOf = (text) => text) => {
    control.value = value ?? "";
    control.oninput = () => {
      amend({ [name]: valueOf(control.value) });
      refreshAfterTyping();
    };
    control.id = `filter-${name}`;
    const zone = control.type === "datetime-local" && ` (${LOCAL_ZONE})`;
    return h("div", { "data-key": name }, h("label", { for: control.id }, labels[name], zone), control);
  };
  return {
    choice: (name, texts) => field(name, h("select", {}, Object.entries(texts).map(([value, text]) => h("option", { value }, text)))),
    text: (name) => field(name, h("input", { type: "search", maxlength: 256 }), filter[name], (typed) => typed.trim()),
    time: (name) => field(name, h("input", { type: "datetime-local", max: "9999-12-31T23:59" }), toLocal(filter[name]), (local) => local && new Date(local).toISOString()),
  };
}

/** Gives a time as a datetime-local field takes it. @param {string | undefined} time */
const toLocal = (time) => time && moment(time).slice(0, "2030-05-01 03:00".length).replace(" ", "T");
