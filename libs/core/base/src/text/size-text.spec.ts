import { formatBytes } from './size-text.js';

test('formats sizes as etcdctl does', () => {
  const sizes = [0, 999, 1_000, 1_549, 9_949_999, 9_950_000, 999_499, 999_500, 2e9, 3e15];
  expect(sizes.map(formatBytes)).toEqual([
    '0 B',
    '999 B',
    '1.0 kB',
    '1.5 kB',
    '9.9 MB',
    '10 MB',
    '999 kB',
    '1000 kB',
    '2.0 GB',
    '3.0 PB',
  ]);
});
