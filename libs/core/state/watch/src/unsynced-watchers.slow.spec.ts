import { NO_PROBE, Random, fromByteString } from '@conclave/base';
import { KeyHistory, KvStore, type WriteRequest } from '@conclave/mvcc';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest } from '@conclave/wire';
import { WatchDispatcher } from './index.js';
import { FakeClient } from './testing/client.js';

function setup() {
  const tasks = new TaskQueue();
  const engine = new MemoryEngine(tasks);
  const store = new KvStore({}, { engine, scheduler: tasks });
  store.load((failure) => expect(failure).toBeNull());
  tasks.run();
  const dispatcher = new WatchDispatcher(
    {
      progressIntervalMs: 1_000,
      fragmentBytesMax: 1 << 20,
      watchersPerStreamMax: 10_000,
      historyRowsMax: 2_000,
      streamQueueBytesMax: 1 << 24,
      blockCacheBytesMax: 1 << 24,
    },
    { store, scheduler: tasks, probe: NO_PROBE, random: new Random(1) },
  );
  const write = (request: WriteRequest): number => {
    store.stage(request, { exists: () => true, move() {} });
    while (!store.continueStaging(() => {})) tasks.runOne();
    const result = store.commit();
    if (!result.ok) throw new Error(result.code);
    dispatcher.publish(result.revision, result.events);
    return result.revision;
  };
  const put = (key: string): number =>
    write({ type: 'put', request: PutRequest.create({ key: fromByteString(key) }) });
  const deletePrefix = (name: string): number => {
    const range = { key: fromByteString(`${name}/`), rangeEnd: fromByteString(`${name}0`) };
    return write({ type: 'delete-range', request: DeleteRangeRequest.create(range) });
  };
  const reads = jest.spyOn(store, 'history');
  /** Runs tasks until the next history read has started. */
  const startRead = (): void => {
    const before = reads.mock.calls.length;
    while (reads.mock.calls.length === before) expect(tasks.runOne()).toBe(true);
  };
  /** Runs `resume`, and returns the number of rows and of the index's keys that it visited. */
  const countWork = (resume: () => void): number => {
    engine.write(store.takeOps(), () => store.opsDone());
    tasks.run();
    let work = 0;
    const scan = engine.scan.bind(engine);
    engine.scan = (lo, hi, limit, done) =>
      scan(lo, hi, limit, (failure, rows) => {
        work += rows.length;
        done(failure, rows);
      });
    const lookups = jest.spyOn(KeyHistory.prototype, 'lowerBound');
    resume();
    tasks.run();
    expect(dispatcher.unsyncedCount).toBe(0);
    return work + lookups.mock.calls.length;
  };
  const client = new FakeClient(dispatcher);
  const received = (id: number): (number | undefined)[] =>
    client.responses
      .filter(({ watchId }) => watchId === id)
      .flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision));
  return { tasks, store, dispatcher, client, put, deletePrefix, startRead, countWork, received };
}

afterEach(() => jest.restoreAllMocks());

describe.each([100, 1_000])('%d watchers that resume from different revisions', (count) => {
  /** The revisions between the starts of two watchers. */
  const STEP = 100;
  const KINDS = {
    keys: (i: number) => ({ key: `w/${i}/a`, rangeEnd: '' }),
    'wide prefixes': () => ({ key: 'wide/', rangeEnd: 'wide0' }),
    prefixes: (i: number) => ({ key: `w/${i}/`, rangeEnd: `w/${i}0` }),
  };

  /** Returns the work per watcher. Each has an event at the end, and if `isBusy` at its start. */
  function resume(kind: keyof typeof KINDS, isBusy: boolean, order: 'together' | 'staggered') {
    const { tasks, store, client, put, countWork, received } = setup();
    if (kind === 'wide prefixes') for (let n = 0; n < 5_000; n++) put(`wide/${n}`);
    const watchers = Array.from({ length: count }, (_, i) => {
      put(`w/${i}/b`);
      const start = store.revision + 1;
      const due = isBusy ? [put(`w/${i}/a`)] : [];
      for (let n = 0; n < STEP; n++) put(`other/${n}`);
      return { ...KINDS[kind](i), start, due };
    });
    const shared = kind === 'wide prefixes' ? put('wide/a') : null;
    for (const { key, due } of watchers) due.push(shared ?? put(kind === 'keys' ? key : `${key}a`));
    // The oldest watcher arrives last, so no watcher can join a read that is further behind.
    watchers.reverse();
    const work = countWork(() => {
      for (const { key, rangeEnd, start } of watchers) {
        client.create(key, { rangeEnd, startRevision: start });
        if (order === 'staggered') tasks.runOne();
      }
    });
    expect(watchers.map((_, id) => received(id))).toEqual(watchers.map(({ due }) => due));
    return work / count;
  }

  test.each(['keys', 'prefixes'] as const)('skip the history of quiet %s', (kind) => {
    expect(resume(kind, false, 'together')).toBeLessThan(8);
  });

  test.each(['keys', 'prefixes'] as const)('read the history of changed %s a few times', (kind) => {
    expect(resume(kind, true, 'together')).toBeLessThan(4 * STEP);
  });

  test.each(['together', 'staggered'] as const)('share the reads of a wide prefix, %s', (order) => {
    // Each examines 256 keys when it is created. A read visits about as many keys as rows.
    expect(resume('wide prefixes', false, order)).toBeLessThan(256 + 7 * STEP);
  });
});

test('a watcher skips the quiet revisions between its events', () => {
  const { client, put, countWork, received } = setup();
  const due = Array.from({ length: 3 }, () => {
    for (let i = 0; i < 10_000; i++) put('other');
    return put('a');
  });
  const work = countWork(() => client.create('a', { startRevision: 2 }));
  expect(received(0)).toEqual(due);
  expect(work).toBeLessThan(1_000);
});

test('a watcher of a few thousand keys skips after one read without events', () => {
  const { store, client, put, countWork } = setup();
  for (let i = 0; i < 3_000; i++) put(`w/${i}`);
  const startRevision = store.revision + 1;
  for (let i = 0; i < 20_000; i++) put('other');
  const work = countWork(() => client.create('w/', { rangeEnd: 'w0', startRevision }));
  expect(work).toBeLessThan(4_000);
});

test('a watcher of a wide prefix reads the history once, and examines few of its keys', () => {
  const { store, client, put, countWork, received } = setup();
  for (let i = 0; i < 5_000; i++) put(`w/${i}`);
  const startRevision = store.revision + 1;
  for (let i = 0; i < 20_000; i++) put('other');
  const due = put('w/999');
  const work = countWork(() => client.create('w/', { rangeEnd: 'w0', startRevision }));
  expect(received(0)).toEqual([due]);
  expect(work).toBeLessThan(1.25 * 20_000);
});

test('a watcher that is nearly synced examines no more keys than it is revisions behind', () => {
  const { store, client, put, countWork } = setup();
  for (let i = 0; i < 200; i++) put(`w/${i}`);
  const startRevision = store.revision + 1;
  for (let i = 0; i < 5; i++) put('other');
  const work = countWork(() => client.create('w/', { rangeEnd: 'w0', startRevision }));
  expect(work).toBeLessThanOrEqual(10);
});

test('a watcher does not skip the deletion of its keys', () => {
  const { tasks, store, client, put, deletePrefix, received } = setup();
  put('w/a');
  put('w/b');
  const startRevision = store.revision + 1;
  for (let i = 0; i < 10; i++) put('other');
  const deleted = deletePrefix('w');
  put('other');
  client.create('w/', { rangeEnd: 'w0', startRevision });
  tasks.run();
  expect(received(0)).toEqual([deleted, deleted]);
});

test('new watchers at an old revision do not keep an earlier watcher from catching up', () => {
  const { client, put, startRead, received } = setup();
  for (let i = 0; i < 3_000; i++) put('a');
  client.create('a', { startRevision: 2 });
  for (let id = 1; id <= 30; id++) {
    startRead();
    client.create('a', { startRevision: 2 });
  }
  expect(received(0).length).toBe(3_000);
});

test('a large revision does not delay a watcher that starts after it', () => {
  const { client, put, deletePrefix, startRead, received } = setup();
  for (let i = 0; i < 5_000; i++) put(`w/${i}`);
  deletePrefix('w');
  const startRevision = put('a');
  client.create('w/', { rangeEnd: 'w0', startRevision: startRevision - 1 });
  client.create('a', { startRevision });
  for (let i = 0; i < 8; i++) startRead();
  expect(received(0)).toEqual([]);
  expect(received(1)).toEqual([startRevision]);
});

test('watchers share their reads across revisions that take several reads', () => {
  const { client, put, deletePrefix, countWork } = setup();
  for (let n = 0; n < 5_000; n++) put(`wide/${n}`);
  const starts = Array.from({ length: 100 }, () => {
    const start = put('a');
    for (let n = 0; n < 300; n++) put(`other/${n}`);
    deletePrefix('other');
    return start;
  });
  const work = countWork(() => {
    for (const startRevision of starts)
      client.create('wide/', { rangeEnd: 'wide0', startRevision });
  });
  // The history has 100 * 600 rows. A read that ends before a large revision wastes a page.
  expect(work).toBeLessThan(6 * 100 * 600);
});

test('queued watchers continue if a snapshot abandons a read whose watchers were canceled', () => {
  const { tasks, store, dispatcher, client, put, received } = setup();
  for (let i = 0; i < 3_000; i++) put('a');
  client.create('a', { startRevision: 2 });
  client.create('a', { startRevision: store.revision });
  jest.spyOn(store, 'history').mockImplementationOnce(() => {});
  tasks.run();
  client.cancel(0);
  dispatcher.restored();
  tasks.run();
  expect(received(1)).toEqual([store.revision]);
});
