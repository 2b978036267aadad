import type { Machine } from '@conclave/statemachine';
import { isOwnTurn } from './backup-verification.js';

test.each([
  ['the first follower', 1n, [1n, 2n, 3n], [2n]],
  ['the first follower, which may precede the leader', 2n, [1n, 2n, 3n], [1n]],
  ['the next one if it is down', 1n, [1n, 3n], [3n]],
  ['the leader if it is alone', 1n, [1n], [1n]],
  ['no member without a leader', 0n, [1n, 2n, 3n], []],
])('%s verifies the backup', (_name, leaderId, running, expected) => {
  const members = [1n, 2n, 3n].map((id) => ({ id }));
  const machine = { members, archive: { isOpen: true }, importPhase: 'none' } as unknown as Machine;
  const isConnected = (id: bigint): boolean => running.includes(id);
  const chosen = running.filter((memberId) =>
    isOwnTurn({ machine, leaderId, memberId, isConnected }),
  );
  expect(chosen).toEqual(expected);
});
