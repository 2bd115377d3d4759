import * as grpc from "@grpc/grpc-js";
import { createSecureContext } from "node:tls";
import { Cluster } from "./cluster.js";
import { invalid, is, unavailable } from "./errors.js";
import type { Credentials } from "./link.js";
import { Lock } from "./lock.js";
import { Reader, Snapshot, type Scan } from "./reads.js";
import { Attempts, Session } from "./session.js";
import { Transaction } from "./transaction.js";
import { int64 } from "./tuples.js";
import {
  bytesOf,
  checkOptions,
  raw,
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
  checkOptions(tls, ["ca", "cert", "key"]);
  if (!tls.cert !== !tls.key) throw invalid("tls needs both cert and key, or neither");
  const pems = [tls.ca, tls.key, tls.cert].map((pem) => (pem ? bytesOf(pem) : undefined));
  if (pems.some((pem) => pem && !pem.includes("-----BEGIN")))
    throw invalid("tls needs the contents of PEM files, not their names");
  return { headers, tls: createSecureContext({ ca: pems[0], key: pems[1], cert: pems[2] }) };
}

/** A cluster. It keeps the process alive until `close`. */
export class Database extends Reader {
  /** Returns a view that adds `prefix` to all keys, and removes it from results. */
  withPrefix(prefix: Value): Database {
    const more = raw(bytesOf(prefix, "a prefix must be a Uint8Array or a string"));
    return new Database(this.session.but({ prefix: this.session.prefix + more }));
  }

  /** Runs `body` in a transaction, again after each conflict, and returns its result. */
  async run<T>(body: (tx: Transaction) => T | Promise<T>, options?: RunOptions): Promise<T> {
    return (await Transaction.run(this.session.with(options), body, options?.serializable))[0];
  }

  /** Sets a key. */
  async put(key: Key, value: Value, options?: CallOptions & TtlOptions): Promise<void> {
    const change = { case: "put", value: bytesOf(value) } as const;
    await this.session.with(options).write(this.key(key), change, ttlOf(options));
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
    const expected = int64(version);
    return this.run(async (tx) => {
      if ((await tx.guard(this.key(key))) !== expected) return false;
      if (value === null) tx.delete(key);
      else tx.put(key, value, options);
      return true;
    }, options);
  }

  /** Deletes a range of any size, part by part. After an error, some keys may be deleted. */
  async deleteRange(range: Range, options?: CallOptions): Promise<void> {
    // The call DeleteRange can't be repeated: a late first attempt would delete newer keys.
    const scan = { ...spanToDelete(this.session.prefix, range), limit: Infinity, keyOnly: true };
    const remove = (part: Key[]) =>
      this.run((tx) => part.forEach((key) => tx.delete(key)), options);
    const keys: Key[] = [];
    for await (const { key } of this.rows(this.session.with(options), scan)) {
      if (keys.push(key) === DELETED_KEYS_MAX) await remove(keys.splice(0));
    }
    await remove(keys);
  }

  /** Returns the database as it is now, or as it was at a version or a time. */
  async snapshot(at?: bigint | Date, options?: CallOptions): Promise<Snapshot> {
    return new Snapshot(
      this.session,
      await this.#version(at instanceof Date ? versionAt(at) : at, options),
    );
  }

  /** Iterates over the commits in a range. It has no timeout by default. */
  async watch(
    range: Range = {},
    options: WatchOptions = {},
  ): Promise<AsyncGenerator<Commit, void>> {
    const session = this.session.with(options).limited(options.timeoutMs ?? Infinity);
    const span = spanOf(session.prefix, range);
    return follow(session, span, await this.#version(options.after, options), options);
  }

  /** Waits for a lock, by default forever. Others can take it `ttlMs` after this process stops. */
  async lock(name: Key, options: CallOptions & TtlOptions = {}): Promise<Lock> {
    checkOptions(options);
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

  async #version(version: bigint | undefined, options?: CallOptions): Promise<bigint> {
    if (version === undefined) return this.session.with(options).now();
    if (version <= 0) throw invalid(`a version must be above 0, not ${version}`);
    return int64(version);
  }
}
