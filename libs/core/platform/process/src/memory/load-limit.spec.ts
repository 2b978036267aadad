import fs from 'node:fs';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { loadLimit } from './load-limit.js';
import { STATE_SHARE_MAX, memoryShare, type MemoryCapacity, memberPlan } from '@conclave/memory';

const MIB = 2 ** 20;
const limits = (totalMib: number, heapMib: number): MemoryCapacity => ({
  totalBytes: totalMib * MIB,
  heapBytes: heapMib * MIB,
});
const CONTAINER = limits(512, 259);
const LARGE = { heapBytes: 0, nativeBytes: 2_000 * MIB };

function withUsage(before: MemoryCapacity, afterCollection = before) {
  let used = before;
  return loadLimit(CONTAINER, { used: () => used, collect: () => void (used = afterCollection) });
}

test.each([
  ['the heap is full', limits(300, 245), limits(300, 245), true],
  ['the container is full', limits(490, 50), limits(490, 50), true],
  ['only the estimate is too high', limits(450, 220), limits(450, 220), false],
  ['a collection frees enough', limits(490, 245), limits(400, 200), false],
])('if %s, the load ends: %j, %j, %s', (_, before, after, expected) => {
  expect(withUsage(before, after).isExceeded(LARGE)).toBe(expected);
});

test('a small state is loaded, whatever else fills the process', () => {
  expect(withUsage(limits(510, 250)).isExceeded({ heapBytes: MIB, nativeBytes: MIB })).toBe(false);
});

test.each([
  [{ heapBytes: 0, nativeBytes: 600 * MIB }, false],
  [{ heapBytes: 400 * MIB, nativeBytes: 0 }, true],
])('the message names limits with which %j fits', (needed, needsHeap) => {
  const message = withUsage(CONTAINER).describe(needed);
  const totalMib = Number(/raise its memory limit to (\d+) MiB/.exec(message)?.[1]);
  const heapMib = /--max-old-space-size=(\d+)/.exec(message)?.[1];
  expect(heapMib !== undefined).toBe(needsHeap);
  const share = memoryShare(memberPlan(limits(totalMib, Number(heapMib ?? 259))).state, needed);
  expect(share / STATE_SHARE_MAX).toBeCloseTo(0.7, 1);
});

test.each(['state', 'usable'] as const)('--memory-limit never lowers the %s memory', (part) => {
  const totalWith = (mib: number): number =>
    memberPlan(CONTAINER, { bytes: mib * MIB, source: 'flag' })[part].totalBytes;
  expect(totalWith(128)).toBeGreaterThan(memberPlan(CONTAINER)[part].totalBytes);
  expect(totalWith(8_192)).toBe(memberPlan(CONTAINER)[part].totalBytes);
});

linuxOnly(test).each([
  [500, true],
  [100, false],
])('reads its own %d MiB at /proc/self, which is valid in any PID namespace', (mib, isExceeded) => {
  const { readFileSync } = fs;
  // Other files must remain readable, because Node.js loads `koffi` through this function.
  const read = jest
    .spyOn(fs, 'readFileSync')
    .mockImplementation((file, options) =>
      file === '/proc/self/status' ? `RssAnon: ${mib * 1024} kB` : readFileSync(file, options),
    );
  try {
    expect(loadLimit(limits(512, 2 ** 20)).isExceeded(LARGE)).toBe(isExceeded);
  } finally {
    read.mockRestore();
  }
});
