// Lease keepalive load. Each client has its own lease and stream, as in client libraries, and sends
// the next renewal when it receives a response.
import leases from './lease-load.cjs';
import load from './load.cjs';
import { cpuSeconds } from './resource-usage.mjs';

const { Grants, KeepAlives, LEASES, countLeases } = leases;
const { Load } = load;

/**
 * Runs one round after `warmup` seconds. The first round grants the leases, and a lost lease is an
 * error. Returns the result of `Load.run` with the `serverCpuSeconds` of `pids`.
 */
export async function keepalives({ endpoints, pids, tls = null, token = '' }, options) {
  const { clients, conns, seconds, total = null, warmup = 1, rate = 0 } = options;
  const { timeoutMs = 10_000 } = options;
  const many = new Load(endpoints, { clients, conns, timeoutMs, tls, token });
  const count = () => many.request(LEASES, Buffer.alloc(0), countLeases);
  const used = () => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  try {
    await many.connect();
    if ((await count()) < clients) await many.run(new Grants(), { total: clients });
    const workload = new KeepAlives();
    if (warmup > 0) await many.run(workload, { seconds: warmup, rate });
    const before = used();
    const result = await many.run(workload, {
      ...(total === null ? { seconds } : { total }),
      rate,
    });
    result.serverCpuSeconds = used() - before;
    const left = await count();
    if (left < clients) throw new Error(`${clients - left} of ${clients} leases were lost`);
    return result;
  } finally {
    many.close();
  }
}
