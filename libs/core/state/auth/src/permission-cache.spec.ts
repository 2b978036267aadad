import { Random, fromByteString } from '@conclave/base';
import { type KeyRange, RangeSet, keyRangeOf } from '@conclave/mvcc';
import { testSeed } from '@conclave/testkit';
import { type Permission, PermissionType } from '@conclave/wire';
import { PermissionCache } from './permission-cache.js';

const seed = testSeed(process.env);
const keyAt = (number: number): string => `${number}`.padStart(5, '0');

function permission(from: number, to: number, permType: number = PermissionType.READ): Permission {
  return { permType, key: fromByteString(keyAt(from)), rangeEnd: fromByteString(keyAt(to)) };
}

function roleOf(count: number, make: (index: number) => Permission) {
  return { permissions: Array.from({ length: count }, (_, index) => make(index)) };
}

test(`a user has exactly the permissions of its roles, at any size (SEED=${seed})`, () => {
  const random = new Random(seed);
  const types = [PermissionType.READ, PermissionType.WRITE, PermissionType.READWRITE];
  const roles = [0, 3, 20, 40, 60, 90].map((count) =>
    roleOf(count, () => {
      const from = random.below(300);
      return permission(from, from + 1 + random.below(5), random.pick(types));
    }),
  );
  const cache = new PermissionCache();
  for (let user = 0; user < 100; user++) {
    cache.resize(random.pick([0, 20_000, cache.plannedBytes]));
    const held = roles.filter(() => random.below(2) === 0);
    const action = random.pick(['read', 'write'] as const);
    const other = action === 'read' ? PermissionType.WRITE : PermissionType.READ;
    const granted = held
      .flatMap((role) => role.permissions)
      .filter((one) => one.permType !== other);
    const model = new RangeSet(granted.map((one) => keyRangeOf(one.key, one.rangeEnd) as KeyRange));
    const actual = cache.add(`${user}`, held)[action];
    for (let check = 0; check < 30; check++) {
      const from = random.below(300);
      const end = check === 0 ? null : keyAt(from + 1 + random.below(8));
      const range = { key: keyAt(from), end };
      const results = (set: RangeSet) => ({
        has: set.has(range.key),
        covers: set.covers(range),
        overlaps: set.overlaps(range),
        within: set.within(range),
      });
      expect(results(actual)).toEqual(results(model));
    }
  }
});

test('thousands of users share a large role, and the cache stays within its size', () => {
  const shared = roleOf(1_000, (index) => permission(2 * index, 2 * index + 1));
  const cache = new PermissionCache();
  const addUsers = (): void => {
    for (let i = 0; i < 3_000; i++)
      cache.add(`${i}`, [shared, roleOf(1, () => permission(i, i + 1))]);
  };
  addUsers();
  expect(cache.get('0')?.read.has(keyAt(1_998))).toBe(true);
  expect(cache.bytes).toBeLessThan(5_000_000);
  cache.resize(500_000);
  expect(cache.bytes).toBeLessThanOrEqual(500_000);
  addUsers();
  expect(cache.bytes).toBeLessThan(502_000);
});
