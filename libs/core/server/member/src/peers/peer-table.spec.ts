import { MemoryBlobStore, TaskQueue } from '@conclave/testkit';
import { Incarnations } from './peer-table.js';

const fail = (message: string): void => {
  throw new Error(message);
};

test('callbacks run only after their row is durable, also with concurrent updates', () => {
  const tasks = new TaskQueue();
  const store = new MemoryBlobStore(tasks);
  const table = new Incarnations(store, fail);
  const results: string[] = [];
  for (const id of [1n, 2n, 1n]) {
    table.learn(id, 10n * id, () => {
      const there = new Incarnations(store, fail).of(id);
      results.push(`${id}: ${there}`);
    });
  }
  expect(results).toEqual([]);
  tasks.run();
  expect(results).toEqual(['1: 10', '2: 20', '1: 10']);
  table.learn(2n, 99n, () => results.push('known'));
  expect([results.at(-1), table.of(2n)]).toEqual(['known', 20n]);
});
