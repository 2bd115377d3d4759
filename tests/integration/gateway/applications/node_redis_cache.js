// Uses gateways as a cache with node-redis, once with each version of the protocol.
'use strict';

const {strict: assert} = require('node:assert');
const redis = require('redis');
const {urls, until, restartGateway, run} = require('./cache');

async function connect(url, options) {
  const client = redis.createClient({url, ...options});
  client.on('error', (error) => console.log(error.message));
  return client.connect();
}

// Commands on their way are rejected when the connection breaks. An application repeats them.
async function repeat(command) {
  while (true) {
    try {
      return await command();
    } catch (error) {
      console.log(error.message);
    }
  }
}

async function valuesExpire(cache, other) {
  assert.equal(await cache.set('user:1', '{"name":"Ada"}', {expiration: {type: 'EX', value: 1000}}), 'OK');
  assert.equal(await other.getEx('user:1', {type: 'EX', value: 2000}), '{"name":"Ada"}');
  assert.ok(await cache.ttl('user:1') > 1900);
  await cache.set('short', '1', {expiration: {type: 'PX', value: 50}});
  await until(async () => await other.get('short') === null);
}

async function binaryValuesAndHashes(cache, other) {
  const bytes = Buffer.from([0, 255, 13, 10, 128]);
  await cache.set('bytes', bytes);
  const buffers = other.withTypeMapping({[redis.RESP_TYPES.BLOB_STRING]: Buffer});
  assert.deepEqual(await buffers.get('bytes'), bytes);
  await cache.hSet('hash', {a: 1, b: 'zwei'});
  assert.deepEqual({...await other.hGetAll('hash')}, {a: '1', b: 'zwei'});
  const scores = [{value: 'a', score: 1.5}, {value: 'b', score: Infinity}];
  await cache.zAdd('scores', scores);
  assert.deepEqual(await other.zRangeWithScores('scores', 0, -1), scores);
}

async function pipelines(cache, other) {
  const numbers = Array.from({length: 1000}, (_, i) => String(i));
  await Promise.all(numbers.map((number) => cache.set(`p:${number}`, number)));
  assert.deepEqual(await Promise.all(numbers.map((number) => other.get(`p:${number}`))), numbers);
  const found = new Set();
  for await (const keys of cache.scanIterator({MATCH: 'p:*', COUNT: 100})) keys.forEach((key) => found.add(key));
  assert.equal(found.size, 1000);
}

async function transactions(cache, other) {
  assert.deepEqual(await cache.multi().set('n', 1).incr('n').get('n').exec(), ['OK', 2, '2']);
  await cache.watch('n');
  await other.incr('n');
  await assert.rejects(cache.multi().set('n', 'lost').exec(), redis.WatchError);
  assert.equal(await cache.get('n'), '3');
}

async function scripts(cache, other) {
  assert.equal(await cache.addAll('sum', [1, 2, 3]), 6);
  await cache.scriptFlush();  // The library sends the script again.
  assert.equal(await cache.addAll('sum', [4]), 10);
  assert.equal(await other.addAll('sum', [5]), 15);
}

async function messagesAndReconnection(cache, other) {
  const subscriber = await connect(urls[0]);
  const received = [];
  await subscriber.subscribe('changed', (message) => received.push(message));
  await subscriber.pSubscribe('user:*', (message, channel) => received.push([channel, message]));
  // Gateways need a moment to tell each other about their subscribers.
  await until(async () => await other.publish('changed', 'first') === 1);
  await until(async () => await other.publish('user:1', 'gone') === 1);
  await until(() => received.some((message) => message[0] === 'user:1'));
  assert.equal(received[0], 'first');
  assert.deepEqual(received.at(-1), ['user:1', 'gone']);

  await cache.set('kept', 'yes');
  await restartGateway();
  assert.equal(await repeat(() => cache.get('kept')), 'yes');
  await until(async () => await repeat(() => other.publish('changed', 'second')) === 1);
  await until(() => received.includes('second'));
  await subscriber.close();
}

// The client keeps values until the gateway reports that they have changed.
async function clientSideCaching(cache, other) {
  const reader = await connect(urls[0], {RESP: 3, clientSideCache: {ttl: 0, maxEntries: 100}});
  await cache.set('cached', 1);
  for (let i = 0; i < 10; i++) assert.equal(await reader.get('cached'), '1');
  assert.equal(reader.clientSideCache.stats().hitCount, 9);
  await other.set('cached', 2);
  await until(async () => await reader.get('cached') === '2');
  await reader.close();
}

const addAll = redis.defineScript({
  NUMBER_OF_KEYS: 1,
  SCRIPT: `local sum for _, n in ipairs(ARGV) do sum = redis.call('incrby', KEYS[1], n) end return sum`,
  parseCommand(parser, key, numbers) {
    parser.pushKey(key);
    parser.push(...numbers.map(String));
  },
  transformReply: (reply) => reply,
});

const parts = [valuesExpire, binaryValuesAndHashes, pipelines, transactions, scripts, messagesAndReconnection];
// On a cluster, extra invalidations could lower the count of hits.
if (urls[0] === urls[1]) parts.push(clientSideCaching);

async function withProtocol(RESP) {
  const clients = await Promise.all(urls.map((url) => connect(url, {RESP, scripts: {addAll}})));
  await clients[0].flushAll();
  for (const part of parts) {
    console.log(part.name, 'RESP', RESP);
    await part(...clients);
  }
}

run([async () => withProtocol(2), async () => withProtocol(3)]);
