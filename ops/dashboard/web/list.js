// A list that shows its first items, and the others on request.

import { element, update } from "./dom.js";
import { count } from "./format.js";

export class List {
  #items;
  #limit;
  #empty;
  #more = element("button", { type: "button", class: "more", hidden: "" });
  #isOpen = false;
  #redraw = () => {};

  /**
   * @param {Element} host The list appends its button and its note to this element.
   * @param {{limit: number, empty?: string, items?: Element}} options
   *   `items` is the parent of the items, if that is not a new `ul`.
   */
  constructor(host, { limit, empty = "", items = host.appendChild(element("ul")) }) {
    this.#items = items;
    this.#limit = limit;
    this.#empty = element("p", { class: "empty", hidden: "" }, empty);
    host.append(this.#empty, this.#more);
    this.#more.addEventListener("click", () => {
      this.#isOpen = !this.#isOpen;
      this.#redraw();
    });
  }

  /**
   * @template Item
   * @param {Item[]} items
   * @param {(item: Item) => Element} draw
   */
  show(items, draw) {
    this.#redraw = () => this.show(items, draw);
    update(this.#items, ...(this.#isOpen ? items : items.slice(0, this.#limit)).map(draw));
    update(this.#more, this.#isOpen ? "Show fewer" : `Show all ${count(items.length)}`);
    this.#more.setAttribute("aria-expanded", `${this.#isOpen}`);
    this.#more.toggleAttribute("hidden", items.length <= this.#limit);
    this.#empty.toggleAttribute("hidden", items.length > 0 || !this.#empty.textContent);
  }
}
