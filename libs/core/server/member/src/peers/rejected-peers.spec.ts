import { RejectedPeers } from './rejected-peers.js';

test.each([
  ['was just removed', [0, 1], 2, []],
  ['keeps connecting', [0, 2, 4], 5, ['m2']],
  ['has stopped', [0, 2, 4], 20, []],
  ['restarts with a growing delay', [0, 40, 120], 270, ['m2']],
])('a process that %s', (_name, attempts, checkedS, expected) => {
  let nowS = 0;
  const rejected = new RejectedPeers({ monotonicMs: () => 1_000 * nowS });
  for (nowS of attempts) rejected.record({ name: 'm2' }, 'removed');
  nowS = checkedS;
  expect(rejected.names).toEqual(expected);
  rejected.record({ name: 'm2' }, null);
  expect(rejected.names).toEqual([]);
});
