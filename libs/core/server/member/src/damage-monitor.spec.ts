import { INTACT, NO_PROBE, type Verdict } from '@conclave/base';
import { DamageMonitor } from './damage-monitor.js';

const DAMAGE: Verdict = { type: 'damaged', part: 'state', message: 'a checksum mismatch' };

/** Returns the actions of member 1, which is the leader, in the minute after the verdict. */
function actionsAfter(
  verdict: Verdict,
  voters: bigint[],
  connected: bigint[],
  snapshots = 0,
): string[] {
  const actions: string[] = [];
  const replica = {
    memberId: 1n,
    isLeader: true,
    isConnected: (id: bigint) => connected.includes(id),
    transferLeader: (to: bigint) => {
      replica.isLeader = false;
      actions.push(`transfer to ${to}`);
    },
  };
  let installed = 0;
  let finish!: (result: Verdict) => void;
  const monitor = new DamageMonitor({
    replica,
    probe: NO_PROBE,
    installedSnapshots: () => installed,
    voters: () => voters,
    stop: () => actions.push('stop'),
    verifyData: (_isUrgent, done) => {
      finish = done;
      return () => undefined;
    },
  });
  monitor.verify(true);
  finish(verdict);
  const first = finish;
  monitor.verify(true);
  if (verdict.type === 'damaged' && finish !== first) actions.push('verify again');
  installed += snapshots;
  for (let nowMs = 0; nowMs < 60_000; nowMs += 100) monitor.poll(nowMs);
  if (monitor.isOnlyCopyDamaged) actions.push('refuse voters');
  return actions;
}

test('a damaged leader transfers leadership, and stops only if the others have a quorum', () => {
  expect(actionsAfter(DAMAGE, [1n, 2n, 3n], [2n, 3n])).toEqual(['transfer to 2', 'stop']);
  expect(actionsAfter(DAMAGE, [1n, 2n, 3n], [3n])).toEqual(['transfer to 3']);
  expect(actionsAfter(DAMAGE, [1n, 2n], [2n, 3n])).toEqual(['transfer to 2']);
  expect(actionsAfter(DAMAGE, [1n], [2n])).toEqual(['refuse voters']);
  expect(actionsAfter(INTACT, [1n], [2n])).toEqual([]);
});

test.each<Verdict>([INTACT, { type: 'unknown', message: 'EMFILE' }])(
  'a report has no effect if the verdict is $type',
  (verdict) => {
    expect(actionsAfter(verdict, [1n, 2n, 3n], [2n, 3n])).toEqual([]);
  },
);

test('a verdict does not apply to a state that was installed later', () => {
  expect(actionsAfter(DAMAGE, [1n, 2n, 3n], [2n, 3n], 1)).toEqual([]);
});
