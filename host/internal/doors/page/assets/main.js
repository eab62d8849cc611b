// Chooses the view, and keeps it up to date.
//
// What the user leaves is taken away at once, before the host is asked for what comes next. An answer only
// fills an empty view or patches the one that is shown, so it discards nothing, however late it comes.
// Each view asks the host every few seconds, so each notices that the host is away or the login has ended.

import { calls, logs } from "./activity.js";
import { address } from "./address.js";
import { endLogin, get, signIn } from "./api.js";
import { h, show } from "./dom.js";
import { errors } from "./errors.js";
import { forgetRecord } from "./jobrecord.js";
import { jobs } from "./jobs.js";
import { tokenForm, USED_LINK, whySignedOut } from "./signin.js";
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
let interrupted = ""; // the address at which the form to sign in has appeared
/** Whether a refusal of the login may come from another node: the host is one of several, or the login is new and hasn't worked yet. */
let mayBeOtherNode = false;

/** @param {string} wanted */
const viewFor = (wanted) => (allowed.includes(wanted) ? wanted : allowed[0]);

/** Empties the view for another one. The view that is shown already stays as it is, and a tool's form outlasts signing in again.
 * @param {string} name */
function enter(name) {
  if (name === shown) return;
  shown = name;
  if (name !== SIGN_IN && name !== "tools") tools.close();
  forgetRecord();
  view.replaceChildren();
}

function navigate() {
  const { view: wanted, parts } = address();
  if (wanted !== "code") tools.choose(parts[0]);
  if (allowed.length > 0) {
    const name = wanted === "code" ? "" : viewFor(wanted);
    if (name !== "tools") enter(""); // the same view with another query begins anew too
    if (name !== shown) view.focus();
    enter(name);
  }
  route();
}

/** Shows the view that the address names, until another is chosen. @param {string} [refusal] is shown if the browser has no login */
async function route(refusal) {
  following.abort();
  following = new AbortController();
  const { signal } = following;
  const { view: wanted, parts: [argument, next] } = address();
  if (wanted === "code") {
    history.replaceState(null, "", next ? `#${next}` : interrupted || "#");
    return signIn(argument).then(onSignedIn, (e) => route(e.details ? USED_LINK : undefined));
  }
  try {
    await follow(wanted, argument, signal);
  } catch (e) {
    if (signal.aborted) return;
    // A tool's own 401 never comes here, since its form shows the errors of a call.
    if (e.details?.status === 401) return signInForm((allowed.length === 0 && refusal) || whySignedOut(e.details, mayBeOtherNode));
    show(trouble, e.isSilence ? "The host doesn't answer. What is shown may be out of date." : e.message);
    setTimeout(() => {
      if (!signal.aborted) route();
    }, REFRESH_MS);
  }
}

function onSignedIn() {
  mayBeOtherNode = true;
  route();
}

/** @param {string} wanted @param {string | undefined} argument @param {AbortSignal} left */
async function follow(wanted, argument, left) {
  const me = await get("/v1/whoami");
  const members = me.role === "call" ? [] : (await get("/v1/nodes")).nodes;
  if (left.aborted) return;
  allowed = VIEWS[me.role] ?? [...VIEWS.read, "jobs", "errors", "logs", "crashes"];
  const operates = !VIEWS[me.role]; // VIEWS lists the roles that may not operate
  const name = viewFor(wanted);
  enter(name);
  showHeader(me, members.find((node) => node.self)?.name);
  for (let first = true; !left.aborted; first = false) {
    if (first || !document.hidden) {
      if (name !== "tools") await draw(name, operates, left);
      else if (first) await tools.load(argument, left);
      else await get("/v1/whoami");
      if (left.aborted) return;
      show(trouble);
      interrupted = "";
      mayBeOtherNode = members.length > 1;
    }
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
  }
}

/** @param {string} name @param {boolean} operates @param {AbortSignal} left */
async function draw(name, operates, left) {
  const content = await DRAW[name](operates);
  if (!left.aborted) show(view, content);
}

/** @param {{name: string, role: string}} me @param {string | undefined} hostName */
function showHeader(me, hostName) {
  const title = (name) => name[0].toUpperCase() + name.slice(1);
  document.title = [title(shown), hostName, "Snakepit"].filter(Boolean).join(" · ");
  show(nav, allowed.map((name) => h("a", { href: `#${name}`, "data-key": name, "aria-current": name === shown && "page" }, title(name))));
  show(who, `${me.name} · ${me.role}`, h("button", { onclick: signOut }, "Sign out"));
}

function signOut() {
  following.abort();
  enter("");
  endLogin().then(() => route(), () => signInForm("This browser is signed out. The host didn't confirm that, and forgets the login within 12 hours."));
}

/** Shows the form for a token. @param {string} why the refusal to show; if it's empty, the form keeps its last one */
function signInForm(why) {
  following.abort();
  allowed = [];
  interrupted = location.hash;
  for (const part of [nav, who, trouble]) part.replaceChildren();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close(); // it would cover the form
  if (shown !== SIGN_IN) {
    enter(SIGN_IN);
    view.append(tokenForm(onSignedIn));
    view.querySelector("input").focus();
  }
  if (why) show(view.querySelector("[role=alert]"), why);
}

/** The second click of a double click presses no button, except one that turns pages. @param {MouseEvent} event */
function dropSecondClick(event) {
  if (event.detail < 2 || !event.target.closest("button:not(.pager button)")) return;
  event.preventDefault();
  event.stopPropagation();
}

addEventListener("click", dropSecondClick, { capture: true });
addEventListener("hashchange", navigate);
addEventListener("refresh", () => route());
addEventListener("storage", () => route()); // another tab has signed in or out
route();
