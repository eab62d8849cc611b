// Links to the views that list workers and sessions. The role call lacks those views.

import { hashOf } from "./address.js";
import { h } from "./dom.js";

/** @param {string} id */
export const workerLink = (id) => h("a", { href: hashOf("overview", { search: id }) }, id);

/** @param {string} id */
export const sessionLink = (id) => h("a", { href: hashOf("sessions", { search: id }) }, id);
