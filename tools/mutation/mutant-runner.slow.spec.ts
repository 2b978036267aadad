import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { MutantRunner } from './mutant-runner.js';

/** A source as the instrumenter writes it, with a name in place of each mutant's number. */
const SOURCE = `
const is = stryMutAct_9fa48;
const FACTOR = is('constant') ? 3 : 2;
let isDamaged = false;
export function double(n) {
  while (is('endless'));
  if (is('crash')) process.exit(1);
  if (is('damage')) isDamaged = true;
  if (is('wrong') || isDamaged) return 0;
  return is('equivalent') ? FACTOR * n : n * FACTOR;
}
export const unused = () => is('unreached');
`;

function writeFixture(expected: number) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mutants-'));
  const [file, spec] = [path.join(folder, 'double.ts'), path.join(folder, 'double.spec.ts')];
  fs.writeFileSync(file, '');
  const body = `(n) => expect(require('./double.js').double(n)).toBe(${expected})`;
  fs.writeFileSync(spec, `require('./double.js'); test.each([2])('doubles %d', ${body});`);
  return { file, spec, runner: new MutantRunner({ [fs.realpathSync(file)]: SOURCE }) };
}

test('reports the test that a mutant fails, and is not misled by an earlier mutant', async () => {
  const { file, spec, ...fixture } = writeFixture(4);
  using runner = fixture.runner;
  await runner.recordCoverage([spec]);
  const survivors: string[] = [];
  const ids = ['wrong', 'constant', 'endless', 'crash', 'damage', 'equivalent', 'unreached'];
  for (const id of ids) {
    const killer = await runner.findKiller({ id, file });
    if (killer === null) survivors.push(id);
    else expect(killer).toBe(id === 'crash' ? 'doubles 2 (the process exited)' : 'doubles 2');
  }
  expect(survivors).toEqual(['equivalent', 'unreached']);
});

test('refuses to run if a test fails without a mutant', async () => {
  const { spec, ...fixture } = writeFixture(5);
  using runner = fixture.runner;
  await expect(runner.recordCoverage([spec])).rejects.toThrow('"doubles 2" fails without a mutant');
});
