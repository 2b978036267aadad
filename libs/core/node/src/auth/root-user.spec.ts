import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE } from '@conclave/base';
import { readRootPassword } from './root-user.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-root-'));
afterAll(() => rmSync(directory, { recursive: true }));

/** Returns the password, followed by the warnings. */
function read(content: string | Buffer): (string | null)[] {
  const file = join(directory, 'password');
  writeFileSync(file, content);
  const warnings: string[] = [];
  const log = (_level: string, message: string): void => void warnings.push(message);
  return [readRootPassword(file, { ...NO_PROBE, log }), ...warnings];
}

test.each(['s3cret\n\n', '\ufeffs3cret\r\n', Buffer.from('\ufeffs3cret\r\n', 'utf16le')])(
  'the visible text of %j is the password',
  (content) => expect(read(content)).toEqual(['s3cret']),
);

test.each([
  ['s3cret \n', 's3cret ', 'ends with a space'],
  ['# root\ns3cret\n', '# root\ns3cret', 'several lines'],
  [Buffer.from('gr\xfcn\n', 'latin1'), 'gr\ufffdn', 'line 1 is not valid UTF-8'],
])('%j is used with a warning', (content, password, warning) => {
  expect(read(content)).toEqual([password, expect.stringContaining(warning)]);
});

test('a file with only a byte order mark and blank lines is empty', () => {
  expect(() => read('\ufeff\r\n\r\n')).toThrow('is empty');
});

test('the name of a missing file is omitted, because it may be the password', () => {
  expect(() => readRootPassword(join(directory, 'hunter2'), NO_PROBE)).toThrow(
    /^cannot read --root-password-file: ENOENT: no such file or directory; [a-z ]+$/,
  );
});
