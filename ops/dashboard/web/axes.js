// Chooses round numbers and round times for the axes of the graphs and the heat map.

import { clock } from "./format.js";

const STEPS_SECONDS = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1200, 1800];
const LABEL_PIXELS = 76;
const EDGE_PIXELS = 22; // A label nearer to the right edge would stick out.

/**
 * Returns a round number that is at least `value`. Its half is round too.
 * @param {number} value More than 0.
 * @param {boolean} isBytes Sizes are round in powers of 1024.
 */
export function roundUp(value, isBytes) {
  const unit = isBytes ? 1024 ** Math.floor(Math.log2(value) / 10) : 1;
  const power = unit * 10 ** Math.floor(Math.log10(value / unit));
  const top = power * ([1, 1.2, 1.6, 2, 3, 4, 6, 8].find((factor) => power * factor >= value) ?? 10);
  return isBytes && top >= 1000 * unit ? 1024 * unit : top;
}

/**
 * Returns as many round times as fit beside each other.
 * @param {{fromMs: number, toMs: number, pixels: number}} axis
 */
export function timeTicks({ fromMs, toMs, pixels }) {
  const shortestMs = ((toMs - fromMs) * LABEL_PIXELS) / Math.max(pixels, 1);
  const stepMs = 1000 * (STEPS_SECONDS.find((seconds) => seconds * 1000 >= shortestMs) ?? 3600);
  const ticks = [];
  for (let ms = Math.ceil(fromMs / stepMs) * stepMs; ms <= toMs; ms += stepMs) {
    const hasRoom = ((toMs - ms) / (toMs - fromMs)) * pixels > EDGE_PIXELS;
    if (hasRoom) ticks.push({ value: ms, label: clock(ms).slice(0, stepMs < 60000 ? 8 : 5) });
  }
  return ticks;
}
