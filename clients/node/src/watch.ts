// Turns the responses of Watch into whole commits, each once.
import { Stream, type Session } from "./session.js";
import { expiry, view, wireSpan, type Commit, type Span } from "./values.js";

const STALLS_MAX = 5; // Responses without progress, one a second, before another store is tried.

export async function* follow(
  session: Session,
  span: Span,
  afterTs: bigint,
  { progress = false, previous: withPrevious = false },
): AsyncGenerator<Commit, void> {
  let pending: Commit[] = [];
  let [historyId, stalls, stallsMax] = ["", 0, STALLS_MAX];
  const stream = new Stream(session.but({ timeoutMs: Infinity }), "watch", span.start, () => {
    pending = []; // These changes come again.
    return { ranges: [wireSpan(span)], afterTs, historyId, withPrevious };
  });
  try {
    for (;;) {
      const response = await stream.next();
      if (!response) {
        stream.close(); // Only a proxy ends a watch without an error.
        await session.race(1000);
        continue;
      }
      const { transactions, resolvedTs } = response;
      historyId = response.historyId;
      if (transactions.length || resolvedTs > afterTs) {
        [stalls, stallsMax] = [0, STALLS_MAX];
      } else if (++stalls > stallsMax) {
        stream.leave(performance.now() - STALLS_MAX * 1000);
        stallsMax *= 3; // Catching up may need longer.
      }
      for (const { commitTs, changes } of transactions) {
        if (pending.at(-1)?.version !== commitTs) pending.push({ version: commitTs, changes: [] });
        for (const { key, value, isDelete, expiryMs, previous } of changes) {
          pending.at(-1)!.changes.push({
            key: view(key).subarray(session.prefix.length),
            value: isDelete ? null : view(value),
            expiresAt: expiry(expiryMs),
            previous: previous ? view(previous.value) : null,
          });
        }
      }
      while (pending.length > 1 || (pending.length && pending[0].version <= resolvedTs)) {
        afterTs = pending[0].version;
        yield pending.shift()!;
      }
      if (resolvedTs > afterTs) {
        afterTs = resolvedTs;
        if (progress) yield { version: afterTs, changes: [] };
      }
    }
  } finally {
    stream.close();
  }
}
