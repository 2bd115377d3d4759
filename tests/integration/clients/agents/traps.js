// Checks traps that only Node.js has. Arguments: a store with TLS, and its CA, certificate and key.
const assert = require("node:assert");
const { once } = require("node:events");
const { readFileSync } = require("node:fs");
const { createSecureServer } = require("node:http2");
const { Client } = require("@grpc/grpc-js");
const { connect } = require("nokv");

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
  await assert.rejects(db.get("a", { timeoutMs: "5000" }), /must be a number/);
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
  await transactionEndsItsScans(db);
  await missingAwaitCommitsNothing(db);
  db.close();
});
