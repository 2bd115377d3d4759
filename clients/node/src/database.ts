import * as grpc from "@grpc/grpc-js";
import { createSecureContext } from "node:tls";
import { Cluster } from "./cluster.js";
import { invalid, is, unavailable } from "./errors.js";
import type { Credentials } from "./link.js";
import { deleteExceptLocks, Lock } from "./lock.js";
import { Reader, Snapshot, type Scan } from "./reads.js";
import { Attempts, Session } from "./session.js";
import { Transaction } from "./transaction.js";
import { int64 } from "./tuples.js";
import {
  bytesOf,
  checkedVersion,
  checkNoMore,
  checkOptions,
  spanOf,
  spanToDelete,
  ttlOf,
  versionAt,
  wire,
} from "./values.js";
import type {
  CallOptions,
  Commit,
  Entry,
  Key,
  Range,
  RawKey,
  TtlOptions,
  Value,
} from "./values.js";
import { follow } from "./watch.js";

const DELETED_KEYS_MAX = 1000; // So many of the longest keys fit into a transaction.

export interface ConnectOptions {
  /** PEM contents: the cluster's CA (default: public CAs), and a user's certificate and key. */
  tls?: { ca?: Value; cert?: Value; key?: Value };
  user?: string;
  password?: string;
  /** For each call, each transaction with all its attempts, and each page. Default: 30 s. */
  timeoutMs?: number;
  /** Default: 5 s. */
  connectTimeoutMs?: number;
  /** With false, only the given addresses are used. */
  discover?: boolean;
}

export interface RunOptions extends CallOptions {
  /** With false, the transaction has snapshot isolation. */
  serializable?: boolean;
}

export interface WatchOptions extends CallOptions {
  /** The version of a snapshot or a commit. Default: now. */
  after?: bigint;
  /** Commits without changes tell about once a second how far the watch is. */
  progress?: boolean;
  /** Each change also has the value before it. */
  previous?: boolean;
}

/** Connects to one or more stores, "HOST:PORT,...", and finds the others. */
export async function connect(addresses: string, options: ConnectOptions = {}): Promise<Database> {
  checkOptions(options, ["tls", "user", "password", "timeoutMs", "connectTimeoutMs", "discover"]);
  const { timeoutMs = 30_000, connectTimeoutMs = 5000, discover = true } = options;
  const cluster = new Cluster(addresses, credentialsOf(options), discover);
  try {
    await new Attempts(new Session(cluster, connectTimeoutMs)).pick("");
    return new Database(new Session(cluster, timeoutMs));
  } catch (error) {
    cluster.close();
    if (!is(error, "UNAVAILABLE")) throw error;
    throw unavailable(
      `can't connect: ${error.message}. Pass the address of a store, not of a Redis gateway; ` +
        "for a cluster with TLS, pass its CA",
    );
  }
}

function credentialsOf({ tls, user, password = "" }: ConnectOptions): Credentials {
  if ((user || password) && !(user && tls))
    throw invalid("a password needs a user and TLS; pass tls: { ca }");
  const headers = new grpc.Metadata();
  if (user)
    headers.set("authorization", "Basic " + bytesOf(`${user}:${password}`).toString("base64"));
  if (!tls) return { headers };
  checkOptions(tls, ["ca", "cert", "key"], "tls");
  if (!tls.cert !== !tls.key) throw invalid("tls needs both cert and key, or neither");
  const pems = [tls.ca, tls.key, tls.cert].map((pem) => (pem ? bytesOf(pem) : undefined));
  if (pems.some((pem) => pem && !pem.includes("-----BEGIN")))
    throw invalid("tls needs the contents of PEM files, not their names");
  return { headers, tls: createSecureContext({ ca: pems[0], key: pems[1], cert: pems[2] }) };
}

/** A cluster. It keeps the process alive until `close`. */
export class Database extends Reader {
  /** Returns a view that adds `prefix` to all keys, and removes it from results. */
  withPrefix(prefix: Key, ...more: never[]): Database {
    checkNoMore(more);
    return new Database(this.session.but({ prefix: this.key(prefix) }));
  }

  /** Runs `body` in a transaction, again after each conflict, and returns its result. */
  async run<T>(body: (tx: Transaction) => T | Promise<T>, options?: RunOptions): Promise<T> {
    const session = this.session.with(options, "serializable");
    return (await Transaction.run(session, body, options?.serializable))[0];
  }

  /** Sets a key. */
  async put(key: Key, value: Value, options?: CallOptions & TtlOptions): Promise<void> {
    const change = { case: "put", value: bytesOf(value) } as const;
    await this.session.with(options, "ttlMs").write(this.key(key), change, ttlOf(options?.ttlMs));
  }

  /** Deletes a key, if it exists. */
  async delete(key: Key, options?: CallOptions): Promise<void> {
    await this.session.with(options).write(this.key(key), { case: "remove", value: true });
  }

  /** Adds to a 64-bit integer in decimal text, and returns the sum. An absent key is 0. */
  async add(key: Key, delta: number | bigint, options?: CallOptions): Promise<bigint> {
    return this.session.with(options).write(this.key(key), { case: "add", value: int64(delta) });
  }

  /** Sets the key, or deletes it for null, if it has `version`. An absent key has 0n. */
  async compareAndSet(
    key: Key,
    version: bigint,
    value: Value | null,
    options?: CallOptions & TtlOptions,
  ): Promise<boolean> {
    const [session, expected] = [this.session.with(options, "ttlMs"), int64(version)];
    const [bytes, ttlMs] = [value === null ? null : bytesOf(value), options?.ttlMs];
    if (expected < 0) throw invalid(`the version ${version} is negative`);
    if (ttlOf(ttlMs) && !bytes)
      throw invalid("null deletes the key, so it can't have a time to live");
    const [isSet] = await Transaction.run(session, async (tx) => {
      if ((await tx.guard(this.key(key))) !== expected) return false;
      if (bytes) tx.put(key, bytes, { ttlMs });
      else tx.delete(key);
      return true;
    });
    return isSet;
  }

  /** Deletes a range of any size, part by part. After an error, some keys may be deleted. */
  async deleteRange(range: Range, options?: CallOptions): Promise<void> {
    // The call DeleteRange can't be repeated: a late first attempt would delete newer keys.
    const scan = { ...spanToDelete(this.session.prefix, range), limit: Infinity, keyOnly: true };
    const [session, keys] = [this.session.with(options), [] as Buffer[]];
    for await (const { key } of this.rows(session, scan)) {
      if (keys.push(key) === DELETED_KEYS_MAX) await deleteExceptLocks(session, keys.splice(0));
    }
    await deleteExceptLocks(session, keys);
  }

  /** Returns the database as it is now, or as it was at a version or a time. */
  async snapshot(at?: bigint | Date, options?: CallOptions): Promise<Snapshot> {
    const version = at instanceof Date ? versionAt(at) : at;
    return new Snapshot(this.session, await versionOrNow(this.session.with(options), version));
  }

  /** Iterates over the commits in a range. It has no timeout by default. */
  async watch(
    range: Range = {},
    options: WatchOptions = {},
  ): Promise<AsyncGenerator<Commit, void>> {
    const session = this.session.with(options, "after", "progress", "previous");
    const [span, limited] = [
      spanOf(session.prefix, range),
      session.limited(options.timeoutMs ?? Infinity),
    ];
    return follow(limited, span, await versionOrNow(session, options.after), options);
  }

  /** Waits for a lock, by default forever. Others can take it `ttlMs` after this process stops. */
  async lock(name: Key, options: CallOptions & TtlOptions = {}): Promise<Lock> {
    checkOptions(options, ["ttlMs", "timeoutMs", "signal"]);
    const { ttlMs = 15_000, timeoutMs = Infinity, signal } = options;
    return Lock.acquire(
      this.session.with({ signal }).but({ prefix: this.key(name) }),
      ttlMs,
      timeoutMs,
    );
  }

  /** Ends the calls and connections of the database and of all its views. */
  close(): void {
    this.session.cluster.close();
  }

  /** @internal */
  async read(session: Session, keys: RawKey[]): Promise<(Entry | null)[]> {
    if (keys.length !== 1) return new Snapshot(session).read(session, keys);
    const { found } = await session.call("get", { key: wire(keys[0]) }, keys[0]);
    return [found ? session.entry(found) : null];
  }

  /** @internal */
  rows(session: Session, scan: Scan): AsyncGenerator<Entry, void> {
    return new Snapshot(session).rows(session, scan);
  }
}

async function versionOrNow(session: Session, version?: bigint): Promise<bigint> {
  return version === undefined ? session.now() : checkedVersion(version);
}
