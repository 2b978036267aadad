import * as fs from 'node:fs';
import * as path from 'node:path';
import { transformSync } from 'esbuild';
import { ROOT, listFiles } from '../../workspace/files.js';
import { SCRIPTS_FOLDER } from '../scripts.js';
import { MUTANTS } from './index.js';
import { mutate, patchesOf } from './mutant.js';

test('every mutant has its own ID', () => {
  expect(new Set(MUTANTS.map(({ id }) => id)).size).toBe(MUTANTS.length);
});

test.each(MUTANTS)('mutant $id applies to the current sources, and compiles', (mutant) => {
  for (const { file } of patchesOf(mutant)) {
    const text = fs.readFileSync(path.join(ROOT, file), 'utf8');
    const mutated = mutate(mutant, path.join(ROOT, file), text);
    expect(mutated === text).toBe(false);
    expect(() => transformSync(mutated, { loader: 'ts' })).not.toThrow();
  }
});

test('the tests and scripts that mutants name exist', () => {
  const files = ['libs', 'apps'].flatMap((folder) => listFiles(ROOT, folder));
  const specs = files.filter((file) => file.endsWith('.spec.ts'));
  const missing = MUTANTS.flatMap(({ tests = '', scripts = [] }) => [
    ...(specs.some((file) => new RegExp(tests).test(file)) ? [] : [tests]),
    ...scripts.filter((name) => !files.includes(`${SCRIPTS_FOLDER}/${name}.json`)),
  ]);
  expect(missing).toEqual([]);
});
