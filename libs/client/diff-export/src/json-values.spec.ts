import { encodeUtf8 } from '@conclave/base';
import { validateImportFile } from './import-file.js';

async function* repeated(text: string, times = 1): AsyncGenerator<Uint8Array> {
  const chunk = encodeUtf8(text);
  for (let i = 0; i < times; i++) yield chunk;
}

test.each([
  ['line 1: more than 32 levels of nesting', '['.repeat(65_536)],
  ['line 33: more than 32 levels of nesting', '{"a":\n'.repeat(64)],
  ['line 1: contains NUL', '\0'.repeat(65_536)],
])('refuses an endless input within its first 2 MiB: %s', async (problem, text) => {
  async function* endless(): AsyncGenerator<Uint8Array> {
    yield* repeated(text, 32);
    throw new Error('read too far');
  }
  await expect(validateImportFile('f', endless())).rejects.toThrow(`f: ${problem}`);
});

test('brackets in strings and in earlier values do not count', async () => {
  const line = JSON.stringify({ key: '\\', value: `"${'[{'.repeat(100)}` });
  // One byte per chunk splits every escape.
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (const byte of encodeUtf8(`${line}\n`)) yield Uint8Array.of(byte);
    yield* repeated(`${line}\n`, 100);
  }
  expect(await validateImportFile('f', bytes())).toMatchObject({ keys: 101 });
});
