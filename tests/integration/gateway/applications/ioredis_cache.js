// Uses gateways as a cache with ioredis.
'use strict';

const {strict: assert} = require('node:assert');
const Redis = require('ioredis');
const {urls, until, restartGateway, run} = require('./cache');

function connect(url, options) {
  return new Redis(url, options).on('error', (error) => console.log(error.message));
}

const [cache, other] = urls.map((url) => connect(url));

async function valuesExpire() {
  assert.equal(await cache.set('user:1', '{"name":"Ada"}', 'EX', 1000), 'OK');
  assert.equal(await other.get('user:1'), '{"name":"Ada"}');
  assert.ok(await other.ttl('user:1') > 900);
  assert.equal(await cache.set('user:1', 'x', 'EX', 1000, 'NX'), null);
  await cache.set('short', '1', 'PX', 50);
  await until(async () => await other.get('short') === null);
}

async function binaryValuesAndHashes() {
  const bytes = Buffer.from([0, 255, 13, 10, 128]);
  await cache.set('bytes', bytes);
  assert.deepEqual(await other.getBuffer('bytes'), bytes);
  await cache.hset('hash', {a: 1, b: 'zwei'});
  assert.deepEqual(await other.hgetall('hash'), {a: '1', b: 'zwei'});
}

async function pipelines() {
  const numbers = Array.from({length: 1000}, (_, i) => String(i));
  const writes = cache.pipeline();
  for (const number of numbers) writes.set(`p:${number}`, number, 'EX', 1000);
  const replies = await writes.lpush('hash', 1).exec();
  assert.match(replies.pop()[0].message, /^WRONGTYPE/);
  assert.deepEqual(replies, numbers.map(() => [null, 'OK']));

  const batching = connect(urls[1], {enableAutoPipelining: true});
  const values = await Promise.all(numbers.map((number) => batching.get(`p:${number}`)));
  assert.deepEqual(values, numbers);
  batching.disconnect();

  const found = new Set();
  for await (const keys of cache.scanStream({match: 'p:*', count: 100})) keys.forEach((key) => found.add(key));
  assert.equal(found.size, 1000);
}

async function transactions() {
  assert.deepEqual(await cache.multi().set('n', 1).incr('n').get('n').exec(), [[null, 'OK'], [null, 2], [null, '2']]);
  await cache.watch('n');
  await other.incr('n');
  assert.equal(await cache.multi().set('n', 'lost').exec(), null);
  assert.equal(await cache.get('n'), '3');
}

async function scriptsWithKeyPrefix() {
  const options = {
    keyPrefix: 'app:',
    // Adds one to a counter, unless it has reached its limit.
    scripts: {
      admit: {
        numberOfKeys: 1,
        lua: `local n = redis.call('incr', KEYS[1])
              if n == 1 then redis.call('pexpire', KEYS[1], ARGV[2]) end
              return {KEYS[1], n <= tonumber(ARGV[1]) and 1 or 0}`,
      },
    },
  };
  const [limiter, another] = urls.map((url) => connect(url, options));
  assert.deepEqual(await limiter.admit('limit', 2, 100000), ['app:limit', 1]);
  await cache.script('FLUSH');  // The library sends the script again.
  assert.deepEqual(await limiter.admit('limit', 2, 100000), ['app:limit', 1]);
  assert.deepEqual(await another.admit('limit', 2, 100000), ['app:limit', 0]);
  const replies = await another.pipeline().get('limit').admit('limit', 9, 1).exec();
  assert.deepEqual(replies, [[null, '3'], [null, ['app:limit', 1]]]);
  assert.equal(await cache.get('app:limit'), '4');
  await limiter.mset({a: 1, b: 2});
  assert.deepEqual(await cache.mget('app:a', 'app:b'), ['1', '2']);
  limiter.disconnect();
  another.disconnect();
}

async function messagesAndReconnection() {
  const [subscriber, consumer] = [connect(urls[0]), connect(urls[0])];
  const received = [];
  subscriber.on('message', (channel, message) => received.push([channel, message]));
  subscriber.on('pmessage', (pattern, channel, message) => received.push([pattern, channel, message]));
  await subscriber.subscribe('changed');
  await subscriber.psubscribe('user:*');
  // Gateways need a moment to tell each other about their subscribers.
  await until(async () => await other.publish('changed', 'first') === 1);
  await until(async () => await other.publish('user:1', 'gone') === 1);
  await until(() => received.some(([channel]) => channel === 'user:*'));
  assert.deepEqual(received[0], ['changed', 'first']);
  assert.deepEqual(received.at(-1), ['user:*', 'user:1', 'gone']);

  await cache.set('kept', 'yes');
  const element = consumer.blpop('list', 0);
  await restartGateway();
  assert.equal(await cache.get('kept'), 'yes');
  await until(async () => await other.publish('changed', 'second') === 1);
  await until(() => received.some(([, message]) => message === 'second'));
  await other.rpush('list', 'element');
  assert.deepEqual(await element, ['list', 'element']);
}

run([valuesExpire, binaryValuesAndHashes, pipelines, transactions, scriptsWithKeyPrefix, messagesAndReconnection]);
