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
  expect(Math.floor(backlog.bytes / KIB)).toBe(300);
  last!.stream.close();
  expect(backlog.bytes).toBe(0);
});

describe('with a full backlog', () => {
  function fill() {
    const test = setUp(MIB);
    const stalled = [100, 600, 350].map((kib) => {
      const client = test.watch(`stalled${kib}`, true);
      test.put(`stalled${kib}`, kib * KIB);
      return client;
    });
    return { ...test, stalled, failures: () => stalled.map(({ failure }) => failure) };
  }

  test('small events are delivered immediately and cause no eviction', () => {
    const { watch, put, tick, failures } = fill();
    const client = watch('k');
    put('k', KIB);
    tick(100);
    expect([revisions(client), failures()]).toEqual([[5], [null, null, null]]);
  });

  test('history is delivered up to the first large event, and delays no other watcher', () => {
    const { tasks, watch, put, stalled } = fill();
    for (const kib of [40, 40, 40, 100, 1]) put('a', kib * KIB);
    for (const kib of [40, 40]) put('b', kib * KIB);
    const clients = ['a', 'b'].map((key) => watch(key, false, 2));
    tasks.run();
    expect(clients.map(revisions)).toEqual([
      [5, 6, 7],
      [10, 11],
    ]);
    stalled[1]!.read(null);
    tasks.run();
    expect(revisions(clients[0]!)).toEqual([5, 6, 7, 8, 9]);
  });

  test('a large event waits until another client has read', () => {
    const { tasks, watch, put, stalled } = fill();
    const client = watch('k');
    put('k', 100 * KIB);
    put('k', KIB);
    expect(revisions(client)).toEqual([]);
    stalled[1]!.read(null);
    tasks.run();
    expect(revisions(client)).toEqual([5, 6]);
  });

  test('after 2 s of waiting, only as many stalled streams are ended as needed', () => {
    const { watch, put, tick, failures } = fill();
    const client = watch('k');
    put('k', 100 * KIB);
    tick(20);
    expect([revisions(client), failures()]).toEqual([[], [null, null, null]]);
    tick(1);
    expect([revisions(client), failures()]).toEqual([[5], [null, Status.UNAVAILABLE, null]]);
  });

  test('a pause of the member does not count as a stall of its clients', () => {
    const { watch, put, tick, failures } = fill();
    watch('k');
    put('k', 100 * KIB);
    tick(2, 60_000);
    expect(failures()).toEqual([null, null, null]);
  });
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
  watch('k');
  put('k', 100 * KIB);
  for (let i = 0; i < 21; i++) {
    slow!.response.cut(KIB);
    tick(1);
  }
  expect([slow!.client.failure, stalled!.client.failure]).toEqual([null, Status.UNAVAILABLE]);
  expect([slow!.response.available > 0, stalled!.response.available]).toEqual([true, 0]);
});
