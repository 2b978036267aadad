import { Status, encodeUtf8 } from '@conclave/base';
import { RESPONSE_NOT_SENT } from '@conclave/memory';
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  type RequestOp,
  SortTarget,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { KvOptions, RangeResult, ResponseResult, WriteOutcome } from '../index.js';
import { StoreHarness } from '../testing/store-harness.js';

const KEYS = 200;
const VALUE = new Uint8Array(10_000).fill(7);
const ALL = { key: encodeUtf8('k'), rangeEnd: encodeUtf8('l') };
const keyAt = (i: number): Uint8Array => encodeUtf8(`k${String(i).padStart(4, '0')}`);

const put = (fields: Partial<PutRequest>): RequestOp => ({
  request: { $case: 'requestPut', requestPut: PutRequest.create(fields) },
});
const range = (fields: Partial<RangeRequest>): RequestOp => ({
  request: { $case: 'requestRange', requestRange: RangeRequest.create(fields) },
});
const remove = (fields: Partial<DeleteRangeRequest>): RequestOp => ({
  request: { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create(fields) },
});

/** A store whose values are only in the engine. `reads` has the bytes of each engine read. */
function setUp(options: Partial<KvOptions> = {}) {
  const at = new StoreHarness({ cacheBytesMax: 0, ...options });
  for (let i = 0; i < KEYS; i++) {
    at.write({ type: 'put', request: PutRequest.create({ key: keyAt(i), value: VALUE }) });
  }
  at.flush();
  const reads: number[] = [];
  const get = at.engine.get.bind(at.engine);
  at.engine.get = (keys, done) => {
    reads.push(keys.length * VALUE.length);
    get(keys, done);
  };
  const apply = (request: Partial<TxnRequest>): WriteOutcome => {
    const result = at.apply({ type: 'txn', request: TxnRequest.create(request) });
    if (!result.ok) throw new Error(result.code);
    return result.outcome;
  };
  const respond = (outcome: WriteOutcome, acceptsStream = false) =>
    at.waitFor<ResponseResult>((done) => at.store.readResponse(outcome, done, acceptsStream));
  return { at, reads, apply, respond };
}

const MANY_RANGES = [put({ key: encodeUtf8('a') }), ...Array<RequestOp>(127).fill(range(ALL))];

test.each<[string, RequestOp[]]>([
  ['ranges', MANY_RANGES],
  ['a range sorted by value', [range({ ...ALL, sortTarget: SortTarget.VALUE, limit: 1 })]],
  ['a put with prev_kv', [put({ key: keyAt(0), prevKv: true })]],
  ['a delete with prev_kv', [remove({ ...ALL, prevKv: true })]],
])('applying %s reads no value', (_, success) => {
  const { reads, apply } = setUp();
  apply({ success });
  expect(reads).toEqual([]);
});

test('a compare of many values reads one slice of them at a time', () => {
  const { reads, apply } = setUp({ writeSliceKeys: 400 });
  const compare = Compare.create({
    ...ALL,
    target: CompareTarget.VALUE,
    result: CompareResult.NOT_EQUAL,
  });
  expect(apply({ compare: [compare] }).choices).toEqual([1]);
  expect(reads.reduce((sum, bytes) => sum + bytes)).toBe(KEYS * VALUE.length);
  expect(Math.max(...reads)).toBeLessThanOrEqual(400 * 256 + VALUE.length);
});

test('repeating a delete does not visit the deleted keys again', () => {
  const at = new StoreHarness({ writeSliceKeys: 500 });
  const success = Array.from({ length: 5_000 }, (_, i) => put({ key: keyAt(i) }));
  at.apply({ type: 'txn', request: TxnRequest.create({ success }) });
  const request = TxnRequest.create({ success: Array<RequestOp>(100).fill(remove(ALL)) });
  let slices = 0;
  at.apply({ type: 'txn', request }, () => slices++);
  expect(slices).toBeLessThanOrEqual(12);
});

test('counts the deletions of large writes until they reach the engine', () => {
  const { at, apply } = setUp({ writeSliceKeys: 10 });
  apply({ success: [remove({ key: keyAt(0), rangeEnd: keyAt(50) }), put({ key: keyAt(50) })] });
  apply({ success: [remove({ key: keyAt(100), rangeEnd: keyAt(130) })] });
  expect(at.store.unwrittenDeletions).toBe(80);
  at.flush();
  expect(at.store.unwrittenDeletions).toBe(0);
});

describe('the response to a write', () => {
  it('shows what each operation saw, even after later writes and a compaction', () => {
    const { at, apply } = setUp();
    const count = range({ ...ALL, countOnly: true });
    const last = remove({ key: keyAt(1), rangeEnd: keyAt(KEYS), prevKv: true });
    const outcome = apply({ success: [count, remove({ key: keyAt(0) }), count, last, count] });
    const result = at.waitFor<ResponseResult>((done) => {
      at.store.readResponse(outcome, done);
      at.store.compact(apply({ success: [put({ key: keyAt(1) })] }).revision);
      for (let i = 0; i < 5; i++) at.store.compactionStep();
    });
    const rows = TxnResponse.decode(result.ok ? result.body : VALUE).responses.map(({ response }) =>
      response?.$case === 'responseRange'
        ? response.responseRange.count
        : response?.$case === 'responseDeleteRange' && response.responseDeleteRange.prevKvs.length,
    );
    expect(rows).toEqual([KEYS, 0, KEYS - 1, KEYS - 1, 0]);
  });

  it('is read no further than its reader, and fails with an error that forbids a retry', () => {
    const { at, reads, apply, respond } = setUp();
    const result = respond(apply({ success: MANY_RANGES }), true);
    const stream = result.ok ? result.stream : undefined;
    expect(stream?.length).toBeGreaterThan(127 * KEYS * VALUE.length);
    const failed = jest.fn();
    stream?.open({ readable() {}, failed });
    at.tasks.run();
    expect(reads.reduce((sum, bytes) => sum + bytes)).toBeLessThan(2 * 1024 * 1024);
    at.store.reset();
    expect(failed.mock.calls).toEqual([[Status.DATA_LOSS, RESPONSE_NOT_SENT]]);
  });

  it('is rejected if it cannot be streamed and exceeds the budget', () => {
    const { apply, respond } = setUp({ responseBytesMax: 4 * 1024 * 1024 });
    expect(respond(apply({ success: MANY_RANGES }))).toEqual({
      ok: false,
      code: 'response-too-large',
    });
  });

  it('is rejected if the previous values were compacted before it was requested', () => {
    const { at, apply, respond } = setUp();
    const outcome = apply({ success: [put({ key: keyAt(0), prevKv: true })] });
    at.store.compact(outcome.revision);
    expect(respond(outcome)).toEqual({ ok: false, code: 'compacted' });
  });
});

test('a sort that exceeds the response budget is rejected, unless it has a limit', () => {
  const { at } = setUp({ responseBytesMax: 1024 * 1024 });
  const sorted = (limit: number): RangeResult => {
    const request = { ...ALL, limit, sortTarget: SortTarget.VALUE, sortOrder: 1 };
    return at.waitFor((done) => at.store.range(RangeRequest.create(request), done, null, true));
  };
  expect(sorted(0)).toEqual({ ok: false, code: 'sort-too-large' });
  const result = sorted(2);
  const { kvs, more } = RangeResponse.decode(result.ok ? result.body : VALUE);
  expect([kvs.map(({ key }) => key), more]).toEqual([[keyAt(0), keyAt(1)], true]);
});
