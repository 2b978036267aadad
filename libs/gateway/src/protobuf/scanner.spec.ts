import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import {
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  FieldScanner,
} from '@conclave/wire';
import { classify, methodRule, withLeaseId } from '../calls/methods.js';
import { pushVarintField } from './scanner.js';
import { createRequest, readWatchRequest, readWatchResponse } from '../watch/watch-messages.js';

test.each([0, 1, 127, 128, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, -1, -128, -(2 ** 40)])(
  'a varint field with the value %d round-trips and matches the generated codec',
  (value) => {
    const out: number[] = [];
    pushVarintField(out, 3, value);
    const scan = new FieldScanner(Uint8Array.from(out));
    expect([scan.next(), scan.field, scan.value, scan.next(), scan.bad]).toEqual([
      true,
      3,
      value,
      false,
      false,
    ]);
    const wire = WatchCreateRequest.decode(Uint8Array.from(out));
    expect(wire.startRevision).toBe(value);
  },
);

test('scanning random bytes never throws', () => {
  const seed = testSeed(process.env);
  const random = new Random(seed);
  const rule = methodRule('/etcdserverpb.KV/Txn');
  for (let n = 0; n < 20_000; n++) {
    const bytes = Uint8Array.from({ length: random.below(40) }, () => random.below(256));
    readWatchResponse(bytes);
    readWatchRequest(bytes);
    if (rule !== undefined) classify('/etcdserverpb.KV/Txn', rule, bytes);
  }
});

function rule(method: string, request: Uint8Array): string {
  const found = methodRule(method);
  if (found === undefined) throw new Error(`no rule for ${method}`);
  const { repeat, target } = classify(method, found, request);
  return `${repeat} ${target}`;
}

function txn(...ops: RequestOp[]): Uint8Array {
  return TxnRequest.encode(TxnRequest.create({ success: ops }));
}

test('classifies a request by its contents', () => {
  const range = (serializable: boolean): RequestOp => ({
    request: { $case: 'requestRange', requestRange: RangeRequest.create({ serializable }) },
  });
  const put: RequestOp = {
    request: { $case: 'requestPut', requestPut: PutRequest.create({ key: Uint8Array.of(1) }) },
  };
  const nested = (inner: RequestOp): RequestOp => ({
    request: { $case: 'requestTxn', requestTxn: TxnRequest.create({ failure: [inner] }) },
  });
  const kv = '/etcdserverpb.KV/Txn';
  expect(rule(kv, txn(range(true), range(true)))).toBe('always seen');
  expect(rule(kv, txn(range(true), range(false)))).toBe('always voter');
  expect(rule(kv, txn(range(true), put))).toBe('session leader');
  expect(rule(kv, txn(nested(put)))).toBe('session leader');
  expect(rule(kv, txn(nested(range(true))))).toBe('always seen');
  expect(rule(kv, Uint8Array.of(0x12, 0xff))).toBe('session leader');
  const alarm = '/etcdserverpb.Maintenance/Alarm';
  expect(rule(alarm, new Uint8Array(0))).toBe('always any');
  expect(rule(alarm, Uint8Array.of(8, 2))).toBe('session leader');
  expect(rule('/v3lockpb.Lock/Lock', new Uint8Array(0))).toBe('unsent leader');
});

test('classifies a transaction above the depth limit as a write', () => {
  let deep: RequestOp = { request: { $case: 'requestTxn', requestTxn: TxnRequest.create() } };
  for (let depth = 0; depth < 200; depth++) {
    const requestTxn = TxnRequest.create({ success: [deep] });
    deep = { request: { $case: 'requestTxn', requestTxn } };
  }
  expect(rule('/etcdserverpb.KV/Txn', txn(deep))).toBe('session leader');
});

test('sets a 63-bit lease ID and preserves the other fields', () => {
  const request = LeaseGrantRequest.encode(LeaseGrantRequest.create({ TTL: 60 }));
  const id = 0x7fff_ffff_ffff_ffffn;
  expect(LeaseGrantRequest.decode(withLeaseId(request, id))).toEqual({ TTL: 60, ID: id });
});

test('sets the start revision and ID of a create request and preserves the other fields', () => {
  const create = WatchCreateRequest.encode(
    WatchCreateRequest.create({ key: Uint8Array.of(5), startRevision: 3, prevKv: true }),
  );
  const decoded = WatchRequest.decode(createRequest(create, -9, 77)).requestUnion;
  expect(decoded).toMatchObject({
    $case: 'createRequest',
    createRequest: { startRevision: 77, watchId: -9, prevKv: true },
  });
});

test('summarizes a watch response without decoding its events', () => {
  const bytes = WatchResponse.encode(
    WatchResponse.create({ watchId: 4, fragment: true, compactRevision: 8 }),
  );
  expect(readWatchResponse(bytes)).toMatchObject({
    watchId: 4,
    fragment: true,
    compactRevision: 8,
    created: false,
    events: 0,
  });
});
