import { Status, type StreamedMessage, concatBytes, encodeUtf8 as b } from '@conclave/base';
import { RESPONSE_MEMORY_EXHAUSTED } from '@conclave/memory';
import {
  EtcdError,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '@conclave/wire';
import type { KvOptions, PendingRead, RangeResult, ResponseResult } from '../index.js';
import { StoreHarness } from '../testing/store-harness.js';
import { RangeRows } from './range-rows.js';

const KIB = 1024;
const ALL = { key: b('k'), rangeEnd: b('l') };

/** Reads a response only when the test says so. */
class Reader {
  stream: StreamedMessage | null = null;
  failure = '';
  readonly pending: PendingRead | null;
  readonly #harness: StoreHarness;
  readonly #chunks: Uint8Array[] = [];

  constructor(harness: StoreHarness, request: Partial<RangeRequest> | TxnRequest = ALL) {
    this.#harness = harness;
    const done = (result: RangeResult | ResponseResult): void => {
      if (!result.ok) return void (this.failure = result.code);
      this.#chunks.push(result.body);
      this.stream = result.stream ?? null;
      this.stream?.open({
        readable() {},
        failed: (code, text) => (this.failure = `${code} ${text}`),
      });
    };
    this.pending =
      'success' in request
        ? harness.store.readTxn(request, done, true)
        : harness.store.range(RangeRequest.create(request), done, null, true);
    harness.tasks.run();
  }

  readAll(): Buffer {
    while (this.stream !== null && this.stream.available > 0) {
      this.#chunks.push(this.stream.next(50_000));
      this.#harness.tasks.run();
    }
    return Buffer.from(concatBytes(this.#chunks));
  }
}

function put(harness: StoreHarness, i: number, bytes: number): void {
  const value = new Uint8Array(bytes).fill((i * 37) % 251);
  harness.write({ type: 'put', request: PutRequest.create({ key: b(`k${1000 + i}`), value }) });
}

/** Returns a store with 2 MiB in 200 values of varying size, all of them in the engine. */
function filled(options: Partial<KvOptions>): StoreHarness {
  const harness = new StoreHarness({ cacheBytesMax: 1_000, rangeSliceRows: 16, ...options });
  for (let i = 0; i < 200; i++) put(harness, (i * 7) % 200, (i % 21) * KIB);
  harness.flush();
  return harness;
}

function collected(harness: StoreHarness, fields: Partial<RangeRequest> = ALL): Buffer {
  const result = harness.range(RangeRequest.create(fields));
  if (!result.ok) throw new Error(result.code);
  return Buffer.from(result.body);
}

function pass(harness: StoreHarness, fromMs: number, toMs: number): void {
  for (let nowMs = fromMs; nowMs <= toMs; nowMs += 100) harness.store.pollResponses(nowMs);
  harness.tasks.run();
}

test('a streamed body equals the collected one', () => {
  const harness = filled({ streamedBytesMin: 100 });
  const requests: Partial<RangeRequest>[] = [
    {},
    { limit: 50 },
    { keysOnly: true },
    { minModRevision: 150, limit: 30 },
    { sortOrder: SortOrder.DESCEND, limit: 10 },
    { sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD },
    { sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.VALUE, limit: 70 },
  ].map((fields) => ({ ...ALL, ...fields }));
  for (const request of requests) {
    const reader = new Reader(harness, request);
    expect(reader.stream).not.toBeNull();
    expect(reader.readAll().equals(collected(harness, request))).toBe(true);
  }
  const success = requests.map((fields) => ({
    request: { $case: 'requestRange' as const, requestRange: RangeRequest.create(fields) },
  }));
  const txn = TxnRequest.create({ success });
  const expected = harness.readTxn(txn);
  expect(expected.ok && new Reader(harness, txn).readAll().equals(expected.body)).toBe(true);
});

test('produces a bounded window ahead of the reader, at the original revision', () => {
  const harness = filled({});
  for (let i = 300; i < 400; i++) put(harness, i, 20 * KIB);
  const expected = collected(harness);
  const reader = new Reader(harness);
  expect(reader.stream?.length).toBe(expected.length);
  expect(reader.stream?.available).toBeLessThan(2_100 * KIB);
  put(harness, 199, 5);
  put(harness, 200, 5);
  expect(reader.readAll().equals(expected)).toBe(true);
});

describe('a budget for two responses', () => {
  const options = { responseBytesMax: 320 * KIB };

  test('a third waits until one is read or cancelled, and a small one never waits', () => {
    const harness = filled(options);
    const [first, second, third, fourth, fifth] = Array.from(
      { length: 5 },
      () => new Reader(harness),
    );
    expect(third?.stream).toBeNull();
    expect(new Reader(harness, { ...ALL, limit: 2 }).readAll().length).toBeGreaterThan(0);
    first?.readAll();
    expect([third?.stream === null, fourth?.stream === null]).toEqual([false, true]);
    fourth?.pending?.cancel();
    second?.stream?.cancel();
    harness.tasks.run();
    expect(fourth?.stream).toBeNull();
    expect(fifth?.readAll().equals(collected(harness))).toBe(true);
  });

  test('a stalled reader is evicted only while another response waits', () => {
    const harness = filled(options);
    const [slow, stalled] = [new Reader(harness), new Reader(harness)];
    pass(harness, 0, 60_000);
    expect([slow.failure, stalled.failure]).toEqual(['', '']);
    slow.stream?.cut(20 * KIB);
    const waiting = new Reader(harness);
    pass(harness, 60_100, 60_200);
    expect([slow.failure, stalled.failure]).toEqual([
      '',
      `${Status.UNAVAILABLE} ${RESPONSE_MEMORY_EXHAUSTED}`,
    ]);
    expect(waiting.readAll().equals(collected(harness))).toBe(true);
  });
});

test.each([
  ['in key order', {}],
  ['with a limit', { limit: 150 }],
  ['in reverse', { sortOrder: SortOrder.DESCEND, limit: 12 }],
  ['by value', { sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.VALUE, limit: 9 }],
])('lists %s that drop their rows in a crowd return the same body', (_name, fields) => {
  const harness = filled({ responseBytesMax: 700 * KIB });
  const request = { ...ALL, ...fields };
  const expected = collected(harness, request);
  const forget = jest.spyOn(RangeRows.prototype, 'forget');
  const readers = Array.from({ length: 8 }, () => new Reader(harness, request));
  for (const reader of readers) expect(reader.readAll().equals(expected)).toBe(true);
  expect(forget).toHaveBeenCalled();
  forget.mockRestore();
});

test('concurrent gets read about 1 MiB from the engine at a time', () => {
  const harness = filled({});
  const get = jest.spyOn(harness.engine, 'get');
  const done = jest.fn();
  for (let i = 0; i < 200; i++)
    harness.store.range(RangeRequest.create({ key: b(`k${1000 + i}`) }), done);
  harness.tasks.run();
  expect(done).toHaveBeenCalledTimes(200);
  expect(get).toHaveBeenCalledTimes(2);
});

describe('compaction', () => {
  function compactDuringRead(options: Partial<KvOptions>) {
    const harness = filled({ retainedHashes: 0, ...options });
    const expected = collected(harness);
    const reader = new Reader(harness);
    put(harness, 199, 5);
    const { store } = harness;
    store.compact(store.revision);
    store.compactionStep();
    store.compactionStep();
    const resumed = jest.fn();
    store.afterResponses(resumed);
    harness.tasks.run();
    return { harness, expected, reader, resumed };
  }

  test('buffers the rest of a response that fits into the budget', () => {
    const { harness, expected, reader, resumed } = compactDuringRead({});
    expect(resumed).toHaveBeenCalledTimes(1);
    harness.compactFully();
    pass(harness, 0, 60_000);
    expect(reader.readAll().equals(expected)).toBe(true);
  });

  test('waits 30 s for a response that does not fit', () => {
    const { harness, reader, resumed } = compactDuringRead({ responseBytesMax: 1024 * KIB });
    pass(harness, 0, 29_000);
    expect(resumed).not.toHaveBeenCalled();
    pass(harness, 29_100, 31_000);
    expect(resumed).toHaveBeenCalledTimes(1);
    expect(reader.failure).toBe(`${Status.OUT_OF_RANGE} ${EtcdError.COMPACTED}`);
    harness.compactFully();
    expect(harness.store.droppedVersions).toBe(1);
  });
});

test('replacing the state fails a stream that has begun, and restarts a waiting one', () => {
  const harness = filled({ responseBytesMax: 320 * KIB });
  const [begun, , waiting] = Array.from({ length: 3 }, () => new Reader(harness));
  harness.store.reset();
  expect(begun?.failure).toMatch(/^14 .*replaced its state/);
  harness.store.load(() => {});
  harness.tasks.run();
  expect(waiting?.readAll().equals(collected(harness))).toBe(true);
});

describe('a store that exceeds its cache', () => {
  it('keeps its caches within a smaller size, and refills the spare memory afterward', () => {
    const harness = filled({ cacheBytesMax: 1_024 * KIB, spareBytes: 4_096 * KIB });
    const expected = collected(harness);
    const { caches } = harness.store;
    const cachedBytes = (): number => caches.reduce((sum, { bytes }) => sum + bytes, 0);
    const bytesAfterReads = (): number => {
      for (let i = 0; i < 200; i++) put(harness, (i * 7) % 200, (i % 21) * KIB);
      harness.flush();
      for (let i = 0; i < 200; i++) collected(harness, { key: b(`k${1000 + i}`) });
      expect(collected(harness).length).toBeGreaterThanOrEqual(expected.length);
      return cachedBytes();
    };
    expect(bytesAfterReads()).toBeGreaterThan(1_500 * KIB);
    for (const cache of caches) cache.resize(100 * KIB);
    expect(cachedBytes()).toBeLessThanOrEqual(200 * KIB);
    expect(bytesAfterReads()).toBeLessThanOrEqual(220 * KIB);
    for (const cache of caches) cache.resize(cache.plannedBytes);
    expect(bytesAfterReads()).toBeGreaterThan(1_500 * KIB);
  });

  it('caches compressed records, which survive a slow reader, a disconnect and a compaction', () => {
    const harness = filled({ spareBytes: 4_096 * KIB, streamedBytesMin: 100 });
    const expected = collected(harness);
    jest.spyOn(harness.engine, 'sizeBytes').mockReturnValue({ total: 2 ** 30, inUse: 2 ** 30 });
    const [getStored, join] = (['getStored', 'join'] as const).map((name) =>
      jest.spyOn(harness.engine, name),
    );
    const slow = new Reader(harness);
    new Reader(harness).stream?.cancel();
    expect(new Reader(harness).readAll().equals(expected)).toBe(true);
    const readRows = (): number => getStored?.mock.calls.flatMap(([keys]) => keys).length ?? 0;
    const before = readRows();
    expect(new Reader(harness).readAll().equals(expected)).toBe(true);
    // Only records of 16 KiB or more are read again.
    expect(readRows() - before).toBeLessThan(50);
    expect(join).toHaveBeenCalled();
    for (let i = 0; i < 200; i++) put(harness, i, 9);
    harness.store.compact(harness.store.revision);
    harness.compactFully();
    expect(slow.readAll().equals(expected)).toBe(true);
  });

  it('compacts only after the fetch of a cancelled read has finished', () => {
    const harness = filled({ retainedHashes: 0 });
    const get = harness.engine.get.bind(harness.engine);
    const delayed: (() => void)[] = [];
    jest.spyOn(harness.engine, 'get').mockImplementation((...args) => {
      delayed.push(() => get(...args));
    });
    new Reader(harness).stream?.cancel();
    for (let i = 0; i < 200; i++) put(harness, i, 9);
    harness.store.compact(harness.store.revision);
    for (let i = 0; i < 5; i++) harness.store.compactionStep();
    harness.flush();
    expect(delayed.length).toBeGreaterThan(0);
    for (const read of delayed) read();
    // A missing row would throw.
    harness.tasks.run();
    expect(harness.store.compactionStep()).toBe(false);
  });
});
