// Buttons that change something on the host. Each asks first, shows a refusal in its dialog, and reports what the host has answered.

import { segment, send } from "./api.js";
import { h, notify, openDialog, show } from "./dom.js";
import { refresh } from "./lists.js";

/** @typedef {{body?: (form: object) => object, outcome?: (answer: any) => string}} Hooks */

/** @param {string} verb @param {string} name @param {() => void} onclick */
export const button = (verb, name, onclick) => h("button", { "aria-label": `${verb} ${name}`.trim(), "data-key": verb, onclick }, verb);

/** @param {string} verb @param {string} name @param {any} content @param {string} route with * for the name @param {Hooks} hooks */
export function action(verb, name, content, route, { body = (form) => form, outcome = doneWithWarnings } = {}) {
  const request = async (form) => {
    const [method, path] = route.replace("/*", () => `/${segment(name)}`).split(" ");
    const response = await send(method, path, { body: JSON.stringify(body(form)) });
    return outcome(await response.json());
  };
  return button(verb, name, () => confirm(`${verb} ${name}`.trim(), content, verb, request));
}

/** @param {{warnings?: string[]}} answer */
const doneWithWarnings = ({ warnings }) => ["done.", ...(warnings ?? [])].join(" ");

/** The dialog stays until the request has succeeded. If the user closes it earlier, the request goes on.
 * @param {string} title @param {any} content @param {string} verb @param {(form: object) => Promise<string>} request */
function confirm(title, content, verb, request) {
  const state = h("p", { role: "alert", class: "prose" });
  const yes = h("button", { class: "primary" }, verb);
  const no = h("button", { type: "button", onclick: () => dialog.close() }, "Go back");
  const setWaiting = (isWaiting) => {
    yes.ariaDisabled = isWaiting ? "true" : null;
    no.textContent = isWaiting ? "Close" : "Go back";
  };
  const onsubmit = async (event) => {
    event.preventDefault();
    if (yes.ariaDisabled) return;
    setWaiting(true);
    show(state, h("span", { class: "quiet" }, "Waiting for the host. It goes on if you close this."));
    try {
      notify(`${title}: ${await request(Object.fromEntries(new FormData(event.target)))}`);
      dialog.close();
    } catch (e) {
      if (dialog.open) show(state, h("span", { class: "bad" }, e.message));
      else notify(`${title}: ${e.message}`);
    }
    setWaiting(false);
    refresh();
  };
  const dialog = openDialog(title, { onsubmit }, h("div", { class: "question" }, content), state, h("div", { class: "row" }, yes, no));
}
