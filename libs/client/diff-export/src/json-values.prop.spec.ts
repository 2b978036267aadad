import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { JsonScanner } from './json-values.js';

const SEED = testSeed(process.env);
const SCALARS = [null, true, false, 0, -1.5e-7, 12, '', 'a"\\', '[{,:', '\n\u2028é', '\u{1f512}'];

function someValue(random: Random, depth: number): unknown {
  if (depth === 0 || random.chance(0.3)) return random.pick(SCALARS);
  const items = Array.from({ length: random.below(4) }, () => someValue(random, depth - 1));
  return random.chance(0.5) ? items : Object.fromEntries(items.map((one, i) => [`k${i}]`, one]));
}

test(`the items of a list equal those of JSON.parse in blocks of any size (seed ${SEED})`, () => {
  const random = new Random(SEED);
  for (let round = 0; round < 300; round++) {
    const list = Array.from({ length: random.below(6) }, () => someValue(random, 3));
    const file = random.chance(0.5) ? list : { before: someValue(random, 2), list, after: 1 };
    const characters = [...JSON.stringify(file, null, random.below(3))];
    const items: unknown[] = [];
    let values = 0;
    const scanner = new JsonScanner('list', {
      item: ({ value }) => items.push(value),
      value: () => values++,
    });
    while (characters.length > 0)
      scanner.add({ text: characters.splice(0, 1 + random.below(20)).join(''), problem: null });
    scanner.end();
    expect({ items, values }).toEqual({ items: list, values: 1 });
  }
});
