import { HeapSizer } from './apply-budget.js';

const MIB = 2 ** 20;
const BUDGET = { youngGenerationBytes: 16 * MIB, oldGenerationGrowthBytes: 64 * MIB };
const NO_PRETENURING = '--no-allocation-site-pretenuring';

/** Returns a function that reports a heap's sizes in MiB and returns the flags that were set. */
function newSizer(): (young: number, old: number, external?: number) => string[] {
  const flags: string[] = [];
  const sizer = new HeapSizer(BUDGET, (flag) => flags.push(flag));
  return (young, old, external = 0) => {
    sizer.adjust({ youngBytes: young * MIB, oldBytes: old * MIB, externalBytes: external * MIB });
    return flags.splice(0);
  };
}

describe('HeapSizer', () => {
  it('sets no flag while the heap is small', () => {
    expect(newSizer()(8, 15, 20)).toEqual([]);
  });

  it('stops the young generation at its budget, and lets it grow again after it shrinks', () => {
    const collected = newSizer();
    expect(collected(15.7, 10)).toEqual([
      '--semi-space-growth-factor=1',
      NO_PRETENURING,
      '--heap-growing-percent=160',
    ]);
    expect(collected(15.7, 10)).toEqual([]);
    expect(collected(2, 10)).toEqual(['--semi-space-growth-factor=2']);
  });

  it('stops a small young generation for a large request, and releases it later', () => {
    const flags: string[] = [];
    const sizer = new HeapSizer(BUDGET, (flag) => flags.push(flag));
    const usage = { youngBytes: 2 * MIB, oldBytes: 10 * MIB, externalBytes: 0 };
    sizer.holdGrowth(usage);
    expect(flags.splice(0)).toContain('--semi-space-growth-factor=1');
    for (let i = 0; i < 15; i++) sizer.adjust(usage);
    expect(flags).toEqual([]);
    sizer.adjust(usage);
    expect(flags).toEqual(['--semi-space-growth-factor=2']);
  });

  it('raises the growth and scavenges earlier while full collections displace scavenges', () => {
    const flags = new Map<string, number>();
    const sizer = new HeapSizer(BUDGET, (flag) => {
      const [name, value] = flag.split('=');
      flags.set(name!, Number(value));
    });
    const percentAfter = (scavenges: number): number => {
      for (let i = 0; i < scavenges; i++) sizer.scavenged();
      sizer.fullyCollected();
      sizer.adjust({ youngBytes: MIB, oldBytes: 16 * MIB, externalBytes: 0 });
      return flags.get('--heap-growing-percent') ?? 0;
    };
    expect([0, 0, 0, 4].map(percentAfter)).toEqual([0, 0, 0, 0]);
    expect([3, 3, 0, 0, 0, 0].map(percentAfter)).toEqual([0, 0, 0, 200, 400, 400]);
    expect(flags.get('--minor-gc-task-trigger')).toBe(20);
    // Four early scavenges count as one.
    expect([64, 65, 65, 17].map(percentAfter)).toEqual([400, 200, 100, 100]);
    expect(flags.get('--minor-gc-task-trigger')).toBe(80);
  });

  it('lets the old generation grow with the buffers up to its budget, and by at least 30%', () => {
    const collected = newSizer();
    expect(collected(2, 32, 20)).toEqual([NO_PRETENURING, '--heap-growing-percent=50']);
    expect(collected(2, 16, 100)).toEqual(['--heap-growing-percent=250']);
    expect(collected(2, 16, 200)).toEqual(['--heap-growing-percent=400']);
    expect(collected(2, 16.1, 900)).toEqual([]);
    expect(collected(2, 2_000)).toEqual(['--heap-growing-percent=30']);
  });
});
