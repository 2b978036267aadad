import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { REQUEST_FILE } from '@conclave/recovery';
import { RequestFiles } from './request-files.js';

const REQUEST = Buffer.from('request');
const OWN_BACKUPS = ['recovery-2027-01-04.backup', 'recovery-5-hash-1.backup.old', 'snapshot.db'];

let directory: string;
let files: RequestFiles;
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'conclave-request-'));
  files = new RequestFiles(directory);
});
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(directory, { recursive: true });
});

function stage(id: string): string {
  fs.writeFileSync(files.backup(id), id, { mode: 0o600 });
  return files.backup(id);
}

const list = (): string[] => fs.readdirSync(directory).sort();
const modeOf = (file: string): number => fs.statSync(file).mode & 0o777;

function runAs(uid: number, directoryMode: number): void {
  jest.spyOn(process, 'getuid').mockReturnValue(uid);
  fs.chmodSync(directory, directoryMode);
}

test("only staged backups that no request needs are deleted, and never an operator's", () => {
  for (const name of OWN_BACKUPS) fs.writeFileSync(join(directory, name), '');
  stage('5-hash-1');
  const backup = stage('6-index-9-hash-2');
  files.write(REQUEST, backup);
  expect(files.read()).toEqual(REQUEST);
  expect(list()).toEqual([...OWN_BACKUPS, basename(backup), REQUEST_FILE].sort());
  files.remove();
  expect({ request: files.read(), names: list() }).toEqual({ request: null, names: OWN_BACKUPS });
});

test('an ID cannot name a file in another directory', () => {
  expect(files.backup('/../../member')).toBe(join(directory, 'recovery-member.backup'));
});

test.each([
  { uid: 0, directoryMode: 0o770, mode: 0o640 },
  { uid: 0, directoryMode: 0o755, mode: 0o600 },
  { uid: 1000, directoryMode: 0o770, mode: 0o600 },
])('only root shares the files, and only with a group that may write (%#)', (expected) => {
  runAs(expected.uid, expected.directoryMode);
  const backup = stage('5-hash-1');
  files.write(REQUEST, backup);
  expect({ request: modeOf(join(directory, REQUEST_FILE)), backup: modeOf(backup) }).toEqual({
    request: expected.mode,
    backup: expected.mode,
  });
});

test('root does not share the target of a link that has replaced the backup', () => {
  runAs(0, 0o770);
  const secret = join(directory, 'secret');
  fs.writeFileSync(secret, '', { mode: 0o600 });
  const backup = files.backup('5-hash-1');
  fs.symlinkSync(secret, backup);
  expect(() => files.write(REQUEST, backup)).toThrow('ELOOP');
  expect({ request: files.read(), mode: modeOf(secret) }).toEqual({ request: null, mode: 0o600 });
});
