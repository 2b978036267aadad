import { growthOf } from './growth.js';

it.each<[string, (i: number) => number, boolean]>([
  ['a warm-up and a plateau', (i) => Math.min(1_000, 40 * i), true],
  ['a sawtooth', (i) => 1_000 + 100 * (i % 5), true],
  ['a short peak at the end', (i) => (i > 95 ? 3_000 : 1_000), true],
  ['a small increase of a small value', (i) => 50 + i / 2, true],
  ['steady growth', (i) => 1_000 + 4 * i, false],
  ['a step in the second half', (i) => (i < 60 ? 1_000 : 1_200), false],
])('classifies %s', (_, sample, isFlat) => {
  const samples = Array.from({ length: 100 }, (__, i) => sample(i));
  expect(growthOf(samples, 15).isFlat).toBe(isFlat);
});
