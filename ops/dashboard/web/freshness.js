// Decides whether the page's data is still true, and what to say if it is not.

import { age } from "./format.js";

// Without a failure, a reply gets this old only while the tab is hidden or the computer sleeps.
const PAUSED_SECONDS = 8;

/**
 * @typedef {object} Freshness
 * @property {"live" | "waiting" | "behind" | "lost" | "refused"} kind
 *   A server that is "behind" answers, but has old data.
 * @property {string} label A word or two for the top bar.
 * @property {string} [title] The title and the text of a notice.
 * @property {string} [text]
 */

/**
 * @param {object} facts
 * @param {string} facts.server The subject of a sentence, such as "This gateway".
 * @param {Api.State | null} facts.state The last good reply.
 * @param {number} facts.silentSeconds The time since that reply, measured by the browser.
 * @param {import("./poll.js").Failure | null} facts.failure The result of the last request.
 * @returns {Freshness}
 */
export function judgeFreshness({ server, state, silentSeconds, failure }) {
  // Both times are the server's, so the browser's clock may be wrong.
  const sampledMs = state?.sampled_ms === undefined ? state?.now_ms : state.sampled_ms;
  const old = state && sampledMs ? age((state.now_ms - sampledMs) / 1000 + silentSeconds) : null;
  const label = old ? `Stale: ${old} old` : "No data";
  const data = old ? `The data below is ${old} old.` : "There is no data yet.";

  if (failure?.status === 401) {
    const text = `Reload the page, and authenticate as an administrator. ${data}`;
    return { kind: "refused", label, title: "Authentication is required", text };
  }
  if (failure?.status === 403) {
    const text = `Only an administrator may see it, and only over HTTPS. ${data}`;
    return { kind: "refused", label, title: "You may not see this dashboard", text };
  }
  if (failure) {
    const title = failure.status
      ? `${server} answers with the error ${failure.status}`
      : `${server} does not answer`;
    const cause = failure.status && failure.text ? `It says: ${failure.text}. ` : "";
    return { kind: "lost", label, title, text: `${cause}${data} The dashboard keeps trying.` };
  }
  if (!state || silentSeconds > PAUSED_SECONDS) return { kind: "waiting", label: "Updating" };
  if (state.is_stale) {
    const text = `${data} The dashboard continues when a leader answers.`;
    return { kind: "behind", label, title: `${server} has no contact with a leader`, text };
  }
  return { kind: "live", label: "Live" };
}
