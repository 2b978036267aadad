import { Random } from '../random.js';
import { LargeMap, LargeSet, TABLE_LIMIT } from './large-map.js';

const seed = Number(process.env['SEED'] ?? process.env['FRESH_SEED'] ?? 1);

afterEach(() => jest.restoreAllMocks());

test(`a map and a set with many tables behave like a Map (SEED=${seed})`, () => {
  jest.replaceProperty(TABLE_LIMIT, 'entriesMax', 4);
  const random = new Random(seed);
  const model = new Map<number, number>();
  const map = new LargeMap<number, number>();
  let set = new LargeSet<number>();
  const sorted = (numbers: Iterable<number>): number[] => [...numbers].sort((a, b) => a - b);
  for (let step = 0; step < 1_000; step++) {
    const key = random.below(30);
    expect(map.get(key)).toBe(model.get(key));
    if (random.chance(0.005)) {
      model.clear();
      map.clear();
      set = new LargeSet();
    } else if (random.chance(0.4)) {
      const existed = model.delete(key);
      expect({ map: map.delete(key), set: set.delete(key) }).toEqual({
        map: existed,
        set: existed,
      });
    } else {
      model.set(key, step);
      map.set(key, step);
      set.add(key);
    }
    const keys = sorted(model.keys());
    expect({ map: sorted(map.keys()), set: sorted(set) }).toEqual({ map: keys, set: keys });
    expect({ map: map.size, set: set.size }).toEqual({ map: keys.length, set: keys.length });
    expect(sorted(map.values())).toEqual(sorted(model.values()));
  }
});
