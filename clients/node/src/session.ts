// Calls and streams that are repeated, at any store, until they succeed or their time is over.
import { create, type Message, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import { setMaxListeners } from "node:events";
import type { Cluster } from "./cluster.js";
import { is, NokvError, unavailable } from "./errors.js";
import { ATTEMPT_MS, CALL_BYTES_MAX, METHODS, type Call, type Done, type Link } from "./link.js";
import type * as pb from "./txn_pb.js";
import { checkOptions, expiry, view, wire } from "./values.js";
import type { CallOptions, Entry, OptionName, RawKey } from "./values.js";

const TURN_MS = 10_000; // A repeated call for a turn loses its place in the queue.
const BYTES_PER_MS = 1024;
const REQUEST_BYTES_MAX = 80 << 20;
const WRITE_IDS = 256;
const WRITE_MS_MAX = 60_000; // A later deadline would delay OUTCOME_UNKNOWN.
const TIME_MS = 250; // The wait for the cluster's time, before the estimate decides.
const REFUSALS_MAX = 150; // About 30 s. Too many watches must cause an error, not silence.

type Methods = typeof METHODS;
type SmallCall = NonNullable<pb.Call["request"]["case"]>;
type Request<N extends keyof Methods> = MessageInitShape<Methods[N]["input"]>;
type Response<N extends keyof Methods> = MessageShape<Methods[N]["output"]>;

/** A cluster with the settings of one caller. */
export class Session {
  readonly prefix: RawKey = "";
  readonly deadline: number = Infinity; // For all calls together.
  readonly signal?: AbortSignal;

  /** `timeoutMs` is for each call, or each response of a stream. */
  constructor(
    readonly cluster: Cluster,
    readonly timeoutMs: number,
  ) {}

  but(changes: Partial<Session>): Session {
    return Object.assign(new Session(this.cluster, this.timeoutMs), this, changes);
  }

  /** `more` names the other options of the call. */
  with(options?: CallOptions, ...more: OptionName[]): Session {
    if (options === undefined) return this;
    checkOptions(options, [...more, "timeoutMs", "signal"]);
    if (options.signal) setMaxListeners(0, options.signal); // Many calls may share it.
    return this.but({
      timeoutMs: options.timeoutMs ?? this.timeoutMs,
      signal: options.signal ?? this.signal,
    });
  }

  limited(ms = this.timeoutMs): Session {
    return this.but({ deadline: Math.min(this.deadline, performance.now() + ms) });
  }

  /** For work that outlasts the caller's deadline and signal. */
  detached(): Session {
    return this.but({ deadline: Infinity, signal: undefined });
  }

  entry({ key, value, commitTs, expiryMs }: pb.KeyValue): Entry {
    return {
      key: view(key).subarray(this.prefix.length),
      value: view(value),
      version: commitTs,
      expiresAt: expiry(expiryMs),
    };
  }

  async now(): Promise<bigint> {
    return (await this.call("begin", {})).startTs;
  }

  async call<N extends SmallCall>(
    name: N,
    fields: Request<N>,
    key = "",
    attempts = new Attempts(this),
  ): Promise<Response<N>> {
    const [value, size] = [
      create<Methods[N]["input"]>(METHODS[name].input, fields),
      sizeBound(fields),
    ];
    if (size > REQUEST_BYTES_MAX) {
      throw new NokvError(
        "TOO_LARGE",
        `the request has ${size} bytes; a transaction can have at most 64 MiB`,
      );
    }
    let [isLarge, isInDoubt] = [size > CALL_BYTES_MAX, false];
    if ("deadlineMs" in value) {
      const latest = performance.now() + size / BYTES_PER_MS + WRITE_MS_MAX;
      value.deadlineMs = this.cluster.time.at(Math.min(attempts.deadline, latest));
    }
    try {
      for (;;) {
        const link = await attempts.pick(key);
        const ms = attempts.patience(name === "beginAndGet" ? TURN_MS : size / BYTES_PER_MS);
        let call;
        try {
          call =
            link.hasStream && !isLarge
              ? link.share({ case: name, value } as pb.Call["request"], size, ms)
              : link.open(METHODS[name], value, ms);
          const response = await attempts.wait(link, call, ms);
          if (!response) throw unavailable("the answer is empty");
          link.served();
          const { startTs, readTs } = response as { startTs?: bigint; readTs?: bigint };
          this.cluster.time.learn(startTs ?? readTs ?? 0n);
          return response as Response<N>;
        } catch (error) {
          isInDoubt ||= !settles(error) && !wasIgnored(error);
          if (settles(error)) link.served();
          if (!is(error, "UNAVAILABLE")) throw error;
          if (error.reason === "NEEDS_OWN_CALL") isLarge = true;
          else await attempts.pause(error, link);
        } finally {
          call?.close();
        }
      }
    } catch (cause) {
      if (!("deadlineMs" in value) || !isInDoubt || settles(cause)) throw cause;
      if (!is(cause, "CLOSED")) await this.#outlast(value.deadlineMs).catch(() => {});
      const message = `the write may or may not have been done: ${String(cause)}`;
      throw new NokvError("OUTCOME_UNKNOWN", message, reasonOf(cause), { cause });
    }
  }

  /** Waits until the stores refuse a write with this deadline. Reads then tell its outcome. */
  async #outlast(deadlineMs: bigint): Promise<void> {
    while (!this.cluster.time.hasPassed(deadlineMs)) {
      const leftMs = Number(deadlineMs + 1n - this.cluster.time.at(performance.now()));
      if (leftMs > 0) await this.race(leftMs);
      else await this.but({ deadline: Infinity, timeoutMs: TIME_MS }).now();
    }
  }

  /** Writes with an ID, so that a repeat writes nothing. */
  async write(key: RawKey, change: pb.WriteRequest["change"], ttlMs = 0n): Promise<bigint> {
    for (const attempts = new Attempts(this); ;) {
      const id = await this.#writeId(attempts);
      try {
        return (await this.call("write", { key: wire(key), change, ttlMs, id }, key, attempts)).sum;
      } catch (error) {
        if (!is(error, "CONFLICT")) throw error;
        // The ID was rolled back, perhaps for its deadline. New IDs bring the cluster's time.
        this.cluster.writeIds.length = 0;
        await attempts.pause(error);
      }
    }
  }

  /** One caller refills the pool before it is empty. No caller waits for another. */
  async #writeId(attempts: Attempts): Promise<bigint> {
    const [cluster, now, refills] = [this.cluster, performance.now(), !this.cluster.isFetchingIds];
    while (cluster.writeIds.length > (refills ? WRITE_IDS / 2 : 0)) {
      const { id, validUntil } = cluster.writeIds.shift()!;
      if (now < validUntil) return id;
    }
    cluster.isFetchingIds = true;
    try {
      const { ids, ttlMs } = await this.call(
        "getWriteIds",
        { count: refills ? WRITE_IDS : 1 },
        "",
        attempts,
      );
      cluster.time.learn(ids[0]);
      cluster.writeIds.push(...ids.slice(1).map((id) => ({ id, validUntil: now + Number(ttlMs) })));
      return ids[0];
    } finally {
      if (refills) cluster.isFetchingIds = false;
    }
  }

  /** Returns the result that `start` reports, or null after `ms`. Throws the signal's reason. */
  async race(ms: number, start?: (done: Done) => void): Promise<Parameters<Done>[0] | null> {
    this.signal?.throwIfAborted();
    let timer, stop!: () => void;
    const result = await new Promise<Parameters<Done>[0] | null>((resolve) => {
      stop = () => resolve(null);
      timer = setTimeout(stop, Math.max(ms, 0));
      this.signal?.addEventListener("abort", stop);
      start?.(resolve);
    });
    clearTimeout(timer);
    this.signal?.removeEventListener("abort", stop);
    if (result === null) this.signal?.throwIfAborted();
    return result;
  }
}

/** At least the encoded size of a request. It is much cheaper than encoding it. */
function sizeBound(field: unknown): number {
  if (field instanceof Uint8Array) return field.length + 5;
  if (typeof field !== "object" || !field) return 11;
  return Object.values(field).reduce((sum: number, each) => sum + sizeBound(each), 5);
}

const reasonOf = (error: unknown) => (error instanceof NokvError ? error.reason : "");

/** Whether the store has not looked at the call. Then earlier attempts stay in doubt. */
function wasIgnored(error: unknown): boolean {
  return ["BUSY", "NOT_SIGNED_IN", "NOT_PERMITTED"].includes(reasonOf(error));
}

/** Whether the error proves that no attempt of a write has been applied, or will be. */
function settles(error: unknown): boolean {
  return is(error, "CONFLICT", "INVALID_ARGUMENT", "TOO_LARGE", "REFUSED") && error.reason !== "";
}

/** The clock of one operation. Pauses and timeouts grow with the time that it has taken. */
export class Attempts {
  readonly #began = performance.now();
  readonly deadline: number;
  #cause = "no answer";

  constructor(
    private readonly session: Session,
    private avoid?: Link,
  ) {
    this.deadline = Math.min(session.deadline, this.#began + session.timeoutMs);
  }

  async pick(key: RawKey): Promise<Link> {
    this.session.signal?.throwIfAborted();
    while (performance.now() < this.deadline) {
      const found = this.session.cluster.pick(key, this.avoid, this.#began);
      if (typeof found !== "string") return found;
      this.#cause = found || this.#cause;
      await this.#sleep();
    }
    throw unavailable(`timed out: ${this.#cause}`);
  }

  patience(extraMs = 0, growth = 0.5): number {
    const now = performance.now();
    const ms = ATTEMPT_MS + extraMs + Math.min(now - this.#began, 120_000) * growth;
    return Math.max(Math.ceil(Math.min(ms, this.deadline - now)), 1);
  }

  async wait(link: Link, call: Call, ms: number): Promise<Message | undefined> {
    const sentAt = performance.now();
    const result = await this.session.race(ms, call.ask).catch((reason: unknown) => {
      if ((reason as Error)?.name === "TimeoutError") link.missed(sentAt, unavailable("no answer"));
      throw reason;
    });
    if (result !== null && !(result instanceof NokvError)) return result;
    const error = result ?? unavailable("no answer");
    if (error.code === "UNAVAILABLE" && !["BUSY", "NEEDS_OWN_CALL"].includes(error.reason))
      link.missed(sentAt, error);
    throw error;
  }

  /** Waits before the next attempt. Throws if there is no time for one. */
  async pause({ code, message, reason }: NokvError, link?: Link): Promise<void> {
    [this.avoid, this.#cause] = [link, link ? `${link.address}: ${message}` : message];
    await this.#sleep();
    if (performance.now() >= this.deadline)
      throw new NokvError(code, `timed out: ${this.#cause}`, reason);
  }

  #sleep(): Promise<unknown> {
    const now = performance.now();
    const ms = Math.random() * Math.min(2 + (now - this.#began) / 4, 500);
    return this.session.race(Math.min(ms, this.deadline - now));
  }
}

/** A stream that continues at another store. `resume` returns the request for the rest. */
export class Stream<N extends "scan" | "watch"> {
  #link?: Link;
  #call?: Call;

  constructor(
    private readonly session: Session,
    private readonly name: N,
    private readonly key: RawKey,
    private readonly resume: () => Request<N>,
  ) {}

  /** Returns the next response, or undefined at the end. */
  async next(): Promise<Response<N> | undefined> {
    const method = METHODS[this.name];
    const growth = this.name === "scan" ? 6 : 0.5; // It is silent while it skips deleted keys.
    let refusals = 0;
    for (const attempts = new Attempts(this.session, this.#link); ;) {
      if (!this.#call || !this.#link) this.#link = await attempts.pick(this.key);
      try {
        if (performance.now() >= this.session.deadline)
          throw unavailable("the stream is not complete");
        this.#call ??= this.#link.open(
          method,
          create<Methods[N]["input"]>(method.input, this.resume()),
        );
        return (await attempts.wait(
          this.#link,
          this.#call,
          attempts.patience(0, growth),
        )) as Response<N>;
      } catch (error) {
        this.close();
        refusals = reasonOf(error) === "BUSY" ? refusals + 1 : 0;
        if (!is(error, "UNAVAILABLE") || refusals > REFUSALS_MAX) throw error;
        await attempts.pause(error, this.#link);
      }
    }
  }

  /** Leaves a store that has answered without progress. */
  leave(since: number): void {
    this.close();
    this.#link?.missed(since, unavailable("the store makes no progress"));
  }

  close(): void {
    this.#call?.close();
    this.#call = undefined;
  }
}
