import { NO_PROBE, Random, fromByteString } from '@conclave/base';
import { KvStore, type MvccEvent, type WriteRequest } from '@conclave/mvcc';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest } from '@conclave/wire';
import { WatchDispatcher } from './index.js';
import { FakeClient } from './testing/client.js';
import type { WatchOptions } from './types.js';

/** Creates a dispatcher on a real `KvStore`. */
function setup(seed: number, overrides: Partial<WatchOptions> = {}) {
  const tasks = new TaskQueue();
  const engine = new MemoryEngine(tasks);
  const store = new KvStore({ cacheBytesMax: 500 }, { engine, scheduler: tasks });
  store.load((failure) => expect(failure).toBeNull());
  tasks.run();
  const random = new Random(seed);
  const dispatcher = new WatchDispatcher(
    {
      progressIntervalMs: 1_000,
      fragmentBytesMax: 500,
      watchersPerStreamMax: 1_000,
      historyRowsMax: 1 + random.below(30),
      streamQueueBytesMax: 2_000,
      blockCacheBytesMax: 1_000,
      ...overrides,
    },
    { store, scheduler: tasks, probe: NO_PROBE, random: random.fork() },
  );
  const all: MvccEvent[] = [];
  const write = (request: WriteRequest): void => {
    store.stage(request, { exists: () => true, move() {} });
    while (!store.continueStaging(() => {})) tasks.runOne();
    const result = store.commit();
    if (!result.ok || result.events.length === 0) return;
    all.push(...result.events);
    dispatcher.publish(result.revision, result.events);
  };
  let writing = false;
  const flush = (): void => {
    if (writing) return;
    writing = true;
    engine.write(store.takeOps(), () => {
      writing = false;
      store.opsDone();
    });
  };
  const compact = (revision: number): void => {
    if (store.compact(revision).ok) dispatcher.compacted(revision);
  };
  return { tasks, store, random, dispatcher, all, write, flush, compact };
}

test('events from history do not retain the buffers that they were read from', () => {
  const { tasks, store, write, flush } = setup(1);
  for (const key of ['a', 'a', 'b']) {
    const request = PutRequest.create({ key: fromByteString(key), value: new Uint8Array(100) });
    write({ type: 'put', request });
  }
  const retained: number[] = [];
  const read = (): void => {
    store.history({ lo: 3, ranges: [{ key: 'a', end: 'b' }], limit: 9, prevKv: true }, (result) => {
      for (const { kv, prevKv } of result.ok ? result.events : []) {
        retained.push(kv.buffer.byteLength - kv.length);
        retained.push((prevKv?.buffer.byteLength ?? NaN) - (prevKv?.length ?? 0));
      }
    });
    tasks.run();
  };
  read();
  flush();
  tasks.run();
  read();
  expect(retained).toEqual([0, 0, 0, 0]);
});

test('a lagging watcher catches up although many writes run between its steps', () => {
  const options = { historyRowsMax: 1_000, streamQueueBytesMax: 1 << 20 };
  const { tasks, dispatcher, write, flush } = setup(1, options);
  const request = PutRequest.create({ key: fromByteString('k') });
  const writeMany = (count: number): void => {
    for (let i = 0; i < count; i++) write({ type: 'put', request });
    flush();
  };
  writeMany(1_000);
  new FakeClient(dispatcher).create('other', { startRevision: 2 });
  for (let step = 0; step < 100 && dispatcher.unsyncedCount > 0; step++) {
    writeMany(50);
    // One task for the engine's batch, and one for the watcher.
    tasks.runOne();
    tasks.runOne();
  }
  expect(dispatcher.unsyncedCount).toBe(0);
});

test('watchers on a real store receive every event or are canceled as compacted', () => {
  const first = Number(process.env['SEED'] ?? 20_260_850);
  let complete = 0;
  for (let seed = first; seed < first + 8; seed++) {
    const { tasks, store, random, dispatcher, all, write, flush, compact } = setup(seed);
    const watchers: { client: FakeClient; start: number; prevKv: boolean }[] = [];
    for (let step = 0; step < 400; step++) {
      const key = fromByteString(`k${random.below(8)}`);
      const kind = random.below(100);
      if (kind < 45) {
        const value = new Uint8Array(random.below(60)).fill(step);
        write({ type: 'put', request: PutRequest.create({ key, value }) });
      } else if (kind < 55) {
        const rangeEnd = random.chance(0.5) ? fromByteString('k5') : new Uint8Array(0);
        const request = DeleteRangeRequest.create({ key, rangeEnd });
        write({ type: 'delete-range', request });
      } else if (kind < 65) flush();
      else if (kind < 68) compact(Math.max(1, store.revision - random.below(20)));
      else if (kind < 72) store.compactionStep();
      else if (kind < 78) {
        const client = new FakeClient(dispatcher);
        const start = Math.max(1, store.revision - random.below(40) + 5);
        const prevKv = random.chance(0.5);
        client.create('k', { rangeEnd: 'l', startRevision: start, prevKv, fragment: true });
        watchers.push({ client, start, prevKv });
      } else if (kind < 82 && watchers.length > 0) random.pick(watchers).client.credit = 0;
      else if (kind < 88 && watchers.length > 0) random.pick(watchers).client.read(2);
      else tasks.runOne();
    }
    for (const { client } of watchers) client.read(null);
    tasks.run();
    for (const { client, start, prevKv } of watchers) {
      const got = client.responses.flatMap((r) => r.events);
      const due = all.filter((event) => event.main >= start);
      got.forEach((event, i) => {
        const expected = due[i] as MvccEvent;
        const where = `seed ${seed}, ${expected.key}@${expected.main}`;
        expect([where, event.kv?.modRevision]).toEqual([where, expected.main]);
        expect(String.fromCharCode(...(event.kv?.key ?? []))).toBe(expected.key);
        if (event.prevKv !== null) expect(event.prevKv.modRevision).toBe(expected.previous?.main);
        else if (prevKv && expected.previous !== null) {
          expect(expected.main).toBeLessThanOrEqual(store.compactRevision);
        }
      });
      const compacted = client.responses.some((r) => r.compactRevision > 0);
      if (!compacted) {
        expect(got.length).toBe(due.length);
        complete++;
      }
    }
    expect(dispatcher.unsyncedCount).toBe(0);
  }
  expect(complete).toBeGreaterThan(10);
});
