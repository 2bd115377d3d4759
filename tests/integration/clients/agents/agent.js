// Makes the calls of ../README.md with the package for Node.js.
const assert = require("node:assert");
const { readFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const nokv = require("nokv");

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const show = (value) => (value?.length > 100_000 ? `${value.length}B` : String(value ?? "-"));
const pair = ({ key, value }) => `${key}=${show(value)}`;
const bytes = (hex) => Buffer.from(hex, "hex");
const PARTS = {
  null: () => null, bytes, string: String, int: BigInt, bool: Boolean, cut: (text) => text.slice(0, 1),
  float: (text) => new nokv.Float(Number(text)),
  tuple: (parts) => parts.map(([kind, text]) => PARTS[kind](text)),
};
let db, commits, lock;

async function serve(tx) {
  if (tx) console.log("attempt");
  for (let line; (line = (await lines.next()).value); ) {
    const c = JSON.parse(line);
    if (c.op === "commit") return;
    if (c.op === "fail") throw new Error("given up");
    const result = await execute(c, tx).catch(
      (error) => `${error instanceof nokv.NokvError ? error.code : "OTHER"}: ${error.message}`);
    console.log(String(result ?? "ok").replaceAll("\n", " "));
  }
}

async function work(key, number) {
  if (key) return db.run(async (tx) => tx.put(key, String(Number(await tx.get(key)) + 1)));
  await db.add(`burst/${number}`, number);
  assert.equal(Number(await db.get(`burst/${number}`)), number);
}

async function execute(c, tx) {
  const { op, user, password, limit, reverse, times = 1 } = c;
  const key = c.high ? Buffer.from(`\xff${c.key ?? ""}`, "latin1") : c.key;
  const options = { timeoutMs: c.timeout, signal: c.cancel && AbortSignal.timeout(c.cancel) };
  const withTtl = { ...options, ttlMs: c.ttl };
  const at = c.time ? new Date(c.time) : BigInt(c.at ?? 0);
  const on = at ? await db.snapshot(at) : (tx ?? db);
  const value = c.value?.repeat(times) ?? null;
  const range = { prefix: c.tuple ? [c.tuple] : c.prefix ?? "", start: c.start ?? "", end: c.high ? bytes("ffff") : c.end ?? "" };
  switch (op) {
    case "connect": {
      const read = (file) => file && readFileSync(file);
      const tls = "ca" in c && { ca: read(c.ca), cert: read(c.cert), key: read(key) };
      const settings = { tls, user, password, discover: !c.alone, connectTimeoutMs: c.timeout, timeoutMs: 60_000 };
      db = (await nokv.connect(c.address, settings)).withPrefix(c.prefix ?? "");
      return;
    }
    case "pack": return nokv.pack(PARTS.tuple(c.parts)).toString("hex");
    case "repack": return nokv.pack(nokv.unpack(bytes(key))).toString("hex");
    case "view": return void (db = db.withPrefix(c.packed ? nokv.pack([c.tuple]) : key ?? [c.tuple]));
    case "get": return show(await on.get(key, options));
    case "version": return (await on.getEntry(key)).version;
    case "expires": return (await on.getEntry(key)).expiresAt !== undefined;
    case "many": return (await on.getMany(Array(times).fill(key.split(",")).flat())).map(show).join(" ");
    case "scan":
    case "count": {
      let [shown, count] = [[], 0];
      for await (const row of on.scan(range, { ...options, limit, reverse })) {
        if (op === "scan") shown.push(pair(row));
        if (++count === c.take) break;
      }
      return op === "scan" ? shown.join(" ") : count;
    }
    case "put": return on.put(c.tuple ? [c.tuple, 1] : key, value, tx ? { ttlMs: c.ttl } : withTtl);
    case "fill": return void Array.from({ length: c.count }, (_, number) => tx.put(key + number, value));
    case "delete": return on.delete(key);
    case "clear": return on.deleteRange(range);
    case "add": return db.add(key, c.count, options);
    case "cas": return db.compareAndSet(key, BigInt(c.version), value, withTtl);
    case "snapshot": return (await db.snapshot()).version;
    case "keep": return on.keep(c.ttl);
    case "run": return db.run(serve, { ...options, serializable: !c.unchecked });
    case "apart": return (await Promise.all(key.split(",").map((each) => on.get(each)))).map(show).join(" ");
    case "watch":
      commits = await db.watch(range, { ...options, after: c.version && BigInt(c.version), previous: c.previous });
      return;
    case "next": {
      const { version, changes } = (await commits.next()).value;
      return [version, ...changes.map((each) => pair(c.previous ? { ...each, value: each.previous } : each))].join(" ");
    }
    case "lock": return (lock = await db.lock(key, withTtl)).token;
    case "held": return !lock.signal.aborted;
    case "check": return lock.check(tx);
    case "release": return lock.release();
    case "burst": return void (await Promise.all(Array.from({ length: c.count }, (_, number) => work(key, number))));
    case "badkey": return db.get(["a", {}]);
    case "close": return db.close();
    default: throw new Error(`unknown call ${op}`);
  }
}

serve();
