import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { argumentBytes } from './argument-bytes.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-words-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('recovers arguments that are not valid UTF-8, or rejects them', () => {
  const file = join(directory, 'cmdline');
  writeFileSync(file, Buffer.from('node\0get\0a\xff\0\xfeb\0\xffb\0', 'latin1'));
  expect(argumentBytes(['a\ufffd', 'ä'], file)).toEqual([
    Buffer.from([0x61, 0xff]),
    new Uint8Array([0xc3, 0xa4]),
  ]);
  // Two different arguments decode to this text.
  expect(() => argumentBytes(['\ufffdb'], file)).toThrow('is not valid UTF-8');
  expect(() => argumentBytes(['c\ufffd'], file)).toThrow('is not valid UTF-8');
  expect(() => argumentBytes(['a\ufffd'], join(directory, 'none'))).toThrow('is not valid UTF-8');
});
