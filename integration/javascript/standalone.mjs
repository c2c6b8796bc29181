// The Node.js programs of ../standalone/standalone_test.go. The first argument names one.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';

import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';
import { Redis } from 'ioredis';

const programs = {
  async bullmq(url) {
    const options = { connection: { url } };
    const queue = new Queue('sums', options);
    const flows = new FlowProducer(options);
    const events = new QueueEvents('sums', options);
    await events.waitUntilReady();
    const worker = new Worker('sums', async (job) => {
      if (job.name === 'fails' && job.attemptsMade === 0) {
        throw new Error('once');
      }
      return Object.values(await job.getChildrenValues()).reduce((sum, n) => sum + n, job.data.n);
    }, options);
    const leaf = (n) => ({ name: 'leaf', queueName: 'sums', data: { n } });
    const jobs = [
      await queue.add('later', { n: 1 }, { delay: 100 }),
      await queue.add('fails', { n: 2 }, { attempts: 2 }),
      (await flows.add({ ...leaf(3), children: [leaf(4), leaf(5)] })).job,
    ];
    assert.deepEqual(await Promise.all(jobs.map((job) => job.waitUntilFinished(events, 60_000))), [1, 2, 12]);
    await Promise.all([worker, events, flows, queue].map((part) => part.close()));
  },

  // Adds jobs until it is killed, and prints the acknowledged ones.
  async 'bullmq-producer'(url) {
    const queue = new Queue('jobs', { connection: { url } });
    queue.on('error', console.error);
    for (let job = 0; job < 100_000; job++) {
      await queue.add('report', { job }).then(() => console.log(String(job)), console.error);
      await setTimeout(20);
    }
    await queue.close();
  },

  // Runs jobs until it is killed, and prints them.
  async 'bullmq-worker'(url) {
    const worker = new Worker('jobs', async ({ data }) => console.log(String(data.job)), { connection: { url } });
    worker.on('error', console.error);
  },

  // Pushes jobs to database 2 until it is killed, and prints the acknowledged ones.
  async ioredis(...addresses) {
    const sentinels = addresses.map((address) => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }));
    const primary = new Redis({ name: 'mymaster', sentinels, db: 2 });
    primary.on('error', () => {}); // it reconnects by itself
    for (let job = 0; job < 100_000; job++) {
      await primary.rpush('jobs', job).then(() => console.log(String(job)), () => {});
      await setTimeout(2);
    }
    primary.disconnect();
  },
};

await programs[process.argv[2]](...process.argv.slice(3));
