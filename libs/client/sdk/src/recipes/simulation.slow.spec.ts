/**
 * Runs all recipes through kills, freezes, compactions and lossy recoveries, in virtual time. `SEED` selects
 * the first seed, and `TRACE=1` prints the servers' logs.
 */
import type { Host } from '@conclave/sim/served-cluster';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { type Client, prefix } from '../index.js';
import { RecipeWorkload, TTL_MS } from '../testing/recipe-workload.js';
import { Simulation } from '../testing/simulation.js';

const NAMES = ['a', 'b', 'c'];
const FAULT_MS_MAX = 4_000;
const seeds = Array.from({ length: 20 }, (_, i) => testSeed(process.env) + i);
/** Reaches its second recovery while the restored cluster uploads its first full backup. */
const EARLY_BACKUP_SEED = 606_220;

let sim: Simulation;
afterEach(() => sim.close());

/** Starts a fault that ends by itself. Faults may overlap, also with a recovery. */
function injectFault(admin: Client): void {
  const { cluster, random } = sim;
  const later = (end: () => void): void => cluster.time.after(random.below(FAULT_MS_MAX), end);
  const freeze = (host: Host): void => {
    host.pause();
    later(() => host.resume());
  };
  const member = random.pick(cluster.members);
  const gateway = random.pick(cluster.gateways);
  const compact = async (): Promise<void> => admin.kv.compact((await admin.kv.list('a')).revision);
  random.pick<() => unknown>([
    () => later(member.hold(random.chance(0.5))),
    () => freeze(member.host),
    () => freeze(gateway.host),
    () => {
      gateway.crash();
      later(() => gateway.start());
    },
    // These two fail during an outage.
    () => compact().catch(() => {}),
    () => admin.kv.delete(prefix('service/')).catch(() => {}),
  ])();
}

sampledEach(test, seeds.slice(0, 2), [...seeds.slice(2), EARLY_BACKUP_SEED])(
  'seed %d',
  async (seed) => {
    sim = await Simulation.start(seed);
    const { cluster, random } = sim;
    const admin = sim.client();
    const workload = new RecipeWorkload(sim, NAMES);
    const runWithFaults = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        await sim.run(500 + random.below(2_000));
        injectFault(admin);
      }
    };
    for (let left = 1 + random.below(2); left > 0; left--) {
      await runWithFaults(3);
      await sim.run(2_000);
      while (cluster.lacksFullBackup) await sim.run(100);
      const backup = cluster.backup();
      // The locks change hands in the writes that are lost.
      await sim.run(2_000);
      await runWithFaults(random.below(2));
      workload.recovering();
      cluster.recover(backup, 1_200);
      await runWithFaults(2);
    }

    await sim.run(FAULT_MS_MAX);
    const healedAt = performance.now();
    const stalled = (): string[] => workload.stalledSince(healedAt);
    while (stalled().length > 0 && performance.now() < healedAt + 4 * TTL_MS) await sim.run(500);
    expect([...workload.violations, ...stalled()]).toEqual([]);
    await sim.settle(workload.stop(), 2 * TTL_MS);
    // Keys that a recovery has brought back can take one TTL to disappear.
    await sim.run(TTL_MS);
    expect(workload.violations).toEqual([]);

    const { entries } = await sim.settle(admin.kv.list(prefix('')));
    const stored = new Map(entries.map((entry) => [entry.key, entry.text()]));
    expect(new Map([...stored].filter(([key]) => key.includes('/')))).toEqual(workload.registered);
    for (const name of NAMES) {
      expect(workload.views.get(`${name} services`)).toEqual(workload.registered);
      expect(workload.views.get(`${name} counter`)).toBe(stored.get(`${name} update`));
      expect(workload.views.get(`${name} leader`)).toBeNull();
    }
  },
  300_000,
);
