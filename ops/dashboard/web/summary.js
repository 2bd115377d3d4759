// The first screen: the answers, and each finding with its next step.

import { byId, element, update } from "./dom.js";
import { List } from "./list.js";
import { LEVEL_NAMES, badge, bar, icon, withCommands } from "./marks.js";

/** @typedef {Omit<Api.Answer, "level"> & {level: import("./marks.js").Tone}} Shown */
/** @typedef {import("./freshness.js").Freshness} Freshness */

const QUESTIONS = /** @type {const} */ ([
  ["spare_stores", "Stores that may still fail"],
  ["memory", "Memory"],
  ["fullest_disk", "Fullest disk"],
  ["last_backup", "Last backup"],
  ["last_scrub", "Last scrub"],
  ["watches", "Watches"],
]);

const findings = new List(byId("findings"), { limit: 4 });

/**
 * Returns the health to show. Old data never says that all is well. But a member without a leader
 * knows that itself, so its alarm is new.
 * @param {Api.State | null} state
 * @param {Freshness} freshness
 * @returns {Shown}
 */
export function healthOf(state, { kind }) {
  const health = state?.answers.health;
  const isAlarm = health?.level === "problem" || health?.level === "outage";
  if (health && (kind === "live" || (kind === "behind" && isAlarm))) return health;
  const detail = kind === "waiting" ? "waiting for new data" : "the dashboard gets no new data";
  return { level: "unknown", value: "Not known", detail, number: null };
}

/**
 * @param {Api.State | null} state
 * @param {Freshness} freshness
 */
export function showSummary(state, freshness) {
  const health = healthOf(state, freshness);
  const isLive = freshness.kind === "live";
  update(byId("answers"),
    element("div", { id: "health", class: "card", "data-key": "health", "data-tone": health.level },
      icon(health.level),
      element("h3", {}, "Health"),
      element("p", { class: "value" }, health.value),
      element("p", { class: "detail" }, ...withCommands(health.detail))),
    ...QUESTIONS.map(([name, question]) => {
      const answer = state?.answers[name];
      const isOld = !isLive && answer?.number !== null && freshness.kind !== "waiting";
      return answer && card(name, isOld ? `${question} (stale)` : question, answer, isLive);
    }));

  const all = state?.answers.findings ?? [];
  byId("findings").hidden = all.length === 0;
  byId("findings").classList.toggle("old", health.level === "unknown");
  findings.show(all, (finding) =>
    element("li", { "data-tone": finding.level },
      badge(finding.level, LEVEL_NAMES[finding.level] ?? finding.level),
      element("p", { class: "finding" }, finding.text),
      element("p", { class: "step" },
        element("b", {}, "Next step: "), ...withCommands(finding.next_step))));
}

/**
 * @param {string} name
 * @param {string} question
 * @param {Api.Answer} answer
 * @param {boolean} isLive
 */
function card(name, question, answer, isLive) {
  const tone = isLive ? answer.level : "unknown";
  const hasBar = name === "fullest_disk" && answer.number !== null;
  return element("div", { id: name, class: "card answer", "data-key": name, "data-tone": tone },
    element("h3", {}, question),
    element("p", { class: "value" },
      isLive && answer.level !== "ok" && icon(answer.level, LEVEL_NAMES[answer.level]),
      element("span", {}, answer.value),
      hasBar && bar(answer.number ?? 0, { tone })),
    element("p", { class: "detail" }, ...withCommands(answer.detail)));
}
