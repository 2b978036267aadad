import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writePair } from './pair-files.js';

let root: string;
beforeEach(() => void (root = fs.mkdtempSync(join(tmpdir(), 'conclave-pair-'))));
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(root, { recursive: true });
});

function writeWithChmodError(code: string): void {
  jest.spyOn(fs, 'fchmodSync').mockImplementation(() => {
    throw Object.assign(new Error(code), { code });
  });
  const files = { certFile: join(root, 'a.crt'), keyFile: join(root, 'a.key') };
  writePair(files, { certificate: 'certificate', key: 'key' });
}

test.each(['EPERM', 'ENOTSUP'])('a pair is written if chmod fails with %s', (code) => {
  writeWithChmodError(code);
  expect(fs.fchmodSync).toHaveBeenCalled();
  expect(fs.readdirSync(root)).toEqual(['a.crt', 'a.key']);
  expect(fs.readFileSync(join(root, 'a.crt'), 'utf8')).toBe('certificate');
  expect(fs.statSync(join(root, 'a.key')).mode & 0o777).toBe(0o600);
});

test('a failed write leaves no temporary file', () => {
  expect(() => writeWithChmodError('EIO')).toThrow('EIO');
  expect(fs.readdirSync(root)).toEqual(['a.key']);
});
