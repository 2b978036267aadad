import { fromByteString } from '@conclave/base';
import { RangeSet } from '@conclave/mvcc';
import { RangeRequest, TxnRequest } from '@conclave/wire';
import { ALL_PERMISSIONS, allows } from './permission-check.js';

const NO_KEYS = (): string[] => [];

function mayRead(read: RangeSet, key: string, end: string): boolean {
  const request = RangeRequest.create({ key: fromByteString(key), rangeEnd: fromByteString(end) });
  return allows({ read, write: new RangeSet([]) }, { type: 'range', request }, NO_KEYS);
}

test('an inverted range requires every key between its bounds, including both', () => {
  const inverted = (key: string, end: string): boolean =>
    mayRead(new RangeSet([{ key, end }]), 'd', 'b');
  expect([inverted('b', 'd\0'), inverted('b', 'd'), inverted('c', 'e')]).toEqual([
    true,
    false,
    false,
  ]);
});

test('the root role may read every key', () => {
  expect(mayRead(ALL_PERMISSIONS.read, '\0', '\0')).toBe(true);
});

test('an operation of an unknown type is denied, even for the root role', () => {
  const request = TxnRequest.create({ success: [{ request: null }] });
  expect(allows(ALL_PERMISSIONS, { type: 'txn', request }, NO_KEYS)).toBe(false);
});
