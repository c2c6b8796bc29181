// An application for TestSilentMachine in ../e2e, which describes its arguments and its output.
import { ClusterBatch, GlideClusterClient } from '@valkey/valkey-glide';
import { Cluster as Ioredis } from 'ioredis';
import { Cluster as Iovalkey } from 'iovalkey';
import { createCluster } from 'redis';

const [library, settings, failing, healthy, ...addresses] = process.argv.slice(2);
const nodes = addresses.map((address) => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }));

// The options of docs/store/connecting.md.
const recommended = {
  redisOptions: { connectTimeout: 1000, socketTimeout: 3000 },
  maxRedirections: 80,
  retryDelayOnFailover: 250,
  retryDelayOnClusterDown: 250,
  retryDelayOnTryAgain: 250,
};

function likeIoredis(Cluster) {
  const db = new Cluster(nodes, settings === 'recommended' ? recommended : {});
  db.on('error', () => {}); // it reconnects by itself
  const unwrap = ([error, count]) => (error ? Promise.reject(error) : count);
  return {
    incr: (key) => db.incr(key),
    incrTwice: async (key) => Promise.all((await db.pipeline().incr(key).incr(key).exec()).map(unwrap)),
  };
}

const libraries = {
  ioredis: () => likeIoredis(Ioredis),
  iovalkey: () => likeIoredis(Iovalkey),
  async 'node-redis'() {
    const db = createCluster({ rootNodes: nodes.map((socket) => ({ socket })) });
    db.on('error', () => {});
    await db.connect();
    if (settings === 'scripts') {
      const incr = (key) => db.eval("return redis.call('INCR', KEYS[1])", { keys: [key] });
      return { incr, incrTwice: (key) => Promise.all([incr(key), incr(key)]) };
    }
    return { incr: (key) => db.incr(key), incrTwice: (key) => db.multi().incr(key).incr(key).execAsPipeline() };
  },
  async glide() {
    const db = await GlideClusterClient.createClient({ addresses: nodes });
    return { incr: (key) => db.incr(key), incrTwice: (key) => db.exec(new ClusterBatch(false).incr(key).incr(key), true) };
  },
};

function report(key, first, commands, reply) {
  const sent = Date.now();
  reply
    .then((counts) => [counts].flat(), (error) => Array(commands).fill(`error: ${error.message}`))
    .then((results) => results.forEach((result, i) => console.log(`${key} ${first + i} ${sent} ${result}`)));
}

const db = await libraries[library]();
let tick = 0;
setInterval(() => {
  report(failing, tick, 1, db.incr(failing));
  if (tick % 2) {
    report(healthy, 2 * tick, 2, db.incrTwice(healthy));
  } else {
    report(healthy, 2 * tick, 1, db.incr(healthy));
    report(healthy, 2 * tick + 1, 1, db.incr(healthy));
  }
  tick++;
}, 50);
