import { encodeUtf8 } from '@conclave/base';
import { ImportBatch, isLarge } from './importer.js';

const rules = { onlyAbsent: false, dryRun: false };
const entry = (key: string, bytes = 1): { key: Uint8Array; value: Uint8Array } => {
  return { key: encodeUtf8(key), value: new Uint8Array(bytes) };
};

test('limits a batch by operations and bytes, and rejects a duplicate key', () => {
  const batch = new ImportBatch(rules, 5);
  expect(['a', 'b', 'a'].map((key) => batch.add(entry(key)))).toEqual([true, true, false]);
  expect(['c', 'd'].map((key) => batch.add(entry(key)))).toEqual([true, false]);
  const large = new ImportBatch(rules, 4);
  expect(large.add(entry('a', 300_000))).toBe(true);
  expect(large.add(entry('b', 300_000))).toBe(false);
  expect([isLarge(entry('a', 500_000)), isLarge(entry('a', 600_000))]).toEqual([false, true]);
});
