// Reads the escaped keys of the API.

/**
 * Returns a string with one character for each byte. Such strings sort as the keys do.
 * @param {string} key
 */
export function keyBytes(key) {
  return key.replace(/\\(?:x(..)|\\)/g, (_, hex) => (hex ? String.fromCharCode(parseInt(hex, 16)) : "\\"));
}

/**
 * Names a boundary between ranges. A stored Redis key begins with bytes that tell a reader nothing,
 * so its slot is named instead. gateway/backend/key_encoding.h has the format.
 * @param {string} key Not empty.
 */
export function boundaryName(key) {
  const bytes = keyBytes(key);
  if (bytes === "\xff") return "Redis slot 0";
  if (!bytes.startsWith("\xffr") || bytes.length < 5) return key;
  const database = bytes.charCodeAt(2);
  const slot = bytes.charCodeAt(3) * 256 + bytes.charCodeAt(4);
  return `Redis ${database ? `db ${database} ` : ""}slot ${slot}${bytes.length > 5 ? "+" : ""}`;
}
