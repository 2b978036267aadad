import type { LimitSources } from './hard-limits.js';
import { ResizableCapacity } from './resizable-capacity.js';

const MIB = 2 ** 20;

/** A limit of 0 makes the files unreadable. */
function container(): { capacity: ResizableCapacity; resize(mib: number): void } {
  let limitMib = 256;
  const sources = (): LimitSources => ({
    constrainedBytes: (limitMib || 8_192) * MIB,
    machineBytes: 8_192 * MIB,
    heapSizeLimit: 448 * MIB,
    nodeOptions: '',
    read: (path) => (limitMib > 0 && path === '/proc/self/cgroup' ? '0::/\n' : ''),
  });
  const capacity = new ResizableCapacity({ bytes: 256 * MIB, source: 'cgroup' }, sources);
  const resize = (mib: number): void => {
    limitMib = mib;
    capacity.refresh();
  };
  return { capacity, resize };
}

test("follows the container's limit, while the heap keeps the limit that it started with", () => {
  const { capacity, resize } = container();
  const before = { ...capacity };
  resize(1_024);
  expect(capacity.totalBytes).toBeGreaterThan(before.totalBytes + 700 * MIB);
  expect(capacity.idle?.totalBytes).toBe((before.idle?.totalBytes ?? 0) + 768 * MIB);
  expect(capacity.heapBytes).toBe(before.heapBytes);
  resize(256);
  expect({ ...capacity }).toEqual(before);
});

test('keeps the limit while the files cannot be read', () => {
  const { capacity, resize } = container();
  const before = { ...capacity };
  resize(0);
  expect({ ...capacity }).toEqual(before);
});
