// A lock in two keys. NAME/lease expires unless it is renewed. The version of NAME/token is the
// fencing token: it changes only with the holder, so renewals don't disturb guarded transactions.
import { setTimeout as sleep } from "node:timers/promises";
import { is, NokvError, unavailable } from "./errors.js";
import type { Session } from "./session.js";
import { Transaction } from "./transaction.js";
import { spanOfKey, versionAt, type CallOptions } from "./values.js";
import { follow } from "./watch.js";

const [LEASE, TOKEN] = ["/lease", "/token"];

/** A lock for one holder at a time. It is renewed in the background. */
export class Lock {
  readonly #over = new AbortController();

  /** Aborts once the lock may be lost. Only `check` and `token` are safe against pauses. */
  readonly signal: AbortSignal = this.#over.signal;

  private constructor(
    private readonly session: Session,
    /** The fencing token. It grows with each new holder. */
    readonly token: bigint,
    ttlMs: number,
  ) {
    this.#keep(ttlMs).catch((error) => this.#over.abort(error));
  }

  /** @internal The session's prefix is the name. */
  static async acquire(session: Session, ttlMs: number, timeoutMs: number): Promise<Lock> {
    for (const waiting = session.limited(timeoutMs); ;) {
      const [lease, version] = await Transaction.run(session, async (tx) => {
        const lease = await tx.getEntry(LEASE);
        if (lease) return lease;
        tx.put(LEASE, "", { ttlMs });
        tx.put(TOKEN, "");
      });
      if (!lease) return new Lock(session.detached(), version, ttlMs);
      const end = lease.expiresAt ? versionAt(lease.expiresAt) : Infinity;
      try {
        const span = spanOfKey(session.prefix + LEASE);
        for await (const commit of follow(waiting, span, version, { progress: true })) {
          if (commit.changes.length || commit.version > end) break;
        }
      } catch (error) {
        if (!is(error, "UNAVAILABLE", "SNAPSHOT_TOO_OLD")) throw error;
        if (performance.now() >= waiting.deadline)
          throw unavailable(`another client holds the lock ${session.prefix}`);
      }
    }
  }

  /** Lets `tx` commit only if no other client has taken the lock. Throws LOCK_LOST. */
  async check(tx: Transaction): Promise<void> {
    tx.openChecks++;
    if ((await tx.guard(this.session.prefix + TOKEN)) !== this.token) {
      throw new NokvError(
        "LOCK_LOST",
        `this client no longer holds the lock ${this.session.prefix}`,
      );
    }
    tx.openChecks--;
  }

  /** Frees the lock, unless it is lost. */
  async release(options?: CallOptions): Promise<void> {
    this.#over.abort();
    await Transaction.run(this.session.with(options), async (tx) => {
      if ((await tx.guard(this.session.prefix + TOKEN)) !== this.token) return;
      tx.delete(LEASE);
      tx.delete(TOKEN);
    });
  }

  async #keep(ttlMs: number): Promise<never> {
    for (;;) {
      await sleep(Math.min(ttlMs / 3, 2 ** 30), null, { signal: this.signal, ref: false });
      await Transaction.run(this.session.limited((ttlMs * 2) / 3), async (tx) => {
        await this.check(tx);
        tx.put(LEASE, "", { ttlMs });
      });
    }
  }
}
