import { runScenario } from '../run-cluster.js';
import type { Scenario } from '../scenario.js';
import { HEALTHY_NETWORK } from '../scenario.js';
import { drawJoinScenario } from './join-scenario.js';

/** These are directed tests. `npm run sim -- --auto-join` covers random scenarios. */
const SEED = 1;

/** Runs three members with one fault after the bootstrap, and returns the coverage counters. */
function run(kind: Scenario['faults'][number]['kind'], losesQuorum: boolean): unknown {
  const drawn = drawJoinScenario(SEED, {
    member: { tickMs: 100, electionTicks: 5 },
    override: {
      members: 3,
      gateways: 0,
      workers: 1,
      watchers: 0,
      leases: 0,
      v2Clients: 0,
      access: 'members',
      changesRights: false,
      network: HEALTHY_NETWORK,
      durationMs: 6_500,
      autoJoin: { losesQuorum, misdirectChance: 0 },
    },
  });
  const { message, coverage } = runScenario({ ...drawn, faults: [{ atMs: 6_000, kind, salt: 1 }] });
  expect(message).toBe('');
  return Object.fromEntries(coverage.counts);
}

test('a member with a corrupt log rejoins', () => {
  expect(run('corrupt', false)).toMatchObject({ 'data moved aside': 1, 'cluster repaired': 1 });
}, 180_000);

test('two wiped members of three wait instead of bootstrapping', () => {
  const counts = { 'bootstrapped automatically': 3, 'quorum of disks lost': 1 };
  expect(run('erase-majority', true)).toMatchObject(counts);
}, 180_000);
