import { gatewayBudget, memberBudget } from './sizes.js';

const MIB = 2 ** 20;
/** `spareBytes` is part of the half that is left for the key index. */
const total = (budget: object): number =>
  Object.values({ ...budget, spareBytes: 0 }).reduce(
    (sum: number, bytes: number) => sum + bytes,
    0,
  );

describe.each([
  ['memberBudget', memberBudget],
  ['gatewayBudget', gatewayBudget],
])('%s', (_name, budgetOf) => {
  it('grows with the limit and leaves at least half of it', () => {
    let previous = 0;
    for (let bytes = 256 * MIB; bytes <= 4_096 * MIB; bytes *= 2) {
      const used = total(budgetOf({ bytes, source: 'cgroup' }));
      expect(used).toBeGreaterThan(previous);
      expect(used).toBeLessThanOrEqual(bytes / 2);
      previous = used;
    }
  });

  it('takes half of a small machine, and no more of a large one than of a medium one', () => {
    const onMachine = (mib: number): object => budgetOf({ bytes: mib * MIB, source: 'machine' });
    expect(onMachine(1_024)).toEqual(budgetOf({ bytes: 512 * MIB, source: 'flag' }));
    expect(onMachine(262_144)).toEqual(onMachine(4_096));
  });
});

test('a member has spare memory only with a large limit', () => {
  const spareMib = (mib: number): number =>
    memberBudget({ bytes: mib * MIB, source: 'cgroup' }).spareBytes / MIB;
  expect([256, 512, 1_024, 4_096, 65_536].map(spareMib)).toEqual([0, 0, 42, 1_066, 2_048]);
});
