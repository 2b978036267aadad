// The `idle` command: CPU use of members without any requests.
import { startPair } from './local.mjs';
import { threadSeconds } from './resource-usage.mjs';
import { median } from './summary.mjs';

/** Covers the background work after start-up, such as writing the code cache after 5 s. */
export const SETTLE_MS = 12_000;
const MEMBERS = 3;

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns the mean CPU use of `pids` over `seconds`, as a percentage of one core. */
export async function idle({ pids }, { seconds }) {
  const used = () => pids.reduce((sum, pid) => sum + threadSeconds(pid), 0);
  const startMs = performance.now();
  const before = used();
  await pause(seconds * 1_000);
  const tookS = (performance.now() - startMs) / 1_000;
  return { cpuPerCent: ((used() - before) / pids.length / tookS) * 100 };
}

/** Measures both clusters concurrently. Passes a cleanup function to `onStart`. */
export async function compareIdle(options, log, onStart) {
  const pair = startPair({ ...options, members: MEMBERS, gateways: 0 }, log);
  onStart(() => pair.stop());
  await pair.ready();
  await pause(SETTLE_MS);
  const figures = { conclave: [], etcd: [] };
  for (let i = 0; i < options.rounds; i++) {
    const [ours, etcd] = await Promise.all(
      [pair.ours, pair.etcd].map((cluster) => idle({ pids: cluster.pids() }, options)),
    );
    figures.conclave.push(ours.cpuPerCent);
    figures.etcd.push(etcd.cpuPerCent);
    log(`idle member: ${ours.cpuPerCent.toFixed(2)} %, etcd ${etcd.cpuPerCent.toFixed(2)} %`);
  }
  const [ours, etcd] = [median(figures.conclave), median(figures.etcd)];
  const ratio = (ours / etcd).toFixed(2);
  const line = `median: ${ours.toFixed(2)} % of a core, etcd ${etcd.toFixed(2)} %, ratio ${ratio}`;
  return { figures, lines: [line] };
}
