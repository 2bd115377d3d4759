// Writes keys with ioredis until it is killed. The README describes the writers.
//
// Usage: ioredis_writer.js sentinel|cluster
'use strict';

const fs = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const Redis = require('ioredis');

const gateways = process.env.GATEWAY_PORTS.split(' ').map((port) => ({host: '127.0.0.1', port: Number(port)}));

const client = process.argv[2] === 'cluster' ?
    new Redis.Cluster(gateways) :
    new Redis({sentinels: gateways, name: 'nokv', failoverDetector: true});
client.on('error', console.error);

let next = 0;

async function write() {
  for (;;) {
    const number = next++;
    await client.set(`ioredis:${number}`, number);
    fs.appendFileSync(process.env.WRITTEN, `${number}\n`);
    await sleep(5);
  }
}

for (let i = 0; i < 3; ++i) write();
