import { NO_PROBE, Random } from '@conclave/base';
import { TaskQueue } from '@conclave/testkit';
import { WatchDispatcher } from './index.js';
import { FakeClient } from './testing/client.js';
import { FakeStore, type FakeWrite } from './testing/fake-store.js';
import type { WatchOptions } from './types.js';

const OPTIONS: WatchOptions = {
  progressIntervalMs: 600_000,
  fragmentBytesMax: 2 * 1024 * 1024,
  watchersPerStreamMax: 100_000,
  historyRowsMax: 1_000,
  streamQueueBytesMax: 1024 * 1024,
  blockCacheBytesMax: 1024 * 1024,
};

function setup(options: Partial<WatchOptions> = {}) {
  const tasks = new TaskQueue();
  const store = new FakeStore(tasks);
  const dispatcher = new WatchDispatcher(
    { ...OPTIONS, ...options },
    { store: store.asStore(), scheduler: tasks, probe: NO_PROBE, random: new Random(1) },
  );
  const client = new FakeClient(dispatcher);
  const write = (...writes: FakeWrite[]): void => {
    const events = store.write(...writes);
    dispatcher.publish(store.revision, events);
  };
  const put = (key: string, value: string): void => write({ key, value });
  const del = (key: string): void => write({ key, value: null });
  const compact = (revision: number): void => {
    store.compact(revision);
    dispatcher.compacted(revision);
  };
  return { tasks, store, dispatcher, client, write, put, del, compact };
}

describe('progress after a compaction', () => {
  test('reaches only the watchers that accept notifications', () => {
    const { client, tasks, put, compact } = setup();
    client.create('quiet', { progressNotify: true });
    client.create('quiet');
    for (let i = 0; i < 4; i++) put('other', '1');
    client.take();
    compact(4);
    tasks.run();
    expect(client.responses.slice(-1).map((r) => [r.watchId, r.header?.revision])).toEqual([
      [0, 5],
    ]);
    expect(client.take()).toHaveLength(1);
  });

  test('reaches every watcher once, although the outbox fills', () => {
    const { client, dispatcher, tasks, put, compact } = setup({ streamQueueBytesMax: 10_000 });
    for (let i = 0; i < 5_000; i++) client.create('quiet', { progressNotify: true });
    put('other', '1');
    client.take();
    client.credit = 0;
    compact(2);
    tasks.run();
    expect(dispatcher.queuedBytes).toBeLessThan(11_000);
    client.read(null);
    dispatcher.tick(0);
    tasks.run();
    const notifications = client.take();
    expect([notifications.length, new Set(notifications).size]).toEqual([5_000, 5_000]);
  });
});

test('the pacer advises smaller bursts only while a stream has no credit, and never waits for it', () => {
  const { client, dispatcher, tasks, put } = setup();
  const { pacer } = dispatcher;
  const shouldWaitAfter = (puts: number): boolean => {
    for (let i = 0; i < puts; i++) put('a', 'x'.repeat(4_096));
    return pacer.shouldWait;
  };
  client.create('a');
  expect(shouldWaitAfter(20)).toBe(false);
  client.credit = 0;
  expect([shouldWaitAfter(10), shouldWaitAfter(10)]).toEqual([false, true]);
  const resume = jest.fn();
  pacer.wait(resume);
  tasks.run();
  expect([resume.mock.calls.length, pacer.shouldWait]).toEqual([1, false]);
});

describe('cork', () => {
  test('merges the revisions until uncork into one response', () => {
    const { client, dispatcher, put } = setup();
    client.create('a');
    client.take();
    dispatcher.cork();
    put('a', '1');
    put('a', '2');
    dispatcher.uncork();
    put('a', '3');
    expect(client.take()).toEqual(['#0 rev 3 a=1@2 a=2@3', '#0 rev 4 a=3@4']);
  });

  test('does not fill the outbox of a client that is reading', () => {
    const { client, dispatcher, put } = setup({ streamQueueBytesMax: 10_000 });
    client.create('a');
    dispatcher.cork();
    for (let i = 0; i < 500; i++) put('a', 'x'.repeat(50));
    expect(dispatcher.unsyncedCount).toBe(0);
    dispatcher.uncork();
    expect(client.take().join().match(/@/g)).toHaveLength(500);
  });
});

describe('create', () => {
  test('responds immediately with the current revision, before any event', () => {
    const { client, put } = setup();
    put('a', '1');
    client.create('a');
    expect(client.take()).toEqual(['#0 rev 2 created']);
    put('a', '2');
    expect(client.take()).toEqual(['#0 rev 3 a=2@3']);
  });

  test('assigns IDs as etcd does', () => {
    const { client } = setup();
    for (const watchId of [0, 5, 5, -3, 1, 0]) client.create('a', { watchId });
    client.create('b', { rangeEnd: 'a' });
    client.create('b', { rangeEnd: 'b' });
    for (let i = 0; i < 3; i++) client.create('a');
    const duplicate = '"mvcc: duplicate watch ID provided on the WatchStream"';
    const empty = '#-1 rev 1 created canceled "mvcc: watcher range is empty"';
    expect(client.take()).toEqual([
      '#0 rev 1 created',
      '#5 rev 1 created',
      `#-1 rev 1 created canceled ${duplicate}`,
      '#-3 rev 1 created',
      '#1 rev 1 created',
      '#2 rev 1 created',
      empty,
      empty,
      '#3 rev 1 created',
      '#4 rev 1 created',
      '#6 rev 1 created',
    ]);
  });

  test('does not reuse an automatic ID after a cancel', () => {
    const { client } = setup();
    client.create('a');
    client.cancel(0);
    client.create('a');
    client.create('a', { watchId: 1 });
    client.create('a', { watchId: 7 });
    expect(client.take().map((l) => l.split(' ')[0])).toEqual(['#0', '#0', '#1', '#-1', '#7']);
  });

  test('rejects a negative start revision as compacted, as etcd 3.6.6 and later do', () => {
    const { client } = setup();
    client.create('a', { startRevision: -1 });
    expect(client.take()).toEqual([
      '#-1 rev 1 created canceled "etcdserver: mvcc: required revision has been compacted"',
    ]);
  });

  test('checks permissions before any other validation', () => {
    const { dispatcher } = setup();
    const requested: unknown[] = [];
    const refusal = (range: object): string => {
      requested.push(range);
      return 'no right';
    };
    const client = new FakeClient(dispatcher, { checkCreate: refusal, checkExisting: () => null });
    client.create('a', { rangeEnd: '\0' });
    client.create('a');
    client.create('b', { rangeEnd: 'a', startRevision: -1 });
    const rejected = '#-1 rev 1 created canceled "no right"';
    expect(client.take()).toEqual([rejected, rejected, rejected]);
    // An end of one zero byte means all later keys, not a literal end key (GHSA-xg4h).
    expect(requested).toEqual([
      { key: 'a', end: null },
      { key: 'a', end: 'a\0' },
      { key: 'b', end: 'b\0' },
    ]);
  });

  test('cancels only the watcher that loses its permission, before any later event', () => {
    const { dispatcher, put } = setup();
    let lost = '';
    const checkExisting = ({ key }: { key: string }): string | null =>
      key === lost ? 'no right' : null;
    const client = new FakeClient(dispatcher, { checkCreate: () => null, checkExisting });
    client.create('a');
    client.create('b');
    dispatcher.permissionsChanged();
    client.take();
    lost = 'a';
    dispatcher.permissionsChanged();
    put('a', '1');
    put('b', '1');
    expect(client.take()).toEqual(['#0 rev 1 canceled "no right"', '#1 rev 3 b=1@3']);
    expect(dispatcher.watcherCount).toBe(1);
  });

  test('rejects watchers above the limit until one is canceled', () => {
    const { client } = setup({ watchersPerStreamMax: 2 });
    for (let i = 0; i < 3; i++) client.create('a');
    client.cancel(0);
    client.create('a');
    expect(client.take()).toEqual([
      '#0 rev 1 created',
      '#1 rev 1 created',
      '#-1 rev 1 created canceled "etcdserver: too many requests"',
      '#0 rev 1 canceled',
      '#2 rev 1 created',
    ]);
  });

  test.each([
    ['', '', ['\0']],
    ['', '\0', ['\0', 'a', 'b', 'c']],
    ['b', '', ['b']],
    ['b', '\0', ['b', 'c']],
    ['a', 'c', ['a', 'b']],
    ['\0', '\0', ['\0', 'a', 'b', 'c']],
  ])('range %j .. %j receives %j', (key, rangeEnd, seen) => {
    const { client, put } = setup();
    client.create(key, { rangeEnd });
    client.take();
    for (const k of ['\0', 'a', 'b', 'c']) put(k, '1');
    expect(client.take().map((l) => l.split(' ')[3]?.split('=')[0])).toEqual(seen);
  });

  test('ignores an empty request and a cancel of an unknown ID', () => {
    const { client } = setup();
    client.unknown();
    client.cancel(9);
    expect(client.take()).toEqual([]);
  });
});

describe('start revision', () => {
  test('in the past delivers history in one response and then live events', () => {
    const { client, tasks, put, del, write } = setup();
    put('h1', 'a');
    write({ key: 'h1', value: 'b' }, { key: 'h2', value: 'c' });
    del('h1');
    client.create('h', { rangeEnd: 'i', startRevision: 2, prevKv: true });
    expect(client.take()).toEqual(['#0 rev 4 created']);
    tasks.run();
    expect(client.take()).toEqual(['#0 rev 4 h1=a@2 h1=b(was a)@3 h2=c@3 h1 deleted(was b)@4']);
    put('h2', 'd');
    tasks.run();
    expect(client.take()).toEqual(['#0 rev 5 h2=d(was c)@5']);
  });

  test('in the future suppresses earlier events and progress', () => {
    const { client, put } = setup();
    client.create('a', { startRevision: 4 });
    put('a', '2');
    put('a', '3');
    client.progress();
    expect(client.take()).toEqual(['#0 rev 1 created']);
    put('a', '4');
    client.progress();
    expect(client.take()).toEqual(['#0 rev 4 a=4@4', '#-1 rev 4']);
  });

  test('is inclusive at the current revision', () => {
    const { client, tasks, put } = setup();
    put('a', '2');
    client.create('a', { startRevision: 3 });
    client.create('a', { startRevision: 2 });
    tasks.run();
    expect(client.take()).toEqual(['#0 rev 2 created', '#1 rev 2 created', '#1 rev 2 a=2@2']);
  });

  test('below the compact revision is created and then canceled with header revision 0', () => {
    const { client, tasks, put, compact } = setup();
    for (const value of ['2', '3', '4', '5']) put('a', value);
    compact(4);
    client.create('a', { startRevision: 3 });
    client.create('a', { startRevision: 4 });
    tasks.run();
    expect(client.take()).toEqual([
      '#0 rev 5 created',
      '#0 rev 0 canceled compacted 4',
      '#1 rev 5 created',
      '#1 rev 5 a=4@4 a=5@5',
    ]);
  });

  test('a compacted watcher retains its ID and blocks progress until it is canceled', () => {
    const { client, put, compact } = setup();
    for (const value of ['2', '3', '4']) put('a', value);
    compact(4);
    client.create('a', { startRevision: 2, watchId: 7 });
    client.create('b');
    client.take();
    client.create('a', { watchId: 7 });
    client.progress();
    client.cancel(7);
    client.progress();
    put('a', '5');
    expect(client.take()).toEqual([
      '#-1 rev 4 created canceled "mvcc: duplicate watch ID provided on the WatchStream"',
      '#7 rev 4 canceled',
      '#-1 rev 4',
    ]);
  });

  test('0 skips revisions that are applied but not yet published', () => {
    const { client, store, dispatcher } = setup();
    const two = store.write({ key: 'a', value: '2' });
    const three = store.write({ key: 'a', value: '3' });
    client.create('a');
    client.create('a', { startRevision: 3 });
    dispatcher.publish(2, two);
    client.progress();
    dispatcher.publish(3, three);
    client.progress();
    expect(client.take()).toEqual([
      '#0 rev 3 created',
      '#1 rev 3 created',
      '#1 rev 3 a=3@3',
      '#-1 rev 3',
    ]);
  });
});

describe('events', () => {
  test('the events of one revision arrive in order in one response', () => {
    const { client, write } = setup();
    client.create('a', { rangeEnd: 'z' });
    client.create('b');
    client.take();
    write({ key: 'b', value: '1' }, { key: 'zz', value: '1' }, { key: 'a', value: '1' });
    expect(client.take().sort()).toEqual(['#0 rev 2 b=1@2 a=1@2', '#1 rev 2 b=1@2']);
  });

  test.each([
    [[0], ['a deleted']],
    [[1], ['a=1']],
    [[0, 1], []],
    [[9], ['a=1', 'a deleted']],
  ])('filters %j pass %j, and no empty response is sent', (filters, seen) => {
    const { client, tasks, put, del } = setup();
    put('a', '1');
    del('a');
    client.create('a', { filters, startRevision: 2 });
    tasks.run();
    put('a', '1');
    del('a');
    const events =
      client
        .take()
        .slice(1)
        .join(' ')
        .match(/a(=1| deleted)/g) ?? [];
    expect(events).toEqual([...seen, ...seen]);
  });

  test('a canceled watcher receives no further events', () => {
    const { client, dispatcher, put } = setup();
    client.create('a');
    client.create('a');
    client.cancel(0);
    client.take();
    put('a', '1');
    expect(client.take()).toEqual(['#1 rev 2 a=1@2']);
    expect(dispatcher.watcherCount).toBe(1);
  });

  test('reading previous values preserves the order of responses', () => {
    const { client, store, put } = setup();
    put('a', '1');
    client.create('a', { prevKv: true });
    client.create('b');
    client.take();
    store.holdRecords = true;
    put('a', '2');
    put('b', '3');
    put('a', '4');
    client.progress();
    expect(client.take()).toEqual([]);
    store.releaseRecords();
    expect(client.take()).toEqual([
      '#0 rev 3 a=2(was 1)@3',
      '#1 rev 4 b=3@4',
      '#0 rev 5 a=4(was 2)@5',
      '#-1 rev 5',
    ]);
  });

  test('a previous record is read once for all watchers', () => {
    const { client, store, tasks, put } = setup();
    put('a', '1');
    for (let i = 0; i < 50; i++) client.create('a', { prevKv: true });
    client.take();
    put('a', '2');
    tasks.run();
    expect(client.take().length).toBe(50);
    expect(store.recordReads).toBe(1);
  });

  test('omits the previous value if it is compacted or the key is new', () => {
    const { client, store, tasks, put, compact } = setup();
    put('a', '1');
    client.create('a', { prevKv: true });
    client.take();
    store.holdRecords = true;
    put('a', '2');
    compact(3);
    store.releaseRecords();
    store.holdRecords = false;
    put('b', '1');
    tasks.run();
    expect(client.take()).toEqual(['#0 rev 3 a=2@3']);
  });
});

describe('an event for many watchers of one stream', () => {
  const many = (): ReturnType<typeof setup> => {
    const stage = setup();
    return { ...stage, client: new FakeClient(stage.dispatcher, undefined, null, true) };
  };

  test('is sent as one batch of ordinary responses', () => {
    const { client, put, del } = many();
    const ids = [0, 300, -7, 2 ** 40, 5];
    for (const watchId of ids) client.create('a', { watchId });
    client.create('a', { watchId: 6, filters: [0] });
    client.take();
    put('a', '1');
    del('a');
    expect(client.take().sort()).toEqual(
      [
        ...ids.flatMap((id) => [`#${id} rev 2 a=1@2`, `#${id} rev 3 a deleted@3`]),
        '#6 rev 3 a deleted@3',
      ].sort(),
    );
    expect(client.batches).toBe(2);
  });

  test('preserves response order under backpressure', () => {
    const { client, put } = many();
    for (let i = 0; i < 3; i++) client.create('a');
    client.take();
    client.credit = 1;
    put('a', '1');
    put('a', '2');
    client.create('b');
    expect(client.take()).toEqual(['#2 rev 2 a=1@2', '#1 rev 2 a=1@2', '#0 rev 2 a=1@2']);
    client.read(null);
    expect(client.take()).toEqual([
      '#2 rev 3 a=2@3',
      '#1 rev 3 a=2@3',
      '#0 rev 3 a=2@3',
      '#3 rev 3 created',
    ]);
  });
});

describe('a large history response', () => {
  test('is split between revisions, and each header has the last complete revision', () => {
    const { client, tasks, put, write } = setup({ fragmentBytesMax: 1_000 });
    const some = 'x'.repeat(400);
    for (let i = 2; i <= 6; i++) put('a', some);
    write(...['a', 'b', 'c', 'd'].map((key) => ({ key, value: some })));
    put('a', 'end');
    client.create('a', { rangeEnd: 'z', startRevision: 2 });
    client.create('none', { progressNotify: true });
    tasks.run();
    client.progress();
    const shapes = client.responses
      .slice(2)
      .map((r) => [r.watchId, r.header?.revision, ...r.events.map((e) => e.kv?.modRevision)]);
    expect(shapes).toEqual([
      [0, 3, 2, 3],
      [0, 5, 4, 5],
      [0, 6, 6],
      [0, 7, 7, 7, 7, 7],
      [0, 8, 8],
      [-1, 8],
    ]);
    expect(client.responses.some((r) => r.fragment)).toBe(false);
  });

  test('stays below the default gRPC message limit regardless of the request limit', () => {
    const { client, tasks, put } = setup({ fragmentBytesMax: 64 << 20, historyRowsMax: 10_000 });
    const value = 'x'.repeat(100_000);
    for (let i = 0; i < 60; i++) put('a', value);
    client.create('a', { startRevision: 2 });
    tasks.run();
    const sizes = client.responses.slice(1).map((r) => r.events.length);
    expect(sizes).toEqual([20, 20, 20]);
  });
});

describe('fragments', () => {
  const big = 'x'.repeat(400);
  const three: FakeWrite[] = ['a', 'b', 'c'].map((key) => ({ key, value: big }));

  test('a large response is sent as consecutive fragments if the watcher requested them', () => {
    const { client, write } = setup({ fragmentBytesMax: 1_000 });
    client.create('a', { rangeEnd: 'z', fragment: true });
    client.create('a', { rangeEnd: 'z' });
    client.take();
    client.credit = 0;
    write(...three);
    client.progress();
    for (let i = 0; i < 10; i++) client.read(1);
    const shapes = client.responses.map((r) => [r.watchId, r.events.length, r.fragment]);
    expect(shapes).toHaveLength(4);
    const cut = shapes.filter(([id]) => id === 0);
    expect(cut).toEqual([
      [0, 2, true],
      [0, 1, false],
    ]);
    const at = shapes.findIndex(([id]) => id === 0);
    expect(shapes[at + 1]).toEqual([0, 1, false]);
    expect(shapes).toContainEqual([1, 3, false]);
    expect(shapes[3]).toEqual([-1, 0, false]);
  });

  test('a single event is never split, and a response that fits is not marked', () => {
    const { client, put, write } = setup({ fragmentBytesMax: 300 });
    client.create('a', { rangeEnd: 'z', fragment: true });
    client.take();
    put('a', big);
    write({ key: 'b', value: '1' }, { key: 'c', value: '1' });
    expect(client.responses.map((r) => [r.events.length, r.fragment])).toEqual([
      [1, false],
      [2, false],
    ]);
  });
});

describe('progress on request', () => {
  test('is not sent without watchers', () => {
    const { client } = setup();
    client.progress();
    expect(client.take()).toEqual([]);
  });

  test('is withheld only on a stream that has an unsynced watcher', () => {
    const { client, dispatcher, tasks, put } = setup();
    put('a', '2');
    client.create('b');
    client.create('a', { startRevision: 2 });
    const other = new FakeClient(dispatcher);
    other.create('a');
    client.progress();
    other.progress();
    expect(client.take()).toEqual(['#0 rev 2 created', '#1 rev 2 created']);
    expect(other.take()).toEqual(['#0 rev 2 created', '#-1 rev 2']);
    tasks.run();
    client.progress();
    expect(client.take()).toEqual(['#1 rev 2 a=2@2', '#-1 rev 2']);
  });

  test('follows every event queued before it', () => {
    const { client, put } = setup();
    client.create('a');
    client.credit = 0;
    put('a', '2');
    put('a', '3');
    client.progress();
    client.read(null);
    expect(client.take()).toEqual([
      '#0 rev 1 created',
      '#0 rev 2 a=2@2',
      '#0 rev 3 a=3@3',
      '#-1 rev 3',
    ]);
  });
});

describe('periodic progress', () => {
  test('is sent to idle progress_notify watchers every interval, after an initial jitter', () => {
    const { client, dispatcher, put } = setup({ progressIntervalMs: 10_000 });
    dispatcher.tick(0);
    client.create('a', { progressNotify: true });
    client.create('a');
    client.take();
    dispatcher.tick(10_000 - 1);
    expect(client.take()).toEqual([]);
    dispatcher.tick(11_000);
    expect(client.take()).toEqual(['#0 rev 1']);
    put('a', '2');
    client.take();
    dispatcher.tick(21_000);
    expect(client.take()).toEqual([]);
    put('b', '3');
    dispatcher.tick(31_000);
    expect(client.take()).toEqual(['#0 rev 3']);
    client.cancel(0);
    client.take();
    dispatcher.tick(99_000);
    expect(client.take()).toEqual([]);
  });

  test('is withheld from a watcher that is unsynced or starts in the future', () => {
    const { client, dispatcher, tasks, put } = setup({ progressIntervalMs: 1_000 });
    put('a', '2');
    dispatcher.tick(0);
    client.create('a', { progressNotify: true, startRevision: 2 });
    client.create('a', { progressNotify: true, startRevision: 4 });
    client.take();
    dispatcher.tick(2_000);
    expect(client.take()).toEqual([]);
    tasks.run();
    dispatcher.tick(4_000);
    expect(client.take()).toEqual(['#0 rev 2 a=2@2']);
    dispatcher.tick(6_000);
    expect(client.take()).toEqual(['#0 rev 2']);
  });
});

describe('slow readers', () => {
  test('become unsynced above the queue limit and lose no events', () => {
    const { client, dispatcher, tasks, put } = setup({ streamQueueBytesMax: 2_000 });
    client.create('a');
    client.take();
    client.credit = 0;
    for (let i = 0; i < 500; i++) put('a', `v${i}`);
    tasks.run();
    expect(dispatcher.unsyncedCount).toBe(1);
    for (let i = 0; i < 2_000; i++) {
      client.read(1);
      tasks.run();
    }
    expect(dispatcher.unsyncedCount).toBe(0);
    const values = client.responses.flatMap((r) =>
      r.events.map((e) => String.fromCharCode(...(e.kv?.value ?? []))),
    );
    expect(values).toEqual(Array.from({ length: 500 }, (_, i) => `v${i}`));
  });

  test('do not delay other streams or cause history reads while stalled', () => {
    const { client, dispatcher, store, tasks, put } = setup({ streamQueueBytesMax: 2_000 });
    const other = new FakeClient(dispatcher);
    client.create('a');
    other.create('a');
    client.credit = 0;
    for (let i = 0; i < 300; i++) put('a', `v${i}`);
    tasks.run();
    expect(other.responses.length).toBe(301);
    expect(store.queries.length).toBeLessThan(3);
  });

  test('receive their queued events before a compaction cancels them', () => {
    const { client, dispatcher, tasks, put, compact } = setup({ streamQueueBytesMax: 1_000 });
    client.create('a');
    client.take();
    client.credit = 0;
    for (let i = 2; i < 100; i++) put('a', `v${i}`);
    compact(90);
    for (let nowMs = 0; nowMs <= 6_000; nowMs += 500) dispatcher.tick(nowMs);
    client.read(null);
    tasks.run();
    const lines = client.take();
    expect(lines[lines.length - 1]).toBe('#0 rev 0 canceled compacted 90');
    lines.slice(0, -1).forEach((l, i) => expect(l).toBe(`#0 rev ${i + 2} a=v${i + 2}@${i + 2}`));
  });

  test('stop being accepted if they send requests without reading', () => {
    const { client } = setup({ streamQueueBytesMax: 2_000 });
    client.credit = 0;
    let requested = 0;
    for (; client.stream.accepting && requested < 1_000; requested++) {
      client.create('a');
      client.cancel(requested);
    }
    expect(requested).toBeLessThan(100);
    client.read(null);
    expect(client.stream.accepting).toBe(true);
    expect(client.responses.length).toBe(2 * requested);
  });
});

describe('unsynced watchers', () => {
  test('watchers at nearby revisions share one read', () => {
    const { client, store, tasks, put } = setup();
    for (let i = 0; i < 20; i++) put(`k${i % 5}`, `v${i}`);
    for (let i = 0; i < 100; i++) client.create(`k${i % 5}`, { startRevision: 2 + (i % 10) });
    tasks.run();
    expect(store.queries.length).toBeLessThanOrEqual(2);
    expect(store.queries[0]?.ranges.length).toBe(5);
    expect(client.responses.filter((r) => r.events.length > 0).length).toBe(100);
  });

  test('a watcher that is far behind does not delay one that is nearly synced', () => {
    const { client, tasks, put } = setup({ historyRowsMax: 10 });
    for (let i = 0; i < 5_000; i++) put('a', '1');
    client.create('a', { startRevision: 2 });
    client.create('a', { startRevision: 4_999 });
    client.take();
    for (let i = 0; i < 8; i++) tasks.runOne();
    expect(client.responses.filter((r) => r.watchId === 1).flatMap((r) => r.events).length).toBe(3);
  });

  test('events published during a read are delivered without gaps or duplicates', () => {
    const { client, tasks, put } = setup();
    put('a', '2');
    client.create('a', { startRevision: 2 });
    client.take();
    tasks.runOne();
    put('a', '3');
    put('b', '4');
    put('a', '5');
    tasks.run();
    client.progress();
    put('a', '6');
    const events = client.responses.flatMap((r) => r.events.map((e) => e.kv?.modRevision));
    expect(events).toEqual([2, 3, 5, 6]);
    expect(client.responses.some((r) => r.watchId === -1 && r.header?.revision === 5)).toBe(true);
  });

  test('overflowing the buffer during a read causes another read and loses nothing', () => {
    const { client, dispatcher, tasks, put } = setup();
    put('a', '2');
    client.create('a', { startRevision: 2 });
    client.take();
    tasks.runOne();
    tasks.runOne();
    for (let i = 0; i < 200; i++) put('a', 'x');
    client.create('a', { startRevision: 100 });
    tasks.runOne();
    for (let i = 0; i < 10_001; i++) put('a', 'y');
    tasks.runOne();
    expect(dispatcher.unsyncedCount).toBe(1);
    tasks.run();
    expect(dispatcher.unsyncedCount).toBe(0);
    const seen = client.responses.filter((r) => r.watchId === 1).flatMap((r) => r.events);
    expect(seen.length).toBe(dispatcher.published - 99);
  });

  test('a watcher can be canceled or its stream closed during a read', () => {
    const { client, dispatcher, tasks, put } = setup();
    put('a', '2');
    const other = new FakeClient(dispatcher);
    client.create('a', { startRevision: 2 });
    client.create('a', { startRevision: 2 });
    other.create('a', { startRevision: 2 });
    tasks.runOne();
    client.cancel(0);
    other.stream.close();
    tasks.run();
    put('a', '3');
    expect(client.take().slice(2)).toEqual([
      '#0 rev 2 canceled',
      '#1 rev 2 a=2@2',
      '#1 rev 3 a=3@3',
    ]);
    expect(other.take()).toEqual(['#0 rev 2 created']);
    expect([dispatcher.watcherCount, dispatcher.streamCount, dispatcher.unsyncedCount]).toEqual([
      1, 1, 0,
    ]);
  });
});

describe('after a snapshot', () => {
  test('watchers resume from their next revision without gaps or duplicates', () => {
    const { client, dispatcher, store, tasks, put } = setup();
    put('a', '2');
    client.create('a', { rangeEnd: 'z' });
    client.create('a', { startRevision: 9 });
    put('a', '3');
    client.take();
    const ahead = new FakeStore(tasks);
    ahead.replaceBy(store);
    for (let i = 4; i < 8; i++) ahead.write({ key: 'b', value: `${i}` });
    store.replaceBy(ahead);
    dispatcher.restored();
    client.progress();
    tasks.run();
    put('a', '8');
    put('a', '9');
    expect(client.take().sort()).toEqual([
      '#0 rev 7 b=4@4 b=5@5 b=6@6 b=7@7',
      '#0 rev 8 a=8@8',
      '#0 rev 9 a=9@9',
      '#1 rev 9 a=9@9',
    ]);
  });

  test('watchers stay synced if it contains no new revision', () => {
    const { client, dispatcher, store, tasks, put } = setup();
    put('a', '2');
    client.create('a');
    client.create('z');
    put('b', '3');
    client.take();
    const same = new FakeStore(tasks);
    same.replaceBy(store);
    store.replaceBy(same);
    dispatcher.restored();
    tasks.run();
    expect(dispatcher.unsyncedCount).toBe(0);
    put('a', '4');
    tasks.run();
    expect(client.take()).toEqual(['#0 rev 4 a=4@4']);
  });

  test('pending reads of previous records are reissued to the new store', () => {
    const { client, dispatcher, store, tasks, put } = setup();
    put('a', '2');
    client.create('a', { prevKv: true });
    client.take();
    store.holdRecords = true;
    put('a', '3');
    const ahead = new FakeStore(tasks);
    ahead.replaceBy(store);
    store.replaceBy(ahead);
    dispatcher.restored();
    store.releaseRecords();
    expect(client.take()).toEqual(['#0 rev 3 a=3(was 2)@3']);
  });

  test('a watcher is canceled if the snapshot compacted its next revision', () => {
    const { client, dispatcher, store, tasks, put } = setup();
    client.create('a');
    put('a', '2');
    client.take();
    const ahead = new FakeStore(tasks);
    ahead.replaceBy(store);
    for (let i = 3; i < 10; i++) ahead.write({ key: 'a', value: `${i}` });
    ahead.compact(8);
    store.replaceBy(ahead);
    dispatcher.restored();
    tasks.run();
    expect(client.take()).toEqual(['#0 rev 0 canceled compacted 8']);
  });
});

describe('scale', () => {
  test('delivers 20,000 revisions among 100,000 watchers on one stream', () => {
    const { client, dispatcher, put } = setup();
    for (let i = 0; i < 100_000; i++) {
      if (i % 10 === 0) client.create(`r${i}`, { rangeEnd: `r${i}\xff` });
      else client.create(`k${i}`);
    }
    client.responses.length = 0;
    for (let i = 0; i < 20_000; i++) put(`k${i}`, 'v');
    expect(client.responses.length).toBe(18_000);
    client.stream.close();
    expect(dispatcher.watcherCount).toBe(0);
  });
});

test('an outbox that filled while it waited for the store reports that it has space again', () => {
  const { client, store, put } = setup({ streamQueueBytesMax: 100 });
  put('a', 'x'.repeat(200));
  client.create('a', { prevKv: true });
  store.holdRecords = true;
  put('a', '2');
  expect(client.stream.accepting).toBe(false);
  const hasSpace = jest.fn(() => client.stream.accepting);
  Object.assign(client, { hasSpace });
  store.releaseRecords();
  expect(hasSpace).toHaveLastReturnedWith(true);
});
