// A lock in two keys. NAME/lease expires unless it is renewed. The version of NAME/token is the
// fencing token: it changes only with the holder, so renewals don't disturb guarded transactions.
import { setTimeout as sleep } from "node:timers/promises";
import { invalid, is, NokvError, unavailable } from "./errors.js";
import type { Session } from "./session.js";
import { Transaction } from "./transaction.js";
import { checkNoMore, raw, spanOfKey, versionAt, type CallOptions, type Entry } from "./values.js";
import { follow } from "./watch.js";

const [LEASE, TOKEN] = ["/lease", "/token"];
const TTL_MS_MIN = 500;
const [RENEWED_AT, LOST_AT] = [0.25, 0.9]; // Parts of the ttl. The rest covers late timers and clock drift.
const LATE_ANSWERS_MAX = 3;
const TIMER_MS_MAX = 2 ** 30;

/** Leaves the keys of held locks. Without them, a second client could take such a lock. */
export async function deleteExceptLocks(session: Session, keys: Buffer[]): Promise<void> {
  const whole = keys.map((key) => session.prefix + raw(key));
  const pairs = whole
    .filter((key) => key.endsWith(LEASE) || key.endsWith(TOKEN))
    .map((key) => [LEASE, TOKEN].map((end) => key.slice(0, key.lastIndexOf("/")) + end));
  session = session.limited();
  await Transaction.run(session, async (tx) => {
    const found = await tx.read(session, pairs.flat());
    const isHeld = ([lease, token]: (Entry | null)[]) =>
      lease?.expiresAt && lease.value.length === 0 && token?.value.length === 0;
    const held = new Set(pairs.filter((_, i) => isHeld(found.slice(2 * i, 2 * i + 2))).flat());
    for (const [i, key] of keys.entries()) if (!held.has(whole[i])) tx.delete(key);
  });
}

/** The time since a lease was requested. The monotonic clock misses a machine's suspension. */
class Age {
  readonly #monotonic = performance.now();
  readonly #wall = Date.now();

  get ms(): number {
    return Math.max(performance.now() - this.#monotonic, Date.now() - this.#wall);
  }
}

/** A lock for one holder at a time. It is renewed in the background. */
export class Lock {
  readonly #over = new AbortController();

  /** Aborts before another client can get the lock. */
  readonly signal: AbortSignal = this.#over.signal;

  private constructor(
    private readonly session: Session,
    /** The fencing token. It grows with each new holder. */
    readonly token: bigint,
    private readonly ttlMs: number,
    private age: Age,
  ) {
    // No timer fires while the event loop is blocked, so the signal also looks at the clock.
    for (const name of ["aborted", "throwIfAborted"]) {
      const get = (): unknown => {
        if (this.age.ms >= ttlMs * LOST_AT) this.#over.abort(this.#lost());
        return Reflect.get(AbortSignal.prototype, name, this.signal);
      };
      Object.defineProperty(this.signal, name, { get });
    }
    for (const work of [this.#keep(), this.#expire()])
      work.catch((error) => this.#over.abort(error));
  }

  /** @internal The session's prefix is the name. */
  static async acquire(session: Session, ttlMs: number, timeoutMs: number): Promise<Lock> {
    if (ttlMs < TTL_MS_MIN || ttlMs === Infinity)
      throw invalid(`a lock needs a finite time to live of 500 ms or more, not ${ttlMs}`);
    const waiting = session.limited(timeoutMs);
    for (let lateAnswers = 0; lateAnswers < LATE_ANSWERS_MAX;) {
      const [{ age, lease }, version] = await Transaction.run(session, async (tx) => {
        const [age, lease] = [new Age(), await tx.getEntry(LEASE)];
        if (!lease) {
          tx.put(LEASE, "", { ttlMs });
          tx.put(TOKEN, "");
        }
        return { age, lease };
      });
      if (!lease) {
        if (age.ms < ttlMs * LOST_AT) return new Lock(session.detached(), version, ttlMs, age);
        lateAnswers++;
        continue;
      }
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
    throw unavailable(
      `the lock ${session.prefix} expires before the answer comes; raise its ttlMs`,
    );
  }

  /** Lets `tx` commit only if no other client has taken the lock. Throws LOCK_LOST. */
  async check(tx: Transaction, ...more: never[]): Promise<void> {
    tx.openChecks++;
    checkNoMore(more);
    if ((await tx.guard(this.session.prefix + TOKEN)) !== this.token) throw this.#lost();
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

  #lost(): NokvError {
    return new NokvError(
      "LOCK_LOST",
      `this client no longer holds the lock ${this.session.prefix}`,
    );
  }

  #sleepUntil(part: number): Promise<unknown> {
    this.signal.throwIfAborted();
    const ms = Math.min(Math.max(this.ttlMs * part - this.age.ms, 1), TIMER_MS_MAX);
    return sleep(ms, null, { signal: this.signal, ref: false });
  }

  /** A renewal can hang for longer than the lease lasts, so the signal has a timer of its own. */
  async #expire(): Promise<never> {
    for (;;) await this.#sleepUntil(LOST_AT);
  }

  async #keep(): Promise<never> {
    for (;;) {
      await this.#sleepUntil(RENEWED_AT);
      const session = this.session.but({ timeoutMs: this.ttlMs, signal: this.signal });
      [this.age] = await Transaction.run(session, async (tx) => {
        const age = new Age();
        await this.check(tx);
        tx.put(LEASE, "", { ttlMs: this.ttlMs });
        return age;
      });
    }
  }
}
