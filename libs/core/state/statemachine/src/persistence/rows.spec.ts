import { type EngineReader, type EngineRow, compareBytes } from '@conclave/base';
import { RowKind, numberKey, scanRows } from './rows.js';

test.each([
  { name: 'large v2 keys', kind: RowKind.V2_NODE, bytes: 500_000, largestPage: 8 },
  { name: 'large v2 events', kind: RowKind.V2_EVENT, bytes: 500_000, largestPage: 8 },
  { name: 'small v2 keys', kind: RowKind.V2_NODE, bytes: 10, largestPage: 1_000 },
])('visits all $name in pages of up to $largestPage rows', ({ kind, bytes, largestPage }) => {
  const value = new Uint8Array(bytes);
  const rows = Array.from({ length: 2_000 }, (_, i) => ({ key: numberKey(kind, i), value }));
  const limits: number[] = [];
  const scan: EngineReader['scan'] = (lo, _hi, limit, done) => {
    limits.push(limit);
    done(null, rows.filter(({ key }) => compareBytes(key, lo) >= 0).slice(0, limit));
  };
  let visited = 0;
  const visit = (_: number, row: EngineRow) => (row === rows[visited++] ? null : 'wrong row');
  const done = jest.fn();
  scanRows({ scan, get: jest.fn() }, [kind], visit, done);
  expect([done.mock.calls, visited, Math.max(...limits)]).toEqual([[[null]], 2_000, largestPage]);
});
