import { parseWaitMs } from './flag-values.js';

test('durations use Go syntax', () => {
  expect(['5s', '1m30s', '250ms', '1.5h'].map(parseWaitMs)).toEqual([5e3, 9e4, 250, 5.4e6]);
  expect(['7d', '1d12h'].map(parseWaitMs)).toEqual([168 * 3.6e6, 36 * 3.6e6]);
  expect(['', '5', 's', '5x', '5s '].map(parseWaitMs)).toEqual([null, null, null, null, null]);
});
