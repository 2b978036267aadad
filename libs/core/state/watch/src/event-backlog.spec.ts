import { NO_PROBE, Random, Status } from '@conclave/base';
import { TaskQueue } from '@conclave/testkit';
import { WatchDispatcher } from './index.js';
import { FakeClient } from './testing/client.js';
import { FakeStore } from './testing/fake-store.js';

const KIB = 1024;
const MIB = 1024 * KIB;

function setUp(allowedBytes: number) {
  const tasks = new TaskQueue();
  const store = new FakeStore(tasks);
  const dispatcher = new WatchDispatcher(
    {
      progressIntervalMs: 600_000,
      fragmentBytesMax: 2 * MIB,
      watchersPerStreamMax: 100,
      historyRowsMax: 100,
      streamQueueBytesMax: 4 * MIB,
      blockCacheBytesMax: MIB,
    },
    { store: store.asStore(), scheduler: tasks, probe: NO_PROBE, random: new Random(1) },
  );
  dispatcher.backlog.allow(allowedBytes);
  let nowMs = 0;
  return {
    tasks,
    store,
    backlog: dispatcher.backlog,
    /** A stalled client takes one more response into its transport, and does not read it. */
    watch(key: string, isStalled = false, startRevision = 0) {
      const client = new FakeClient(dispatcher);
      client.create(key, { startRevision });
      client.take();
      if (isStalled) client.credit = 0;
      return client;
    },
    put(key: string, bytes: number) {
      const events = store.write({ key, value: 'v'.repeat(bytes) });
      dispatcher.publish(store.revision, events);
      tasks.run();
    },
    tick(count: number, stepMs = 100) {
      for (let i = 0; i < count; i++) dispatcher.tick((nowMs += stepMs));
      tasks.run();
    },
  };
}

const revisions = (client: FakeClient) =>
  client.responses.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision));

test('stalled streams share one allowance, and lose no event', () => {
  const { tasks, backlog, watch, put, tick } = setUp(MIB);
  const clients = Array.from({ length: 20 }, (_, i) => watch(`k${i}`, true));
  for (let i = 0; i < 400; i++) put(`k${i % 20}`, 10 * KIB);
  tick(100);
  expect(backlog.bytes).toBeGreaterThan(MIB / 2);
  expect(backlog.bytes).toBeLessThan(MIB);
  for (const client of clients) client.read(null);
  tasks.run();
  expect(clients.map(revisions)).toEqual(
    clients.map((_, i) => Array.from({ length: 20 }, (_, n) => 2 + i + 20 * n)),
  );
  expect(backlog.bytes).toBe(0);
});

test('an event counts once for all of its watchers, until the last has read it or left', () => {
  const { backlog, watch, put } = setUp(MIB);
  const [last, ...others] = Array.from({ length: 50 }, () => watch('k', true));
  put('k', 300 * KIB);
  expect(others.map(revisions)).toEqual(others.map(() => [2]));
  for (const client of others) client.read(null);
  expect(Math.floor(backlog.bytes / KIB)).toBe(301);
  last!.stream.close();
  expect(backlog.bytes).toBe(0);
});

describe('with a full backlog and an unread overdraft', () => {
  function fill() {
    const test = setUp(MIB);
    const stalled = [100, 600, 350, 70].map((kib) => {
      const client = test.watch(`stalled${kib}`, true);
      test.put(`stalled${kib}`, kib * KIB);
      return client;
    });
    const evicted = () => stalled.filter(({ failure }) => failure === Status.UNAVAILABLE);
    return { ...test, stalled, evicted };
  }

  test('small events are delivered immediately and cause no eviction', () => {
    const { watch, put, tick, evicted } = fill();
    const client = watch('k');
    put('k', KIB);
    tick(100);
    expect(revisions(client)).toEqual([6]);
    expect(evicted()).toEqual([]);
  });

  test('history is delivered up to the first large event, and delays no other watcher', () => {
    const { tasks, watch, put, stalled } = fill();
    for (const kib of [40, 40, 40, 100, 1]) put('a', kib * KIB);
    for (const kib of [40, 40]) put('b', kib * KIB);
    const clients = ['a', 'b'].map((key) => watch(key, false, 2));
    tasks.run();
    expect(clients.map(revisions)).toEqual([
      [6, 7, 8],
      [11, 12],
    ]);
    stalled[1]!.read(null);
    tasks.run();
    expect(revisions(clients[0]!)).toEqual([6, 7, 8, 9, 10]);
  });

  test('a large event waits until another client has read', () => {
    const { tasks, watch, put, stalled } = fill();
    const client = watch('k');
    put('k', 100 * KIB);
    put('k', KIB);
    expect(revisions(client)).toEqual([]);
    stalled[1]!.read(null);
    tasks.run();
    expect(revisions(client)).toEqual([6, 7]);
  });

  test('after 2 s of waiting, only as many stalled streams are ended as needed', () => {
    const { watch, put, tick, stalled, evicted } = fill();
    const client = watch('k');
    put('k', 100 * KIB);
    tick(20);
    expect(revisions(client)).toEqual([]);
    expect(evicted()).toEqual([]);
    tick(1);
    expect(revisions(client)).toEqual([6]);
    expect(evicted()).toEqual([stalled[1], stalled[2]]);
  });

  test.each([
    { waiting: 1, evictions: 0 },
    { waiting: 2, evictions: 2 },
  ])('closing 1 of $waiting waiting watchers causes $evictions evictions', (expected) => {
    const { watch, put, tick, evicted } = fill();
    const clients = Array.from({ length: expected.waiting }, () => watch('k'));
    put('k', 100 * KIB);
    tick(10);
    clients[0]!.stream.close();
    tick(30);
    expect(evicted()).toHaveLength(expected.evictions);
  });

  test('a pause of the member does not count as a stall of its clients', () => {
    const { watch, put, tick, evicted } = fill();
    watch('k');
    put('k', 100 * KIB);
    tick(2, 60_000);
    expect(evicted()).toEqual([]);
  });
});

describe('while slow readers of history keep the backlog full', () => {
  function fill() {
    const test = setUp(MIB);
    for (let i = 0; i < 100; i++) test.put('history', 30 * KIB);
    const slow = Array.from({ length: 40 }, (_, i) => {
      const client = test.watch('history', true, 2 + i);
      test.tasks.run();
      return client;
    });
    expect(test.backlog.isFull).toBe(true);
    const readFor = (seconds: number): void => {
      for (let i = 0; i < seconds; i++) {
        for (const client of slow) {
          client.read(0);
          test.tasks.run();
          client.responses.length = 0;
        }
        test.tick(10);
      }
    };
    return { ...test, slow, readFor };
  }

  test('a client that keeps up receives large events without a delay or an eviction', () => {
    const { watch, put, slow, readFor } = fill();
    const client = watch('k');
    for (const kib of [100, 1, 100]) put('k', kib * KIB);
    expect(revisions(client)).toEqual([102, 103, 104]);
    readFor(3);
    expect(slow.filter(({ failure }) => failure !== null)).toEqual([]);
  });

  test('only one large revision is unread at a time, and the oldest is next', () => {
    const { tasks, backlog, watch, put } = fill();
    const before = backlog.bytes;
    const clients = ['a', 'b', 'c'].map((key) => watch(key, true));
    for (const key of ['a', 'a', 'b', 'c']) put(key, 500 * KIB);
    expect(clients.map(revisions)).toEqual([[102], [], []]);
    clients[0]!.read(0);
    tasks.run();
    expect(clients.map(revisions)).toEqual([[102], [104], []]);
    clients[1]!.read(0);
    tasks.run();
    expect(clients.map(revisions)).toEqual([[102], [104], [105]]);
    expect(Math.floor((backlog.bytes - before) / KIB)).toBe(501);
  });

  test('watchers of the same revision share the overdraft', () => {
    const { backlog, watch, put } = fill();
    const before = backlog.bytes;
    const clients = Array.from({ length: 5 }, () => watch('k', true));
    put('k', 500 * KIB);
    expect(clients.map(revisions)).toEqual(clients.map(() => [102]));
    expect(Math.floor((backlog.bytes - before) / KIB)).toBe(501);
  });

  test('a stalled client loses the overdraft after 2 s', () => {
    const { watch, put, readFor } = fill();
    const [stalled, healthy] = [watch('a', true), watch('b')];
    put('a', 100 * KIB);
    put('b', 100 * KIB);
    readFor(2);
    expect(revisions(healthy)).toEqual([]);
    readFor(1);
    expect(revisions(healthy)).toEqual([103]);
    expect(stalled.failure).toBe(Status.UNAVAILABLE);
  });
});

test('a watcher that waits for memory delays a compaction by 30 s, and no longer', () => {
  const { store, watch, put, tick } = setUp(MIB);
  const slowResponses = ['full', 'overdraft'].map((key) => {
    const send = jest.fn().mockReturnValue(false);
    Object.assign(watch(key), { acceptsStreamed: true, send });
    put(key, 1_500 * KIB);
    return send.mock.calls[0][0];
  });
  watch('k');
  put('k', 100 * KIB);
  put('other', 1);
  store.compact(5);
  const readSlowly = (ticks: number): void => {
    for (let i = 0; i < ticks; i++) {
      for (const response of slowResponses) response.cut(KIB);
      tick(1);
    }
  };
  readSlowly(300);
  expect(store.historyFloor).toBe(3);
  readSlowly(2);
  expect(store.historyFloor).toBe(5);
});

test('a client that reads slowly is kept, and a stalled one loses its unread response', () => {
  const { watch, put, tick } = setUp(MIB);
  const [slow, stalled] = ['slow', 'stalled'].map((key) => {
    const client = watch(key);
    const send = jest.fn().mockReturnValue(false);
    Object.assign(client, { acceptsStreamed: true, send });
    put(key, 600 * KIB);
    return { client, response: send.mock.calls[0][0] };
  });
  watch('overdraft', true);
  put('overdraft', 100 * KIB);
  watch('k');
  put('k', 100 * KIB);
  for (let i = 0; i < 21; i++) {
    slow!.response.cut(KIB);
    tick(1);
  }
  expect([slow!.client.failure, stalled!.client.failure]).toEqual([null, Status.UNAVAILABLE]);
  expect([slow!.response.available > 0, stalled!.response.available]).toEqual([true, 0]);
});

test('hundreds of stalled streams exceed the allowance by at most two revisions', () => {
  const { backlog, watch, put, tick } = setUp(MIB);
  const clients = Array.from({ length: 300 }, (_, i) => watch(`k${i}`, i % 10 !== 9));
  let peakBytes = 0;
  for (let i = 0; i < 1_000; i++) {
    if (i < clients.length) put(`k${i}`, 70 * KIB);
    tick(1);
    peakBytes = Math.max(peakBytes, backlog.bytes);
  }
  expect(peakBytes).toBeLessThan(MIB + 2 * 71 * KIB);
  expect(clients.filter((client) => revisions(client).length !== 1)).toHaveLength(0);
  expect(clients.filter(({ credit, failure }) => credit === null && failure !== null)).toEqual([]);
});
