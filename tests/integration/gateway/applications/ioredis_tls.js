// Signs in with ioredis over TLS: with a password, with a certificate, and through Sentinel.
'use strict';

const {strict: assert} = require('node:assert');
const {readFileSync} = require('node:fs');
const Redis = require('ioredis');
const {run} = require('./cache');

const {PORT, CA, CERT, KEY, PASSWORD} = process.env;
const ca = readFileSync(CA);
const server = {host: '127.0.0.1', port: Number(PORT)};

async function check(client) {
  assert.equal(await client.set('alice/node', 'js'), 'OK');
  assert.equal(await client.get('alice/node'), 'js');
  await assert.rejects(client.get('bob/1'), /NOPERM/);
}

async function withPassword() {
  await check(new Redis(`rediss://alice:${PASSWORD}@127.0.0.1:${PORT}`, {tls: {ca}}));
}

async function withCertificate() {
  await check(new Redis({...server, tls: {ca, cert: readFileSync(CERT), key: readFileSync(KEY)}}));
}

async function throughSentinel() {
  await check(new Redis({
    sentinels: [server], name: 'nokv', tls: {ca}, sentinelTLS: {ca}, enableTLSForSentinelMode: true,
    username: 'alice', password: PASSWORD, sentinelUsername: 'alice', sentinelPassword: PASSWORD,
  }));
}

run([withPassword, withCertificate, throughSentinel]);
