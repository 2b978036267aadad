import { encodeUtf8 } from '@conclave/base';
import type { WatchEvent } from '@conclave/sdk';
import { ChangeLog } from './change-log.js';

const ROWS_MAX = 1_000;
const VALUE_BYTES_MAX = 64 * 1_024;

const event = (key: string, value = '', version = 1): WatchEvent =>
  ({
    type: 'put',
    entry: { keyBytes: encodeUtf8(key), value: encodeUtf8(value), version },
    previous: null,
    revision: 7,
  }) as unknown as WatchEvent;

test('retains the newest rows and the total count', () => {
  const log = new ChangeLog();
  for (let i = 0; i < 50_000; i++) log.add(event(`k${i}`), 1, 1);
  expect(log.count).toBe(50_000);
  const rows = log.newest(1e9);
  expect(rows).toHaveLength(ROWS_MAX);
  expect([rows[0]?.id, rows.at(-1)?.id]).toEqual([49_999, 49_000]);
  expect(log.newest(2).map(({ id }) => id)).toEqual([49_999, 49_998]);
});

test('truncates large values, and evicts old rows by size', () => {
  const log = new ChangeLog();
  const large = 'x'.repeat(2 * VALUE_BYTES_MAX);
  const mark = log.mark();
  for (let i = 0; i < 1_000; i++) log.add(event(`k${i}`, large, 2), 1, 1);
  const rows = log.newest(ROWS_MAX);
  expect(rows[0]).toMatchObject({ id: 999, kind: 'changed', isTruncated: true });
  expect(rows[0]?.after).toHaveLength(VALUE_BYTES_MAX);
  expect(rows.length).toBeGreaterThan(100);
  expect(rows.length).toBeLessThan(300);
  expect(log.isFullSince(mark)).toBe(true);
  expect(log.isFullSince(log.mark())).toBe(false);
});

test('reports rates for complete seconds, and drops old ones', () => {
  const log = new ChangeLog();
  for (const [second, times] of [
    [100, 3],
    [102, 5],
  ] as const) {
    for (let i = 0; i < times; i++) log.add(event('a'), 0, second * 1_000 + i);
  }
  expect(log.rates(103_500).slice(-4)).toEqual([0, 3, 0, 5]);
  expect(log.rates(162_000).filter((rate) => rate > 0)).toEqual([5]);
  expect(Math.max(...log.rates(1_000_000))).toBe(0);
});
