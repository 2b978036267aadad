import { messageMemoryCheck } from './message-memory.js';

const MIB = 2 ** 20;

test.each([
  [128, 60, false],
  [128, 63, true],
  [256, 63, false],
  [256, 200, true],
  [16, 2, false],
])('with a limit of %d MiB, a request of %d MiB is refused: %s', (limitMib, mib, isRefused) => {
  const log = jest.fn();
  const check = messageMemoryCheck({ log }, limitMib * MIB);
  for (let i = 0; i < 2; i++)
    expect(check(mib * MIB)).toBe(isRefused ? 'etcdserver: request is too large' : null);
  expect(log).toHaveBeenCalledTimes(isRefused ? 1 : 0);
});
