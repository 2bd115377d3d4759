// Keeps the top of a page true: it polls the state, and shows the answers and how fresh they are.

import { healthOf, showSummary } from "./summary.js";
import { byId, element, update } from "./dom.js";
import { joined } from "./format.js";
import { judgeFreshness } from "./freshness.js";
import { badge, icon, pageLink } from "./marks.js";
import { poll } from "./poll.js";

/**
 * @template {Api.State} State
 * @param {object} page
 * @param {string} page.path
 * @param {string} page.server The subject of a sentence, such as "This gateway".
 * @param {(state: State) => void} page.show Shows all but the answers.
 * @param {() => void} page.onRecovery
 */
export function watch({ path, server, show, onRecovery }) {
  const title = document.title;
  /** @type {State | null} */
  let state = null;
  /** @type {import("./poll.js").Failure | null} */
  let failure = null;
  let repliedAt = { steadyMs: 0, wallMs: 0 };

  function draw() {
    // The steady clock stops while some computers sleep, and the wall clock can be set back.
    const silentMs = Math.max(performance.now() - repliedAt.steadyMs, Date.now() - repliedAt.wallMs);
    const freshness = judgeFreshness({ server, state, failure, silentSeconds: silentMs / 1000 });
    const health = healthOf(state, freshness);
    document.body.dataset.freshness = freshness.kind;
    document.body.classList.toggle("blank", !state);
    showSummary(state, freshness);
    showNotice(freshness, state?.members ?? []);
    update(byId("pulse"),
      health.level !== "unknown" && badge(health.level, health.value),
      element("span", { class: "freshness", "data-key": "freshness" }, freshness.label));

    // A hidden tab gets no news, so its title claims nothing.
    const isQuiet = document.hidden || freshness.kind === "waiting";
    const news = joined(health.level !== "unknown" && health.value, freshness.title);
    document.title = joined(!isQuiet && news, title);
    if (!isQuiet) update(byId("announcement"), news);
  }

  poll({
    path: () => path,
    everyMs: 2000,
    onData(/** @type {State} */ data) {
      if (failure) onRecovery();
      [state, failure] = [data, null];
      repliedAt = { steadyMs: performance.now(), wallMs: Date.now() };
      draw();
      show(data);
    },
    onFailure(reason) {
      failure = reason;
      draw();
    },
  });
  draw();
  document.addEventListener("visibilitychange", draw);
  setInterval(() => document.hidden || draw(), 1000);
}

/**
 * @param {import("./freshness.js").Freshness} freshness
 * @param {Api.Member[]} members
 */
function showNotice({ kind, title, text }, members) {
  // A silent member keeps its link, because this member may be the one that is cut off.
  const links = members.filter((member) => !member.is_self).flatMap((member) =>
    pageLink(member.page_url, `Member ${member.id}${member.is_silent ? " (unreachable)" : ""}`) ?? []);
  byId("notice").hidden = !title;
  update(byId("notice"),
    icon("warning"),
    element("h2", {}, title),
    element("p", {}, text),
    kind !== "refused" && links.length > 0 &&
      element("p", { class: "others" }, "The other members have this dashboard too:", ...links));
}
