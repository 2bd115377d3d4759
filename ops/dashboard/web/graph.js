// One graph over time. Its legend has the newest values, or those of the time that is pointed at.

import { roundUp, timeTicks } from "./axes.js";
import { element, themed, update } from "./dom.js";
import { bytes, clock } from "./format.js";

/**
 * @typedef {object} Line
 * @property {string} series Its name in the API.
 * @property {string} label
 * @property {"first" | "second" | "third" | "muted" | "problem"} colour A variable of theme.css.
 * @property {"area" | "dashed"} [style]
 */

/**
 * @typedef {object} Plan
 * @property {string} title
 * @property {string} [unit]
 * @property {import("./format.js").Format} format
 * @property {number} topMin The axis reaches at least this value, so that noise stays flat.
 * @property {Line[]} lines
 */

const SPAN_MIN_MS = 10000;

export class Graph {
  #plan;
  #canvas = document.createElement("canvas");
  /** @type {import("chart.js").Chart<"line"> | undefined} */
  #chart;
  #legend = element("dl", { class: "legend" });
  #time = element("span", { class: "unit" });
  #cursor = element("div", { class: "cursor", hidden: "" });
  /** @type {Api.History} */
  #history = { at_ms: [], series: {} };
  /** @type {{value: number, label: string}[]} */
  #ticks = [];

  /**
   * @param {Element} host
   * @param {Plan} plan
   */
  constructor(host, plan) {
    this.#plan = plan;
    this.plot = element("div", {
      class: "plot", tabindex: 0, role: "application",
      "aria-label": `Graph: ${plan.title}. The left and right arrow keys choose a time.`,
    }, this.#canvas, this.#cursor);
    const card = element("figure", { class: "card graph" },
      element("figcaption", {}, element("h3", {}, plan.title), this.#time), this.#legend, this.plot);
    host.append(card);
  }

  /** @param {Api.History} history */
  show(history) {
    this.#history = history;
    const { lines, format, topMin } = this.#plan;
    const valuesOf = (/** @type {Line} */ line) => history.series[line.series] ?? [];
    /** @type {import("chart.js").ChartDataset<"line">[]} */
    const datasets = lines.map((line) => {
      const values = valuesOf(line);
      const colour = themed(line.colour);
      return {
        data: history.at_ms.map((x, i) => ({ x, y: values[i] ?? NaN })),
        borderColor: colour,
        borderWidth: line.style === "dashed" ? 1.25 : 1.75,
        borderDash: line.style === "dashed" ? [3, 3] : [],
        clip: 4,
        borderJoinStyle: "round",
        fill: line.style === "area",
        backgroundColor: `${colour}22`,
        pointBackgroundColor: colour,
        // A value between two gaps has no line, so it needs a dot.
        pointRadius: values.map((_, i) => (values[i - 1] == null && values[i + 1] == null ? 1.5 : 0)),
      };
    });

    const max = history.at_ms.at(-1) ?? SPAN_MIN_MS;
    const min = Math.min(history.at_ms[0] ?? 0, max - SPAN_MIN_MS);
    const highest = Math.max(topMin, ...lines.flatMap(valuesOf).map((value) => value ?? 0));
    const options = this.#options({ min, max, top: roundUp(highest, format === bytes) });
    if (this.#chart) {
      this.#chart.data.datasets = datasets;
      this.#chart.options = options;
      this.#chart.update();
    } else {
      // A chart without data would only delay the first screen.
      this.#chart = new Chart(this.#canvas, { type: "line", data: { datasets }, options });
    }
  }

  /**
   * Returns the time below a place of the window.
   * @param {number} clientX
   */
  timeAt(clientX) {
    return this.#chart?.scales.x.getValueForPixel(clientX - this.plot.getBoundingClientRect().left) ?? 0;
  }

  /**
   * Fills the legend, and returns its content as a sentence.
   * @param {number | null} index A point of the history, or null for the newest.
   */
  point(index) {
    const { lines, format, unit = "" } = this.#plan;
    const { at_ms: times, series } = this.#history;
    const texts = lines.map((line) => format(series[line.series]?.[index ?? times.length - 1]));
    update(this.#legend, ...lines.map((line, i) =>
      element("div", { "data-colour": line.colour, "data-style": line.style },
        element("dt", {}, line.label), element("dd", {}, texts[i]))));
    update(this.#time, index === null ? unit : `at ${clock(times[index])}`);
    this.#cursor.toggleAttribute("hidden", index === null);
    if (index === null) return "";
    this.#cursor.style.left = `${this.#chart?.scales.x.getPixelForValue(times[index])}px`;
    return `${clock(times[index])}: ${lines.map((line, i) => `${line.label} ${texts[i]}`).join(", ")}`;
  }

  /**
   * @param {{min: number, max: number, top: number}} limits The times, and the highest value.
   * @returns {import("chart.js").ChartOptions<"line">}
   */
  #options({ min, max, top }) {
    const ticks = { color: themed("muted"), font: { family: themed("sans"), size: 11 } };
    return {
      animation: false,
      events: [],
      parsing: false,
      maintainAspectRatio: false,
      plugins: { legend: { display: false }, tooltip: { enabled: false } },
      scales: {
        x: {
          type: "linear",
          min,
          max,
          grid: { drawOnChartArea: false, drawBorder: false, tickLength: 4, color: themed("line") },
          ticks: { ...ticks, maxRotation: 0, autoSkip: false, callback: (_, i) => this.#ticks[i]?.label },
          afterBuildTicks: (axis) => {
            const pixels = this.#history.at_ms.length ? this.plot.clientWidth - 50 : 0;
            this.#ticks = timeTicks({ fromMs: axis.min, toMs: axis.max, pixels });
            axis.ticks = this.#ticks.map(({ value }) => ({ value }));
          },
        },
        y: {
          min: 0,
          max: top,
          grid: { drawBorder: false, drawTicks: false, color: themed("line") },
          ticks: { ...ticks, padding: 6, callback: (value) => (value ? this.#plan.format(+value) : "0") },
          afterBuildTicks: (axis) => {
            axis.ticks = [0, axis.max / 2, axis.max].map((value) => ({ value }));
          },
        },
      },
    };
  }
}
