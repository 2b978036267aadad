import { EarlyCollector, processMemory } from './early-collector.js';

const MIB = 2 ** 20;

/** Returns a function that reports whether an allocation causes a collection. Sizes are in MiB. */
function newCollector(oldSpace = 20): (live: number, garbage: number, size: number) => boolean {
  const state = { live: 0, garbage: 0, isCollected: false };
  const collector = new EarlyCollector(256 * MIB, {
    residentBytes: () => (state.live + (state.isCollected ? 0 : state.garbage)) * MIB,
    anonymousBytes: () => 0,
    scavenge() {},
    shrinkHeap() {},
    oldSpaceBytes: () => oldSpace * MIB,
    collect() {
      state.isCollected = true;
      return state.garbage * MIB;
    },
    trim() {},
  });
  return (live, garbage, size) => {
    Object.assign(state, { live, garbage, isCollected: false });
    collector.beforeAllocating(size * MIB);
    return state.isCollected;
  };
}

describe('EarlyCollector', () => {
  it('collects only if the allocation brings the process close to its limit', () => {
    const collects = newCollector();
    expect([collects(100, 70, 20), collects(100, 80, 20)]).toEqual([false, true]);
  });

  it.each([
    [200, 16],
    [216, 8],
    [222, 5],
  ])('at %i MiB, collects again only after the process has grown by %i', (live, growth) => {
    const collects = newCollector();
    const garbage = [0, 0, growth - 2, growth - 1];
    expect(garbage.map((mib) => collects(live, mib, 1))).toEqual([true, false, false, true]);
    expect([0, 100].map((mib) => collects(100, mib, 1))).toEqual([false, true]);
  });

  it.each([
    [240, true],
    [300, true],
    [330, false],
  ])('tolerates less garbage only close to the limit: %i MiB', (live, isEarly) => {
    const collects = newCollector();
    expect([0, 2, 3].map((mib) => collects(live, mib, 1))).toEqual([true, false, isEarly]);
  });

  it('does not stop a process that has many objects', () => {
    expect(newCollector(65)(200, 40, 20)).toBe(false);
  });

  it.each([
    [256, 16, 1],
    [256, 15, 0],
    [4_096, 1_000, 0],
  ])('with a limit of %i MiB, freeing %i MiB causes %i trims', (limit, freed, trims) => {
    const trim = jest.fn();
    new EarlyCollector(limit * MIB, {
      residentBytes: () => 0.9 * limit * MIB,
      anonymousBytes: () => 0,
      scavenge() {},
      shrinkHeap() {},
      oldSpaceBytes: () => 0,
      collect: () => freed * MIB,
      trim,
    }).beforeAllocating(MIB);
    expect(trim).toHaveBeenCalledTimes(trims);
  });

  it.each([
    [280, 256, 0],
    [290, 256, 3],
    [290, Infinity, 0],
  ])('at %i MiB of %d, a collection that frees little causes %i trims', (resident, hard, trims) => {
    const trim = jest.fn();
    let mib = 250;
    const memory = {
      residentBytes: () => mib * MIB,
      anonymousBytes: () => (mib - 80) * MIB,
      scavenge() {},
      shrinkHeap() {},
      oldSpaceBytes: () => 0,
      collect: () => 0,
      trim,
    };
    const collector = new EarlyCollector(256 * MIB, memory, hard * MIB);
    collector.beforeAllocating(MIB);
    mib = resident;
    collector.beforeAllocating(MIB);
    expect(trim).toHaveBeenCalledTimes(trims);
  });

  it.each([
    [204, 0],
    [210, 1],
  ])('at %i MiB of 256, a large heap is collected %i times', (anonymous, collections) => {
    const collect = jest.fn(() => 0);
    const memory = {
      // In a container, the kernel has reclaimed the program's files.
      residentBytes: () => (anonymous + 5) * MIB,
      anonymousBytes: () => anonymous * MIB,
      scavenge() {},
      shrinkHeap() {},
      oldSpaceBytes: () => 100 * MIB,
      collect,
      trim() {},
    };
    new EarlyCollector(256 * MIB, memory, 256 * MIB).beforeAllocating(MIB);
    expect(collect).toHaveBeenCalledTimes(collections);
  });

  it.each([
    [10, 0],
    [1, 1],
  ])('in danger, with %i MiB of young garbage, it collects fully %i times', (young, expected) => {
    let [mib, freedMib, scavenges] = [215, 0, -Infinity];
    const collect = jest.fn(() => 0);
    const memory = {
      residentBytes: () => mib * MIB,
      anonymousBytes: () => mib * MIB,
      oldSpaceBytes: () => 0,
      collect,
      scavenge: () => void (freedMib = ++scavenges >= 2 ? young : 0),
      trim: () => void (mib -= freedMib),
      shrinkHeap() {},
    };
    const collector = new EarlyCollector(256 * MIB, memory, 256 * MIB);
    collector.beforeAllocating(MIB);
    collect.mockClear();
    [mib, freedMib, scavenges] = [225, 0, 0];
    collector.beforeAllocating(MIB);
    expect(collect).toHaveBeenCalledTimes(expected);
  });

  it('shrinks the heap only if a collection leaves the process in danger, and it has grown', () => {
    let [mib, collectedMib] = [0, 0];
    const shrinkHeap = jest.fn(() => void (mib -= 10));
    const memory = {
      residentBytes: () => mib * MIB,
      anonymousBytes: () => mib * MIB,
      oldSpaceBytes: () => 0,
      collect() {
        mib = collectedMib;
        return 0;
      },
      scavenge() {},
      trim() {},
      shrinkHeap,
    };
    const collector = new EarlyCollector(256 * MIB, memory, 256 * MIB);
    const shrinks = [200, 220, 225, 226].map((left) => {
      [mib, collectedMib] = [245, left];
      collector.beforeAllocating(MIB);
      return shrinkHeap.mock.calls.length;
    });
    expect(shrinks).toEqual([0, 1, 1, 2]);
  });

  it.each([
    [150, 0],
    [200, 8],
  ])('at %i MiB of 256, allocating 64 MiB causes %i scavenges', (resident, scavenges) => {
    const scavenge = jest.fn();
    const memory = { ...processMemory(), residentBytes: () => resident * MIB, collect: () => 0 };
    const collector = new EarlyCollector(256 * MIB, { ...memory, scavenge });
    for (let i = 0; i < 64; i++) collector.beforeAllocating(MIB);
    expect(scavenge).toHaveBeenCalledTimes(scavenges);
  });

  it.each([
    [256, 0],
    [Infinity, 1],
  ])(
    "with a hard limit of %d MiB, the program's files cause %i collections",
    (hard, collections) => {
      const collect = jest.fn(() => 0);
      const sizes = { residentBytes: () => 230 * MIB, anonymousBytes: () => 150 * MIB };
      const memory = {
        ...sizes,
        oldSpaceBytes: () => 0,
        collect,
        scavenge() {},
        shrinkHeap() {},
        trim() {},
      };
      new EarlyCollector(256 * MIB, memory, hard * MIB).beforeAllocating(MIB);
      expect(collect).toHaveBeenCalledTimes(collections);
    },
  );

  it('has freed dead buffers when a collection returns', () => {
    const memory = processMemory();
    const buffers = Array.from({ length: 4 }, () => new ArrayBuffer(16 * MIB));
    memory.collect();
    const before = process.memoryUsage().arrayBuffers;
    buffers.length = 0;
    memory.collect();
    expect(before - process.memoryUsage().arrayBuffers).toBeGreaterThan(40 * MIB);
    expect(memory.oldSpaceBytes()).toBeGreaterThan(0);
  });
});
