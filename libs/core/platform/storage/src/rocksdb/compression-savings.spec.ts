import { CompressionSavings, type RowOp } from './compression-savings.js';
import type { RowReader } from './row-reader.js';

const MIB = 2 ** 20;

/** Deletes 300 rows of one size, and returns the number of rows in each read. */
async function reads(size: number, isRange: boolean): Promise<number[]> {
  const value = new Uint8Array(size);
  const keys = Array.from({ length: 300 }, (_, i) => Buffer.from(`v${1_000 + i}`));
  const counts: number[] = [];
  const reader = {
    async get(wanted: Uint8Array[]) {
      if (wanted[0]?.length === 0) return [Buffer.from('[["v9",1]]')];
      if (wanted.length > 0) counts.push(wanted.length);
      return wanted.map(() => value);
    },
    async scan(lo: Uint8Array, _hi: Uint8Array, limit: number) {
      const found = keys.filter((key) => key.compare(lo) >= 0).slice(0, limit);
      if (found.length > 0) counts.push(found.length);
      return found.map((key) => ({ key, value }));
    },
  };
  const ops: RowOp[] = isRange
    ? [{ type: 'delete-range', lo: Buffer.from('v'), hi: Buffer.from('w') }]
    : keys.map((key) => ({ type: 'delete', key, size }));
  const savings = await CompressionSavings.load(reader as unknown as RowReader);
  await savings.findRemoved(ops, new Map());
  return counts;
}

test('large rows are read one at a time before they are deleted', async () => {
  expect(await reads(MIB, false)).toEqual(Array(300).fill(1));
  expect(await reads(MIB, true)).toEqual([4, ...Array(296).fill(1)]);
});

test('small rows are read in large batches', async () => {
  expect(await reads(4_096, false)).toEqual([256, 44]);
  expect(await reads(4_096, true)).toEqual([4, 16, 64, 64, 64, 64, 24]);
});
