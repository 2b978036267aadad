/**
 * Shrinks a failing level 2 scenario by reducing its faults, duration, clients, hosts and settings.
 */
import type { Outcome } from '../outcome.js';
import { type ShrinkReport, Shrinker } from '../shrink.js';
import { runScenario } from './run-cluster.js';
import type { Scenario } from './scenario.js';

/** Simpler settings, each tried separately. */
const SIMPLER: readonly Partial<Scenario>[] = [
  { changesMembers: false },
  { movesLeader: false },
  { changesRights: false },
  { v2Clients: 0 },
  { prefixQuotas: false },
  { driftPpm: 0 },
  { readerStallChance: 0 },
  { clientCreditBytes: 256 * 1024 },
  { linkCreditBytes: 256 * 1024 },
  { access: 'both' },
];
const SIMPLER_NETWORK: readonly Partial<Scenario['network']>[] = [
  { lossChance: 0 },
  { duplicateChance: 0 },
  { reorderChance: 0 },
  { replayChance: 0 },
  { minMs: 0.1, meanMs: 0.2 },
];
const SIMPLER_MEMBER: readonly Partial<Scenario['member']>[] = [
  { disk: { minMs: 0.05, meanMs: 0.2 } },
  { placement: [] },
  { snapshotCount: 10_000 },
  { catchUpEntries: 5_000 },
  { compactionBatchRows: 1_000 },
  { cacheBytesMax: 64 * 1024 * 1024 },
  { streamQueueBytesMax: 4 * 1024 * 1024 },
  { overlayBytesMax: 1 << 26 },
  { flushBytes: 1 << 20 },
];
const SIMPLER_WORKLOAD: readonly Partial<Scenario['work']>[] = [
  { compacts: false },
  { paddingMax: 0 },
];

export function shrinkScenario(
  first: Scenario,
  runsMax = 250,
  run: (scenario: Scenario) => Outcome = runScenario,
): ShrinkReport<Scenario> {
  const shrinker = new Shrinker(first, runsMax, run);
  return shrinker.repeat(() => {
    shorten(shrinker, shrinker.outcome.virtualUs / 1_000);
    shrinker.dropFaults();
    reduceCounts(shrinker);
    simplifySettings(shrinker);
    for (let part = 0.5; part > 0.05; part /= 2) {
      shorten(shrinker, shrinker.scenario.durationMs * (1 - part));
    }
  });
}

function shorten(shrinker: Shrinker<Scenario>, atMs: number): void {
  const durationMs = Math.max(1, Math.min(shrinker.scenario.durationMs, Math.ceil(atMs)));
  const faults = shrinker.scenario.faults.filter((fault) => fault.atMs < durationMs);
  shrinker.attempt({ durationMs, faults });
}

function reduceCounts(shrinker: Shrinker<Scenario>): void {
  const least = { lockers: 0, leases: 0, watchers: 0, gateways: 0, workers: 0, members: 1 };
  for (const [field, min] of Object.entries(least) as [keyof typeof least, number][]) {
    while (
      shrinker.scenario[field] > min &&
      shrinker.attempt({ [field]: shrinker.scenario[field] - 1 })
    );
  }
}

function simplifySettings(shrinker: Shrinker<Scenario>): void {
  for (const change of SIMPLER) shrinker.attempt(change);
  for (const change of SIMPLER_NETWORK) {
    shrinker.attempt({ network: { ...shrinker.scenario.network, ...change } });
  }
  for (const change of SIMPLER_MEMBER) {
    shrinker.attempt({ member: { ...shrinker.scenario.member, ...change } });
  }
  for (const change of SIMPLER_WORKLOAD) {
    shrinker.attempt({ work: { ...shrinker.scenario.work, ...change } });
  }
}
