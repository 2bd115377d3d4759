// The small marks that all parts of the pages use: icons, badges, bars and sentences with commands.

import { byId, element, update } from "./dom.js";

/** @typedef {Api.Level | "busy" | "unknown" | "note"} Tone */

const CIRCLE = "M12 2.5a9.5 9.5 0 1 0 0 19 9.5 9.5 0 0 0 0-19z";

// Each tone has a shape of its own, so that nobody depends on its colour.
/** @type {Record<Tone, string>} */
const SHAPES = {
  ok: `${CIRCLE}M7.8 12.3l2.9 2.9 5.5-5.9`,
  warning: "M12 3 22 20.5H2zM12 10v4.5M12 17.4v.1",
  problem: "M12 1.5 22.5 12 12 22.5 1.5 12zM12 7.5V13M12 16.3v.1",
  outage: "M8 2.5h8L21.5 8v8L16 21.5H8L2.5 16V8zM8.7 8.7l6.6 6.6M15.3 8.7l-6.6 6.6",
  busy: "M20.5 12a8.5 8.5 0 1 1-2.9-6.4L20.5 8.5M20.5 3.5v5h-5",
  unknown: `${CIRCLE}M9.3 9.5a2.7 2.7 0 1 1 4 2.4c-.8.5-1.3 1-1.3 1.8M12 16.9v.1`,
  note: "M12 9.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5z",
};

/** @type {Record<Api.Level, string>} */
export const LEVEL_NAMES = { ok: "OK", warning: "Warning", problem: "Problem", outage: "Outage" };

/**
 * @param {Tone} tone
 * @param {string} [label] The text for screen readers. An icon beside its word needs none.
 */
export function icon(tone, label) {
  const meaning = label ? { role: "img", "aria-label": label } : { "aria-hidden": "true" };
  return element("svg", { class: "icon", viewBox: "0 0 24 24", "data-tone": tone, ...meaning },
    element("path", { d: SHAPES[tone] ?? SHAPES.unknown }));
}

/**
 * @param {Tone} tone
 * @param {string} text
 */
export function badge(tone, text) {
  return element("span", { class: "badge", "data-tone": tone }, icon(tone), text);
}

/**
 * Returns a bar that is filled from 0 to 1. Without a role it only repeats a number beside it.
 * @param {number} part
 * @param {{role?: "meter" | "progressbar", label?: string, tone?: Tone}} [options]
 */
export function bar(part, { role, label, tone } = {}) {
  const percent = Math.round(1000 * Math.min(1, Math.max(0, part || 0))) / 10;
  const meaning = role
    ? { role, "aria-label": label, "aria-valuenow": percent }
    : { "aria-hidden": "true" };
  return element("svg", { class: "bar", "data-tone": tone === "ok" ? null : tone, ...meaning },
    element("rect", { width: `${percent}%`, height: "100%" }));
}

/**
 * Returns a name that takes at most two lines. Its tooltip has all of it.
 * @param {string} tag
 * @param {string} text
 */
export function clipped(tag, text) {
  return element(tag, { class: "clipped", title: text }, text);
}

/**
 * Returns a key in one line. A long key loses its middle, because keys often differ at their ends.
 * @param {string} key
 */
export function keyLine(key) {
  const cut = key.length > 20 ? -10 : key.length;
  return element("span", { class: "key line", title: key },
    element("span", {}, key.slice(0, cut)), element("span", {}, key.slice(cut)));
}

/**
 * Returns the parts of a sentence whose commands stand in backquotes.
 * @param {string} text
 */
export function withCommands(text) {
  return text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? element("code", {}, part) : part));
}

/**
 * Writes the note of a part that has its own request. That request can fail on a live page.
 * @param {string} id The part. Its note has the same ID with "-note".
 * @param {string} text
 * @param {{isOld: boolean}} options
 */
export function showNote(id, text, { isOld }) {
  byId(id).classList.toggle("old", isOld);
  update(byId(`${id}-note`), isOld ? badge("warning", `Not updated: ${text}`) : text);
}

/**
 * Returns a link to another page, or null if `url` is not an HTTP address.
 * @param {string | null} url
 * @param {string} text
 */
export function pageLink(url, text) {
  return url && /^https?:\/\/\S+$/.test(url) ? element("a", { href: url }, text) : null;
}
