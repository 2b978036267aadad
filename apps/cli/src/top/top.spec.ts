import { coloursFor } from '../terminal/output.js';
import { type TopView, topLines } from './top.js';

const plain = coloursFor(false, {});
const view: TopView = {
  members: [
    {
      name: 'n1',
      isLeader: true,
      puts: 12.34,
      reads: null,
      sentBytes: 1_500,
      watches: 3,
      sizeBytes: 2e9,
    },
  ],
  prefixes: Array.from({ length: 30 }, (_, i) => {
    return { prefix: `registry/pods-${i}/`, writes: 30 - i, reads: 0.5, keys: 7, bytes: null };
  }),
  clients: [{ client: '10.0.0.1', calls: 5, requestBytes: 10, answerBytes: 20 }],
  watches: [{ range: 'registry/*', watchers: 2, events: 1, lagging: 0 }],
  note: '',
};

test('shows each table, busiest rows first, with a dash for unknown values', () => {
  const lines = topLines(view, { columns: 100, rows: null }, plain);
  expect(lines.slice(0, 5)).toEqual([
    'MEMBER       PUTS/S  READS/S  SENT/S  WATCHES    SIZE',
    'n1 (leader)      12        -  1.5 kB        3  2.0 GB',
    '',
    'PREFIX             WRITES/S  READS/S  KEYS  SIZE',
    'registry/pods-0/         30      0.5     7     -',
  ]);
  expect(lines).toHaveLength(2 + 2 + 30 + 2 + 1 + 2 + 1);
});

test.each([
  [80, 24],
  [40, 12],
  [20, 5],
  [5, 1],
])('fits %d columns and %d lines', (columns, rows) => {
  const lines = topLines({ ...view, note: 'x'.repeat(200) }, { columns, rows }, plain);
  expect(lines.length).toBeLessThanOrEqual(rows);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(columns);
  // Given enough space, each table has at least one row.
  if (rows >= 12)
    expect(lines.filter((line) => /^registry|^10\./.test(line)).length).toBeGreaterThan(2);
});
