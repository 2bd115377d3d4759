// Formats numbers, sizes and times. A value that is not known becomes a dash.

/** @typedef {(value: number | null | undefined) => string} Format */

const UNKNOWN = "–";
const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/**
 * @param {number} value
 * @param {number} base
 * @param {string[]} units
 */
function scaled(value, base, units) {
  let unit = 0;
  for (; value >= 999.5 && unit < units.length - 1; unit++) value /= base;
  return SHORT.format(value) + units[unit];
}

/** @type {Format} */
export const count = (value) => (value == null ? UNKNOWN : WHOLE.format(value));

/** @type {Format} */
export const rate = (value) =>
  value == null ? UNKNOWN : scaled(Math.round(value * 100) / 100, 1000, ["", " k", " M", " G"]);

/** @type {Format} */
export const bytes = (value) =>
  value == null ? UNKNOWN : scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB", " PiB"]);

/** @type {Format} */
export const percent = (part) => (part == null ? UNKNOWN : `${Math.round(part * 100)} %`);

/** @type {Format} */
export const latency = (seconds) =>
  seconds == null ? UNKNOWN : scaled(seconds * 1e6, 1000, [" µs", " ms", " s"]);

/** @type {Format} */
export const age = (seconds) => {
  if (seconds == null) return UNKNOWN;
  if (seconds < 120) return `${Math.max(0, Math.floor(seconds))} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
};

/**
 * Returns a time of the server's clock in the reader's time zone, such as "14:05:30".
 * @param {number} ms
 */
export const clock = (ms) => new Date(ms).toTimeString().slice(0, 8);

/**
 * Returns a number with its noun, such as "1 store" or "2 stores".
 * @param {number | null} value
 * @param {string} noun
 */
export const counted = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

/**
 * Joins the parts that are not empty.
 * @param {(string | number | null | undefined | false)[]} parts
 */
export const joined = (...parts) => parts.filter(Boolean).join(" · ");
