import { ExitCode } from '../failure.js';
import { Coverage } from '../coverage.js';
import type { Outcome } from '../outcome.js';
import { type Scenario, drawScenario } from './scenario.js';
import { shrinkScenario } from './shrink-cluster.js';

/** Fails if the scenario has a kill, a worker and frequent snapshots. */
function failing({ faults, workers, member }: Scenario): Outcome {
  const fails = workers > 0 && member.snapshotCount === 5 && faults.some((f) => f.kind === 'kill');
  return {
    exitCode: fails ? ExitCode.SAFETY : ExitCode.OK,
    rule: fails ? 'I14' : '',
    message: '',
    events: 1,
    virtualUs: 5_000_000,
    hash: '',
    coverage: new Coverage(),
    commits: 0,
    reads: 0,
    elections: 0,
  };
}

test('removes everything that the failure does not depend on', () => {
  const faults: Scenario['faults'] = Array.from({ length: 20 }, (_, i) => ({
    atMs: i * 100,
    salt: i,
    kind: i === 7 ? 'kill' : 'pause',
  }));
  const drawn = { ...drawScenario(3), faults };
  const first = { ...drawn, member: { ...drawn.member, snapshotCount: 5 } };
  const { scenario, outcome, runs } = shrinkScenario(first, 500, failing);
  expect(outcome).toMatchObject({ exitCode: ExitCode.SAFETY, rule: 'I14' });
  expect(scenario.faults).toEqual([{ atMs: 700, salt: 7, kind: 'kill' }]);
  expect(scenario).toMatchObject({ members: 1, workers: 1, gateways: 0, watchers: 0, leases: 0 });
  expect(scenario.member).toMatchObject({ snapshotCount: 5, catchUpEntries: 5_000 });
  expect(scenario.durationMs).toBeLessThan(1_500);
  expect(runs).toBeLessThan(500);
});

test('leaves a passing scenario unchanged', () => {
  const scenario = { ...drawScenario(3), faults: [] };
  expect(shrinkScenario(scenario, 10, failing)).toMatchObject({ scenario, runs: 1 });
});
