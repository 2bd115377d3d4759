// Adds jobs to a queue of BullMQ, or processes them. The README describes the jobs.
//
// Usage: bullmq_jobs.js add|work
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');

const sentinels = process.env.GATEWAY_PORTS?.split(' ').map((port) => ({host: '127.0.0.1', port: Number(port)}));
const connection = sentinels ? {sentinels, name: 'nokv'} : {url: process.env.REDIS_URL};

const file = (name) => path.join(process.env.JOBS, name);

function noted(name) {
  return fs.readFileSync(file(name), 'utf8').trimEnd().split('\n').map(Number);
}

function note(name, number) {
  fs.appendFileSync(file(name), `${number}\n`);
}

async function add() {
  const queue = new Queue('jobs', {connection});
  queue.on('error', console.error);
  for (let number = 0;;) {
    if (number >= noted('wanted')[0]) {
      await sleep(20);
      continue;
    }
    try {
      await queue.add('job', {number}, {
        delay: number % 4 === 1 ? 1000 : 0,
        attempts: 2,
        backoff: {type: 'fixed', delay: 1000},
      });
    } catch (error) {
      console.error('job', number, error);
      await sleep(100);
      continue;
    }
    note('added', number++);
  }
}

async function run({data: {number}}) {
  note('begun', number);
  if (number % 4 === 3 && noted('begun').filter((begun) => begun === number).length === 1) {
    throw new Error('the first attempt fails');
  }
  note('done', number);
}

function work() {
  const worker = new Worker('jobs', run, {
    connection,
    concurrency: 2,
    // A job begins again if its worker no longer renews the lock.
    lockDuration: 3000,
    stalledInterval: 1000,
    maxStalledCount: 100,
  });
  worker.on('error', console.error);
  process.on('SIGTERM', () => worker.close());
}

({add, work})[process.argv[2]]();
