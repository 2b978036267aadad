import { CacheMap, Caches } from './caches.js';

const MIB = 2 ** 20;
const mapOf = (plannedBytes: number) => new CacheMap<number>(plannedBytes, (_, bytes) => bytes);

test('a map evicts its oldest entries, stays within a new size, and retains the newest', () => {
  const map = mapOf(30);
  const held = () => ['a', 'b', 'c', 'd'].filter((name) => map.get(name) !== undefined);
  for (const name of ['a', 'b', 'a', 'c', 'd']) map.set(name, 10);
  expect(held()).toEqual(['a', 'c', 'd']);
  map.resize(20);
  map.set('b', 10);
  expect(held()).toEqual(['b', 'd']);
  map.resize(0);
  expect({ held: held(), bytes: map.bytes }).toEqual({ held: ['b'], bytes: 10 });
});

test('an unused cache leaves its part to the others, and regains it when it is used', () => {
  const [busy, idle] = [mapOf(64 * MIB), mapOf(64 * MIB)];
  const caches = new Caches();
  caches.add(busy);
  caches.add(idle);
  let next = 0;
  const run = (used: CacheMap<number>[]) => {
    for (let poll = 0; poll < 30; poll++) {
      caches.fitInto(32 * MIB);
      for (const map of used) for (let i = 0; i < 256; i++) map.set(`${next++}`, MIB / 8);
      expect(caches.bytes).toBeLessThanOrEqual(32 * MIB);
    }
  };
  run([busy]);
  expect(busy.bytes).toBeGreaterThan(30 * MIB);
  run([busy, idle]);
  expect(idle.bytes).toBeGreaterThan(6 * MIB);
});
