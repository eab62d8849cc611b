// Shows the texts that follow each other in a stream as one text.

import { h, pre, show } from "./dom.js";
import { cutNote } from "./result.js";

const MAX_SHOWN = 1_000_000; // characters
const BLOCK = 10_000; // characters. A browser lays a block out anew when it grows, so a long text has several.

export class TextRun {
  /** @type {string[]} */
  #texts = [];
  #separator;
  #drawn = 0; // of the texts
  #length = 0; // of the drawn texts and their separators, shown or not
  #blockLength = 0;
  #isAtLineStart = true;
  #box = pre("");
  #note = h("div");
  element = h("div", {}, this.#box, this.#note);

  /** @param {string} text */
  add(text) {
    this.#texts.push(text);
  }

  /** Appends the new texts. What is shown already stays, and so keeps its selection. @param {string} separator follows each text */
  draw(separator) {
    if (separator !== this.#separator) this.#restart(separator);
    const added = this.#texts.slice(this.#drawn).map((text) => text + separator).join("");
    const room = MAX_SHOWN - this.#length;
    if (room > 0 && added) this.#append(added.slice(0, room));
    this.#drawn = this.#texts.length;
    this.#length += added.length;
    if (this.#length > MAX_SHOWN) show(this.#note, cutNote(MAX_SHOWN, this.#length, "characters"));
  }

  #restart(separator) {
    this.#separator = separator;
    this.#drawn = 0;
    this.#length = 0;
    this.#blockLength = 0;
    this.#box.replaceChildren(h("div"));
    this.#note.replaceChildren();
  }

  /** Follows the text's end, unless the user has scrolled away from it. @param {string} text */
  #append(text) {
    const box = this.#box;
    const follows = this.#length > 0 && box.scrollHeight - box.scrollTop - box.clientHeight < 2;
    if (this.#blockLength > BLOCK && this.#isAtLineStart) {
      box.append(h("div"));
      this.#blockLength = 0;
    }
    box.lastChild.append(text);
    this.#blockLength += text.length;
    this.#isAtLineStart = text.endsWith("\n");
    if (follows) box.scrollTop = box.scrollHeight;
  }
}
