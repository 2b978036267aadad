/** The API extensions that clients enable with metadata: key patterns and failed compares. */
import {
  EMPTY_METADATA,
  ExtensionMetadata,
  type Metadata,
  SessionMetadata,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import {
  CompareResult,
  CompareTarget,
  type KeyValue,
  RangeRequest,
  RangeStreamResponse,
  type ResponseOp,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import { type AnyResponse, Bench } from '../testing/bench.js';

const KV = '/etcdserverpb.KV';
const WATCH = '/etcdserverpb.Watch/Watch';
const b = encodeUtf8;
const ALL = { key: b('\0'), rangeEnd: b('\0') };

const glob = (pattern: string): Metadata => new Map([[ExtensionMetadata.KEY_GLOB, pattern]]);
const keysOf = (kvs: readonly KeyValue[]): string[] => kvs.map((kv) => toByteString(kv.key));

describe('key patterns', () => {
  function filled(): Bench {
    const bench = new Bench();
    for (const key of ['app', 'app/a/config', 'app/b/config', 'app/b/state', 'zoo/a/config']) {
      bench.ok(`${KV}/Put`, { key: b(key) });
    }
    return bench;
  }

  test('apply to the keys, count and limit of a Range', () => {
    const bench = filled();
    const read = (fields: object, pattern: string): AnyResponse =>
      bench.ok(`${KV}/Range`, { ...ALL, ...fields }, glob(pattern));
    const both = read({}, 'app/*/config');
    expect(keysOf(both.kvs)).toEqual(['app/a/config', 'app/b/config']);
    expect(both).toMatchObject({ count: 2, more: false });
    const first = read({ limit: 1 }, '**/config');
    expect(keysOf(first.kvs)).toEqual(['app/a/config']);
    expect(first).toMatchObject({ count: 3, more: true });
    expect(read({ countOnly: true }, '**/config')).toMatchObject({ count: 3, kvs: [] });
    expect(read({ key: b('b') }, 'app/**')).toMatchObject({ count: 0, kvs: [] });
    expect(read({ key: b('app'), rangeEnd: b('') }, 'ap')).toMatchObject({ count: 0, kvs: [] });
    expect(read({ key: b('app'), rangeEnd: b('') }, 'a*')).toMatchObject({ count: 1 });
  });

  test('can be sent as binary metadata', () => {
    const bench = new Bench();
    for (const key of ['ä', 'o']) bench.ok(`${KV}/Put`, { key: b(key) });
    const metadata = new Map([[ExtensionMetadata.KEY_GLOB_BIN, toByteString(b('ä*'))]]);
    expect(bench.ok(`${KV}/Range`, ALL, metadata)).toMatchObject({ count: 1 });
  });

  test('apply to RangeStream', () => {
    const call = filled().call(`${KV}/RangeStream`, ALL, glob('**/config'));
    const responses = call.decoded(RangeStreamResponse).map((one) => one.rangeResponse);
    expect(responses.flatMap((one) => keysOf(one?.kvs ?? []))).toEqual([
      'app/a/config',
      'app/b/config',
      'zoo/a/config',
    ]);
    expect(responses.at(-1)).toMatchObject({ count: 3 });
  });

  test('filter both historical and live watch events', () => {
    const bench = filled();
    const call = bench.open(WATCH, glob('app/*/config'));
    const createRequest = WatchCreateRequest.create({ ...ALL, startRevision: 1 });
    const requestUnion = { $case: 'createRequest', createRequest } as const;
    bench.send(call, WatchRequest.encode({ requestUnion }));
    bench.replica.advance(500);
    bench.ok(`${KV}/Put`, { key: b('app/c/state') });
    bench.ok(`${KV}/Put`, { key: b('app/c/config') });
    bench.ok(`${KV}/DeleteRange`, ALL);
    bench.replica.advance(500);
    const received = call.decoded(WatchResponse).map(({ header, events }) => {
      return [header?.revision, events.map((event) => toByteString(event.kv?.key ?? b('')))];
    });
    const all = ['app/a/config', 'app/b/config', 'app/c/config'];
    expect(received).toEqual([
      [6, []],
      [6, all.slice(0, 2)],
      [8, all.slice(2)],
      [9, all],
    ]);
  });

  test('are rejected if they are invalid or the method does not support them', () => {
    const bench = new Bench();
    const text = '3 conclave: invalid metadata key-glob: the pattern ends with an unescaped \\';
    expect(bench.status(`${KV}/Range`, ALL, glob('a\\'))).toBe(text);
    expect(bench.status(`${KV}/RangeStream`, ALL, glob('a\\'))).toBe(text);
    expect(bench.open(WATCH, glob('a\\')).ended).toEqual({ code: 3, message: text.slice(2) });
    const only = '3 conclave: metadata key-glob is supported only by Range, RangeStream and Watch';
    expect(bench.status(`${KV}/DeleteRange`, ALL, glob('a'))).toBe(only);
    expect(bench.status(`${KV}/Txn`, {}, glob('a'))).toBe(only);
  });
});

describe('failed compares', () => {
  const FAILED_COMPARES: Metadata = new Map([[ExtensionMetadata.FAILED_COMPARES, 'true']]);
  const version = (key: string, wanted: number, rangeEnd = ''): object => ({
    target: CompareTarget.VERSION,
    result: CompareResult.EQUAL,
    key: b(key),
    rangeEnd: b(rangeEnd),
    targetUnion: { $case: 'version', version: wanted },
  });
  const put = (key: string): object => ({
    request: { $case: 'requestPut', requestPut: { key: b(key), value: b('new'), lease: 0n } },
  });
  const nested = (requestTxn: object): object => ({ request: { $case: 'requestTxn', requestTxn } });

  /** Returns the index, key, version and mod revision of each failed compare. */
  function failed(op: ResponseOp | undefined): unknown[] {
    if (op?.response?.$case !== 'responseRange') throw new Error('a range');
    return op.response.responseRange.kvs.map((kv) => {
      return [toByteString(kv.value), toByteString(kv.key), kv.version, kv.modRevision];
    });
  }

  test('follow the responses of the operations, with the keys as they were before', () => {
    const bench = new Bench();
    for (const key of ['a', 'a', 'b', 'c']) bench.ok(`${KV}/Put`, { key: b(key) });
    const request = {
      compare: [version('a', 1), version('b', 1), version('none', 3), version('a', 1, 'd')],
      success: [],
      failure: [put('a')],
    };
    const plain = bench.ok(`${KV}/Txn`, request);
    expect(plain.responses).toHaveLength(1);
    const { responses, succeeded, header } = bench.ok(`${KV}/Txn`, request, FAILED_COMPARES);
    expect([succeeded, header.revision, responses.length]).toEqual([false, 7, 2]);
    expect(responses[0]).toEqual({
      response: { $case: 'responsePut', responsePut: expect.anything() },
    });
    expect(failed(responses[1])).toEqual([
      ['0', 'a', 3, 6],
      ['2', 'none', 0, 0],
      ['3', 'a', 0, 0],
    ]);
  });

  test('are reported separately for a nested transaction', () => {
    const bench = new Bench();
    const inner = { compare: [version('x', 0), version('y', 1)], success: [], failure: [put('y')] };
    const request = { compare: [version('x', 0)], success: [put('x'), nested(inner)], failure: [] };
    const { succeeded, responses } = bench.ok(`${KV}/Txn`, request, FAILED_COMPARES);
    expect([succeeded, responses.length]).toEqual([true, 2]);
    const { responseTxn } = responses[1].response;
    expect([responseTxn.succeeded, responseTxn.responses.length]).toEqual([false, 2]);
    expect(failed(responseTxn.responses[1])).toEqual([['1', 'y', 0, 0]]);
  });

  test('are the same for a retried write, regardless of later changes', () => {
    const bench = new Bench();
    const session = new Map([
      ...FAILED_COMPARES,
      [SessionMetadata.SESSION, '00000000000000ff'],
      [SessionMetadata.SEQUENCE, '1'],
      [SessionMetadata.LOWEST, '1'],
    ]);
    bench.ok('/conclave.Session/Open', {}, session);
    const request = { compare: [version('a', 1)], success: [], failure: [put('b')] };
    const first = bench.ok(`${KV}/Txn`, request, session);
    bench.ok(`${KV}/Put`, { key: b('a') });
    expect(bench.ok(`${KV}/Txn`, request, session)).toEqual(first);
    expect(failed(first.responses[1])).toEqual([['0', 'a', 0, 0]]);
  });

  test('do not change a successful response, and work for read-only transactions', () => {
    const bench = new Bench();
    const requestRange = RangeRequest.create({ key: b('a'), serializable: true });
    const read = { request: { $case: 'requestRange', requestRange } };
    for (const request of [
      { compare: [version('a', 0)], success: [read], failure: [] },
      { compare: [], success: [put('p')], failure: [] },
    ]) {
      const responses = [FAILED_COMPARES, EMPTY_METADATA].map((metadata) => {
        const { header: _, ...rest } = new Bench().ok(`${KV}/Txn`, request, metadata);
        return rest;
      });
      expect(responses[0]).toEqual(responses[1]);
    }
    const failing = { compare: [version('a', 1)], success: [], failure: [read] };
    const { header, responses } = bench.ok(`${KV}/Txn`, failing, FAILED_COMPARES);
    expect([header.revision, responses.length]).toEqual([1, 2]);
    expect(failed(responses[1])).toEqual([['0', 'a', 0, 0]]);
  });
});
