import { parseTime } from './archive-flags.js';

const NOW_MS = Date.UTC(2026, 2, 10, 12);

test.each([
  ['2026-03-01T09:30:00Z', Date.UTC(2026, 2, 1, 9, 30)],
  ['2026-03-01t09:30:00.250z', Date.UTC(2026, 2, 1, 9, 30, 0, 250)],
  ['2026-03-01 09:30+02:00', Date.UTC(2026, 2, 1, 7, 30)],
  ['1h30m', Date.UTC(2026, 2, 10, 10, 30)],
])('parses %s', (text, timeMs) => {
  expect(parseTime(text, NOW_MS)).toBe(timeMs);
});

test.each(['', '120', '-5m', '2026-03-01T09:30:00', '2026-02-30T00:00:00Z', '9999999999h'])(
  'rejects "%s"',
  (text) => {
    expect(() => parseTime(text, NOW_MS)).toThrow('--to-time must be a time with a zone');
  },
);

test('rejects a time in the future', () => {
  expect(() => parseTime('2026-03-10T12:00:01Z', NOW_MS)).toThrow('is in the future');
});
