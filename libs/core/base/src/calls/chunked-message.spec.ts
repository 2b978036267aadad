import { ChunkedMessage, concatBytes } from '../index.js';

const CHUNKS = [[1, 2], [], [3], [4, 5, 6, 7]].map((bytes) => Uint8Array.from(bytes));
const long = (): ChunkedMessage => new ChunkedMessage([...CHUNKS], 7);

test.each([1, 2, 3, 7])('reading %d bytes at a time returns all chunks in order', (step) => {
  const message = long().prepend(Uint8Array.of(0));
  const out = new Uint8Array(8);
  for (let at = 0; at < 8; at += step) message.take(out, at, Math.min(step, 8 - at));
  expect(out).toEqual(concatBytes([Uint8Array.of(0), ...CHUNKS]));
});

test('join returns the unread bytes, and reading past the end throws', () => {
  const message = long();
  message.take(new Uint8Array(3), 0, 3);
  expect(message.join()).toEqual(Uint8Array.of(4, 5, 6, 7));
  expect(() => message.take(new Uint8Array(1), 0, 1)).toThrow('past the end');
});

test('next returns views of large chunks and copies of small ones', () => {
  const KIB = 1024;
  const sizes = [30, 0, 64 * KIB, 5, 40 * KIB, 100, 200, 0, 3 * KIB, 200 * KIB, 1];
  const chunks = sizes.map((size, i) => new Uint8Array(size).fill(i + 1));
  const all = concatBytes(chunks);
  const message = new ChunkedMessage([...chunks], all.length);
  const parts: Uint8Array[] = [];
  for (let left = all.length; left > 0; left -= parts[parts.length - 1]?.length ?? 0) {
    parts.push(message.next(Math.min(64 * KIB, left)));
  }
  expect(Buffer.compare(concatBytes(parts), all)).toBe(0);
  const isView = (part: Uint8Array): boolean => chunks.some(({ buffer }) => buffer === part.buffer);
  expect(parts.map((part) => [part.length, isView(part)])).toEqual([
    [30, false],
    [64 * KIB, true],
    [5, false],
    [40 * KIB, true],
    [3 * KIB + 300, false],
    ...[64, 64, 64].map((kib) => [kib * KIB, true]),
    [8 * KIB + 1, false],
  ]);
  expect(message.next(9)).toHaveLength(0);
});
