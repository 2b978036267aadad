import { decodeKeyRevision, decodeNumber } from './index.js';

test('decodes revision keys and the tombstone marker', () => {
  const key = Buffer.from('00000000000001005f0000000000000002', 'hex');
  expect(decodeKeyRevision(key)).toEqual({ main: 256, sub: 2, tombstone: false });
  const deleted = Buffer.concat([key, Buffer.from('t')]);
  expect(decodeKeyRevision(deleted)).toEqual({ main: 256, sub: 2, tombstone: true });
  const others = [key.subarray(1), Buffer.concat([key, Buffer.from('x')]), Buffer.alloc(17)];
  for (const other of others) expect(decodeKeyRevision(other)).toBeNull();
});

test('decodes only 8-byte numbers that are safe integers', () => {
  expect(decodeNumber(Buffer.from('0000000100000002', 'hex'))).toBe(2 ** 32 + 2);
  expect(decodeNumber(Buffer.alloc(7))).toBeNull();
  expect(decodeNumber(Buffer.alloc(8, 255))).toBeNull();
});
