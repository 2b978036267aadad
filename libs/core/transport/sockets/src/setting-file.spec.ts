import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { secretFileError } from '@conclave/base';
import { readSettingFile } from './setting-file.js';
import { readPemFile } from './x509/pem-file.js';

const MIB = 2 ** 20;
const directory = mkdtempSync(join(tmpdir(), 'conclave-setting-'));
afterAll(() => rmSync(directory, { recursive: true }));

function sparse(bytes: number): string {
  const file = join(directory, `sparse-${bytes}`);
  writeFileSync(file, '');
  truncateSync(file, bytes);
  return file;
}

test('reads a file of 16 MiB, and refuses one more byte', () => {
  expect(readSettingFile(sparse(16 * MIB)).length).toBe(16 * MIB);
  const file = sparse(16 * MIB + 1);
  expect(() => void readSettingFile(file)).toThrow(`exceeds the limit of 16 MiB, read '${file}'`);
});

test("reads a bundle of ten times the system's CAs", () => {
  const [file, text] = [join(directory, 'ca.crt'), `${rootCertificates.join('\n')}\n`.repeat(10)];
  writeFileSync(file, text);
  expect(readPemFile(file, 'certificate').equals(Buffer.from(text))).toBe(true);
});

test("the error for a secret's file omits the path", () => {
  expect.assertions(1);
  try {
    readSettingFile(sparse(2_048), 1_024);
  } catch (error) {
    expect(secretFileError(error)).toMatch(/^[^/]*limit of 1 KiB; [^/]*$/);
  }
});

test('refuses an oversized pipe again, instead of reading its remainder', async () => {
  const pipe = join(directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const writer = spawn('sh', ['-c', 'exec head -c 2048 /dev/zero > "$0"', pipe]);
  expect(() => void readSettingFile(pipe, 1_024)).toThrow('exceeds the limit');
  expect(() => void readSettingFile(pipe, 1_024)).toThrow('exceeds the limit');
  await once(writer, 'exit');
});
