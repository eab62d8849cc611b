// Chooses the view, and keeps it up to date.
//
// What the user leaves is taken away at once, before the host is asked for what comes next. An answer only
// fills an empty view or patches the one that is shown, so it discards nothing, however late it comes.

import { calls, errors, logs } from "./activity.js";
import { endLogin, get, hasSignedIn, LOST_LOGIN, signIn } from "./api.js";
import { h, show } from "./dom.js";
import { jobs } from "./jobs.js";
import { ToolsView } from "./tools.js";
import { crashes, nodes, overview, sessions } from "./views.js";

const REFRESH_MS = 2000;
const VIEWS = { call: ["tools", "jobs"], read: ["overview", "tools", "calls", "sessions", "nodes"] };
const DRAW = { overview, calls, sessions, nodes, jobs, errors, logs, crashes };
const SIGN_IN = "sign-in";

const [nav, who, trouble, view] = ["header nav", "#who", "#trouble", "#view"].map((s) => document.querySelector(s));
const tools = new ToolsView(view);
let allowed = []; // the names of the views that the login may see
let shown = ""; // the name of the view; empty: none
let following = new AbortController();

/** The parts of the address: #VIEW, #tools=PATH or #code=CODE=VIEW. */
const address = () => location.hash.slice(1).split("=");

/** @param {string} wanted */
const viewFor = (wanted) => (allowed.includes(wanted) ? wanted : allowed[0]);

/** Empties the view for another one. The view that is shown already stays as it is. @param {string} name */
function enter(name) {
  if (name === shown) return;
  shown = name;
  tools.close();
  view.replaceChildren();
}

function navigate() {
  const [wanted, argument] = address();
  if (allowed.length > 0) {
    const name = wanted === "code" ? "" : viewFor(wanted);
    if (name !== shown) view.focus();
    enter(name);
    tools.choose(argument);
  }
  route();
}

/** Shows the view that the address names, until another is chosen. */
async function route() {
  following.abort();
  following = new AbortController();
  const { signal } = following;
  const [wanted, argument, next = ""] = address();
  if (wanted === "code") {
    history.replaceState(null, "", `#${next}`);
    return signIn(argument).then(route, () => signInForm("This address works once, for 15 minutes, on the node that printed it. Get a new one from `snakepit page`, or sign in with a token."));
  }
  try {
    await follow(wanted, argument, signal);
  } catch (e) {
    if (signal.aborted) return;
    // A tool's own 401 never comes here, since its form shows the errors of a call.
    if (e.details?.status === 401) return signInForm(hasSignedIn() ? LOST_LOGIN : "");
    show(trouble, e.details ? e.message : "The host doesn't answer. What is shown may be out of date.");
    setTimeout(() => {
      if (!signal.aborted) route();
    }, REFRESH_MS);
  }
}

/** @param {string} wanted @param {string | undefined} argument @param {AbortSignal} left */
async function follow(wanted, argument, left) {
  const me = await get("/v1/whoami");
  const members = me.role === "call" ? [] : (await get("/v1/nodes")).nodes;
  if (left.aborted) return;
  allowed = VIEWS[me.role] ?? [...VIEWS.read, "jobs", "errors", "logs", "crashes"];
  const name = viewFor(wanted);
  enter(name);
  showHeader(me, members.find((node) => node.self)?.name);
  if (name === "tools") return showTools(argument, left);
  for (let first = true; !left.aborted; first = false) {
    if (first || !document.hidden) {
      const operates = !VIEWS[me.role]; // VIEWS lists the roles that may not operate
      const content = await DRAW[name](operates);
      if (left.aborted) return;
      show(view, content);
      show(trouble);
    }
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
  }
}

/** @param {{name: string, role: string}} me @param {string | undefined} hostName */
function showHeader(me, hostName) {
  const title = (name) => name[0].toUpperCase() + name.slice(1);
  document.title = [title(shown), hostName, "Snakepit"].filter(Boolean).join(" · ");
  show(nav, allowed.map((name) => h("a", { href: `#${name}`, "data-key": name, "aria-current": name === shown && "page" }, title(name))));
  show(who, `${me.name} · ${me.role}`, h("button", { onclick: signOut }, "Sign out"));
}

/** @param {string | undefined} path @param {AbortSignal} left */
async function showTools(path, left) {
  await tools.load(path, left);
  if (!left.aborted) show(trouble);
}

function signOut() {
  following.abort();
  enter("");
  endLogin().finally(route);
}

/** Shows the form for a token. @param {string} why the refusal to show; if it's empty, the form keeps its last one */
function signInForm(why) {
  following.abort();
  allowed = [];
  for (const part of [nav, who, trouble]) part.replaceChildren();
  if (shown !== SIGN_IN) {
    enter(SIGN_IN);
    view.append(tokenForm());
    view.querySelector("input").focus();
  }
  if (why) show(view.querySelector("[role=alert]"), why);
}

function tokenForm() {
  const token = h("input", { type: "password", required: "", autocomplete: "current-password" });
  const refusal = h("p", { role: "alert", class: "bad" });
  const onsubmit = (event) => {
    event.preventDefault();
    signIn(token.value).then(route, (e) => show(refusal, e.details?.detail ?? e.message));
  };
  return h("form", { class: "card narrow", onsubmit }, h("h1", {}, "Sign in"),
    h("p", {}, "On the host's machine, ", h("code", {}, "snakepit page"), " prints a link that signs you in, and this makes a token: ", h("code", {}, "snakepit token create --role operate")),
    h("label", {}, "Token", token), refusal, h("button", { class: "primary" }, "Sign in"));
}

addEventListener("hashchange", navigate);
addEventListener("refresh", route);
route();
