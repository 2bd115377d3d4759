// Checks traps that only Node.js has. Arguments: a store with TLS, and its CA, certificate and key.
const assert = require("node:assert");
const { once } = require("node:events");
const { readFileSync } = require("node:fs");
const { createSecureServer } = require("node:http2");
const { Client } = require("@grpc/grpc-js");
const { connect, Float } = require("nokv");

const [ca, cert, key] = process.argv.slice(3).map((file) => readFileSync(file));

// An IP address as the server name of TLS is an error in newer versions.
process.on("warning", ({ code }) => assert.notEqual(code, "DEP0123"));

async function certificateMustNameTheAddress() {
  const server = createSecureServer({ cert, key }, () => assert.fail("the client has sent a call"));
  await once(server.listen(0, "127.0.0.9"), "listening");
  const attempt = (connectTimeoutMs) =>
    assert.rejects(connect(`127.0.0.9:${server.address().port}`, { tls: { ca }, connectTimeoutMs }), /altnames/);
  await attempt(1000).catch(() => attempt(20_000));
  server.close();
}

async function wrongOptionsAreRefused(db) {
  await assert.rejects(db.put("a", "1", { ttl: 60 }), /no option ttl;.*ttlMs/);
  await assert.rejects(db.run((tx) => tx.put("a", "1", 60)), /must be an object/);
  await assert.rejects(db.watch({}, { version: 1n }), /no option version/);
  await assert.rejects(db.get("a", { timeoutMs: "5000" }), /must be a Number/);
  await assert.rejects(db.add("a", 1, { ttlMs: 1000 }), /no option ttlMs/);
  await assert.rejects(db.watch({}, { limit: 1 }), /no option limit/);
  await assert.rejects(db.deleteRange({ prefix: "a" }, { limit: 1 }), /no option limit/);
  await assert.rejects(db.snapshot(new Date(), { reverse: true }), /no option reverse/);
  await assert.rejects(db.lock("a", { after: 1n }), /no option after/);
  await assert.rejects(db.run((tx) => tx.put("a", "1", { timeoutMs: 1 })), /no option timeoutMs/);
  await assert.rejects(db.run((tx) => tx.deleteRange({ prefix: "a" }, { limit: 1 })), /one argument/);
  await assert.rejects(db.run((tx) => tx.delete("a", "b")), /one argument/);
  assert.throws(() => db.withPrefix("tenant", "shop"), /one argument/);
  assert.throws(() => db.scan({}, { after: "a" }), /no option after/);
}

async function wrongValuesAreRefused(db) {
  await assert.rejects(db.run(() => {}, { serializable: null }), /must be a Boolean/);
  await assert.rejects(db.get("a", AbortSignal.abort()), /must be an object/);
  await assert.rejects(db.get("a", { timeoutMs: NaN }), /must be a duration/);
  await assert.rejects(db.put("a", "1", { ttlMs: new Date() }), /must be a Number/);
  await assert.rejects(db.put("a", "1", { ttlMs: 0.5 }), /at least 1 ms/);
  await assert.rejects(db.compareAndSet("a", 1n, undefined), /a value must be/);
  await assert.rejects(db.deleteRange({ start: "a", end: undefined }), /end is undefined/);
  await assert.rejects((await db.snapshot()).keep(), /must be a Number/);
  assert.throws(() => db.scan({ prefix: undefined }), /prefix is undefined/);
  assert.throws(() => db.scan(Promise.resolve({ prefix: "a" })), /must be an object/);
  assert.throws(() => new Float("1.5"), /needs a number/);
  for (const half of "😀".split("")) {
    await assert.rejects(db.put(half, "1"), /must be Unicode/);
    await assert.rejects(db.put("a", half), /must be Unicode/);
  }
}

async function lockIsLostWithoutItsTimers(db) {
  for (const look of [(signal) => assert.ok(signal.aborted), (signal) => assert.throws(() => signal.throwIfAborted())]) {
    const [lock, now] = [await db.lock("suspended", { ttlMs: 600_000 }), Date.now];
    const { signal } = lock;
    Date.now = () => now() + 600_000;
    look(signal);
    Date.now = now;
    await lock.release();
  }
}

async function missingAwaitCommitsNothing(db) {
  for (const read of [(tx) => tx.get("credit"), (tx) => tx.scan({ prefix: "credit" }).next()]) {
    await assert.rejects(db.run((tx) => {
      tx.put("debit", "1");
      read(tx).then(() => tx.put("credit", "1")).catch(() => {});
    }), /await/);
  }
  assert.equal(await db.get("debit"), null);
}

async function transactionEndsItsScans(db) {
  await db.put("row", "1");
  const [open, start] = [new Set(), Client.prototype.makeServerStreamRequest];
  Client.prototype.makeServerStreamRequest = function (path, ...rest) {
    const call = start.call(this, path, ...rest);
    const cancel = call.cancel.bind(call);
    if (path.endsWith("/Scan")) open.add(call);
    return Object.assign(call, { cancel: () => (open.delete(call), cancel()) });
  };
  await db.run(async (tx) => {
    await tx.scan({ prefix: "row" }).next();
    assert.ok(open.size);
  });
  await db.get("row");
  assert.equal(open.size, 0);
}

connect(process.argv[2], { tls: { ca }, connectTimeoutMs: 60_000 }).then(async (db) => {
  await certificateMustNameTheAddress();
  await wrongOptionsAreRefused(db);
  await wrongValuesAreRefused(db);
  await lockIsLostWithoutItsTimers(db);
  await transactionEndsItsScans(db);
  await missingAwaitCommitsNothing(db);
  db.close();
});
