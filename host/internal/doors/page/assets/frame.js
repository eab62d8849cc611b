// Shows a cell's HTML or SVG in frame.html. That document's policy and the sandbox each keep scripts from running.

import { h } from "./dom.js";

/** No policy stops a link's preconnect or a refresh. The others could show nothing. */
const REMOVED = "link, meta, base, script, iframe, object, embed";
const SCROLLBAR = 16; // pixels

/** @param {string} markup @param {string} title */
export function frame(markup, title) {
  const element = h("iframe", { sandbox: "allow-same-origin", src: "assets/frame.html", title, height: 0, onload: () => fill(element, markup) });
  return element;
}

function fill(element, markup) {
  const place = element.contentDocument?.getElementById("output");
  if (!place) return; // a proxy's error page lacks the policy
  const inert = place.ownerDocument.createElement("template");
  inert.innerHTML = markup;
  for (const part of inert.content.querySelectorAll(REMOVED)) part.remove();
  for (const link of inert.content.querySelectorAll("a, area")) {
    link.removeAttribute("href");
    link.removeAttribute("xlink:href");
  }
  place.append(inert.content);
  const fit = () => element.setAttribute("height", place.offsetHeight + (place.scrollWidth > place.clientWidth ? SCROLLBAR : 0));
  fit();
  new ResizeObserver(() => requestAnimationFrame(fit)).observe(place);
}
