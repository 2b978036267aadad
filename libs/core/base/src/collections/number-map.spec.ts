import { NumberMap } from './number-map.js';
import { Random } from '../random.js';

test('behaves like a Map under random insertions and deletions', () => {
  const seed = Number(process.env['SEED'] ?? 1);
  const random = new Random(seed);
  const ours = new NumberMap<object>();
  const model = new Map<number, object>();
  const compare = (number: number): void => {
    const isSame = ours.get(number) === model.get(number) && ours.size === model.size;
    if (!isSame) throw new Error(`seed ${seed}, number ${number}`);
  };
  for (let i = 0; i < 20_000; i++) {
    const number = random.below(4_000) * (i % 3 === 0 ? 2 ** 40 : 2);
    if (random.below(3) > 0) {
      const thing = {};
      ours.set(number, thing);
      model.set(number, thing);
    } else if (ours.delete(number) !== model.delete(number)) throw new Error(`seed ${seed}`);
    compare(number);
  }
  const sorted = [...model].sort(([a], [b]) => a - b);
  expect(sorted.length).toBeGreaterThan(2_000);
  expect(ours.values()).toEqual(sorted.map(([, thing]) => thing));
  const unordered = ours.unorderedValues();
  expect([unordered.length, new Set([...unordered, ...model.values()]).size]).toEqual([
    model.size,
    model.size,
  ]);
  for (const [number] of sorted) {
    compare(number);
    expect(ours.delete(number)).toBe(model.delete(number));
    compare(number);
  }
  expect([ours.size, ours.values()]).toEqual([0, []]);
});

test('add never reuses a key, so values stay in insertion order', () => {
  const map = new NumberMap<{ name: string }>();
  const first = map.add({ name: 'a' });
  map.add({ name: 'b' });
  map.delete(first);
  map.add({ name: 'c' });
  expect(map.delete(first)).toBe(false);
  expect(map.values()).toEqual([{ name: 'b' }, { name: 'c' }]);
});
