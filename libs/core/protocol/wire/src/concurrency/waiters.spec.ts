import { createHash } from 'node:crypto';
import { fromByteString, toByteString } from '@conclave/base';
import { KeyValue, RangeResponse } from '../generated/index.js';
import { isKeyLease, keyLeaseId } from './key-lease.js';
import { firstUnder } from './queue-requests.js';
import { SCANNED_KEYS_MAX, isWaiter, readWaiters, usualLeaseId } from './waiters.js';

const entry = (key: string, lease: bigint) =>
  KeyValue.create({ key: fromByteString(key), lease, value: fromByteString(`of ${key}`) });
const leaseFor = (key: string) => keyLeaseId(fromByteString(key), 'seed');
const UUID = '0b1f5c0e-6f0b-4c57-9a51-3d1e6d6f0a11';

test.each([
  ["etcd's recipe", 'a/2a', 0x2an, true],
  ['the HTTP API', `a/${UUID}`, leaseFor('a/'), true],
  ['an unknown recipe', 'a/host-1', 7n, true],
  ['data that is named like a lease', 'a/694d8c1f2b3a4e05', 0n, false],
  ['a nested lock', 'a/b/2a', 0x2an, false],
  ['a permanent key', 'a/2a', 0n, false],
  ['a key with a TTL', `a/${UUID}`, leaseFor(`a/${UUID}`), false],
  ['a key with a TTL that is the prefix', 'a/', leaseFor('a/'), false],
])('isWaiter of %s', (_name, key, lease, expected) => {
  expect(isWaiter('a/', entry(key, lease))).toBe(expected);
});

test.each([
  ['694d8c1f2b3a4e05', true],
  [`lock-${UUID}`, true],
  [`lock-${UUID.replaceAll('-', '')}`, true],
  [`lock-${UUID.toUpperCase()}`, true],
  [UUID, false],
  [UUID.replaceAll('-', ''), false],
  ['1799427600123456', false],
  ['lock-settings', false],
])('whether the overwritten key %s is a waiter', (id, expected) => {
  for (const lease of [0n, leaseFor(`a/${id}`)])
    expect(isWaiter('a/', { ...entry(`a/${id}`, lease), version: 2 })).toBe(expected);
});

test.each([0n, 0x2an, 0x1799427600123456n, 0x694d8c1f2b3a4e05n])(
  'a holder with the lease that a server makes of %d can overwrite its key',
  (random) => {
    const key = `a/${usualLeaseId(random).toString(16)}`;
    expect(isWaiter('a/', { ...entry(key, 0n), version: 2 })).toBe(true);
  },
);

test('a lease ID has the checksum that stored IDs have', () => {
  const checksum = createHash('sha256').update('5 key').digest().readUInt32BE(4);
  const lease = (5n << 32n) | BigInt(checksum);
  expect(isKeyLease(entry('key', lease))).toBe(true);
  expect(isKeyLease(entry('other', lease))).toBe(false);
});

/** Returns the values of the first two waiters among `stored`, and the number of reads. */
function firstTwo(stored: KeyValue[]) {
  const result = { values: null as string[] | null, reads: 0 };
  readWaiters(
    ({ key, rangeEnd, limit, keysOnly }, next) => {
      result.reads++;
      const all = stored.filter((kv) => rangeEnd.length > 0 || kv.key === key);
      const kvs = all
        .slice(0, limit || all.length)
        .map((kv) => (keysOnly ? { ...kv, value: new Uint8Array() } : kv));
      next(RangeResponse.create({ kvs, more: kvs.length < all.length }), 9);
    },
    { ...firstUnder('a/'), limit: 2 },
    (waiters) => (result.values = waiters?.map(({ value }) => toByteString(value)) ?? null),
  );
  return result;
}

const WAITERS = [1n, 2n, 3n].map((lease) => entry(`a/${lease}`, lease));
const data = (count: number) => Array.from({ length: count }, (_, i) => entry(`a/k${i}`, 0n));

test('a queue without other keys takes one read', () => {
  expect(firstTwo(WAITERS)).toEqual({ values: ['of a/1', 'of a/2'], reads: 1 });
  expect(firstTwo([])).toEqual({ values: [], reads: 1 });
});

test('other keys are skipped up to a limit, and the result is unknown above it', () => {
  expect(firstTwo([...data(5), ...WAITERS]).values).toEqual(['of a/1', 'of a/2']);
  expect(firstTwo(data(SCANNED_KEYS_MAX)).values).toEqual([]);
  expect(firstTwo([...data(SCANNED_KEYS_MAX), ...WAITERS]).values).toBeNull();
});
