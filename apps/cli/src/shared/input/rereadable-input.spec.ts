import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { RereadableInput } from './rereadable-input.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-input-'));
const path = join(directory, 'file');
let input: RereadableInput;

beforeEach(async () => {
  writeFileSync(path, 'validated');
  input = new RereadableInput(path);
  await text(input.chunks());
});
afterEach(() => input.close());
afterAll(() => rmSync(directory, { recursive: true }));

test('returns the same content after the path has been replaced', async () => {
  writeFileSync(`${path}.new`, 'other');
  renameSync(`${path}.new`, path);
  expect(await text(input.chunks())).toBe('validated');
});

test.each(['', 'validated, and more'])(
  'fails after the file is overwritten with %j',
  async (to) => {
    writeFileSync(path, to);
    await expect(input.chunks().next()).rejects.toThrow(`${path} changed while it was being read`);
  },
);
