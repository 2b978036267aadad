import * as fs from 'node:fs';
import * as path from 'node:path';
import { ROOT } from '../../workspace/files.js';
import { MUTANTS } from './index.js';
import { mutate, patchesOf } from './mutant.js';

test('every mutant has its own ID', () => {
  expect(new Set(MUTANTS.map(({ id }) => id)).size).toBe(MUTANTS.length);
});

test.each(MUTANTS)('mutant $id applies to the current sources', (mutant) => {
  for (const { file } of patchesOf(mutant)) {
    const text = fs.readFileSync(path.join(ROOT, file), 'utf8');
    expect(mutate(mutant, path.join(ROOT, file), text) === text).toBe(false);
  }
});
