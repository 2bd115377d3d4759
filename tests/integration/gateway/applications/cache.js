// What the tests of caches share.
'use strict';

const {once} = require('node:events');
const {setTimeout: sleep} = require('node:timers/promises');

// Two gateways with the same data. With an embedded database they are the same one.
exports.urls = [process.env.REDIS_URL, process.env.OTHER_REDIS_URL];

// Waits until the function returns something true.
exports.until = async (condition) => {
  while (!await condition()) await sleep(10);
};

// Lets caches_test.py kill the first gateway and start it again.
exports.restartGateway = async () => {
  console.log('restart');
  await once(process.stdin, 'data');
};

// Runs the parts of a test one after the other.
exports.run = async (parts) => {
  for (const part of parts) {
    console.log(part.name);
    await part();
  }
  process.exit(0);
};
