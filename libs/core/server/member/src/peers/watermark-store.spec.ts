import { encodeUtf8 } from '@conclave/base';
import { MemoryBlobStore, TaskQueue } from '@conclave/testkit';
import { openWatermarkStore } from './watermark-store.js';

const fail = (message: string): void => {
  throw new Error(message);
};

test('the latest watermarks survive a restart, even after rapid updates', () => {
  const tasks = new TaskQueue();
  const store = new MemoryBlobStore(tasks);
  const file = openWatermarkStore(store, fail);
  file.save(0xabcn, { term: 2, index: 10 });
  file.save(0xabcn, { term: 3, index: 2_000_000_000_000 });
  file.save(2n ** 64n - 1n, { term: 1, index: 0 });
  tasks.run();
  expect([...openWatermarkStore(store, fail).known]).toEqual([...file.known]);
  expect(file.known.get(0xabcn)).toEqual({ term: 3, index: 2_000_000_000_000 });
});

test('a corrupt file is reported with its name', () => {
  const store = new MemoryBlobStore(new TaskQueue());
  store.replaceSync('held', encodeUtf8('conclave-held 1\nabc 1\n'));
  expect(() => openWatermarkStore(store, fail)).toThrow('member/peers/held: corrupt line "abc 1"');
});
