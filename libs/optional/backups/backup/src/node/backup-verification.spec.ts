import type { Machine } from '@conclave/statemachine';
import { turnOf } from './backup-verification.js';

test.each([
  ['the followers, and then the leader', 1n, [1n, 2n, 3n], [2, 0, 1]],
  ['a follower that precedes the leader', 2n, [1n, 2n, 3n], [0, 2, 1]],
  ['no member that is down', 1n, [1n, 3n], [1, 0]],
  ['the leader at once if it is alone', 1n, [1n], [0]],
  ['no member without a leader', 0n, [1n, 2n], [Infinity, Infinity]],
])('the turns to verify the backup: %s', (_name, leaderId, running, expected) => {
  const members = [1n, 2n, 3n].map((id) => ({ id }));
  const machine = { members, archive: { isOpen: true }, importPhase: 'none' } as unknown as Machine;
  const isConnected = (id: bigint): boolean => running.includes(id);
  const turns = running.map((memberId) => turnOf({ machine, leaderId, memberId, isConnected }));
  expect(turns).toEqual(expected);
});
