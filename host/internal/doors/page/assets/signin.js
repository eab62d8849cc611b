// The form to sign in, and the reasons for which it's shown.

import { hasSignedIn, signIn } from "./api.js";
import { h, show } from "./dom.js";

export const USED_LINK = "This address works once, for 15 minutes, on the node that printed it. Get a new one from `snakepit page`, or sign in with a token.";
export const STICKY = "A login holds on one node, so a proxy in front of several nodes must be sticky: it must send all requests of a browser to the same node.";
const ENDED = "Your login has ended, as it does after 12 hours and when the host restarts. Sign in to go on where you were.";

/** Says why the host has answered with 401; empty: the browser hasn't signed in.
 * @param {{detail: string}} problem @param {boolean} mayBeOtherNode whether another node than the login's may have answered */
export function whySignedOut({ detail }, mayBeOtherNode) {
  if (!hasSignedIn()) return "";
  const isLoginUnknown = detail.endsWith("no token");
  if (!isLoginUnknown) return `You are signed out: ${detail}.`;
  return mayBeOtherNode ? `${ENDED} ${STICKY}` : ENDED;
}

/** @param {() => void} onSignedIn */
export function tokenForm(onSignedIn) {
  const token = h("input", { type: "password", required: "", autocomplete: "current-password" });
  const refusal = h("p", { role: "alert", class: "bad" });
  const onsubmit = (event) => {
    event.preventDefault();
    signIn(token.value).then(onSignedIn, (e) => show(refusal, e.details?.detail ?? e.message));
  };
  return h("form", { class: "card narrow", onsubmit }, h("h1", {}, "Sign in"),
    h("p", {}, "On the host's machine, ", h("code", {}, "snakepit page"), " prints a link that signs you in, and this makes a token: ", h("code", {}, "snakepit token create --role operate")),
    h("label", {}, "Token", token), refusal, h("button", { class: "primary" }, "Sign in"));
}
