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

const SPAN_MIN_MS = 20000;

export class Graph {
  #plan;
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
    const canvas = document.createElement("canvas");
    this.plot = element("div", {
      class: "plot", tabindex: 0, role: "application",
      "aria-label": `Graph: ${plan.title}. The left and right arrow keys choose a time.`,
    }, canvas, this.#cursor);
    this.card = element("figure", { class: "card graph" },
      element("figcaption", {}, element("h3", {}, plan.title), this.#time), this.#legend, this.plot);
    host.append(this.card);
    this.#chart = new Chart(canvas, { type: "line", data: { datasets: [] }, options: this.#options() });
  }

  /** @param {Api.History} history */
  show(history) {
    this.#history = history;
    const { lines, format, topMin } = this.#plan;
    const valuesOf = (/** @type {Line} */ line) => history.series[line.series] ?? [];
    this.#chart.data.datasets = lines.map((line) => {
      const values = valuesOf(line);
      const colour = themed(line.colour);
      return {
        data: history.at_ms.map((x, i) => ({ x, y: values[i] ?? NaN })),
        borderColor: colour,
        borderWidth: line.style === "dashed" ? 1.25 : 1.75,
        borderDash: line.style === "dashed" ? [3, 3] : [],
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
    Object.assign(this.#chart.options.scales?.x ?? {}, { min, max });
    Object.assign(this.#chart.options.scales?.y ?? {}, { max: roundUp(highest, format === bytes) });
    this.#chart.update();
  }

  /**
   * Returns the time below a place of the window.
   * @param {number} clientX
   */
  timeAt(clientX) {
    return this.#chart.scales.x.getValueForPixel(clientX - this.plot.getBoundingClientRect().left) ?? 0;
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
    this.#cursor.style.left = `${this.#chart.scales.x.getPixelForValue(times[index])}px`;
    return `${clock(times[index])}: ${lines.map((line, i) => `${line.label} ${texts[i]}`).join(", ")}`;
  }

  /** @returns {import("chart.js").ChartOptions<"line">} */
  #options() {
    const ticks = { color: () => themed("muted"), font: { family: themed("sans"), size: 11 } };
    return {
      animation: false,
      events: [],
      parsing: false,
      maintainAspectRatio: false,
      plugins: { legend: { display: false }, tooltip: { enabled: false } },
      scales: {
        x: {
          type: "linear",
          grid: { drawOnChartArea: false, drawBorder: false, tickLength: 4, color: () => themed("line") },
          ticks: { ...ticks, maxRotation: 0, autoSkip: false, align: "inner",
            callback: (_, i) => this.#ticks[i]?.label },
          afterBuildTicks: (axis) => {
            const pixels = this.plot.clientWidth - 50;
            this.#ticks = this.#history.at_ms.length
              ? timeTicks({ fromMs: axis.min, toMs: axis.max, pixels }) : [];
            axis.ticks = this.#ticks.map(({ value }) => ({ value }));
          },
        },
        y: {
          min: 0,
          grid: { drawBorder: false, drawTicks: false, color: () => themed("line") },
          ticks: { ...ticks, padding: 6, callback: (value) => (value ? this.#plan.format(+value) : "0") },
          afterBuildTicks: (axis) => {
            axis.ticks = [0, axis.max / 2, axis.max].map((value) => ({ value }));
          },
        },
      },
    };
  }
}
