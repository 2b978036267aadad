import { countdownText } from './countdown.js';

test('formats a countdown in its two largest units', () => {
  expect([-3, 0, 59, 60, 252, 3_600, 5_999, 90_000, 9e9].map(countdownText)).toEqual([
    ...['0 s', '0 s', '59 s', '1 min', '4 min 12 s', '1 h', '1 h 39 min', '1 d 1 h'],
    '104166 d 16 h',
  ]);
});
