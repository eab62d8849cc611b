import { get, send, signIn } from "./api.js";
import { h, patch } from "./dom.js";
import { tools } from "./tools.js";
import * as views from "./views.js";

const REFRESH_MS = 2000;
const VIEWS = { call: ["tools"], read: ["overview", "tools", "sessions", "nodes"] };

const [nav, who, trouble, view] = ["header nav", "#who", "#trouble", "#view"].map((s) => document.querySelector(s));
let shown = new AbortController();

/** Shows the view that the address names, until another is chosen. */
async function route() {
  shown.abort();
  const { signal } = (shown = new AbortController());
  const [name, argument, next = ""] = location.hash.slice(1).split("=");
  if (name === "code") {
    history.replaceState(null, "", `/#${next}`);
    return signIn(argument).then(route, () => signInForm("This address works once, for 15 minutes. Sign in with a token."));
  }
  try {
    await follow(await get("/v1/whoami"), name, argument, signal);
  } catch (e) {
    if (signal.aborted) return;
    if (e.details?.status === 401) return signInForm("");
    trouble.textContent = e.details ? e.message : "The host doesn't answer. What is shown may be out of date.";
    setTimeout(() => signal.aborted || route(), REFRESH_MS);
  }
}

/** @param {{name: string, role: string}} me @param {string} wanted @param {string} argument @param {AbortSignal} left */
async function follow(me, wanted, argument, left) {
  const operates = !VIEWS[me.role];
  const names = VIEWS[me.role] ?? [...VIEWS.read, "crashes"];
  const name = names.includes(wanted) ? wanted : names[0];
  const title = (n) => n[0].toUpperCase() + n.slice(1);
  document.title = `${title(name)} · Snakepit`;
  nav.replaceChildren(...names.map((n) => h("a", { href: `#${n}`, "aria-current": n === name && "page" }, title(n))));
  who.replaceChildren(`${me.name} · ${me.role}`, h("button", { onclick: () => send("POST", "/logout").finally(route) }, "Sign out"));
  for (let first = true; !left.aborted; first = false) {
    if (first || !document.hidden) {
      const content = await (name === "tools" ? tools(argument, left) : views[name](operates));
      if (left.aborted) return;
      if (first) view.replaceChildren();
      patch(view, h("div", {}, content));
      trouble.replaceChildren();
    }
    if (name === "tools") return;
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
  }
}

/** @param {string} why */
function signInForm(why) {
  const token = h("input", { type: "password", required: "", autocomplete: "current-password" });
  const refusal = h("p", { role: "alert", class: "bad" }, why);
  const onsubmit = (event) => {
    event.preventDefault();
    signIn(token.value).then(route, (e) => refusal.replaceChildren(e.details?.detail ?? e.message));
  };
  for (const part of [nav, who, trouble]) part.replaceChildren();
  view.replaceChildren(h("form", { class: "card narrow", onsubmit }, h("h1", {}, "Sign in"),
    h("p", {}, "On the host's machine, this makes a token: ", h("code", {}, "snakepit token create --role operate")),
    h("label", {}, "Token", token), refusal, h("button", { class: "primary" }, "Sign in")));
  token.focus();
}

addEventListener("hashchange", () => {
  view.focus();
  route();
});
route();
