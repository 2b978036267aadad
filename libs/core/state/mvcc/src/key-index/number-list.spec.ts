import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { type NumberList, countList, numberAt, withRoom, withoutFirst } from './number-list.js';

const seed = testSeed(process.env);

function footprint(list: NumberList | null) {
  const total = { heapBytes: 0, nativeBytes: 0 };
  countList(list, total, 1);
  return total;
}

function pushAll(list: NumberList, count: number, valueAt: (i: number) => number): NumberList {
  for (let i = 0; i < count; i++) (list = withRoom(list, 1)).push(valueAt(i));
  return list;
}

test(`matches an array through pushes and cuts (SEED=${seed})`, () => {
  const random = new Random(seed);
  const model: number[] = [];
  let list: NumberList = [];
  for (let round = 0; round < 60; round++) {
    const wideChance = random.pick([0, 0, 0.001]);
    list = pushAll(list, random.below(random.pick([5, 40, 4_096, 10_000])), () => {
      model.push(random.chance(wideChance) ? 2 ** 52 + random.below(9) : random.uint32() | 0);
      return model.at(-1) as number;
    });
    const n = random.pick([0, 1, random.below(model.length + 1), Math.max(0, model.length - 9)]);
    model.splice(0, n);
    const rest: NumberList = withoutFirst(list, n) ?? [];
    expect(Array.from({ length: rest.length }, (_, i) => numberAt(rest, i)).join()).toBe(
      model.join(),
    );
    list = rest;
  }
});

test('a long list takes little more than four bytes for a number, and frees what is cut', () => {
  const list = pushAll([], 50_000, (i) => i);
  expect(footprint(list).nativeBytes / 50_000).toBeLessThan(4.5);
  expect(footprint(list).heapBytes).toBeLessThan(4_000);
  const half = withoutFirst(list, 25_000) as NumberList;
  expect(footprint(half).nativeBytes / 25_000).toBeLessThan(5.5);
  expect(footprint(withoutFirst(half, 24_990)).nativeBytes).toBe(0);
});
