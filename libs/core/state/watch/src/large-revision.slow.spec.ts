/** Large revisions and compactions, with the real store. */
import { NO_PROBE, Random, Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { KvStore, type WriteRequest } from '@conclave/mvcc';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest, TxnRequest } from '@conclave/wire';
import { type WatchOptions, WatchDispatcher, publishEntry } from './index.js';
import { FakeClient } from './testing/client.js';

const KEYS = Array.from({ length: 300 }, (_, i) => `a/${String(i).padStart(3, '0')}`);
const PREFIX = { key: encodeUtf8('a/'), rangeEnd: encodeUtf8('a0') };
const VALUE = new Uint8Array(1_000).fill(1);
const putOf = (key: string) => PutRequest.create({ key: encodeUtf8(key), value: VALUE });
const DELETE: WriteRequest = { type: 'delete-range', request: DeleteRangeRequest.create(PREFIX) };
const PUTS: WriteRequest = {
  type: 'txn',
  request: TxnRequest.create({
    success: KEYS.map((key) => ({ request: { $case: 'requestPut', requestPut: putOf(key) } })),
  }),
};

function setUp(overrides: Partial<WatchOptions> = {}, writeSliceKeys = 100) {
  const scheduler = new TaskQueue();
  const engine = new MemoryEngine(scheduler);
  const store = new KvStore({ writeSliceKeys, cacheBytesMax: 0 }, { engine, scheduler });
  store.load(() => {});
  scheduler.run();
  const options = {
    progressIntervalMs: 1_000,
    fragmentBytesMax: 50_000,
    watchersPerStreamMax: 10_000,
    historyRowsMax: 80,
    streamQueueBytesMax: 20_000,
    blockCacheBytesMax: 1 << 20,
    ...overrides,
  };
  const ports = { store, scheduler, probe: NO_PROBE, random: new Random(1) };
  const dispatcher = new WatchDispatcher(options, ports);
  const write = (request: WriteRequest): void => {
    store.stage(request, { exists: () => true, move() {} });
    while (!store.continueStaging(() => {})) scheduler.runOne();
    const result = store.commit();
    if (!result.ok) throw new Error(result.code);
    if (result.large === null) publishEntry(dispatcher, result.events);
    else dispatcher.publishLarge(result.large);
  };
  /** Writes one more watched key, and compacts everything before it. */
  const compact = (): void => {
    write({ type: 'put', request: putOf('a/last') });
    store.compact(store.revision);
    dispatcher.compacted(store.revision);
  };
  let nowMs = 0;
  /** Runs everything for `ms`. Returns true if physical compaction has finished. */
  const run = (ms = 2_000): boolean => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 100) {
      store.compactionStep();
      engine.write(store.takeOps(), () => store.opsDone());
      scheduler.run();
      dispatcher.tick(nowMs);
    }
    return !store.compactionStep();
  };
  write(PUTS);
  run(100);
  return { dispatcher, write, compact, run, client: new FakeClient(dispatcher) };
}

const eventsOf = (client: FakeClient) => client.responses.flatMap(({ events }) => events);
const keysOf = (client: FakeClient) => eventsOf(client).map(({ kv }) => decodeUtf8(kv!.key));
const isCanceled = (client: FakeClient) => client.responses.some(({ canceled }) => canceled);

describe.each<[string, WriteRequest, number]>([
  ['a large delete', DELETE, 100],
  ['a large transaction', PUTS, 100],
  ['the deletion of many leased keys', { type: 'delete-keys', keys: KEYS }, 100],
  ['a small delete of large values', DELETE, 4_096],
])('after %s and a compaction', (_, request, writeSliceKeys) => {
  it.each([
    { fragment: false, acceptsStreamed: true, blockCacheBytesMax: 1 << 20 },
    { fragment: false, acceptsStreamed: true, blockCacheBytesMax: 1 },
    { fragment: false, acceptsStreamed: false, blockCacheBytesMax: 1 },
    { fragment: true, acceptsStreamed: true, blockCacheBytesMax: 1 },
  ])('a watcher receives every event with its previous value: %j', (settings) => {
    const { fragment, acceptsStreamed, blockCacheBytesMax } = settings;
    const { client, write, compact, run } = setUp({ blockCacheBytesMax }, writeSliceKeys);
    client.acceptsStreamed = acceptsStreamed;
    client.create('a/', { rangeEnd: 'a0', prevKv: true, fragment });
    write(request);
    compact();
    expect(run()).toBe(true);
    expect([keysOf(client), isCanceled(client)]).toEqual([[...KEYS, 'a/last'], false]);
    const previous = eventsOf(client).filter(({ prevKv }) => prevKv?.value.length === VALUE.length);
    expect(previous).toHaveLength(KEYS.length);
    const complete = client.responses.filter((one) => one.events.length > 0 && !one.fragment);
    expect(complete.length).toBeLessThanOrEqual(2);
    if (acceptsStreamed && !fragment) expect(client.availableBytesMax).toBeLessThan(30_000);
  });
});

test('a watcher of one key or a few keys does not wait for the rest of a large revision', () => {
  const { dispatcher, client, write } = setUp();
  const few = new FakeClient(dispatcher);
  client.create('a/299');
  client.create('a/', { rangeEnd: 'a0' });
  few.create('a/298', { rangeEnd: 'a0' });
  write(DELETE);
  expect([keysOf(client), keysOf(few)]).toEqual([['a/299'], ['a/298', 'a/299']]);
});

test('a revision with many events and many watchers is not delivered in one step', () => {
  const { client, write, compact, run } = setUp({ streamQueueBytesMax: 1 << 30 }, 4_096);
  for (let i = 0; i < 400; i++) client.create('a/', { rangeEnd: 'a0' });
  write(DELETE);
  expect(eventsOf(client)).toHaveLength(0);
  compact();
  run();
  expect(eventsOf(client)).toHaveLength(400 * (KEYS.length + 1));
});

describe('a client that stops reading', () => {
  function stopped() {
    const test = setUp({ streamQueueBytesMax: 1_000 });
    test.client.credit = 0;
    test.client.create('a/', { rangeEnd: 'a0' });
    for (const key of KEYS.slice(0, 5)) test.write({ type: 'put', request: putOf(key) });
    test.compact();
    return test;
  }

  it('loses nothing if it continues within seconds', () => {
    const { client, run } = stopped();
    expect(run(4_000)).toBe(false);
    client.read(null);
    expect([run(), keysOf(client).length, isCanceled(client)]).toEqual([true, 6, false]);
  });

  it('then stops delaying the compaction, and its watcher is canceled', () => {
    const { client, run } = stopped();
    expect(run(7_000)).toBe(true);
    client.read(null);
    run();
    expect(isCanceled(client)).toBe(true);
  });

  it('gets an error instead of an incomplete revision', () => {
    const { client, write, compact, run } = setUp({ blockCacheBytesMax: 1 });
    client.credit = 0;
    client.create('a/', { rangeEnd: 'a0', prevKv: true });
    write(DELETE);
    compact();
    expect(run(8_000)).toBe(true);
    client.read(null);
    run();
    expect([keysOf(client), client.failure]).toEqual([[], Status.UNAVAILABLE]);
  });
});
