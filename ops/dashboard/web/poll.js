// Asks one path of the API again and again, while the tab is visible.

// A request may take this much longer than its interval. So the large, rare replies get more time.
const GRACE_MS = 2000;
const PROBE_TIMEOUT_MS = 1500;
const SIGN_IN_TIMEOUT_MS = 120000;

/**
 * The status is 0 if the server did not answer.
 * @typedef {{status: number, text: string}} Failure
 */

/**
 * @param {string} path
 * @param {RequestInit} options
 * @returns {Promise<{data: unknown} | Failure>}
 */
async function ask(path, options) {
  // fetch() refuses an address with a password. The browser sends the password anyway.
  const url = Object.assign(new URL(`api/v1/${path}`, location.href), { username: "", password: "" });
  try {
    // With the cache, a request would wait for an earlier one with the same address.
    const reply = await fetch(url, { ...options, cache: "no-store" });
    const text = await reply.text();
    if (reply.ok) return { data: JSON.parse(text) };
    const isJson = reply.headers.get("Content-Type") === "application/json";
    return { status: reply.status, text: isJson ? JSON.parse(text).error : reply.statusText };
  } catch {
    return { status: 0, text: "no answer" };
  }
}

/**
 * Starts to ask, with one request at a time. Returns a function that asks at once, and drops the
 * reply to an earlier request.
 * @template Data
 * @param {object} options
 * @param {() => string} options.path
 * @param {number} options.everyMs
 * @param {(data: Data) => void} options.onData
 * @param {(failure: Failure) => void} options.onFailure
 */
export function poll({ path, everyMs, onData, onFailure }) {
  let timer = 0;
  let newest = new AbortController();

  /**
   * A request also hangs while the browser asks for a password, and ending it would close that
   * dialog. A request without credentials opens no dialog, and shows whether the server wants some.
   * @param {AbortController} own
   */
  async function giveUp(own) {
    const probe = await ask(path(), { credentials: "omit", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    if (own.signal.aborted) return;
    if ("data" in probe || probe.status !== 401) {
      own.abort();
      return;
    }
    timer = setTimeout(() => own.abort(), SIGN_IN_TIMEOUT_MS);
    onFailure(probe);
  }

  async function askNow() {
    clearTimeout(timer);
    newest.abort();
    const own = (newest = new AbortController());
    if (document.hidden) return;
    timer = setTimeout(() => giveUp(own), everyMs + GRACE_MS);
    const result = await ask(path(), { signal: own.signal });
    own.abort(); // This tells giveUp() that the request has ended.
    if (own !== newest) return;
    clearTimeout(timer);
    // Each 401 may open the browser's dialog for the password, so only the reader tries again.
    if ("data" in result || result.status !== 401) timer = setTimeout(askNow, everyMs);
    if ("data" in result) onData(/** @type {Data} */ (result.data));
    else onFailure(result);
  }

  document.addEventListener("visibilitychange", askNow);
  askNow();
  return askNow;
}
