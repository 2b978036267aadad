import { agoText, countOf, countdownText, durationText, spanText } from './units.js';

test('formats durations with a unit and at most three digits', () => {
  expect([0.26, 12.4, 1_240, 43_000, 180_000].map(durationText)).toEqual([
    '0.3 ms',
    '12 ms',
    '1.2 s',
    '43 s',
    '3 minutes',
  ]);
});

test('uses singular and plural forms', () => {
  expect([countOf(1, 'key'), countOf(1_234, 'key'), countOf(0, 'entry', 'entries')]).toEqual([
    '1 key',
    '1,234 keys',
    '0 entries',
  ]);
  expect(spanText(3_600_000)).toBe('1 hour');
  expect(agoText(1_000, 1_500)).toBe('just now');
  expect(agoText(0, 172_800_000)).toBe('2 days ago');
});

test('formats a countdown in its two largest units', () => {
  expect([-3, 0, 59, 60, 252, 3_600, 5_999, 90_000, 9e9].map(countdownText)).toEqual([
    '0 s',
    '0 s',
    '59 s',
    '1 min',
    '4 min 12 s',
    '1 h',
    '1 h 39 min',
    '1 d 1 h',
    '104166 d 16 h',
  ]);
});
