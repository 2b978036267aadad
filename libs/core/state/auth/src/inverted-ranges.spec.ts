import { fromByteString } from '@conclave/base';
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import { hasInvertedRange, withoutInvertedRanges } from './inverted-ranges.js';
import type { KeyRequest, KeySelection } from './types.js';

const from = (key: string, end: string): KeySelection => ({
  key: fromByteString(key),
  rangeEnd: fromByteString(end),
});
const get = (keys: KeySelection): RequestOp => ({
  request: { $case: 'requestRange', requestRange: RangeRequest.create(keys) },
});
const remove = (keys: KeySelection): RequestOp => ({
  request: { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create(keys) },
});
const nested = (op: RequestOp): RequestOp => ({
  request: { $case: 'requestTxn', requestTxn: TxnRequest.create({ success: [op] }) },
});
const txn = (fields: Partial<TxnRequest>): KeyRequest => ({
  type: 'txn',
  request: TxnRequest.create(fields),
});
const PUT = PutRequest.create({ key: fromByteString('m') });
const OTHER_OPS: RequestOp[] = [
  { request: { $case: 'requestPut', requestPut: PUT } },
  { request: null },
];

describe.each<[string, (keys: KeySelection) => KeyRequest]>([
  ['a read', (keys) => ({ type: 'range', request: RangeRequest.create({ ...keys, limit: 3 }) })],
  ['a delete', (keys) => ({ type: 'delete-range', request: DeleteRangeRequest.create(keys) })],
  ['a compare', (keys) => txn({ compare: [Compare.create(keys)] })],
  ['the success branch', (keys) => txn({ success: [...OTHER_OPS, get(keys)] })],
  ['the failure branch', (keys) => txn({ failure: [remove(keys), ...OTHER_OPS] })],
  ['a nested transaction', (keys) => txn({ success: [nested(get(keys))] })],
])('in %s', (_where, requestFor) => {
  test.each(['a', '\0\0'])('the range from m to %j becomes the empty range at m', (end) => {
    const request = requestFor(from('m', end));
    expect(hasInvertedRange(request)).toBe(true);
    expect(withoutInvertedRanges(request)).toEqual(requestFor(from('m', 'm')));
  });

  test.each(['', '\0', 'm', 'z'])('the range from m to %j is not inverted', (end) => {
    expect(hasInvertedRange(requestFor(from('m', end)))).toBe(false);
  });
});

test('a put has no range', () => {
  expect(hasInvertedRange({ type: 'put', request: PUT })).toBe(false);
});
