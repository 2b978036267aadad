import { SETTINGS_DEFAULT, memberOptions } from './member-options.js';

test('a raised request size limit admits no entry that the log or a peer would reject', () => {
  const limit = (maxRequestBytes: number): number =>
    memberOptions({ ...SETTINGS_DEFAULT, maxRequestBytes }, '3.6.0').replica.requestBytesMax;
  expect(limit(32 * 1024 * 1024)).toBe(32 * 1024 * 1024);
  expect(limit(2 ** 31)).toBeLessThan(64 << 20);
});
