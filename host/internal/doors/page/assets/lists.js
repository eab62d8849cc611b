// Search and paging for long lists.

import { address, amend } from "./address.js";
import { h, table } from "./dom.js";
import { count, hasWords } from "./format.js";

export const PAGE = 50;
const TYPING_MS = 150;

let typing;

/** Has the view drawn again at once. */
export const refresh = () => dispatchEvent(new Event("refresh"));

/** Has the view drawn again once the user stops typing. */
export function refreshAfterTyping() {
  clearTimeout(typing);
  typing = setTimeout(refresh, TYPING_MS);
}

/** The search of the view that is shown. */
export const currentSearch = () => address().query.search ?? "";

/** The box for a search that the address keeps. @param {string} what @param {() => void} [onChange] */
export const keptSearchBox = (what, onChange) => searchBox(what, currentSearch(), (search) => {
  amend({ search });
  onChange?.();
});

/** @param {string} what @param {string} value the text that a new box begins with @param {(text: string) => void} onChange */
export function searchBox(what, value, onChange) {
  const oninput = (event) => {
    onChange(event.target.value.trim());
    refreshAfterTyping();
  };
  const label = `Search ${what}`;
  return Object.assign(h("input", { type: "search", placeholder: label, "aria-label": label, maxlength: 256, oninput }), { value });
}

/** A button of a pager. One that is really disabled would lose the focus.
 * @param {string} label @param {string} sign @param {boolean} isPossible @param {() => void} turn */
export function turnButton(label, sign, isPossible, turn) {
  const onclick = () => {
    if (!isPossible) return;
    turn();
    refresh();
  };
  return h("button", { "aria-label": label, "aria-disabled": !isPossible, onclick }, sign);
}

/** @param {string} what @param {{offset: number, total: number}} place @param {(pages: 1 | -1) => void} turn */
export function pager(what, { offset, total }, turn) {
  const end = Math.min(offset + PAGE, total);
  const button = (name, sign, pages, isPossible) => turnButton(`${name} ${what}`, sign, isPossible, () => turn(pages));
  return (offset > 0 || end < total) && h("div", { class: "row pager", "data-key": "pager" },
    button("Previous", "‹", -1, offset > 0), h("small", {}, `${count(offset + 1)}–${count(end)} of ${count(total)}`), button("Next", "›", 1, end < total));
}

/** A table whose items the page has in full. It remembers its page, and the address has its search. */
export class PagedTable {
  #offset = 0;

  /** @param {string} what */
  constructor(what) {
    this.what = what;
  }

  /** @param {any[]} items @param {(item: any) => string} textOf what the search reads @param {object} columns @param {string} empty */
  draw(items, textOf, columns, empty) {
    const search = currentSearch();
    const found = items.filter((item) => hasWords(search, textOf(item)));
    const offset = this.#offset < found.length ? this.#offset : 0;
    const onSearch = () => {
      this.#offset = 0;
    };
    const turn = (pages) => {
      this.#offset = offset + pages * PAGE;
    };
    return [
      h("div", { class: "row spread" }, keptSearchBox(this.what, onSearch), pager(this.what, { offset, total: found.length }, turn)),
      table(found.slice(offset, offset + PAGE), columns, items.length > 0 ? "Nothing fits the search." : empty),
    ];
  }
}
