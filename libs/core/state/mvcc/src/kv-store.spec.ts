import { encodeUtf8, toByteString } from '@conclave/base';
import {
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { RangeResult } from './index.js';
import { StoreHarness, type WriteResponse } from './testing/store-harness.js';

const bytes = encodeUtf8;
const show = (kv: KeyValue): string =>
  `${toByteString(kv.key)}=${toByteString(kv.value)}@${kv.createRevision}/${kv.modRevision}/${kv.version}`;

let at: StoreHarness;

beforeEach(() => {
  at = new StoreHarness({ cacheBytesMax: 0, rangeSliceRows: 10, compactionBatchRows: 10 });
});

function ok(result: WriteResponse): Uint8Array {
  if (!result.ok) throw new Error(result.code);
  return result.body;
}

function put(key: string, value: string, more: Partial<PutRequest> = {}): PutResponse {
  const request = PutRequest.create({ key: bytes(key), value: bytes(value), ...more });
  return PutResponse.decode(ok(at.write({ type: 'put', request })));
}

function del(key: string, rangeEnd = ''): void {
  const request = DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
  ok(at.write({ type: 'delete-range', request }));
}

const opPut = (more: Partial<PutRequest>): RequestOp =>
  RequestOp.create({ request: { $case: 'requestPut', requestPut: PutRequest.create(more) } });
const opRange = (more: Partial<RangeRequest>): RequestOp =>
  RequestOp.create({ request: { $case: 'requestRange', requestRange: RangeRequest.create(more) } });
const opDelete = (more: Partial<DeleteRangeRequest>): RequestOp =>
  RequestOp.create({
    request: { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create(more) },
  });
const opTxn = (success: RequestOp[]): RequestOp =>
  RequestOp.create({
    request: { $case: 'requestTxn', requestTxn: TxnRequest.create({ success }) },
  });
const txn = (success: RequestOp[]): WriteResponse =>
  at.write({ type: 'txn', request: TxnRequest.create({ success }) });

function rows(result: RangeResult): string[] {
  if (!result.ok) throw new Error(result.code);
  return RangeResponse.decode(result.body).kvs.map(show);
}

const all = { key: bytes('\0'), rangeEnd: bytes('\0') };

const get = (more: Partial<RangeRequest> = {}): string[] =>
  rows(at.range(RangeRequest.create({ ...all, ...more })));

const row = (index: number): string => `k${String(index).padStart(4, '0')}`;

const rowsOf = (namespace: string): number =>
  at.engine.dump().filter((r) => r.key[0] === namespace.charCodeAt(0)).length;

describe('writes', () => {
  it('a new store is at revision 1, and the first write creates revision 2', () => {
    expect([at.store.revision, at.store.compactRevision, at.store.keyCount]).toEqual([1, -1, 0]);
    put('a', '1');
    expect([at.store.revision, at.store.keyCount]).toEqual([2, 1]);
  });

  it('a delete that matches no key does not change the revision', () => {
    del('a');
    expect(at.store.revision).toBe(1);
  });

  it('a put after a delete starts a new generation', () => {
    put('a', '1');
    put('a', '2');
    del('a');
    put('a', '3');
    expect(get()).toEqual(['a=3@5/5/1']);
    expect(get({ revision: 3 })).toEqual(['a=2@2/3/2']);
    expect(get({ revision: 4 })).toEqual([]);
  });

  it('a put without a lease detaches the key and reports the move', () => {
    at.leases.add(7n);
    put('a', '1', { lease: 7n });
    const request = PutRequest.create({ key: bytes('a') });
    const result = at.write({ type: 'put', request });
    expect([result.ok, at.attached.get(7n)?.has('a')]).toEqual([true, false]);
  });

  it('reports a missing lease before a missing key', () => {
    const request = PutRequest.create({ key: bytes('a'), lease: 9n, ignoreValue: true });
    expect(at.write({ type: 'put', request })).toEqual({ ok: false, code: 'lease-not-found' });
  });

  it('delete-keys deletes in key order within one revision', () => {
    for (const key of ['b', 'a', 'c']) put(key, '');
    const result = at.write({ type: 'delete-keys', keys: ['c', 'gone', 'a'] });
    expect(result.ok && result.events.map((e) => `${e.key}@${e.main}.${e.sub}`)).toEqual([
      'a@5.0',
      'c@5.1',
    ]);
  });

  it('delete-keys orders keys from many leaves of the index, in few slices', () => {
    at = new StoreHarness();
    const keys = Array.from({ length: 4_000 }, (_, i) => `key/${(i * 7_919) % 4_000}`);
    for (const key of keys) put(key, '');
    const deleted = keys.slice(0, 3_500);
    const yieldTo = jest.spyOn(at.tasks, 'yieldTo');
    const result = at.write({ type: 'delete-keys', keys: deleted });
    expect(result.ok && result.events.map(({ key }) => key)).toEqual(deleted.toSorted());
    expect(yieldTo).toHaveBeenCalledTimes(1);
  });

  it.each([
    ['caches the response of a get that needed the engine', null],
    ['does not cache that response if the key changed during the read', 'new'],
  ])('%s', (_, change) => {
    at = new StoreHarness();
    put('a', 'old');
    at.flush();
    at.reopen();
    const request = RangeRequest.create({ key: bytes('a') });
    at.store.range(request, () => undefined);
    if (change !== null) put('a', change);
    at.tasks.run();
    const reads = at.store.valueReads;
    const result = at.range(request);
    expect(result.ok && RangeResponse.decode(result.body).kvs[0]?.value).toEqual(
      bytes(change ?? 'old'),
    );
    expect(at.store.valueReads - reads).toBe(change === null ? 0 : 1);
  });

  it("an event's previous version is the one before its revision", () => {
    put('a', '1');
    const result = txn([
      opPut({ key: bytes('a') }),
      opDelete({ key: bytes('a'), rangeEnd: bytes('\0') }),
    ]);
    expect(result.ok && result.events.map((e) => e.previous?.main)).toEqual([2, 2]);
  });

  it('rejects a transaction with an ignore_value put of a key that it deleted', () => {
    put('a', '1');
    const key = bytes('a');
    const result = txn([
      opDelete({ key, rangeEnd: bytes('\0') }),
      opPut({ key, ignoreValue: true }),
    ]);
    expect(result).toEqual({ ok: false, code: 'key-not-found' });
    expect([at.store.revision, get()]).toEqual([2, ['a=1@2/2/1']]);
  });

  it('reports lease and revision errors before an ignore_lease put of a deleted key', () => {
    for (const value of ['1', '2', '3']) put('a', value);
    at.store.compact(3);
    const key = bytes('a');
    const behind = [
      opDelete({ key, rangeEnd: bytes('\0') }),
      opPut({ key, ignoreLease: true, value: bytes('v') }),
    ];
    const ranged = (revision: number): unknown => txn([...behind, opRange({ key, revision })]);
    expect(ranged(2)).toEqual({ ok: false, code: 'compacted' });
    expect(ranged(9)).toEqual({ ok: false, code: 'future-revision' });
    expect(ranged(4)).toEqual({ ok: false, code: 'key-not-found' });
    const leased = txn([...behind, opPut({ key: bytes('b'), lease: 77n })]);
    expect(leased).toEqual({ ok: false, code: 'lease-not-found' });
  });
});

test('reports the first error in a transaction in operation order, as etcd 3.6 does', () => {
  for (const value of ['1', '2', '3']) put('a', value);
  at.store.compact(3);
  const old = opRange({ key: bytes('a'), revision: 2 });
  const leased = opPut({ key: bytes('b'), lease: 77n });
  const missing = opPut({ key: bytes('none'), ignoreValue: true });
  const nested = opTxn([old]);
  const codes = [
    [old, leased, missing],
    [leased, missing, old],
    [missing, old, leased],
    [opPut({ key: bytes('b') }), nested, leased],
  ].map((ops) => txn(ops));
  expect(codes.map((result) => (result as { code: string }).code)).toEqual([
    'compacted',
    'lease-not-found',
    'key-not-found',
    'compacted',
  ]);
});

test('a history read stops at a revision boundary after a few megabytes and can be continued', () => {
  const value = 'x'.repeat(1_000_000);
  for (let i = 0; i < 9; i++) put('a', i < 4 ? 'small' : value);
  ok(
    at.write({
      type: 'txn',
      request: TxnRequest.create({
        success: ['b', 'c', 'd', 'e', 'f', 'g'].map((key) =>
          opPut({ key: bytes(key), value: bytes(value) }),
        ),
      }),
    }),
  );
  put('a', 'last');
  const reads: number[][] = [];
  for (let lo = 2; lo <= at.store.revision;) {
    const query = { lo, ranges: [{ key: '', end: null }], limit: 1_000, prevKv: true };
    const result = at.history(query);
    if (!result.ok) throw new Error(result.code);
    reads.push(result.events.map((event) => event.main));
    lo = result.next;
  }
  expect(reads.flat()).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 11, 11, 11, 11, 11, 12]);
  for (const read of reads) expect(read.filter((main) => main > 5).length).toBeLessThan(8);
  expect(reads.length).toBeGreaterThan(1);
});

it('unchangedUntil skips only revisions that the index shows to have no event', () => {
  for (const key of ['a', 'b', 'c', 'z', 'z', 'b', 'z']) put(key, '');
  del('a');
  put('z', '');
  const until = (from: number, keysMax = 3): number =>
    at.store.unchangedUntil({ key: 'a', end: 'd' }, from, keysMax);
  expect([2, 5, 7, 8, 10, 20].map((from) => until(from))).toEqual([2, 7, 7, 9, 11, 20]);
  expect(until(5, 2)).toBe(5);
  at.store.compact(8);
  at.compactFully();
  expect(until(5)).toBe(5);
  expect(until(8)).toBe(9);
  at.store.reset();
  expect(until(8)).toBe(8);
});

describe('prefetch', () => {
  it('prefetches the rows of a limited range beyond keys that the transaction deletes', () => {
    for (const key of ['a', 'b', 'c', 'd']) put(key, key);
    at.flush();
    const success = [
      opDelete({ key: bytes('a'), rangeEnd: bytes('c') }),
      opRange({ ...all, limit: 1 }),
    ];
    const { responses } = TxnResponse.decode(ok(txn(success)));
    const second = responses[1]?.response;
    expect(second?.$case === 'responseRange' && second.responseRange.kvs.map(show)).toEqual([
      'c=c@4/4/1',
    ]);
  });

  it('prefetches the rows of a range whose limit applies before the sort', () => {
    for (const key of ['d', 'c', 'b', 'a', 'z']) put(key, key);
    at.flush();
    const request = TxnRequest.create({
      success: [opRange({ ...all, limit: 2, sortTarget: 3 })],
      failure: [opPut({ key: bytes('a') })],
    });
    const { responses } = TxnResponse.decode(ok(at.write({ type: 'txn', request })));
    const only = responses[0]?.response;
    expect(only?.$case === 'responseRange' && only.responseRange.kvs.map(show)).toEqual([
      'c=c@3/3/1',
      'b=b@4/4/1',
    ]);
  });
});

describe('reads', () => {
  it('a large range yields between slices and reads a single revision', () => {
    for (let i = 0; i < 100; i++) put(row(i), 'old');
    at.flush();
    let result: RangeResult | null = null;
    at.store.range(RangeRequest.create(all), (r) => (result = r));
    for (let i = 0; i < 100; i++) put(row(i), 'new');
    put('a', 'new');
    del(row(50), row(99));
    let iterations = 0;
    while (result === null && at.tasks.runOne()) iterations++;
    expect(iterations).toBeGreaterThanOrEqual(10);
    expect(rows(result as unknown as RangeResult).filter((r) => r.includes('=old@'))).toHaveLength(
      100,
    );
    expect((result as unknown as { revision: number }).revision).toBe(101);
  });

  it('physical compaction waits for an older range, and new ranges at that revision fail', () => {
    for (let i = 0; i < 40; i++) put(row(i), 'old');
    for (let i = 0; i < 40; i++) put(row(i), 'new');
    at.flush();
    let result: RangeResult | null = null;
    at.store.range(RangeRequest.create({ ...all, revision: 41 }), (r) => (result = r));
    expect(at.store.compact(81)).toEqual({ ok: true });
    for (let i = 0; i < 50; i++) at.store.compactionStep();
    expect(at.range(RangeRequest.create({ ...all, revision: 41 }))).toEqual({
      ok: false,
      code: 'compacted',
    });
    at.tasks.run();
    expect(rows(result as unknown as RangeResult)).toHaveLength(40);
    at.compactFully();
    expect(rowsOf('v')).toBe(40);
  });

  it('batches the cache misses of one event-loop iteration', () => {
    for (let i = 0; i < 50; i++) put(row(i), 'x');
    at.flush();
    const engine = at.engine;
    const get = jest.spyOn(engine, 'get');
    const replies: RangeResult[] = [];
    for (let i = 0; i < 50; i++) {
      at.store.range(RangeRequest.create({ key: bytes(row(i)) }), (r) => replies.push(r));
    }
    at.tasks.run();
    expect([replies.length, get.mock.calls.length]).toEqual([50, 1]);
  });

  it('ties remain in key order, even in a descending sort', () => {
    for (const key of ['a', 'b', 'c', 'd']) put(key, 'same');
    put('c', 'same');
    expect(get({ sortOrder: 2, sortTarget: 1 }).map((r) => r[0])).toEqual(['c', 'a', 'b', 'd']);
    expect(get({ sortOrder: 2, sortTarget: 4 }).map((r) => r[0])).toEqual(['a', 'b', 'c', 'd']);
  });

  it('rejects an unknown sort order or target', () => {
    for (const bad of [{ sortOrder: 3 }, { sortTarget: 5 }, { sortOrder: -1 }]) {
      const request = RangeRequest.create({ ...all, ...(bad as Partial<RangeRequest>) });
      const rejected = { ok: false, code: 'invalid-sort-option' };
      expect(at.range(request)).toEqual(rejected);
      expect(txn([opPut({ key: bytes('a') }), opRange(request)])).toEqual(rejected);
    }
  });

  it('record returns a version until its last visible revision is compacted', () => {
    put('a', '1');
    put('a', '2');
    put('a', '3');
    at.flush();
    const version = {
      main: 2,
      sub: 0,
      create: 2,
      version: 1,
      lease: 0n,
      tombstone: false,
      size: 0,
    };
    const ask = (): Uint8Array | null => at.waitFor((done) => at.store.record(version, 'a', done));
    expect(ask()).not.toBeNull();
    expect(at.store.compact(2)).toEqual({ ok: true });
    expect(ask()).not.toBeNull();
    expect(at.store.compact(3)).toEqual({ ok: true });
    expect(ask()).toBeNull();
  });
});

describe('compaction', () => {
  const readFirstVersion = (done: (value: string | null) => void): void => {
    const version = {
      main: 2,
      sub: 0,
      create: 2,
      version: 1,
      lease: 0n,
      tombstone: false,
      size: 0,
    };
    at.store.record(version, 'a', (kv) => done(kv && show(KeyValue.decode(kv))));
  };

  it('finishes although previous values from before its revision are read without a pause', () => {
    for (const key of ['a', 'b', 'b', 'a']) put(key, '1');
    at.flush();
    at.store.compact(4);
    const values = new Set<string | null>();
    const read = (): void =>
      readFirstVersion((value) => {
        values.add(value);
        read();
      });
    read();
    for (let step = 0; step < 1_000 && at.store.compactionStep(); step++) at.tasks.runOne();
    expect(at.store.droppedVersions).toBe(1);
    expect([...values]).toEqual(['a=1@2/2/1']);
  });

  it('does not delete a previous value that is being read', () => {
    for (const value of ['1', '2']) put('a', value);
    at.flush();
    const get = jest.spyOn(at.engine, 'get').mockImplementationOnce(() => {});
    const found = jest.fn();
    readFirstVersion(found);
    at.store.compact(3);
    for (let step = 0; step < 100 && at.store.compactionStep(); step++) at.tasks.run();
    at.flush();
    at.engine.get(...get.mock.calls[0]!);
    at.compactFully();
    expect(found.mock.calls).toEqual([['a=1@2/2/1']]);
    expect(at.store.droppedVersions).toBe(1);
  });

  it('the compact revision remains readable and cannot be compacted again', () => {
    put('a', '1');
    put('a', '2');
    expect(at.store.compact(2)).toEqual({ ok: true });
    expect(get({ revision: 2 })).toEqual(['a=1@2/2/1']);
    expect(at.store.compact(2)).toEqual({ ok: false, code: 'compacted' });
    expect(at.store.compact(4)).toEqual({ ok: false, code: 'future-revision' });
  });

  it('accepts revision 0 once on an uncompacted store and rejects -1', () => {
    expect(at.store.compact(-1)).toEqual({ ok: false, code: 'compacted' });
    expect(at.store.compact(0)).toEqual({ ok: true });
    expect(at.store.compact(0)).toEqual({ ok: false, code: 'compacted' });
  });

  it('retains a tombstone at the compact revision for watches until the next compaction', () => {
    put('a', '1');
    del('a');
    at.store.compact(3);
    at.compactFully();
    const ranges = [{ key: '', end: null }];
    const query = { lo: 3, ranges, limit: 10, prevKv: true };
    const result = at.history(query);
    expect(result.ok && result.events.map((e) => [e.type, e.main, e.prevKv])).toEqual([
      ['delete', 3, null],
    ]);
    put('b', '1');
    at.store.compact(4);
    at.compactFully();
    expect(rowsOf('v')).toBe(1);
  });

  it('the revision survives a restart after all keys are deleted and compacted', () => {
    put('a', '1');
    del('a');
    put('b', '1');
    del('b');
    at.store.compact(5);
    at.compactFully();
    at.reopen();
    expect([at.store.revision, at.store.compactRevision, at.store.keyCount]).toEqual([5, 5, 0]);
    put('c', '1');
    expect(get()).toEqual(['c=1@6/6/1']);
  });

  it('whenCompacted fires only after the final batch is written', () => {
    for (let i = 0; i < 30; i++) put('a', String(i));
    at.store.compact(31);
    let notified = false;
    at.store.whenCompacted(31, () => (notified = true));
    while (at.store.compactionStep()) at.tasks.run();
    expect(notified).toBe(false);
    at.flush();
    expect(notified).toBe(true);
    let again = false;
    at.store.whenCompacted(30, () => (again = true));
    expect(again).toBe(true);
  });

  it('an interrupted compaction resumes after a restart', () => {
    for (let i = 0; i < 60; i++) put(row(i % 20), String(i));
    at.store.compact(61);
    for (let i = 0; i < 3; i++) {
      at.store.compactionStep();
      at.tasks.run();
    }
    at.flush();
    at.reopen();
    expect(get()).toHaveLength(20);
    at.compactFully();
    expect([rowsOf('v'), rowsOf('i'), rowsOf('k') > 0]).toEqual([20, 0, true]);
    at.reopen();
    expect(get()).toHaveLength(20);
  });

  it('retains the hashes of recent compactions with their previous compact revisions', () => {
    const few = new StoreHarness({ retainedHashes: 2 });
    at = few;
    for (let i = 0; i < 9; i++) put('a', String(i));
    for (const revision of [3, 5, 7]) {
      const before = at.store.compactRevision;
      const expected = at.hashKv(revision);
      at.store.compact(revision);
      at.compactFully();
      expect(at.store.compactionHashes.at(-1)).toEqual({
        revision,
        hash: expected.ok ? expected.hash : null,
        compactRevision: before,
      });
    }
    expect(at.hashKv(3)).toEqual({ ok: false, code: 'compacted' });
    expect(at.hashKv(5)).toMatchObject({ ok: true, hashRevision: 5, compactRevision: 3 });
  });
});

describe('load', () => {
  it('reads no values', () => {
    for (let i = 0; i < 30; i++) put(row(i), 'value');
    at.flush();
    const ranges = jest.spyOn(at.engine, 'scan');
    at.reopen();
    for (const [lo] of ranges.mock.calls) expect(['i', 'k']).toContain(toByteString(lo)[0]);
  });

  it('a page of history fits even if large values follow small ones, also after a restart', () => {
    const scans = jest.spyOn(at.engine, 'scan');
    const largestPage = (lo = 2): number => {
      at.flush();
      at.reopen();
      scans.mockClear();
      const ranges = [{ key: '', end: null }];
      at.history({ lo, ranges, limit: 100, prevKv: false, pageBytesMax: 300_000 });
      return Math.max(...scans.mock.calls.map(([, , limit]) => limit));
    };
    for (let i = 0; i < 40; i++) put(`k${i}`, 'small');
    expect(largestPage()).toBe(10);
    put('large', 'x'.repeat(100_000));
    expect(largestPage()).toBe(3);
    for (let i = 0; i < 40; i++) put(`k${i}`, 'small');
    expect(largestPage(43)).toBe(10);
  });

  it('a delete of long keys reaches the engine in parts, and has all of its events', () => {
    const keys = Array.from({ length: 9 }, (_, i) => `k${i}`.padEnd(400_000, 'x'));
    for (const key of keys) put(key, '');
    at.flush();
    const writes = jest.spyOn(at.engine, 'write');
    del('k', 'l');
    const deleted = (): unknown => {
      const ranges = [{ key: '', end: null }];
      const result = at.history({ lo: 11, sub: 4, ranges, limit: 1, prevKv: false });
      return result.ok && result.events.map(({ key }) => keys.indexOf(key));
    };
    expect(deleted()).toEqual([4, 5, 6, 7, 8]);
    at.flush();
    const parts = writes.mock.calls.flatMap(([ops]) => ops.filter((op) => op.type === 'insert'));
    expect(parts.map((part) => part.rows().length)).toEqual([3, 1, 3, 1, 3, 1]);
    at.reopen();
    expect([at.store.keyCount, deleted()]).toEqual([0, [4, 5, 6, 7, 8]]);
  });

  it('a history read scans large values about a megabyte at a time', () => {
    for (let i = 0; i < 40; i++) put(`k${i}`, 'x'.repeat(200_000));
    at.flush();
    const scans = jest.spyOn(at.engine, 'scan');
    const ranges = [{ key: 'k39', end: 'k4' }];
    expect(at.history({ lo: 2, ranges, limit: 100, prevKv: false })).toMatchObject({ next: 42 });
    const [first, ...rest] = scans.mock.calls.map(([, , limit]) => limit);
    expect(first).toBeLessThanOrEqual(16);
    expect(Math.max(...rest)).toBeLessThanOrEqual(6);
  });

  it('a snapshot replaces all state and restarts reads in flight', () => {
    put('a', 'old');
    put('b', 'the last one written stays in the cache');
    at.flush();
    const other = new StoreHarness();
    const mine = at;
    at = other;
    put('a', '1');
    put('a', 'new');
    at.flush();
    at = mine;
    let result: RangeResult | null = null;
    at.store.range(RangeRequest.create({ key: bytes('a') }), (r) => (result = r));
    at.store.reset();
    at.store.attach(other.engine);
    expect(at.store.revision).toBe(3);
    at.store.range(RangeRequest.create({ key: bytes('a') }), () => {});
    let failure: string | null = 'none';
    at.store.load((f) => (failure = f));
    for (let i = 0; i < 9; i++) {
      other.tasks.run();
      at.tasks.run();
    }
    expect(failure).toBeNull();
    expect(rows(result as unknown as RangeResult)).toEqual(['a=new@2/3/2']);
  });

  it('a missing record is fatal', () => {
    put('a', '1');
    at.flush();
    const value = at.engine.dump().find((r) => r.key[0] === 0x76);
    at.engine.write([{ type: 'delete', key: value?.key as Uint8Array }], () => {});
    at.tasks.run();
    at.reopen();
    expect(() => at.range(RangeRequest.create({ key: bytes('a') }))).toThrow(
      'state: the record of revision 2.0 is missing',
    );
  });
});
