import { type Footprint, type LoadLimit, residentBytes } from '@conclave/memory';
import { LogWriter, Member } from '../testing/member.js';

const KEYS = 16_000;

/** Returns a member whose engine has `KEYS` keys, and possibly a lease for each. */
function filled(leases: 'none' | 'each' | 'one', smallIndexKeys = 0): Member {
  const member = new Member({ compactionBatchRows: 100, smallIndexKeys });
  const log = new LogWriter();
  for (let i = 1; i <= KEYS; i++) {
    const lease = leases === 'none' ? 0n : BigInt(leases === 'each' ? i : 1);
    if (lease === BigInt(i)) member.apply(log.grant(lease));
    member.apply(log.put(`${'service/'.repeat(10)}${i}`, 'v', lease));
  }
  member.write();
  member.load();
  return member;
}

function limitAt(bytes: number): LoadLimit & { peakBytes: number; collections: number } {
  return {
    peakBytes: 0,
    collections: 0,
    isExceeded(loaded) {
      this.peakBytes = Math.max(this.peakBytes, residentBytes(loaded));
      return residentBytes(loaded) > bytes;
    },
    collect() {
      this.collections++;
    },
    describe: (needed: Footprint) => `${residentBytes(needed)}`,
  };
}

describe.each(['none', 'each', 'one'] as const)('with leases: %s', (leases) => {
  const member = filled(leases);
  const bytes = residentBytes(member.machine.footprint);
  const hash = member.hash();

  test.each([0.1, 0.4, 0.6])(
    'a limit of %d of the state fails the load with its whole size',
    (part) => {
      const limit = limitAt(part * bytes);
      let neededBytes = 0;
      try {
        member.load(limit);
      } catch (error) {
        neededBytes = Number((error as Error).message);
      }
      expect(neededBytes / bytes).toBeGreaterThan(0.95);
      expect(neededBytes / bytes).toBeLessThan(1.5);
      expect(limit.collections).toBeGreaterThan(0);
      expect(limit.collections).toBeLessThan(2 / part);
    },
  );

  test('a state that fits is loaded whole, also after a failed load', () => {
    const limit = limitAt(bytes);
    member.load(limit);
    expect(member.hash()).toEqual(hash);
    expect(limit.collections).toBe(0);
    expect(limit.peakBytes).toBeGreaterThan(bytes / 2);
  });
});

test('a failed load reports the heap of a small index, whose keys are not packed', () => {
  const member = filled('none', KEYS);
  const { heapBytes } = member.machine.footprint;
  const describe = jest.fn((_needed: Footprint) => 'too large');
  expect(() => member.load({ ...limitAt(heapBytes / 3), describe })).toThrow('too large');
  expect(describe.mock.lastCall?.[0].heapBytes).toBeGreaterThan(0.95 * heapBytes);
});
