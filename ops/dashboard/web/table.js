// A table that the reader can sort by its columns. On a phone, each row becomes a card.

import { element } from "./dom.js";
import { List } from "./list.js";

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => import("./dom.js").Child[]} cell
 * @property {(row: Row) => number | string | null} order Numbers descend first, and texts ascend.
 * @property {string} [style] A class for the cells: "number", "wide" or "first".
 */

const COLLATOR = new Intl.Collator("en", { numeric: true });

/**
 * @template Row
 * @param {string} title
 * @param {(row: Row) => number | null} value
 * @param {import("./format.js").Format} format
 * @returns {Column<Row>}
 */
export function numberColumn(title, value, format) {
  return { title, cell: (row) => [format(value(row))], order: value, style: "number" };
}

/** @template Row */
export class Table {
  #options;
  #table;
  #list;
  /** @type {Row[]} */
  #rows = [];
  /** @type {{column: Column<Row>, sign: number} | null} */
  #sorting = null;

  /**
   * @param {Element} host
   * @param {object} options
   * @param {string} options.label
   * @param {Column<Row>[]} options.columns
   * @param {(row: Row) => string | number} options.key
   * @param {(row: Row) => import("./marks.js").Tone} [options.tone]
   * @param {number} options.limit
   * @param {string} options.empty
   */
  constructor(host, options) {
    this.#options = options;
    const items = element("tbody");
    const heads = element("tr", {}, ...options.columns.map((column) => this.#head(column)));
    this.#table = element("table", { "aria-label": options.label, hidden: "" },
      element("thead", {}, heads), items);
    host.append(this.#table);
    this.#list = new List(host, { limit: options.limit, empty: options.empty, items });
  }

  /** @param {Row[]} rows They are shown in this order until the reader chooses another. */
  show(rows) {
    this.#rows = rows;
    const { columns, key, tone } = this.#options;
    this.#table.toggleAttribute("hidden", rows.length === 0);
    this.#list.show(this.#sorted(), (row) =>
      element("tr", { "data-key": key(row), "data-tone": tone?.(row) },
        ...columns.map((column) =>
          element("td", { class: column.style, "data-title": column.title }, ...column.cell(row)))));
  }

  #sorted() {
    if (!this.#sorting) return this.#rows;
    const { column, sign } = this.#sorting;
    return [...this.#rows].sort((one, other) => {
      const [a, b] = [column.order(one), column.order(other)];
      if (typeof a === "string" && typeof b === "string") return sign * COLLATOR.compare(a, b);
      return sign * (Number(b ?? -1) - Number(a ?? -1));
    });
  }

  /**
   * The first click sorts, the second reverses, and the third restores the usual order.
   * @param {Column<Row>} column
   */
  #head(column) {
    const button = element("button", { type: "button" }, column.title);
    const head = element("th", { scope: "col", class: column.style }, button);
    button.addEventListener("click", () => {
      const before = this.#sorting?.column === column ? this.#sorting.sign : 0;
      this.#sorting = before < 0 ? null : { column, sign: before ? -1 : 1 };
      this.#table.querySelector("[aria-sort]")?.removeAttribute("aria-sort");
      if (this.#sorting) {
        const isText = this.#rows.some((row) => typeof column.order(row) === "string");
        head.setAttribute("aria-sort", isText === (before === 0) ? "ascending" : "descending");
      }
      this.show(this.#rows);
    });
    return head;
  }
}
