import { parse } from "./json.js";

/** A proxy may serve the host under a sub-path, and other hosts beside it. */
const BASE = new URL("..", import.meta.url);
const LOGIN = `login ${BASE.pathname}`;
const MAX_BUSY_MS = 20; // of reading a stream without a pause
const MAX_SILENCE_MS = 10_000; // in the answer to a request that the host answers at once

/** @param {string} path as the host's routes have it */
export const addressOf = (path) => new URL(`.${path}`, BASE).href;

/** Encodes a name as one part of a path. A browser would resolve "." and "..", in any encoding. @param {string} name */
export function segment(name) {
  if (name === "." || name === "..") throw new Error(`A browser can't ask for the name "${name}". The command line can.`);
  return encodeURIComponent(name);
}

/** An error that the host has answered with. */
export class Problem extends Error {
  /** @param {Record<string, any>} details */
  constructor(details) {
    const parts = [`${details.reason}: ${details.detail}`];
    if (details.may_have_run) parts.push("it may have run");
    if (details.hint) parts.push(details.hint);
    super(parts.join("; "));
    this.details = details;
  }
}

/** @param {string} method @param {string} path @param {RequestInit} options @returns {Promise<Response>} */
export async function send(method, path, options = {}) {
  const headers = { "Content-Type": "application/json", "Snakepit-Login": localStorage.getItem(LOGIN) ?? "", ...options.headers };
  const response = await fetch(addressOf(path), { ...options, method, headers }).catch(throwSilence);
  if (!response.ok) throw new Problem(await problemOf(response));
  return response;
}

/** @param {unknown} cause */
function throwSilence(cause) {
  throw Object.assign(new Error("The host doesn't answer, or the connection broke; the request may have run.", { cause }), { isSilence: true });
}

/** @param {Response} response */
async function problemOf(response) {
  const problem = await response.text().then(parse).catch(() => undefined);
  if (problem?.reason) return problem;
  return { status: response.status, reason: `${response.status} ${response.statusText}`.trim(), detail: "a proxy has answered in place of the host" };
}

/** Gives the text of an answer, and fails if the host falls silent. Only tools and actions may take longer, and those use send.
 * @param {string} path @param {string} method @param {string} [body] */
export async function read(path, method = "GET", body = undefined) {
  const silence = new AbortController();
  const watched = (step) => {
    const timer = setTimeout(() => silence.abort(), MAX_SILENCE_MS);
    return step.finally(() => clearTimeout(timer));
  };
  const response = await watched(send(method, path, { body, signal: silence.signal }));
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = ""; ; ) {
    const part = await watched(reader.read()).catch(throwSilence);
    if (part.done) return text;
    text += part.value;
  }
}

/** @param {string} path */
export const get = async (path) => JSON.parse(await read(path));

/** @param {string} secret a token, or a code of `snakepit serve` */
export async function signIn(secret) {
  const { key } = JSON.parse(await read("/login", "POST", secret));
  localStorage.setItem(LOGIN, key);
}

/** Reports whether this browser has signed in, and not out. The host may have forgotten the login. */
export const hasSignedIn = () => localStorage.getItem(LOGIN) !== null;

export const endLogin = () => read("/logout", "POST").finally(() => localStorage.removeItem(LOGIN));

/** Yields the objects of a stream. @param {Response} response */
export async function* events(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  let pausedAt = performance.now();
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = part.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop();
    for (const line of lines) {
      yield parse(line);
      if (performance.now() - pausedAt < MAX_BUSY_MS) continue;
      await pause();
      pausedAt = performance.now();
    }
  }
}

/** Lets the browser handle clicks and draw. A timer would wait for a second in a hidden tab. */
function pause() {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(null);
  }).finally(() => port1.close());
}
