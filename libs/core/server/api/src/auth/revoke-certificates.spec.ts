import { Feature } from '@conclave/statemachine';
import { Bench } from '../testing/bench.js';

const REVOKE = '/conclave.Certificates/Revoke';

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

test.each([
  ['another member uses the certificate', [0, 0, 0], 'c', 'still uses'],
  ['no quorum responds', [0], 'f', 'no quorum'],
  ['this clock is ahead', [0, -61_000, -61_000], 'f', 'clocks'],
  ['another clock is ahead', [0, 0, 61_000], 'f', 'clocks'],
  ['one other clock is behind', [0, 0, -61_000], 'f', null],
  ['one member is down', [0, 0], 'f', null],
])('the survey decides if %s', (_, clocks, serial, error) => {
  const bench = new Bench();
  for (const id of [11n, 12n]) bench.replica.addMember(id, `m${id}`);
  bench.replica.raiseFeature(Feature.REVOCATIONS);
  const reports = clocks.map((aheadMs, i) => ({
    id: BigInt(10 + i),
    aheadMs,
    serials: [(10 + i).toString(16)],
    ownSerials: [],
  }));
  const surveyMembers = (_ids: unknown, done: (all: typeof reports) => void) => done(reports);
  Object.assign(bench.api.context.ports, { surveyMembers });
  const request = {
    serials: [serial],
    users: ['ann'],
    nowMs: Math.floor(bench.replica.clock.wallMs()),
  };
  expect(bench.status(REVOKE, request)).toContain(error ?? '');
  expect(bench.replica.machine.revocations.serials).toEqual(error === null ? [serial] : []);
});

test.each([
  ['a connection', { serials: ['a', 'b'], ownSerials: ['b'] }, false, 'with --force'],
  ['a connection', { serials: ['a', 'b'], ownSerials: ['b'] }, true, null],
  ['a member', { serials: ['a'], ownSerials: ['a'] }, false, 'remove it'],
  ['a member', { serials: ['a'], ownSerials: ['a'] }, true, 'remove it'],
])('%s uses the certificate: %j, with force %s', (_, report, force, error) => {
  const bench = new Bench();
  bench.replica.raiseFeature(Feature.REVOCATIONS);
  const reports = [{ id: bench.replica.memberId, aheadMs: 0, ...report }];
  const surveyMembers = (_ids: unknown, done: (all: typeof reports) => void) => done(reports);
  Object.assign(bench.api.context.ports, { surveyMembers });
  expect(bench.status(REVOKE, { serials: ['a'], force })).toContain(error ?? '');
  expect(bench.replica.machine.revocations.serials).toEqual(error === null ? ['a'] : []);
});
