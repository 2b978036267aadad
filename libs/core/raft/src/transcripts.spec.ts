/**
 * Runs the golden transcripts in testdata/NN-name.txt, where NN is the scenario number. `REWRITE=1`
 * records the current output; review the diff before committing it.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runTranscript } from './testing/transcript/file.js';

const SCENARIOS = 47;
const folder = join(__dirname, '..', 'testdata');
const files = readdirSync(folder)
  .filter((name) => name.endsWith('.txt'))
  .sort();

describe('transcripts', () => {
  test.each(files)('%s', (name) => {
    const path = join(folder, name);
    const source = readFileSync(path, 'utf8');
    const { text, blocks } = runTranscript(source);
    expect(blocks).toBeGreaterThan(0);
    if (process.env['REWRITE'] === '1') writeFileSync(path, text);
    else expect(text).toBe(source);
  });

  test('every scenario has a transcript with an assertion', () => {
    const numbers = new Set(files.map((name) => Number(name.slice(0, 2))));
    for (let n = 1; n <= SCENARIOS; n++) expect(numbers).toContain(n);
    for (const name of files) {
      const source = readFileSync(join(folder, name), 'utf8');
      expect(source.startsWith('# ')).toBe(true);
      expect(source).toMatch(/^expect |^messages .*count=| [=!]> /m);
    }
  });
});
