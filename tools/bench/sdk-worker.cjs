'use strict';
// Runs one client library in its own process, controlled by messages from the parent. The arguments
// are the library name, the endpoint and the path of the SDK bundle.
const { Histogram } = require('./histogram.cjs');
const { keyOf } = require('./workload.cjs');
const crypto = require('node:crypto');

const KEYS = 100_000;
const KEY_BYTES = 8;
const VALUE_BYTES = 256;
/** Values are slices of these random bytes. */
const POOL = crypto.randomBytes(64 * 1024);

/** Idiomatic `put` and `get` for each library. */
const LIBRARIES = {
  etcd3(endpoint) {
    const { Etcd3 } = require('etcd3');
    const client = new Etcd3({ hosts: endpoint });
    return {
      put: (key, value) => client.put(key).value(value).exec(),
      get: (key) => client.get(key).buffer(),
    };
  },
  ours(endpoint, file) {
    const client = new (require(file).Client)(endpoint);
    return {
      put: (key, value) => client.kv.put(key, value),
      get: async (key) => (await client.kv.get(key))?.value ?? null,
    };
  },
  'ours, WebSocket': (endpoint, file) => LIBRARIES.ours(endpoint.replace('http', 'ws'), file),
};

const [name, endpoint, file] = process.argv.slice(2);
const library = LIBRARIES[name](endpoint, file);
let next = 0;

process.on('message', ({ clients, seconds, warmup }) => {
  measure(clients, seconds, warmup).then(
    (result) => process.send(result),
    (error) => process.send({ error: error.message }),
  );
});
process.on('disconnect', () => process.exit(0));

async function measure(clients, seconds, warmup) {
  if (warmup > 0) await run(clients, warmup);
  const before = process.cpuUsage();
  const result = await run(clients, seconds);
  const { user, system } = process.cpuUsage(before);
  await verify();
  return { ...result, clientCpuSeconds: (user + system) / 1e6 };
}

/** Keeps `clients` puts in flight for `seconds`, then waits for the last responses. */
async function run(clients, seconds) {
  const latency = new Histogram();
  const startMs = performance.now();
  const untilMs = startMs + seconds * 1000;
  const client = async () => {
    for (let nowMs = performance.now(); nowMs < untilMs;) {
      const n = next++;
      await library.put(keyText(n), valueOf(n));
      const endMs = performance.now();
      latency.record(endMs - nowMs);
      nowMs = endMs;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  const perSecond = (latency.count / (performance.now() - startMs)) * 1000;
  return { ok: latency.count, perSecond, p50: latency.quantile(0.5), p99: latency.quantile(0.99) };
}

/** Checks that the last put is stored. */
async function verify() {
  const found = await library.get(keyText(next - 1));
  if (found === null || Buffer.compare(found, valueOf(next - 1)) !== 0) {
    throw new Error(`${name}: key ${keyText(next - 1)} does not have the value that was put`);
  }
}

function keyText(n) {
  return keyOf(KEY_BYTES, n % KEYS).toString('latin1');
}

function valueOf(n) {
  const at = (n * 31) % (POOL.length - VALUE_BYTES);
  return POOL.subarray(at, at + VALUE_BYTES);
}
