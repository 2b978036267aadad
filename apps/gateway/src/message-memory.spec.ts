import { messageMemoryCheck } from './message-memory.js';

const MIB = 2 ** 20;

test.each([
  [128, 60, false],
  [128, 63, true],
  [256, 63, false],
  [256, 200, true],
  [16, 2, false],
])('with a limit of %d MiB, a request of %d MiB is refused: %s', (limitMib, mib, isRefused) => {
  const error = expect.stringMatching(
    /^etcdserver: request is too large: the gateway has memory for/,
  );
  expect(messageMemoryCheck(limitMib * MIB)(mib * MIB)).toEqual(isRefused ? error : null);
});
