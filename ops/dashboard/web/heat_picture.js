// Draws the heat map: its cells, its axes and its legend.

import { roundUp, timeTicks } from "./axes.js";
import { byId, element, themed, update } from "./dom.js";
import { bytes, rate } from "./format.js";
import { heatShades, shadeOf } from "./heat_colours.js";
import { boundaryName } from "./keys.js";

/** @typedef {{column: number, row: number}} Cell */

const LABEL_PIXELS = 22;
const TOP_RATE_MIN = 40; // An idle cluster must not look hot.
const canvas = /** @type {HTMLCanvasElement} */ (byId("heat-cells"));

/** @param {Api.HeatMap} map */
export function drawHeatMap(map) {
  const isSize = map.metric === "size";
  const peaks = map.values.map((column) => Math.max(0, ...column ?? []));
  const top = roundUp(Math.max(isSize ? 1024 : TOP_RATE_MIN, ...peaks), isSize);
  const shades = heatShades(document.documentElement.dataset.theme === "dark");
  drawCells(map, (value) => shadeOf(shades, value / top));
  drawKeys(map.rows);
  drawTimes(map);

  const format = isSize ? bytes : rate;
  byId("heat-shades").style.backgroundImage = `linear-gradient(to right, ${shades.join()})`;
  update(byId("heat-scale"),
    ...["0", format(top / 4), format(top)].map((text) => element("span", {}, text)));
  update(byId("heat-unit"), isSize ? "size" : "keys per second");
}

/**
 * Puts a frame around a cell, or removes it.
 * @param {Api.HeatMap} map
 * @param {Cell | null} cell
 */
export function frameCell(map, cell) {
  byId("heat-row").hidden = !cell;
  if (!cell) return;
  const [width, height] = [100 / map.at_ms.length, 100 / map.rows.length];
  Object.assign(byId("heat-row").style, { top: `${cell.row * height}%`, height: `${height}%` });
  Object.assign(byId("heat-frame").style, { left: `${cell.column * width}%`, width: `${width}%` });
}

/**
 * @param {Api.HeatMap} map
 * @param {(value: number) => string} colourOf
 */
function drawCells({ rows, values }, colourOf) {
  canvas.width = Math.round(canvas.clientWidth * devicePixelRatio);
  canvas.height = Math.round(canvas.clientHeight * devicePixelRatio);
  const context = canvas.getContext("2d");
  if (!context) return;
  const x = (/** @type {number} */ column) => Math.round((column * canvas.width) / values.length);
  const y = (/** @type {number} */ row) => Math.round((row * canvas.height) / rows.length);

  // A column without data stays transparent, and shows the stripes behind the canvas.
  values.forEach((column, i) => column?.forEach((value, row) => {
    context.fillStyle = colourOf(value);
    context.fillRect(x(i), y(row), x(i + 1) - x(i), y(row + 1) - y(row));
  }));
  if (canvas.clientHeight / rows.length < 10) return;
  context.fillStyle = themed("card");
  for (let row = 1; row < rows.length; row++) {
    context.fillRect(0, y(row), canvas.width, Math.round(devicePixelRatio));
  }
}

/** @param {Api.HeatRow[]} rows */
function drawKeys(rows) {
  const every = Math.ceil((LABEL_PIXELS * rows.length) / Math.max(canvas.clientHeight, 1));
  const places = rows.map((_, i) => i).filter((i) => i % every === 0 && i + every <= rows.length);
  const names = places.map((i) => (rows[i].start ? boundaryName(rows[i].start) : "first key"));
  // Long neighbours often differ only near their ends, so the common beginning gives way.
  const labels = names.map((name, i) => {
    const shared = Math.max(sharedLength(name, names[i - 1]), sharedLength(name, names[i + 1]));
    const isCut = name.length > 20 && shared > 12;
    return element("span", { title: name }, isCut ? `…${name.slice(shared - 8)}` : name);
  });
  place(byId("heat-keys"), labels, "top", places.map((i) => i / rows.length));
}

/**
 * @param {string} one
 * @param {string} [other]
 */
function sharedLength(one, other = "") {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length++;
  return length;
}

/** @param {Api.HeatMap} map */
function drawTimes({ at_ms: times, step_ms: stepMs }) {
  const [fromMs, toMs, pixels] = [times[0] - stepMs, times[times.length - 1], canvas.clientWidth];
  const partOf = (/** @type {number} */ ms) => (ms - fromMs) / (toMs - fromMs);
  const ticks = times.length ? timeTicks({ fromMs, toMs, pixels: pixels * 0.9 }) : [];
  place(byId("heat-times"), ticks.map(({ label }) => element("span", {}, label)), "left",
    ticks.map(({ value }) => partOf(value)));
}

/**
 * @param {HTMLElement} axis
 * @param {Element[]} labels
 * @param {"top" | "left"} side
 * @param {number[]} parts The place of each label, from 0 to 1.
 */
function place(axis, labels, side, parts) {
  update(axis, ...labels);
  axis.querySelectorAll("span").forEach((label, i) => {
    label.style[side] = `${100 * parts[i]}%`;
  });
}
