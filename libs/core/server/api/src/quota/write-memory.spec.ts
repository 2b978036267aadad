import { type Metadata, encodeUtf8 } from '@conclave/base';
import { residentBytes, fixedMemory } from '@conclave/memory';
import { DeleteRangeRequest, EtcdError, KvService, PutRequest, RangeRequest } from '@conclave/wire';
import type { RequestOp, TxnRequest } from '@conclave/wire';
import { Bench, requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const MIB = 2 ** 20;
const OK = '0 ';
const PUT = KvService.put.path;
const TXN = KvService.txn.path;
const DELETE = KvService.deleteRange.path;
const KEY = encodeUtf8('k');
const refusal = (etcdError: string): string => `3 ${etcdError}`;

const keyAt = (i: number): Uint8Array => encodeUtf8(`a${String(i).padStart(8, '0')}`);
const keys = (from: number, to: number) => ({ key: keyAt(from), rangeEnd: keyAt(to) });
const times = (n: number, op: (i: number) => RequestOp) =>
  Array.from({ length: n }, (_, i) => op(i));
const put = (i: number, value = new Uint8Array()): RequestOp => ({
  request: { $case: 'requestPut', requestPut: PutRequest.create({ key: keyAt(i), value }) },
});
const get = (i: number): RequestOp => ({
  request: { $case: 'requestRange', requestRange: RangeRequest.create({ key: keyAt(i) }) },
});
const remove = (fields: Partial<DeleteRangeRequest>): RequestOp => ({
  request: { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create(fields) },
});
const nested = (fields: Partial<TxnRequest>): RequestOp => ({
  request: {
    $case: 'requestTxn',
    requestTxn: { compare: [], success: [], failure: [], ...fields },
  },
});

/** Raises the request limits, and leaves this much memory beside the present data. */
function limit<B extends Bench>(bench: B, freeBytes: number, heapBytes = Infinity): B {
  const totalBytes = residentBytes(bench.replica.machine.footprint) + freeBytes;
  const { options, ledger } = bench.api.context;
  const plan = { ...fixedMemory().plan(), usable: { heapBytes, totalBytes } };
  Object.assign(options, { maxTxnOps: 100_000 });
  options.memoryHost.plan = () => plan;
  ledger.refreshPlan();
  return bench;
}

/** Stores 30,000 keys. Deleting one needs 72 bytes. */
function filled<B extends Bench>(bench: B, freeBytes: number): B {
  limit(bench, Infinity).ok(TXN, { success: times(30_000, put) });
  return limit(bench, freeBytes);
}

/** Returns the fields of the lines that the member logs from now on. */
function recordLog({ probe }: Bench): unknown[] {
  const lines: unknown[] = [];
  Object.defineProperty(probe, 'log', { value: (...line: unknown[]) => lines.push(line[2]) });
  return lines;
}

test.each<[string, (n: number) => Partial<TxnRequest>]>([
  ['puts', (n) => ({ success: times(n, put) })],
  ['ranges', (n) => ({ failure: times(n, get) })],
  ['nested puts', (n) => ({ success: [nested({ success: times(n, put) })] })],
])('refuses too many %s for either limit', (_name, txn) => {
  const { TOO_MANY_OPERATIONS } = EtcdError;
  const [small, smallHeap] = [limit(new Bench(), 8 * MIB), limit(new Bench(), Infinity, 6 * MIB)];
  expect(small.status(TXN, txn(9_000))).toEqual(refusal(TOO_MANY_OPERATIONS));
  const warnings = recordLog(smallHeap);
  expect(smallHeap.status(TXN, txn(9_000))).toEqual(refusal(TOO_MANY_OPERATIONS));
  expect(warnings).toMatchObject([{ advice: expect.stringContaining('--max-old-space-size') }]);
  expect(small.status(TXN, txn(5_000))).toBe(OK);
  expect(smallHeap.status(TXN, txn(5_000))).toBe(OK);
});

test('only one branch counts as running', () => {
  const ops = times(5_000, put);
  expect(limit(new Bench(), 8 * MIB).status(TXN, { success: ops, failure: ops })).toBe(OK);
});

test("never refuses a request within etcd's default limits, and keeps etcd's errors", () => {
  const bench = limit(new Bench(), 0);
  expect(bench.status(PUT, { key: KEY, value: new Uint8Array(1.4 * MIB) })).toBe(OK);
  expect(bench.status(TXN, { success: times(128, (i) => put(i, new Uint8Array(10_000))) })).toBe(
    OK,
  );
  Object.assign(bench.api.context.options, { maxTxnOps: 128 });
  const wide = { success: times(9_000, put) };
  expect(bench.status(TXN, wide)).toBe(`3 ${EtcdError.TOO_MANY_OPERATIONS}`);
  const truncated = requestBytes(TXN, wide).subarray(0, -1);
  expect(bench.raw(TXN, truncated).ended?.message).toMatch(/^grpc: error unmarshalling request/);
});

test('refuses a range delete that does not fit, also in a transaction', () => {
  const bench = filled(new Bench(), 72 * 20_000);
  const error = expect.stringMatching(
    /^3 conclave: .* memory to delete 21000 keys at once; .*--batch-and-compact.* about 4000 keys/,
  );
  expect(bench.status(DELETE, keys(0, 21_000))).toEqual(error);
  const halves = [remove(keys(0, 9_000)), nested({ failure: [remove(keys(10_000, 22_000))] })];
  expect(bench.status(TXN, { success: halves })).toEqual(error);
  expect(bench.status(TXN, { success: times(3, () => remove(keys(0, 19_000))) })).toBe(OK);
});

test.each([
  [0.9, /^3 conclave: .*--batch-and-compact/],
  [0.4, /^0 $/],
])('with keys in %d of the heap, a delete above the free heap gets %s', (share, status) => {
  const bench = filled(new Bench(), Infinity);
  const { heapBytes } = bench.replica.machine.footprint;
  const { options, ledger } = limit(bench, Infinity, heapBytes + 72 * 20_000).api.context;
  const state = { heapBytes: heapBytes / share, totalBytes: Infinity };
  const plan = { ...options.memoryHost.plan(), state };
  options.memoryHost.plan = () => plan;
  ledger.refreshPlan();
  bench.ok(DELETE, keys(0, 4_000));
  expect(bench.status(DELETE, keys(0, 30_000))).toMatch(status);
});

test('a large delete holds its memory until it has been applied', () => {
  const bench = filled(new Bench(), 72 * 20_000);
  const { requests } = bench.api.ledger;
  const counted = jest.spyOn(requests, 'count');
  bench.ok(DELETE, keys(0, 10_000));
  expect(counted.mock.calls).toEqual([[720_000], [-720_000]]);
});

test('wide transactions take turns if their decoded operations do not fit together', () => {
  const bench = limit(new Bench(), 8 * MIB);
  const { ledger } = bench.api;
  const [wide, narrow] = [{ success: times(1_000, get) }, { success: times(128, put) }];
  const release = ledger.setAside(4 * MIB);
  expect(bench.status(TXN, wide)).toBe('8 etcdserver: too many requests');
  bench.ok(TXN, narrow);
  release();
  const counted = jest.spyOn(ledger.requests, 'count');
  bench.ok(TXN, wide);
  expect(counted.mock.calls).toEqual([[1_000_000], [-1_000_000]]);
});

test('deletes that have not been applied count too', () => {
  const bench = filled(new Bench(), 72 * 20_000);
  const release = bench.api.ledger.setAside(72 * 12_000);
  expect(bench.status(DELETE, keys(0, 9_000))).toBe('8 etcdserver: too many requests');
  release();
  bench.ok(DELETE, keys(0, 9_000));
});

test('deletes that have not reached the engine count too', () => {
  const bench = filled(new Bench(), 72 * 20_000);
  const { store } = bench.replica.machine;
  Object.defineProperty(store, 'unwrittenDeletions', { value: 12_000 });
  expect(bench.status(DELETE, keys(0, 9_000))).toBe('8 etcdserver: too many requests');
  bench.ok(DELETE, keys(0, 7_000));
});

test('small deletes take turns if memory is short, and tiny ones do not', () => {
  const bench = filled(new Bench(), 72 * 20_000);
  bench.api.ledger.setAside(8 * MIB - 72 * 5_000);
  const ranges = [keys(0, 2_000), keys(2_000, 4_000), keys(4_000, 6_000), keys(6_000, 6_100)];
  const calls = ranges.map((range) => {
    const call = bench.open(DELETE);
    call.events?.message(requestBytes(DELETE, range));
    return call;
  });
  bench.replica.tasks.run();
  expect(calls.map(({ ended }) => ended?.code)).toEqual([0, 0, 8, 0]);
  limit(bench, 0).ok(DELETE, keys(4_000, 6_000));
});

test('keys with many versions need more memory to delete', () => {
  const bench = filled(new Bench(), Infinity);
  for (let i = 0; i < 8; i++) bench.ok(TXN, { success: times(5_000, put) });
  limit(bench, 72 * 20_000);
  expect(bench.status(DELETE, keys(0, 11_000))).toMatch(/too little memory/);
  bench.ok(DELETE, keys(5_000, 16_000));
});

test('a member without free memory still deletes keys and small ranges, and revokes leases', () => {
  const bench = filled(new Bench(), 0);
  bench.ok(DELETE, { key: keyAt(30_000) });
  expect(bench.status(DELETE, keys(0, 4_001))).toMatch(/too little memory/);
  bench.ok(DELETE, keys(0, 4_000));
  // Keys that are already deleted do not count.
  bench.ok(DELETE, keys(0, 8_000));
  bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: 1n, TTL: 60 });
  bench.ok('/etcdserverpb.Lease/LeaseRevoke', { ID: 1n });
});

test('the size of a delete that always works, and the advice, follow the length of the keys', () => {
  const bench = limit(new Bench(), Infinity);
  for (let i = 0; i < 600; i++) {
    const key = new Uint8Array(4_096);
    key.set(keyAt(i));
    bench.ok('/etcdserverpb.KV/Put', { key });
  }
  limit(bench, 0);
  expect(bench.status(DELETE, keys(0, 257))).toMatch(/delete 257 keys at once; .* about 256 keys/);
  bench.ok(DELETE, keys(0, 256));
  limit(bench, 8 * MIB).ok(DELETE, keys(0, 600));
});

test('long keys count wherever they are in a delete', () => {
  const bench = filled(new Bench(), Infinity);
  for (let i = 0; i < 600; i++) {
    const key = new Uint8Array(4_096);
    key.set(keyAt(30_000 + i));
    bench.ok(PUT, { key });
  }
  bench.ok(DELETE, keys(0, 20_000));
  const refused = /too little memory to delete 10600 keys/;
  limit(bench, 2 * MIB);
  expect(bench.status(DELETE, keys(0, 30_600))).toMatch(refused);
  const parts = [
    remove(keys(0, 30_000)),
    remove(keys(30_001, 30_600)),
    remove(keys(40_000, 50_000)),
  ];
  expect(bench.status(TXN, { success: parts })).toMatch(/too little memory to delete 10599 keys/);
  limit(bench, 8 * MIB).ok(DELETE, keys(0, 30_600));
});

test('long keys count if they alternate with short ones', () => {
  const bench = filled(new Bench(), Infinity);
  for (let i = 0; i < 4_000; i++) {
    const key = new Uint8Array(500);
    key.set(keyAt(i));
    bench.ok(PUT, { key });
  }
  expect(limit(bench, 3 * MIB).status(DELETE, keys(0, 4_000))).toMatch(/too little memory/);
  limit(bench, 5 * MIB).ok(DELETE, keys(0, 4_000));
});

test('does not reveal the number of keys to a user without permission', () => {
  const bench = filled(new SecuredBench(), 0).enable();
  const status = (user: Metadata) => bench.status(DELETE, keys(0, 30_000), user);
  expect(status(bench.loginAs('eve'))).toBe(`7 ${EtcdError.PERMISSION_DENIED}`);
  expect(status(bench.loginAs('ann'))).toMatch(/too little memory/);
});
