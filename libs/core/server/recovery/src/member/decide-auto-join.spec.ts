import { findLeader } from './decide-auto-join.js';

test("a peer's reason is repeated only if it differs from this member's", () => {
  const waiting = (url: string, reason: string) =>
    ({ peerURLs: [url], reply: { type: 'wait', reason } }) as const;
  expect(findLeader([waiting('a', 'no token'), waiting('b', 'no backup')], 'no token')).toBe(
    'no running member was found; a: it waits for the same reason as this member; b: no backup',
  );
});
