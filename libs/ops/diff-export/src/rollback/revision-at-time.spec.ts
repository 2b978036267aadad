import type { Moment, MomentsRequest } from '@conclave/wire';
import { revisionAtTime } from './revision-at-time.js';

/** An audit log with 100 revisions per second. */
function auditLog(...ranges: (readonly [first: number, last: number])[]) {
  const all = ranges.flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
  return async ({ minRevision, maxRevision, limit }: MomentsRequest): Promise<Moment[]> => {
    const found = all.filter((one) => one >= minRevision && one <= (maxRevision || Infinity));
    const rows = Math.min(limit, found.length);
    return Array.from({ length: rows }, (_, i) => {
      const revision = found[Math.floor((i * (found.length - 1)) / Math.max(1, rows - 1))] ?? 0;
      return { revision, timeMs: Math.floor(revision / 100) * 1_000 };
    });
  };
}

test('returns the last revision before the given second', async () => {
  const log = auditLog([2, 50_000]);
  expect(await revisionAtTime(log, 123_000)).toBe(12_299);
  expect(await revisionAtTime(log, 123_999)).toBe(12_299);
  expect(await revisionAtTime(log, 900_000)).toBe(50_000);
  expect(await revisionAtTime(log, 0)).toBe(1);
});

test('returns null for a time that the audit log does not cover', async () => {
  const log = auditLog([1_000, 5_000], [9_000, 12_000]);
  expect(await revisionAtTime(log, 5_000)).toBeNull();
  expect(await revisionAtTime(log, 70_000)).toBeNull();
  expect(await revisionAtTime(log, 100_000)).toBe(9_999);
  expect(await revisionAtTime(auditLog(), 5_000)).toBeNull();
});
