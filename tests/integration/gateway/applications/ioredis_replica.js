// Prints the value of the key `k`, from a replica that a sentinel names.
//
// Usage: ioredis_replica.js SENTINEL_PORT PASSWORD
'use strict';

const Redis = require('ioredis');

const [port, password] = process.argv.slice(2);
const client = new Redis({sentinels: [{host: '127.0.0.1', port: Number(port)}], name: 'main', role: 'slave', password});
client.get('k').then((value) => {
  console.log(value);
  client.disconnect();
});
