// The stores of a cluster: which are known, which are connected, and which one leads a key.
import { randomInt } from "node:crypto";
import { invalid, NokvError } from "./errors.js";
import { Link, type Credentials, type Directory } from "./link.js";
import type * as pb from "./txn_pb.js";
import { contains, END, raw, type RawKey, type Span } from "./values.js";

const DIALS_MAX = 3;
const REDIAL_MS = 200;
const REDIAL_LEADER_MS = 5000;
const HINTS_MAX = 16_384;
const TIME_RATE = 0.99; // The cluster's time runs 1 % slower while it is ahead of PD's clock.

/** A low estimate of the cluster's time, in Unix milliseconds. */
class Time {
  #newest = 0n;
  #arrivedAt = 0;

  learn(timestamp: bigint): void {
    if (timestamp > this.#newest) [this.#newest, this.#arrivedAt] = [timestamp, performance.now()];
  }

  /** Whether a timestamp proves it. */
  hasPassed(ms: bigint): boolean {
    return this.#newest >> 18n > ms;
  }

  at(moment: number): bigint {
    return (this.#newest >> 18n) + BigInt(Math.floor((moment - this.#arrivedAt) * TIME_RATE));
  }
}

export class Cluster implements Directory {
  readonly writeIds: { id: bigint; validUntil: number }[] = [];
  isFetchingIds = false;
  readonly time = new Time();
  readonly #seeds: string[];
  readonly #links = new Map<string, Link>();
  readonly #credentials: Credentials;
  #others: string[] = [];
  #hints: (Span & { address: string })[] = []; // Sorted, without overlaps.
  #id?: string;
  #isClosed = false;

  constructor(
    addresses: string,
    credentials: Credentials,
    private readonly discovers: boolean,
  ) {
    this.#credentials = credentials;
    this.#seeds = String(addresses)
      .split(",")
      .map((address) => address.trim());
    if (!this.#seeds.every((address) => /^[^/\s]+:\d+$/.test(address))) {
      throw invalid(`the address "${addresses}" must be HOST:PORT,...`);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.end(new NokvError("CLOSED", "closed"));
  }

  /** Returns a link for a call that began at `since`, or else why none is ready yet. */
  pick(key: RawKey, avoid: Link | undefined, since: number): Link | string {
    if (this.#isClosed) throw new NokvError("CLOSED", "the database is closed");
    const hint = this.#hints.at(this.#firstHint(({ end }) => end > key));
    if (hint && contains(hint, key)) {
      const link = this.#links.get(hint.address);
      if (!link?.isReady) this.#dial(hint.address, REDIAL_LEADER_MS);
      else if (link !== avoid) return link;
    }
    const links = [...this.#links.values()];
    const ready = links.filter((link) => link.isReady && link !== avoid);
    if (ready.length) return ready[avoid ? randomInt(ready.length) : 0];
    const seeds = this.#seeds.map((address) => this.#links.get(address));
    this.#dialSome();
    if (avoid?.isReady) return avoid;
    if (
      seeds.every(
        (link) => link?.failure && link.failure.code !== "UNAVAILABLE" && link.endedAt >= since,
      )
    ) {
      const { code, message, reason } = seeds[0]!.failure!;
      throw new NokvError(code, `${this.#seeds[0]}: ${message}`, reason);
    }
    return links
      .flatMap(({ address, failure }) => (failure ? `${address}: ${failure.message}` : []))
      .join("; ");
  }

  /** From here, an advertised address may lead to another cluster. */
  admit({ clusterId, stores }: pb.GetClusterResponse): NokvError | undefined {
    if ((this.#id ??= clusterId) !== clusterId) {
      return new NokvError(
        "UNSUPPORTED",
        "the store belongs to another cluster than before; connect again",
      );
    }
    this.#others = [];
    for (const { address } of this.discovers ? stores : []) {
      if (!this.#seeds.includes(address))
        this.#others.splice(randomInt(this.#others.length + 1), 0, address);
    }
  }

  learn({ startKey, endKey, address }: pb.Leader): void {
    if (!this.discovers) return;
    if (this.#hints.length >= HINTS_MAX) this.#hints = [];
    const hint = { start: raw(startKey), end: raw(endKey) || END, address };
    const first = this.#firstHint(({ end }) => end > hint.start);
    this.#hints.splice(first, this.#firstHint(({ start }) => start >= hint.end) - first, hint);
  }

  #firstHint(holds: (hint: Span) => boolean): number {
    let [low, high] = [0, this.#hints.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (holds(this.#hints[middle])) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Tries the caller's addresses, and the others that were not tried for the longest time. */
  #dialSome(): void {
    const endedAt = (address: string) => this.#links.get(address)?.endedAt ?? 0;
    const idle = this.#others.filter((address) => endedAt(address) < Infinity);
    const room = Math.max(DIALS_MAX - (this.#others.length - idle.length), 0);
    idle.sort((a, b) => endedAt(a) - endedAt(b));
    for (const address of [...this.#seeds, ...idle.slice(0, room)]) this.#dial(address, REDIAL_MS);
  }

  #dial(address: string, pauseMs: number): void {
    const now = performance.now();
    if (now < (this.#links.get(address)?.endedAt ?? -Infinity) + pauseMs) return;
    for (const [at, link] of this.#links) {
      if (at === address || now > link.endedAt + 60_000) this.#links.delete(at);
    }
    this.#links.set(address, new Link(address, this.#credentials, this));
  }
}
