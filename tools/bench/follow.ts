/** Each client library follows a large, busy prefix through a gateway with TLS and a password. */
import { setTimeout as sleep } from 'node:timers/promises';
import { BusyPrefix } from '../../apps/e2e/src/testing/conformance/busy-prefix.js';
import {
  CLIENTS,
  Driver,
  type Operation,
  driverCommand,
} from '../../apps/e2e/src/testing/conformance/driver.js';
import { SecuredSite } from '../../apps/e2e/src/testing/conformance/secured-site.js';
import { installClientTools } from '../ci/python-client.js';
import { defineCommand } from '../command.js';
import { cell, head, row, whole } from './page.js';
import { cpuMeter } from './resource-usage.js';
import { type Figures, type Point, figureOf } from './results.js';

/** The follower's process holds a lock with this TTL, which it loses if it stalls. */
const LOCK_TTL = 5;
const COLUMNS = {
  firstMs: 'First state, ms',
  rate: 'Changes per second',
  lagMs: 'Delay of the last change, ms',
  cpuPercent: 'CPU, % of a core',
};
const FLAGS = {
  keys: [20_000, 'Keys under the prefix, a multiple of 100'],
  rate: [500, 'Changes per second'],
  seconds: [6, 'Duration of the changes in a round'],
  rounds: [3, 'Rounds of each client'],
} as const;

export const follow = defineCommand(
  'Follow a large prefix with each client',
  FLAGS,
  async (options) => {
    if (!installClientTools()) throw new Error("could not install the Python client's libraries");
    const site = await SecuredSite.start(1);
    const drivers: Driver[] = [];
    try {
      const busy = new BusyPrefix(site.admin, 'app/busy/', options.keys);
      await busy.fill();
      for (const client of CLIENTS) {
        const command = await driverCommand(client, site.cluster.directory);
        drivers.push(new Driver(client, command, site.settings));
      }
      const runs: Record<string, Figures[]> = {};
      for (let round = 0; round < options.rounds; round++)
        for (const driver of drivers)
          (runs[driver.name] ??= []).push(await measure(driver, busy, options));
      console.log(table({ x: null, runs }));
    } finally {
      await Promise.all(drivers.map((driver) => driver.close()));
      await site.stop();
    }
  },
);

async function measure(
  driver: Driver,
  busy: BusyPrefix,
  { rate, seconds }: { rate: number; seconds: number },
): Promise<Figures> {
  await busy.client.kv.delete(busy.lastKey);
  const holder = driver.start({ op: 'lock', name: 'app/follower', ttl: LOCK_TTL });
  await holder.held();
  const follower = driver.start({ op: 'await-key', prefix: busy.prefix, key: busy.lastKey });
  const firstMs = await msUntilSize(follower, busy.keys);
  const [startMs, cpuSeconds] = [performance.now(), cpuMeter([driver.pid])];
  const msUntilDue = (i: number): number => startMs + (1_000 * i) / rate - performance.now();
  await busy.change(rate * seconds, (i) => sleep(Math.max(0, msUntilDue(i))));
  const elapsed = (performance.now() - startMs) / 1_000;
  const cpuPercent = (100 * cpuSeconds()) / elapsed;
  const lagMs = await msUntilSize(follower, busy.keys + 1);
  await follower.result();
  if (holder.events.includes('lost')) throw new Error(`${driver.name} has lost its lock`);
  await holder.cancel();
  return { firstMs, rate: (rate * seconds) / elapsed, lagMs, cpuPercent };
}

async function msUntilSize(follower: Operation, size: number): Promise<number> {
  const startMs = performance.now();
  while (follower.events.at(-1) !== size) {
    if (follower.end !== null) throw new Error(`${follower.name}: ${follower.end.message}`);
    await sleep(1);
  }
  return performance.now() - startMs;
}

function table(point: Point): string {
  const rows = Object.keys(point.runs).map((client) =>
    row(client, ...Object.keys(COLUMNS).map((one) => cell(figureOf(point, client, one), whole))),
  );
  return [...head('Client', ...Object.values(COLUMNS)), ...rows].join('\n');
}
