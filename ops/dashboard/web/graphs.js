// The graphs of a page. They share one history, and one time that is pointed at.

import { byId, update } from "./dom.js";
import { age, clock } from "./format.js";
import { Graph } from "./graph.js";
import { showNote } from "./marks.js";
import { poll } from "./poll.js";

export class Graphs {
  #graphs;
  /** @type {Api.History} */
  #history = { at_ms: [], series: {} };
  /** @type {number | null} */
  #pointedMs = null;

  /**
   * @param {import("./graph.js").Plan[]} plans
   * @param {() => string} minutes
   */
  constructor(plans, minutes) {
    this.#graphs = plans.map((plan) => new Graph(byId("graphs"), plan));
    for (const graph of this.#graphs) this.#listen(graph);
    document.addEventListener("themechange", () => this.#draw());
    this.refresh = poll({
      path: () => `history?minutes=${minutes()}`,
      everyMs: 5000,
      onData: (/** @type {Api.History} */ history) => {
        this.#history = history;
        showNote("graphs", spanText(history.at_ms, Number(minutes())), { isOld: false });
        this.#draw();
      },
      onFailure: ({ text }) => showNote("graphs", text, { isOld: true }),
    });
  }

  #draw() {
    for (const graph of this.#graphs) graph.show(this.#history);
    this.#point(this.#pointedMs);
  }

  /** Returns the point that is nearest to the pointed time, or null. */
  #index() {
    const [times, ms] = [this.#history.at_ms, this.#pointedMs];
    if (ms === null || times.length === 0) return null;
    return times.reduce((best, at, i) => (Math.abs(at - ms) < Math.abs(times[best] - ms) ? i : best), 0);
  }

  /** @param {number | null} ms */
  #point(ms) {
    this.#pointedMs = ms;
    const index = this.#index();
    for (const graph of this.#graphs) graph.point(index);
  }

  /** @param {Graph} graph */
  #listen(graph) {
    const plot = /** @type {HTMLElement} */ (graph.plot);
    const follow = (/** @type {PointerEvent} */ event) => this.#point(graph.timeAt(event.clientX));
    plot.addEventListener("pointerdown", follow);
    plot.addEventListener("pointermove", follow);
    plot.addEventListener("pointerleave", (event) => event.pointerType === "touch" || this.#point(null));
    plot.addEventListener("pointercancel", () => this.#point(null));
    plot.addEventListener("blur", () => this.#point(null));
    plot.addEventListener("keydown", (event) => {
      const times = this.#history.at_ms;
      const now = this.#index() ?? times.length;
      /** @type {Record<string, number | undefined>} */
      const targets = { ArrowLeft: now - 1, ArrowRight: now + 1, Home: 0, End: times.length };
      const target = targets[event.key];
      if (event.key === "Escape") this.#point(null);
      if (target === undefined || times.length === 0 || event.altKey || event.metaKey) return;
      event.preventDefault();
      this.#point(times[Math.max(0, Math.min(target, times.length - 1))]);
      update(byId("reading"), graph.point(this.#index()));
    });
  }
}

/**
 * @param {number[]} times
 * @param {number} minutes
 */
function spanText(times, minutes) {
  if (times.length < 2) return "Collecting the first points";
  const seconds = (times[times.length - 1] - times[0]) / 1000;
  if (seconds > minutes * 60 - 30) return `Since ${clock(times[0]).slice(0, 5)}`;
  return `The ${age(seconds)} since this process started`;
}
