// Tuple keys in FoundationDB's encoding: the bytes sort like the tuples.
import { invalid } from "./errors.js";

/** A floating-point part of a tuple. A plain number is an integer, as in the other languages. */
export class Float {
  constructor(readonly value: number) {
    if (typeof value !== "number") throw new TypeError(`Float needs a number, not ${typeof value}`);
  }
}

type Part = null | Uint8Array | string | Tuple | number | bigint | Float | boolean;
export type Tuple = readonly Part[];

const [NULL, BYTES, STRING, NESTED, ZERO, DOUBLE, FALSE, TRUE] = [0, 1, 2, 5, 20, 33, 38, 39];
const ESCAPE = 0xff; // Follows a zero byte that is no terminator.

export function pack(tuple: Tuple): Buffer {
  if (!Array.isArray(tuple)) throw new TypeError(`pack needs an array, not ${typeof tuple}`);
  return Buffer.from(Array.from(tuple, encode).flat());
}

/** Whether byte FF behind `key` could continue a string, bytes or an inner tuple. */
export const mayEndWithTerminator = (key: string) =>
  key.endsWith("\0") &&
  [BYTES, STRING, NESTED].some((code) => key.includes(String.fromCharCode(code)));

/** Buffer.from alone would turn all halves of surrogate pairs into the same character. */
export function utf8(text: string): Buffer {
  if (/\p{Surrogate}/u.test(text))
    throw invalid(
      "a string must be Unicode, but has half a surrogate pair; was it cut inside an emoji?",
    );
  return Buffer.from(text);
}

export function int64(value: number | bigint, advice = ""): bigint {
  const fits =
    typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value);
  if (!fits) throw invalid(`${value} is neither a safe integer nor a bigint of 64 bits${advice}`);
  return BigInt(value);
}

function encode(part: Part): number[] {
  const escaped = (bytes: Uint8Array) => [...bytes].flatMap((byte) => byte || [0, ESCAPE]);
  if (part === null) return [NULL];
  if (part instanceof Uint8Array) return [BYTES, ...escaped(part), 0];
  if (typeof part === "string") return [STRING, ...escaped(utf8(part)), 0];
  if (typeof part === "boolean") return [part ? TRUE : FALSE];
  if (typeof part === "number" || typeof part === "bigint") {
    const value = int64(part, "; for a fraction in a tuple key, use new Float()");
    const bytes = [];
    for (let rest = value < 0 ? -value : value; rest; rest >>= 8n)
      bytes.unshift(Number(rest & 255n));
    return value < 0
      ? [ZERO - bytes.length, ...bytes.map((byte) => byte ^ 255)]
      : [ZERO + bytes.length, ...bytes];
  }
  if (part instanceof Float) {
    if (Number.isNaN(part.value)) throw invalid("a tuple key can't have NaN");
    const bytes = Buffer.alloc(8);
    bytes.writeDoubleBE(part.value);
    return [DOUBLE, ...flip(bytes, bytes[0] >= 128)];
  }
  if (!Array.isArray(part))
    throw new TypeError(`a tuple key can't have a part of type ${typeof part}`);
  return [
    NESTED,
    ...Array.from(part, (each: Part) => (each === null ? [NULL, ESCAPE] : encode(each))).flat(),
    0,
  ];
}

/** Inverts all bits of a negative double, and the sign of a positive one. */
function flip(bytes: Uint8Array, isNegative: boolean): Buffer {
  return Buffer.from(bytes.map((byte, i) => byte ^ (isNegative ? 255 : i ? 0 : 128)));
}

/** Decodes the result of `pack`. Integers are numbers if they are safe, and bigints otherwise. */
export function unpack(key: Uint8Array): Tuple {
  if (!(key instanceof Uint8Array)) throw new TypeError(`unpack needs bytes, not ${typeof key}`);
  let at = 0;
  const take = (size: number) => {
    if (size > 8 || at + size > key.length) throw invalid("the key is not a tuple");
    return key.subarray(at, (at += size));
  };
  const untilTerminator = <T>(zero: T, next: () => T) => {
    const items = [];
    while (key[at] !== 0 || key[at + 1] === ESCAPE)
      items.push(key[at] === 0 ? (take(2), zero) : next());
    at++;
    return items;
  };
  const decode = (): Part => {
    const [code] = take(1);
    if (code === NULL) return null;
    if (code === FALSE || code === TRUE) return code === TRUE;
    if (code === NESTED) return untilTerminator(null, decode);
    if (code === BYTES || code === STRING) {
      const bytes = Buffer.from(untilTerminator(0, () => take(1)[0]));
      if (code === BYTES) return bytes;
      if (!Buffer.from(bytes.toString()).equals(bytes)) throw invalid("the key is not a tuple");
      return bytes.toString();
    }
    const bytes = take(code === DOUBLE ? 8 : Math.abs(code - ZERO));
    if (code === DOUBLE) return new Float(flip(bytes, bytes[0] < 128).readDoubleBE());
    const value = bytes.reduce(
      (sum, byte) => sum * 256n + BigInt(code < ZERO ? byte - 255 : byte),
      0n,
    );
    return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  };
  const parts = [];
  while (at < key.length) parts.push(decode());
  return parts;
}
