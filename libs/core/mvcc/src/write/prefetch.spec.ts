import { encodeUtf8 } from '@conclave/base';
import { Compare, CompareTarget, PutRequest, type RequestOp, TxnRequest } from '@conclave/wire';
import { StoreHarness } from '../testing/store-harness.js';

const key = encodeUtf8('a');
const PUT_WITH_PREV: RequestOp = {
  request: {
    $case: 'requestPut',
    requestPut: PutRequest.create({ key, value: encodeUtf8('2'), prevKv: true }),
  },
};

/** Prefetches on a store in which `a` was written at revision 2 and is not cached. */
function isReady(request: TxnRequest): boolean {
  const at = new StoreHarness({ cacheBytesMax: 0 });
  for (const name of ['a', 'the last one written stays in memory']) {
    at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8(name), value: key }) });
  }
  at.flush();
  return at.store.prefetch({ type: 'txn', request }, () => {});
}

function putsOnFailure(compare: Partial<Compare>): TxnRequest {
  return TxnRequest.create({
    compare: [Compare.create({ key, ...compare })],
    failure: [PUT_WITH_PREV],
  });
}

const isOfRevision = (modRevision: number): Partial<Compare> => ({
  target: CompareTarget.MOD,
  targetUnion: { $case: 'modRevision', modRevision },
});

test.each([
  ['holds', 2, true],
  ['fails', 1, false],
])('a transaction whose compare %s prefetches only for the chosen branch', (_, revision, ready) => {
  const one = putsOnFailure(isOfRevision(revision));
  expect(isReady(one)).toBe(ready);
  const request: RequestOp['request'] = { $case: 'requestTxn', requestTxn: one };
  expect(isReady(TxnRequest.create({ success: [{ request }] }))).toBe(ready);
});

test('a transaction that compares a value prefetches it', () => {
  const value: Partial<Compare> = {
    target: CompareTarget.VALUE,
    targetUnion: { $case: 'value', value: key },
  };
  expect(isReady(putsOnFailure(value))).toBe(false);
});
