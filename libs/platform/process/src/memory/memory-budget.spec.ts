import { gatewayBudget, memberBudget } from './memory-budget.js';

const MIB = 2 ** 20;
const total = (budget: object): number =>
  Object.values(budget).reduce((sum: number, bytes: number) => sum + bytes, 0);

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
