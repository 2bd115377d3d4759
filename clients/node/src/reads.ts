// Reads of one version.
import { invalid, is } from "./errors.js";
import { Stream, type Session } from "./session.js";
import { checkOptions, keyBehind, raw, spanOf, ttlOf, wire, wireSpan } from "./values.js";
import type { CallOptions, Entry, Key, Range, RawKey, Span } from "./values.js";

const BATCH_KEYS_MAX = 4096;

export interface ScanOptions extends CallOptions {
  limit?: number;
  reverse?: boolean;
}

export interface Scan extends Span {
  limit: number;
  reverse?: boolean;
  keyOnly?: boolean;
}

/** The reads that a database, a snapshot and a transaction share. */
export abstract class Reader {
  /** @internal */
  protected readonly session: Session;

  /** @internal */
  constructor(session: Session) {
    this.session = session;
  }

  /** Returns the value, or null if the key is absent. */
  async get(key: Key, options?: CallOptions): Promise<Buffer | null> {
    return (await this.getEntry(key, options))?.value ?? null;
  }

  /** Returns the value with its version and expiry. */
  async getEntry(key: Key, options?: CallOptions): Promise<Entry | null> {
    return (await this.read(this.session.with(options), [this.key(key)]))[0];
  }

  /** Returns the values of any number of keys, from one snapshot. */
  async getMany(keys: readonly Key[], options?: CallOptions): Promise<(Buffer | null)[]> {
    const entries = await this.read(
      this.session.with(options).limited(),
      keys.map((key) => this.key(key)),
    );
    return entries.map((entry) => entry?.value ?? null);
  }

  /** Iterates over a range, in one snapshot. The timeout is for each page. */
  scan(range: Range = {}, options: ScanOptions = {}): AsyncGenerator<Entry, void> {
    const session = this.session.with(options, "limit", "reverse");
    const { limit = Infinity, reverse } = options;
    if (limit < 0 || limit !== Math.floor(limit)) throw invalid(`the limit ${limit} is no count`);
    return this.rows(session, { ...spanOf(session.prefix, range), limit, reverse });
  }

  /** @internal */
  protected key(key: Key): RawKey {
    return keyBehind(this.session.prefix, key);
  }

  /** @internal */
  abstract read(session: Session, keys: RawKey[]): Promise<(Entry | null)[]>;

  /** @internal */
  abstract rows(session: Session, scan: Scan): AsyncGenerator<Entry, void>;
}

/** The database as it was at `version`. */
export class Snapshot extends Reader {
  #version: bigint; // With 0, the first read that returns sets it.

  /** @internal */
  constructor(session: Session, version = 0n) {
    super(session);
    this.#version = version;
  }

  get version(): bigint {
    return this.#version;
  }

  /** Keeps the snapshot readable for 1 s to 10 minutes from now. Repeat it for more. */
  async keep(ttlMs: number, options?: CallOptions): Promise<void> {
    checkOptions({ ttlMs: ttlMs ?? null }, ["ttlMs"]);
    await this.session
      .with(options)
      .call("keepAlive", { readTs: this.#version, snapshotTtlMs: ttlOf(ttlMs) });
  }

  /** @internal */
  async begin(session: Session): Promise<bigint> {
    const now = this.#version || (await session.now());
    return (this.#version ||= now);
  }

  /** @internal */
  async read(session: Session, keys: RawKey[]): Promise<(Entry | null)[]> {
    if (!keys.length) return [];
    try {
      while (keys.length <= BATCH_KEYS_MAX) {
        const request = {
          keys: keys.map(wire),
          readTs: this.#version,
          newSnapshot: !this.#version,
        };
        const { found, readTs } = await session.call("batchGet", request, keys[0]);
        this.#version ||= readTs;
        if (request.newSnapshot && this.#version !== readTs) continue; // Another read was first.
        const entries = new Map(found.map((row) => [raw(row.key), session.entry(row)]));
        return keys.map((key) => entries.get(key) ?? null);
      }
    } catch (error) {
      if (!is(error, "TOO_LARGE") || keys.length === 1) throw error;
    }
    const first = await this.read(session, keys.slice(0, keys.length >> 1));
    return first.concat(await this.read(session, keys.slice(first.length)));
  }

  /** @internal */
  async *rows(session: Session, { reverse, keyOnly, ...rest }: Scan): AsyncGenerator<Entry, void> {
    const readTs = await this.begin(session);
    const pages = new Stream(session, "scan", rest.start, () => {
      return {
        ...wireSpan(rest),
        limit: BigInt(Math.min(rest.limit, 2 ** 53)),
        readTs,
        reverse,
        keyOnly,
      };
    });
    try {
      for (let page; rest.limit && rest.start < rest.end && (page = await pages.next());) {
        const last = page.found.at(-1);
        if (last && reverse) rest.end = raw(last.key);
        else if (last) rest.start = raw(last.key) + "\0";
        rest.limit -= page.found.length;
        for (const row of page.found) yield session.entry(row);
      }
    } finally {
      pages.close();
    }
  }
}
