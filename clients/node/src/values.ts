// Keys, values, ranges and times, and their forms on the wire.
import { invalid } from "./errors.js";
import { pack, type Tuple } from "./tuples.js";

export type Value = Uint8Array | string;
export type Key = Value | Tuple;

/** The keys with `prefix` from `start` to before `end`. A missing or empty field is no bound. */
export interface Range {
  prefix?: Key;
  start?: Key;
  end?: Key;
}

/** A key with its value. A transaction's own writes have version 0, and no expiry yet. */
export interface Entry {
  key: Buffer;
  value: Buffer;
  version: bigint;
  expiresAt?: Date;
}

/** A put, or a delete if `value` is null. */
export interface Change {
  key: Buffer;
  value: Buffer | null;
  /** The value before, if there was one and the watch has asked for it. */
  previous: Buffer | null;
  expiresAt?: Date;
}

/** All watched changes of one version. A watch `after` this version continues behind them. */
export interface Commit {
  version: bigint;
  changes: Change[];
}

export interface CallOptions {
  timeoutMs?: number;
  signal?: AbortSignal;
}

export interface TtlOptions {
  /** The key expires after this time. */
  ttlMs?: number;
}

/** A key with one character for each byte, so that `<` and Map work on it. */
export type RawKey = string;

/** The keys from `start` up to `end`, which is excluded. */
export interface Span {
  start: RawKey;
  end: RawKey;
}

export const END = "\xff"; // Above all keys.
const COUNTER_BITS = 18n; // A version has Unix milliseconds above these bits.
const CALL_OPTIONS =
  "timeoutMs signal ttlMs limit reverse serializable after progress previous".split(" ");

export const view = (bytes: Uint8Array) =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
export const raw = (bytes: Uint8Array): RawKey => view(bytes).toString("latin1");
export const wire = (key: RawKey): Buffer => Buffer.from(key, "latin1");
export const wireSpan = (span: Span) => ({ startKey: wire(span.start), endKey: wire(span.end) });
export const spanOfKey = (key: RawKey): Span => ({ start: key, end: key + "\0" });
export const contains = (span: Span, key: RawKey) => span.start <= key && key < span.end;
export const expiry = (unixMs: bigint) => (unixMs ? new Date(Number(unixMs)) : undefined);
export const versionAt = (time: Date) => BigInt(time.getTime()) << COUNTER_BITS;
export const min = (a: RawKey, b: RawKey) => (a < b ? a : b);
export const max = (a: RawKey, b: RawKey) => (a > b ? a : b);

/** Returns a copy, because all attempts of a write must send the same bytes. */
export function bytesOf(value: unknown, rule = "a value must be a Uint8Array or a string"): Buffer {
  if (typeof value === "string" || value instanceof Uint8Array) return Buffer.from(value);
  throw new TypeError(`${rule}, not ${value === null ? "null" : typeof value}`);
}

export function rawKey(key: Key): RawKey {
  const rule = "a key must be a Uint8Array, a string or an array";
  return (Array.isArray(key) ? pack(key) : bytesOf(key, rule)).toString("latin1");
}

export function spanOf(base: RawKey, range: Range): Span {
  const { prefix = "", start = "", end = "", ...others } = range;
  if (typeof range !== "object" || Object.keys(others).length) {
    throw new TypeError("a range must be an object with only prefix, start or end");
  }
  const [first, last] = [base + rawKey(prefix), rawKey(end)];
  // Behind a tuple, byte FF would continue its last string.
  const above = Array.isArray(prefix) ? first + END : successor(first);
  return {
    start: max(max(first, base + rawKey(start)), "\0"),
    end: min(above, last ? base + last : END),
  };
}

export function spanToDelete(base: RawKey, range: Range): Span {
  const span = spanOf(base, range);
  if (range.prefix?.length || range.start?.length || range.end?.length) return span;
  throw invalid('the range has no bound; to delete all keys, pass { start: "\\0" }');
}

function successor(prefix: RawKey): RawKey {
  let last = prefix.length - 1;
  while (prefix[last] === END) last--;
  return last < 0 ? END : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/** Plain JavaScript would ignore a mistake such as `{ ttl: 60 }`. */
export function checkOptions(options: object, names = CALL_OPTIONS): void {
  if (typeof options !== "object")
    throw new TypeError(`options must be an object, not ${typeof options}`);
  for (const [name, value] of Object.entries(options)) {
    if (!names.includes(name))
      throw new TypeError(`there is no option ${name}; the options are ${names.join(", ")}`);
    if (name.endsWith("Ms") && value !== undefined && value !== Number(value))
      throw new TypeError(`${name} must be a number, not the ${typeof value} ${value}`);
  }
}

export function ttlOf(options: TtlOptions = {}): bigint {
  checkOptions(options);
  const { ttlMs } = options;
  if (ttlMs === undefined) return 0n;
  if (ttlMs > 0 && ttlMs <= Number.MAX_SAFE_INTEGER) return BigInt(Math.ceil(ttlMs));
  throw invalid(`a time to live must be above 0, not ${ttlMs}`);
}
