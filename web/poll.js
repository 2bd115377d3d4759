// Asks one path of the API again and again, while the tab is visible.

const TIMEOUT_MS = 4000;

/**
 * The status is 0 if the server did not answer.
 * @typedef {{status: number, text: string}} Failure
 */

/**
 * @param {string} path
 * @param {AbortSignal} signal
 * @returns {Promise<{data: unknown} | Failure>}
 */
async function ask(path, signal) {
  // fetch() refuses an address with a password. The browser sends the password anyway.
  const url = Object.assign(new URL(`api/v1/${path}`, location.href), { username: "", password: "" });
  try {
    const reply = await fetch(url, { signal });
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

  async function askNow() {
    clearTimeout(timer);
    newest.abort();
    const own = (newest = new AbortController());
    if (document.hidden) return;
    timer = setTimeout(() => own.abort(), TIMEOUT_MS);
    const result = await ask(path(), own.signal);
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
