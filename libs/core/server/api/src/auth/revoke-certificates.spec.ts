import { Feature } from '@conclave/statemachine';
import { Bench } from '../testing/bench.js';

const REVOKE = '/conclave.Certificates/Revoke';

test('nothing is proposed before finalization', () => {
  const bench = new Bench();
  bench.replica.raiseFeature(Feature.REVOCATIONS - 1);
  const { appliedIndex } = bench.replica;
  expect(bench.status(REVOKE, { serials: ['a'] })).toContain('finalize');
  expect(bench.replica.appliedIndex).toBe(appliedIndex);
});

test('the later clock applies, and a wrong clock or invalid entry revokes nothing', () => {
  const bench = new Bench();
  bench.replica.raiseFeature(Feature.REVOCATIONS);
  const nowMs = 1_800_000_000_000;
  jest.spyOn(bench.replica.clock, 'wallMs').mockReturnValue(nowMs);
  const revoke = (name: string, skewMs: number) =>
    bench.status(REVOKE, { users: [name], nowMs: nowMs + skewMs });
  for (const skewMs of [-61_000, 61_000]) expect(revoke('eve', skewMs)).toContain('clocks');
  expect(revoke('', 0)).toContain('not valid');
  expect(bench.status(REVOKE, { serials: ['0A'] })).toContain('not valid');
  revoke('ann', -9_000);
  revoke('bob', 9_000);
  revoke('bob', 0);
  bench.ok(REVOKE, { serials: ['a'] });
  expect(bench.replica.machine.revocations).toEqual({
    serials: ['a'],
    users: [
      { name: 'ann', untilMs: nowMs },
      { name: 'bob', untilMs: nowMs + 9_000 },
    ],
  });
});
