import { encodeUtf8 } from '@conclave/base';
import { MemoryBlobStore, TaskQueue } from '@conclave/testkit';
import { keptHeld } from './held.js';

const fail = (message: string): void => {
  throw new Error(message);
};

test('what was kept last is there after a restart, however fast it came', () => {
  const tasks = new TaskQueue();
  const store = new MemoryBlobStore(tasks);
  const file = keptHeld(store, fail);
  file.save(0xabcn, { term: 2, index: 10 });
  file.save(0xabcn, { term: 3, index: 2_000_000_000_000 });
  file.save(2n ** 64n - 1n, { term: 1, index: 0 });
  tasks.run();
  expect([...keptHeld(store, fail).known]).toEqual([...file.known]);
  expect(file.known.get(0xabcn)).toEqual({ term: 3, index: 2_000_000_000_000 });
});

test('a file that makes no sense is named', () => {
  const store = new MemoryBlobStore(new TaskQueue());
  store.replaceSync('held', encodeUtf8('conclave-held 1\nabc 1\n'));
  expect(() => keptHeld(store, fail)).toThrow('member/peers/held: corrupt line "abc 1"');
});
