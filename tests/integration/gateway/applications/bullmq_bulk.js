// Adds many jobs to a queue of BullMQ, processes them, or cleans up. The README describes the jobs.
//
// Usage: bullmq_bulk.js add|work|clean
'use strict';

const assert = require('node:assert');
const crypto = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const {Queue, Worker} = require('bullmq');

const connection = {url: process.env.REDIS_URL};

const file = (name) => path.join(process.env.JOBS, name);
const note = (name, line) => fs.appendFileSync(file(name), `${line}\n`);
const noteError = (error) => note('errors', error.stack);

function addBulk(queue, batch, options = {}) {
  const opts = {attempts: 2, backoff: {type: 'fixed', delay: 100}, ...options};
  return queue.addBulk(batch.map(([number, text]) => ({name: 'job', data: {number, text}, opts})));
}

async function add(queue, plan) {
  await addBulk(queue, plan.due, {timestamp: 1000 * plan.due_at - 1000, delay: 1000});
  await addBulk(queue, plan.ready);
}

// Half of the completed jobs are left for obliterate().
async function clean(queue, plan) {
  const count = plan.due.length + plan.ready.length;
  assert.strictEqual(await queue.getCompletedCount(), count);
  const cleaned = await queue.clean(0, count / 2, 'completed');
  assert.ok(cleaned.length >= count / 2, `only ${cleaned.length} jobs were cleaned`);
  assert.strictEqual(await queue.getCompletedCount(), count - cleaned.length);
  await addBulk(queue, plan.due);
  await queue.drain();
  assert.strictEqual(await queue.getWaitingCount(), 0);
  await queue.trimEvents(10);
  await queue.obliterate();
  assert.strictEqual(await queue.getCompletedCount(), 0);
}

async function withQueue(step) {
  const queue = new Queue('jobs', {connection});
  queue.on('error', noteError);
  await step(queue, JSON.parse(fs.readFileSync(file('plan.json'), 'utf8')));
  await queue.close();
}

async function run({data: {number, text}}) {
  if (number % 10 === 3 && !fs.existsSync(file(`failed-${number}`))) {
    note(`failed-${number}`, number);
    throw new Error('the first attempt fails');
  }
  note('done', `${number} ${crypto.createHash('sha256').update(text).digest('hex')}`);
}

function work() {
  const worker = new Worker('jobs', run, {connection, concurrency: 20});
  worker.on('error', noteError);
  process.on('SIGTERM', () => worker.close().then(() => process.exit()));
}

({add: () => withQueue(add), clean: () => withQueue(clean), work})[process.argv[2]]();
