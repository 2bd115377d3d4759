// Transactions: buffered writes, recorded reads, and the loop that repeats them.
import { create } from "@bufbuild/protobuf";
import { randomInt } from "node:crypto";
import { invalid, is, NokvError } from "./errors.js";
import { Reader, Snapshot, type Scan } from "./reads.js";
import { Attempts, type Session } from "./session.js";
import * as pb from "./txn_pb.js";
import { bytesOf, checkNoMore, checkOptions, contains, max, min, raw } from "./values.js";
import { spanOfKey, spanToDelete, ttlOf, wire, wireSpan } from "./values.js";
import type { Entry, Key, Range, RawKey, Span, TtlOptions, Value } from "./values.js";

const LOSSES_BEFORE_TURN = 2;
const TURN_KEYS_MAX = 16_384;
const { PUT, PUT_WITH_TTL, DELETE, DELETE_RANGE } = pb.MutationKind;

/** Reads see one snapshot and the own writes. Writes stay in memory until the commit. */
export class Transaction extends Reader {
  readonly #snapshot: Snapshot;
  readonly #isSerializable: boolean;
  readonly #writes = new Map<RawKey, { kind: pb.MutationKind; value?: Buffer; ttlMs?: bigint }>();
  readonly #cleared: Span[] = []; // The writes apply after these.
  readonly #reads = new Map<RawKey, boolean>(); // True if the value expires.
  readonly #scans: { requested: Span; seen: Span; rows: AsyncGenerator<Entry, void> }[] = [];
  #runningReads = 0;
  #isOver = false;

  /** @internal Checks of locks that have not succeeded. */
  openChecks = 0;

  private constructor(session: Session, version: bigint, serializable: boolean) {
    super(session);
    [this.#snapshot, this.#isSerializable] = [new Snapshot(session, version), serializable];
  }

  /** Sets a key. Its time to live counts from the commit. */
  put(key: Key, value: Value, options: TtlOptions = {}): void {
    this.#checkOpen();
    checkOptions(options, ["ttlMs"]);
    const ttlMs = ttlOf(options.ttlMs);
    this.#writes.set(this.key(key), {
      kind: ttlMs ? PUT_WITH_TTL : PUT,
      value: bytesOf(value),
      ttlMs,
    });
  }

  /** Deletes a key, if it exists. */
  delete(key: Key, ...more: never[]): void {
    checkNoMore(more);
    this.#checkOpen();
    this.#writes.set(this.key(key), { kind: DELETE });
  }

  /** Deletes a range atomically. Its keys count for the limits of the transaction. */
  deleteRange(range: Range, ...more: never[]): void {
    checkNoMore(more);
    this.#checkOpen();
    const span = spanToDelete(this.session.prefix, range);
    for (const key of this.#writes.keys()) if (contains(span, key)) this.#writes.delete(key);
    if (span.start < span.end) this.#cleared.push(span);
  }

  /** @internal Returns the result, and the version of the commit or else of the snapshot. */
  static async run<T>(
    session: Session,
    body: (tx: Transaction) => T | Promise<T>,
    serializable = true,
  ): Promise<[T, bigint]> {
    session = session.limited();
    const attempts = new Attempts(session);
    for (let losses = 1, wanted: pb.Turn | undefined; ; losses++) {
      const turn = new Turn(session, wanted);
      const tx: Transaction = new Transaction(session, await turn.take(), serializable);
      try {
        const result = await body(tx);
        tx.#isOver = true;
        return [result, await tx.#commit(turn)];
      } catch (error) {
        if (!tx.#isOver || !is(error, "CONFLICT")) throw error;
        if (losses >= LOSSES_BEFORE_TURN) wanted = tx.#footprint();
        await attempts.pause(error);
      } finally {
        tx.#isOver = true;
        turn.close();
        for (const { rows } of tx.#scans) void rows.return(); // Else their streams stay open.
      }
    }
  }

  /** @internal Returns a key's version. At any isolation, the commit fails if it has changed. */
  async guard(key: RawKey): Promise<bigint> {
    const [entry] = await this.read(this.session, [key]);
    this.#reads.set(key, entry?.expiresAt !== undefined);
    return entry?.version ?? 0n;
  }

  /** @internal */
  async read(session: Session, keys: RawKey[]): Promise<(Entry | null)[]> {
    this.#checkOpen();
    const isOwn = (key: RawKey) =>
      this.#writes.has(key) || this.#cleared.some((span) => contains(span, key));
    const known = new Map(keys.filter(isOwn).map((key) => [key, this.#own(key)]));
    const others = keys.filter((key) => !known.has(key));
    for (const [i, entry] of (await this.#track(this.#snapshot.read(session, others))).entries()) {
      known.set(others[i], entry);
      if (this.#isSerializable) this.#reads.set(others[i], entry?.expiresAt !== undefined);
    }
    return keys.map((key) => known.get(key) ?? null);
  }

  /** @internal */
  async *rows(session: Session, scan: Scan): AsyncGenerator<Entry, void> {
    this.#checkOpen();
    const { start, end, reverse } = scan;
    let left = scan.limit;
    if (!left || start >= end) return;
    const seen = reverse ? { start: end, end } : { start, end: start };
    const rows = this.#merge(session, scan);
    this.#scans.push({ requested: scan, seen, rows });
    try {
      for (let row; (row = (await this.#track(rows.next())).value);) {
        if (reverse) seen.start = session.prefix + raw(row.key);
        else seen.end = session.prefix + raw(row.key) + "\0";
        yield row;
        this.#checkOpen();
        if (!--left) return;
      }
    } finally {
      await rows.return();
    }
    Object.assign(seen, { start, end });
  }

  /** Yields the stored rows with the writes so far; at least `limit` if there are so many. */
  async *#merge(session: Session, scan: Scan): AsyncGenerator<Entry, void> {
    const written = new Set([...this.#writes.keys()].filter((key) => contains(scan, key)));
    const order = (a: Entry, b: Entry) => a.key.compare(b.key) * (scan.reverse ? -1 : 1);
    const own = [...written].flatMap((key) => this.#own(key) ?? []).sort(order);
    const cleared = this.#cleared.filter(({ start, end }) => start < scan.end && scan.start < end);
    const limit = cleared.length ? Infinity : scan.limit + written.size;
    let next = 0;
    for await (const row of this.#snapshot.rows(session, { ...scan, limit })) {
      while (next < own.length && order(own[next], row) < 0) yield own[next++];
      const key = session.prefix + raw(row.key);
      if (!written.has(key) && !cleared.some((span) => contains(span, key))) yield row;
    }
    yield* own.slice(next);
  }

  #track<T>(read: Promise<T>): Promise<T> {
    this.#runningReads++;
    return read.finally(() => this.#runningReads--);
  }

  #checkOpen(): void {
    if (this.#isOver)
      throw new NokvError("CLOSED", "the transaction is over; is an await missing?");
  }

  #own(key: RawKey): Entry | null {
    const value = this.#writes.get(key)?.value;
    if (!value) return null;
    return { key: wire(key.slice(this.session.prefix.length)), value: bytesOf(value), version: 0n };
  }

  async #commit(turn: Turn): Promise<bigint> {
    const mutations = [
      ...Array.from(this.#writes, ([key, write]) => ({ key: wire(key), ...write })),
      ...this.#cleared.map(({ start, end }) => ({
        kind: DELETE_RANGE,
        key: wire(start),
        endKey: wire(end),
      })),
    ];
    if (!mutations.length) return this.#snapshot.version;
    if (this.openChecks)
      throw new NokvError("LOCK_LOST", "the check of a lock has failed, or was not awaited");
    // The writes that follow such a read would be missing from the commit.
    if (this.#runningReads)
      throw invalid("the function has returned during a read; is an await missing?");
    const reads = {
      // A written key is checked anyway, except for its expiry. Naming it costs a second phase.
      keys: [...this.#reads]
        .filter(([key, expires]) => expires || !this.#writes.has(key))
        .map(([key]) => wire(key)),
      ranges: this.#isSerializable ? this.#scans.map(({ seen }) => wireSpan(seen)) : [],
    };
    const startTs = await this.#snapshot.begin(this.session);
    const request = { startTs, mutations, reads, turn: turn.keys, willTakeTurn: turn.isAllowed };
    const { commitTs } = await this.session.call("commit", request, raw(mutations[0].key));
    turn.keys = undefined; // The commit has ended it.
    return commitTs;
  }

  /** The keys that the next attempt will probably use. */
  #footprint(): pb.Turn {
    const written = [...this.#writes.keys()];
    const read = [...this.#reads.keys()].filter((key) => !this.#writes.has(key));
    const [changed, scanned] = [[...this.#cleared], [] as Span[]];
    for (const { requested } of this.#scans) {
      // Next time the scan may find other keys to write, as at the head of a queue.
      if (written.some((key) => contains(requested, key))) changed.push(requested);
      else if (this.#isSerializable) scanned.push(requested);
    }
    const [writeKeys, writeRanges] = fit(written, changed);
    const [readKeys, readRanges] = fit(read, scanned);
    const owner = BigInt(randomInt(1, 2 ** 48));
    return create(pb.TurnSchema, { writeKeys, writeRanges, readKeys, readRanges, owner });
  }
}

/** Returns half a turn. One range covers the keys if they are too many. */
function fit(keys: RawKey[], spans: Span[]): [Buffer[], ReturnType<typeof wireSpan>[]] {
  if (keys.length + spans.length <= TURN_KEYS_MAX / 2) return [keys.map(wire), spans.map(wireSpan)];
  const join = (a: Span, b: Span) => ({ start: min(a.start, b.start), end: max(a.end, b.end) });
  return fit([], [keys.map(spanOfKey).concat(spans).reduce(join)]);
}

/** The turn of one attempt, if it has `keys`. Other writers of these keys wait for it. */
class Turn {
  isAllowed = true;
  #timer?: NodeJS.Timeout;

  constructor(
    private readonly session: Session,
    public keys?: pb.Turn,
  ) {}

  /** Returns the version at which the turn began, or 0 without a turn. */
  async take(): Promise<bigint> {
    if (!this.keys) return 0n;
    try {
      const { startTs } = await this.session.call("beginAndGet", { turn: this.keys });
      this.#timer = setInterval(() => this.#tell(this.session, "keepAlive"), 1000).unref();
      return startTs;
    } catch (error) {
      this.close();
      if (!is(error, "PERMISSION_DENIED", "TOO_LARGE")) throw error;
      [this.keys, this.isAllowed] = [undefined, false]; // Its ranges are wider than the used keys.
      return 0n;
    }
  }

  close(): void {
    clearInterval(this.#timer);
    if (this.keys) this.#tell(this.session.detached(), "abandon");
  }

  /** After a failure, the turn expires. */
  #tell(session: Session, name: "keepAlive" | "abandon"): void {
    session
      .limited(1000)
      .call(name, { turn: this.keys })
      .catch(() => {});
  }
}
