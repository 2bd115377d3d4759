// Polls the heat map, and describes the cell that the reader points at.

import { byId, choice, element, update } from "./dom.js";
import { bytes, clock, counted } from "./format.js";
import { drawHeatMap, frameCell } from "./heat_picture.js";
import { boundaryName, keyBytes } from "./keys.js";
import { showNote } from "./marks.js";
import { poll } from "./poll.js";

/** @typedef {import("./heat_picture.js").Cell} Cell */

export class HeatMap {
  /** @type {Api.HeatMap} */
  #map = { metric: "writes", at_ms: [], step_ms: 0, rows: [], unit: 1, values: [] };
  /**
   * Rows and columns shift with each reply, so the pointed cell is kept as a time and a key.
   * @type {{ms: number, key: string, row: number} | null}
   */
  #pointed = null;

  /** @param {() => string} minutes */
  constructor(minutes) {
    const metric = choice("metric", () => this.refresh());
    this.refresh = poll({
      path: () => `heatmap?metric=${metric()}&minutes=${minutes()}`,
      everyMs: 10000,
      onData: (/** @type {Api.HeatMap} */ map) => {
        // A process has no data for its first seconds, and those need no room.
        const first = Math.max(0, map.values.findIndex(Boolean));
        const values = map.values.slice(first).map((column) => column && column.map((n) => n * map.unit));
        this.#map = { ...map, at_ms: map.at_ms.slice(first), unit: 1, values };
        showNote("heat", "Time runs to the right, and keys run down", { isOld: false });
        this.#draw();
      },
      onFailure: ({ text }) => showNote("heat", text, { isOld: true }),
    });
    this.#listen(byId("heat-plot"));
    document.addEventListener("themechange", () => this.#draw());
    new ResizeObserver(() => this.#draw()).observe(byId("heat-plot"));
  }

  #isEmpty() {
    return this.#map.rows.length === 0 || !this.#map.values.some(Boolean);
  }

  #draw() {
    byId("heat-empty").hidden = !this.#isEmpty();
    byId("heat-plot").dataset.metric = this.#isEmpty() ? "" : this.#map.metric;
    drawHeatMap(this.#map);
    this.#describe();
  }

  /** @returns {Cell | null} */
  #pointedCell() {
    const { at_ms: times, rows } = this.#map;
    const pointed = this.#pointed;
    if (!pointed || this.#isEmpty()) return null;
    const column = Math.min(times.filter((ms) => ms < pointed.ms).length, times.length - 1);
    const starts = rows.map((row) => keyBytes(row.start));
    // Very long keys are cut, so several rows may have the same start.
    if (starts[pointed.row] === pointed.key) return { column, row: pointed.row };
    return { column, row: Math.max(0, starts.filter((start) => start <= pointed.key).length - 1) };
  }

  /**
   * Returns the highest cell of the newest column that has data.
   * @returns {Cell | null}
   */
  #highestCell() {
    if (this.#isEmpty()) return null;
    const column = this.#map.values.map(Boolean).lastIndexOf(true);
    const values = this.#map.values[column] ?? [];
    return { column, row: values.indexOf(Math.max(...values)) };
  }

  /** @param {Cell | null} cell It may lie outside the map. */
  #point(cell) {
    const { at_ms: times, step_ms: stepMs, rows } = this.#map;
    this.#pointed = null;
    if (cell && !this.#isEmpty()) {
      const row = Math.max(0, Math.min(cell.row, rows.length - 1));
      const endMs = times[Math.max(0, Math.min(cell.column, times.length - 1))];
      this.#pointed = { ms: endMs - stepMs / 2, key: keyBytes(rows[row].start), row };
    }
    this.#describe();
  }

  #describe() {
    const pointed = this.#pointedCell();
    const cell = pointed ?? this.#highestCell();
    frameCell(this.#map, pointed);
    const subject = pointed ? "This cell" : this.#map.metric === "size" ? "Largest now" : "Busiest now";
    const facts = cell ? factsOf(this.#map, cell, subject) : [];
    // Without any load, the highest cell is merely the first one, so its place is left out.
    const isIdle = cell && !pointed && !this.#map.values[cell.column]?.[cell.row];
    update(byId("heat-cell"), ...(isIdle ? facts.slice(0, 2) : facts));
  }

  /** @param {HTMLElement} plot */
  #listen(plot) {
    const follow = (/** @type {PointerEvent} */ event) => {
      const box = plot.getBoundingClientRect();
      this.#point({
        column: Math.floor(((event.clientX - box.left) / box.width) * this.#map.at_ms.length),
        row: Math.floor(((event.clientY - box.top) / box.height) * this.#map.rows.length),
      });
    };
    // A click holds its cell, so that the mouse can leave the map to copy a key.
    let isHeld = false;
    plot.addEventListener("pointerdown", (event) => {
      isHeld = event.pointerType !== "mouse" || !isHeld;
      follow(event);
    });
    plot.addEventListener("pointermove", (event) => (isHeld && !event.buttons) || follow(event));
    plot.addEventListener("pointerleave", () => isHeld || this.#point(null));
    plot.addEventListener("keydown", (event) => {
      if (event.key === "Escape") {
        isHeld = false;
        this.#point(null);
      }
      const pointed = this.#pointedCell();
      const from = pointed ?? this.#highestCell();
      const to = from && moved(from, event.key);
      if (!to || event.altKey || event.metaKey) return;
      event.preventDefault();
      this.#point(pointed ? to : from);
      update(byId("reading"), byId("heat-cell").innerText);
    });
  }
}

/**
 * Returns the cell to which a key of the keyboard leads.
 * @param {Cell} cell
 * @param {string} key
 * @returns {Cell | undefined}
 */
function moved({ column, row }, key) {
  return {
    ArrowLeft: { column: column - 1, row },
    ArrowRight: { column: column + 1, row },
    ArrowUp: { column, row: row - 1 },
    ArrowDown: { column, row: row + 1 },
    PageUp: { column, row: row - 10 },
    PageDown: { column, row: row + 10 },
    Home: { column: 0, row },
    End: { column: Infinity, row },
  }[key];
}

/**
 * @param {Api.HeatMap} map
 * @param {Cell} cell
 * @param {string} subject
 */
function factsOf(map, cell, subject) {
  const row = map.rows[cell.row];
  const value = map.values[cell.column]?.[cell.row];
  const end = map.rows[cell.row + 1]?.start ?? "";
  const endMs = map.at_ms[cell.column];
  const amount = map.metric === "size" ? bytes(value) : `${counted(value ?? 0, map.metric.slice(0, -1))}/s`;
  const region = row.region_id ? `region ${row.region_id}` : "not known";
  const stores = row.store_ids.map((id) => (id === row.leader_store_id ? `${id} (leader)` : id));
  /** @type {(name: string, title: string, ...content: import("./dom.js").Child[]) => Element} */
  const fact = (name, title, ...content) => element("div", { "data-key": name },
    element("dt", {}, title), element("dd", {}, ...content));
  /** @type {(key: string, otherwise: string) => import("./dom.js").Child} */
  const border = (key, otherwise) => (key ? element("code", { title: key }, boundaryName(key)) : otherwise);
  return [
    fact("value", subject, value === undefined ? "no data" : amount),
    fact("time", "Time", `${clock(endMs - map.step_ms)} – ${clock(endMs)}`),
    fact("region", row.regions > 1 ? `Busiest of ${counted(row.regions, "region")}` : "Held by", region),
    fact("stores", "Stores", stores.join(", ") || "not known"),
    fact("range", "Keys", "from ", border(row.start, "the first key"), " to ", border(end, "the end")),
  ];
}
