// Keys, values, ranges and times, and their forms on the wire.
import { invalid } from "./errors.js";
import { int64, mayEndWithTerminator, pack, utf8, type Tuple } from "./tuples.js";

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
const DATE_MS = 1e12; // 31 years, or the year 2001. Durations are below, and dates are not.
const OPTION_TYPES = {
  timeoutMs: "Number",
  connectTimeoutMs: "Number",
  ttlMs: "Number",
  limit: "Number",
  after: "BigInt",
  signal: "AbortSignal",
  reverse: "Boolean",
  serializable: "Boolean",
  progress: "Boolean",
  previous: "Boolean",
  discover: "Boolean",
  user: "String",
  password: "String",
  // Their users check these.
  tls: "",
  ca: "",
  cert: "",
  key: "",
  prefix: "",
  start: "",
  end: "",
};
export type OptionName = keyof typeof OPTION_TYPES;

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
  if (typeof value === "string") return utf8(value);
  if (value instanceof Uint8Array) return Buffer.from(value);
  throw new TypeError(`${rule}, not ${value === null ? "null" : typeof value}`);
}

function rawKey(key: Key): RawKey {
  const rule = "a key must be a Uint8Array, a string or an array";
  return (Array.isArray(key) ? pack(key) : bytesOf(key, rule)).toString("latin1");
}

export function keyBehind(base: RawKey, key: Key): RawKey {
  const own = rawKey(key);
  // It would be another view's key.
  if (own[0] === END && mayEndWithTerminator(base))
    throw invalid("in the view of a tuple, a key must not begin with byte FF");
  return base + own;
}

export function spanOf(base: RawKey, range: Range): Span {
  checkOptions(range, ["prefix", "start", "end"], "a range");
  checkDefined(range, "prefix"); // `start` and `end` can be the cursor of a first page.
  const { prefix = "", start = "", end = "" } = range;
  const [first, last] = [base + rawKey(prefix), rawKey(end)];
  // Behind a tuple, byte FF would continue its last string.
  const above = Array.isArray(prefix) ? first + END : successor(first);
  return {
    start: max(max(first, base + rawKey(start)), "\0"),
    end: min(min(above, last ? base + last : END), mayEndWithTerminator(base) ? base + END : END),
  };
}

export function spanToDelete(base: RawKey, range: Range): Span {
  const span = spanOf(base, range);
  checkDefined(range, "start", "end");
  if (range.prefix?.length || range.start?.length || range.end?.length) return span;
  throw invalid('the range has no bound; to delete all keys, pass { start: "\\0" }');
}

function checkDefined(range: Range, ...names: (keyof Range)[]): void {
  for (const name of names) {
    if (name in range && range[name] === undefined)
      throw new TypeError(`the range's ${name} is undefined; for no bound, leave it out`);
  }
}

function successor(prefix: RawKey): RawKey {
  let last = prefix.length - 1;
  while (prefix[last] === END) last--;
  return last < 0 ? END : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

const typeOf = (value: unknown) =>
  Object.prototype.toString.call(value).slice("[object ".length, -1);

/** Plain JavaScript would ignore a mistake such as `{ ttl: 60 }`, or take "false" for true. */
export function checkOptions(options: object, names: OptionName[], what = "options"): void {
  if (typeOf(options) !== "Object")
    throw new TypeError(
      `${what} must be an object with ${names.join(", ")}, not ${typeOf(options)}`,
    );
  for (const [name, value] of Object.entries(options) as [OptionName, number][]) {
    if (!names.includes(name))
      throw new TypeError(`there is no option ${name}; ${what} can have ${names.join(", ")}`);
    const type = OPTION_TYPES[name];
    if (value === undefined || !type) continue;
    if (typeOf(value) !== type)
      throw new TypeError(`${name} must be a ${type}, not ${typeOf(value)}`);
    if (name.endsWith("Ms") && !((value >= 0 && value < DATE_MS) || value === Infinity))
      throw invalid(`${name} must be a duration from 0 to 31 years, and no date, not ${value}`);
  }
}

/** For a call without options. */
export function checkNoMore(more: unknown[]): void {
  if (more.length) throw new TypeError("the call takes only one argument");
}

export function checkedVersion(version: bigint): bigint {
  if (typeof version === "bigint" && version >> COUNTER_BITS >= DATE_MS) return int64(version);
  throw invalid(`${version} is not the version of a snapshot, an entry or a commit`);
}

/** `ttlMs` has passed `checkOptions`. */
export function ttlOf(ttlMs?: number): bigint {
  if (ttlMs === undefined) return 0n;
  if (ttlMs >= 1 && ttlMs < Infinity) return BigInt(Math.ceil(ttlMs));
  throw invalid(`a time to live must be finite and at least 1 ms, not ${ttlMs}`);
}
