// Runs the main examples of popular Redis libraries for Node.js against the cluster whose address
// is in EMBER_CLUSTER.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';

import { createAdapter } from '@socket.io/redis-adapter';
import Bull from 'bull';
import { Queue, QueueEvents, Worker } from 'bullmq';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { Cluster } from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { createCluster } from 'redis';
import Redlock from 'redlock';
import { Server } from 'socket.io';
import { io as connectSocket } from 'socket.io-client';

const address = process.env.EMBER_CLUSTER;
assert.ok(address, 'EMBER_CLUSTER names no node');
const [host, port] = address.split(':');
const run = Date.now(); // part of each key name, because the cluster may have been used before

// ioredis and nodeRedis return a cluster client. Clients are closed after all tests, because the
// libraries still send commands while they shut down.
const clients = [];
after(() => Promise.all(clients.map((client) => client.quit?.() ?? client.close())));

function ioredis(options) {
  const client = new Cluster([{ host, port: Number(port) }], options);
  clients.push(client);
  return client;
}

async function nodeRedis() {
  const client = createCluster({ rootNodes: [{ url: `redis://${address}` }] });
  clients.push(client);
  return client.connect();
}

test('bull: a worker does an immediate and a delayed job', async (t) => {
  const queue = new Bull('mail', { prefix: `{mail:${run}}`, createClient: () => ioredis({ enableReadyCheck: false }) });
  t.after(() => queue.close());
  queue.process((job) => Promise.resolve(`sent to ${job.data.to}`));

  const jobs = [await queue.add({ to: 'ann' }), await queue.add({ to: 'bob' }, { delay: 300 })];
  assert.deepEqual(await Promise.all(jobs.map((job) => job.finished())), ['sent to ann', 'sent to bob']);
});

test('bullmq: a worker does jobs, one of them later, one of them at its second attempt', async (t) => {
  const options = { prefix: `{bull:${run}}`, connection: ioredis({ redisOptions: { maxRetriesPerRequest: null } }) };
  const queue = new Queue('paint', options);
  const events = new QueueEvents('paint', options);
  await events.waitUntilReady();
  const worker = new Worker('paint', async (job) => {
    if (job.name === 'fails' && job.attemptsMade === 0) {
      throw new Error('once');
    }
    return `${job.data.color} house`;
  }, options);
  t.after(() => Promise.all([worker.close(), events.close(), queue.close()]));

  const jobs = await queue.addBulk([
    { name: 'house', data: { color: 'red' } },
    { name: 'later', data: { color: 'blue' }, opts: { delay: 300 } },
    { name: 'fails', data: { color: 'green' }, opts: { attempts: 2 } },
  ]);
  const painted = await Promise.all(jobs.map((job) => job.waitUntilFinished(events, 20_000)));
  assert.deepEqual(painted, ['red house', 'blue house', 'green house']);
  assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'waiting'), { completed: 3, failed: 0, waiting: 0 });
});

test('redlock: one holds the lock at a time', async () => {
  const redlock = new Redlock([ioredis()], { retryCount: 0 });
  let lock = await redlock.lock(`locks:${run}`, 5_000);
  await assert.rejects(redlock.lock(`locks:${run}`, 5_000), { name: 'LockError' });
  lock = await lock.extend(5_000);
  await lock.unlock();
  await (await redlock.lock(`locks:${run}`, 5_000)).unlock();
});

test('rate-limiter-flexible: as many points are given as there are', async () => {
  const limiter = new RateLimiterRedis({ storeClient: ioredis(), points: 6, duration: 60 });
  assert.equal((await limiter.consume(`somebody:${run}`, 2)).remainingPoints, 4);
  assert.equal((await limiter.consume(`somebody:${run}`, 4)).remainingPoints, 0);
  await assert.rejects(limiter.consume(`somebody:${run}`), (refused) => refused.consumedPoints === 7 && refused.msBeforeNext > 0);
  assert.equal((await limiter.consume(`somebody else:${run}`)).remainingPoints, 5);
});

test('connect-redis: a session is kept between requests', async (t) => {
  const store = new RedisStore({ client: await nodeRedis(), prefix: `session:${run}:` });
  const app = express();
  app.use(session({ store, secret: 'keyboard cat', resave: false, saveUninitialized: false }));
  app.get('/', (request, response) => {
    request.session.views = (request.session.views ?? 0) + 1;
    response.json(request.session.views);
  });
  const server = app.listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');

  const page = `http://127.0.0.1:${server.address().port}/`;
  const first = await fetch(page);
  const cookie = first.headers.get('set-cookie').split(';')[0];
  assert.equal(await first.json(), 1);
  assert.equal(await (await fetch(page, { headers: { cookie } })).json(), 2);
  assert.equal((await store.all()).length, 1);
});

test('@socket.io/redis-adapter: what one server sends reaches the clients of another', async (t) => {
  const servers = [];
  for (let i = 0; i < 2; i++) {
    const [publisher, subscriber] = [await nodeRedis(), await nodeRedis()];
    const io = new Server({ adapter: createAdapter(publisher, subscriber) });
    io.listen(0);
    io.on('connection', (socket) => socket.join('room'));
    t.after(() => io.close());
    servers.push(io);
  }
  const sockets = servers.map((io) => connectSocket(`http://127.0.0.1:${io.httpServer.address().port}`, { transports: ['websocket'] }));
  t.after(() => sockets.forEach((socket) => socket.close()));
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  assert.equal((await servers[0].in('room').fetchSockets()).length, 2);

  const heard = Promise.all(sockets.map((socket) => once(socket, 'news')));
  servers[0].to('room').emit('news', 'hello');
  assert.deepEqual(await heard, [['hello'], ['hello']]);
});
