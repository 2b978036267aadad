import { inspect } from 'node:util';
import { Random } from '@conclave/base';
import { SnapshotMap } from './snapshot-map.js';

const SEED = Number(process.env['SEED'] ?? 1);

function filled(size: number): SnapshotMap<number> {
  const map = new SnapshotMap<number>();
  for (let i = 0; i < size; i++) map.set(`k${i}`, { value: i });
  return map;
}

test.each([20, 1_005, 1_500])(`snapshots of %d keys never change (seed ${SEED})`, (size) => {
  const random = new Random(SEED);
  const map = filled(size);
  const model = new Map<string, number | null>(map.snapshot());
  const kept: { actual: ReadonlyMap<string, number>; expected: Map<string, number | null> }[] = [];
  const keys = Array.from({ length: 30 }, (_, i) => `k${size - 20 + i}`);
  for (let step = 0; step < 1_000; step++) {
    const key = keys[random.uint32() % keys.length] as string;
    const value = random.chance(0.1) ? null : step;
    if (random.chance(0.4)) {
      map.delete(key);
      model.delete(key);
    } else {
      map.set(key, value === null ? null : { value });
      model.set(key, value);
    }
    if (!random.chance(0.2)) continue;
    const expected = new Map([...model].filter(([, one]) => one !== null));
    kept.push({ actual: map.snapshot(), expected });
  }
  const describe = (one: ReadonlyMap<string, unknown>): object => ({
    size: one.size,
    entries: [...one].join(' '),
    lookups: keys.map((key) => `${one.has(key)} ${one.get(key)}`),
  });
  for (const { actual, expected } of kept) expect(describe(actual)).toEqual(describe(expected));
});

test('a change to a large map does not copy all keys', () => {
  const map = filled(20_000);
  map.snapshot();
  const sets = jest.spyOn(Map.prototype, 'set');
  for (let i = 0; i < 10; i++) {
    map.set(`k${i}`, { value: -1 });
    map.snapshot();
  }
  const count = sets.mock.calls.length;
  sets.mockRestore();
  expect(count).toBeLessThan(1_000);
});

test('a large snapshot works like a Map, and cannot be changed or cloned by mistake', () => {
  const snapshot = filled(2_000).snapshot();
  const copy = new Map(snapshot);
  const visited = new Map<string, number>();
  snapshot.forEach((value, key) => visited.set(key, value));
  expect(visited).toEqual(copy);
  expect([...snapshot.keys()]).toEqual([...copy.keys()]);
  expect([...snapshot.values()]).toEqual([...copy.values()]);
  expect(inspect(snapshot)).toBe(inspect(copy));
  expect(snapshot).toBeInstanceOf(Map);
  expect(() => (snapshot as Map<string, number>).clear()).toThrow('incompatible receiver');
  expect(() => structuredClone(snapshot)).toThrow('could not be cloned');
});
