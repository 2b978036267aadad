import { memberPlan } from '@conclave/memory';
import type { LimitSources } from './hard-limits.js';
import { memoryHost } from './memory-host.js';

const MIB = 2 ** 20;

/** Returns a function that sets the limit and returns the plan. A limit of 0 makes the files unreadable. */
function container() {
  let limitMib = 256;
  const sources = (): LimitSources => ({
    constrainedBytes: (limitMib || 8_192) * MIB,
    machineBytes: 8_192 * MIB,
    heapSizeLimit: 448 * MIB,
    nodeOptions: '',
    read: (path) => (limitMib > 0 && path.endsWith('self/cgroup') ? '0::/\n' : ''),
  });
  const configured = { bytes: 256 * MIB, source: 'cgroup' } as const;
  const host = memoryHost((limits) => memberPlan(limits, configured), sources);
  return (mib: number) => {
    limitMib = mib;
    return host.plan();
  };
}

test("follows the container's limit, while the heap keeps the limit that it started with", () => {
  const planAt = container();
  const [before, after] = [planAt(256), planAt(1_024)];
  expect(after.state.totalBytes).toBeGreaterThan(before.state.totalBytes + 700 * MIB);
  expect(after.usable.totalBytes).toBeGreaterThan(before.usable.totalBytes + 700 * MIB);
  expect(after.state.heapBytes).toBe(before.state.heapBytes);
  expect(planAt(256)).toEqual(before);
});

test('keeps the limit while the files cannot be read', () => {
  const planAt = container();
  const before = planAt(256);
  expect(planAt(0)).toEqual(before);
});
