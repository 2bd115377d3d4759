// Client of NoKV, a transactional key-value database.
export { connect, Database } from "./database.js";
export type { ConnectOptions, RunOptions, WatchOptions } from "./database.js";
export { NokvError, type ErrorCode } from "./errors.js";
export type { Lock } from "./lock.js";
export type { Reader, ScanOptions, Snapshot } from "./reads.js";
export type { Transaction } from "./transaction.js";
export { Float, pack, unpack, type Tuple } from "./tuples.js";
export type {
  CallOptions,
  Change,
  Commit,
  Entry,
  Key,
  Range,
  TtlOptions,
  Value,
} from "./values.js";
