import { allocateValue, crc32c, encodeUtf8 } from '@conclave/base';
import { CRC_BYTES, RowEncoder, decodeRow } from './row-format.js';

test('the rows of a batch remain intact, and each ends with its checksum', () => {
  const seal = new RowEncoder();
  for (let batch = 0; batch < 3; batch++) {
    seal.begin();
    const values = Array.from({ length: 9 }, (_, i) => new Uint8Array(i * 70_000).fill(batch + i));
    const keys = values.map((_, i) => encodeUtf8(`key ${i}`));
    const rows = values.map((value, i) => seal.encode(keys[i] as Uint8Array, value));
    rows.forEach((row, i) => {
      const value = values[i] as Uint8Array;
      expect(Buffer.compare(row.subarray(0, -CRC_BYTES), value)).toBe(0);
      const sum = Buffer.from(row.subarray(-CRC_BYTES)).readUInt32LE();
      expect(sum).toBe(crc32c(value, crc32c(keys[i] as Uint8Array)));
    });
  }
});

test('the next batch reuses the buffer', () => {
  const seal = new RowEncoder();
  const first = seal.encode(new Uint8Array(1), new Uint8Array(9));
  seal.begin();
  const next = seal.encode(new Uint8Array(1), new Uint8Array(9));
  expect(next.buffer).toBe(first.buffer);
  expect(next.byteOffset).toBe(first.byteOffset);
});

test('a known checksum of the value gives the same row', () => {
  const [key, value] = [Uint8Array.of(1, 2), new Uint8Array(300).fill(7)];
  const row = new RowEncoder().encode(key, value, crc32c(value) | 0);
  expect(row).toEqual(new RowEncoder().encode(key, value));
});

test('encodes a large value in place, but only for one key', () => {
  const value = allocateValue(300_000).fill(7);
  const encoder = new RowEncoder();
  const keys = [Uint8Array.of(1), Uint8Array.of(2)];
  const rows = keys.map((key) => encoder.encode(key, value));
  expect(rows.map((row) => row.buffer === value.buffer)).toEqual([true, false]);
  for (const [i, key] of keys.entries()) {
    expect(Buffer.compare(decodeRow(key, rows[i]!) as Uint8Array, value)).toBe(0);
  }
});
