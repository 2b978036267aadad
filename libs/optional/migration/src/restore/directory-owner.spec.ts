/** Root and the service user are simulated, so that these tests run as any user. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { OwnerChange } from './directory-owner.js';

const { fstatSync } = fs;
const testOnLinux = linuxOnly(test);

let root: string;
let change: OwnerChange;
/** The inodes whose owner was changed, in order. */
let changed: number[];
const at = (name: string): string => join(root, name);

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'conclave-owner-'));
  for (const name of ['data', 'other']) fs.mkdirSync(at(name), { mode: 0o700 });
  fs.writeFileSync(at('other/file'), '');
  changed = [];
  jest.spyOn(process, 'getuid').mockReturnValue(0);
  jest.spyOn(fs, 'statSync').mockReturnValueOnce({ uid: 7, gid: 8 } as fs.Stats);
  change = OwnerChange.forDirectory(root) as OwnerChange;
  jest.spyOn(fs, 'fstatSync').mockImplementation((fd) => Object.assign(fstatSync(fd), { uid: 0 }));
  jest.spyOn(fs, 'fchownSync').mockImplementation((fd) => void changed.push(fstatSync(fd).ino));
});
afterEach(() => {
  jest.restoreAllMocks();
  change.close();
  fs.rmSync(root, { recursive: true });
});

testOnLinux('a directory is changed after its contents', () => {
  change.add(at('data'));
  fs.writeFileSync(at('data/file'), '');
  expect(change.apply([at('data')])).toBeNull();
  expect(changed).toEqual(['data/file', 'data'].map((name) => fs.statSync(at(name)).ino));
});

testOnLinux.each([
  ['symlinkSync', 'before'],
  ['symlinkSync', 'after'],
  ['renameSync', 'before'],
  ['renameSync', 'after'],
] as const)('nothing is changed if %s replaces the directory %s it is added', (replace, when) => {
  if (when === 'after') change.add(at('data'));
  fs.renameSync(at('data'), at('moved'));
  fs[replace](at('other'), at('data'));
  if (when === 'before') change.add(at('data'));
  expect(change.apply([at('data')])).toContain('Warning: cannot change the owner');
  expect(changed).toEqual([]);
});

testOnLinux('a symbolic link in the directory is not followed', () => {
  change.add(at('data'));
  fs.symlinkSync(at('other'), at('data/link'));
  expect(change.apply([at('data')])).toContain('ELOOP');
  expect(changed).toEqual([]);
});

testOnLinux('the warning for a rejected chown has the command to run', () => {
  change.add(at('data'));
  jest.spyOn(fs, 'fchownSync').mockImplementation(() => {
    throw new Error('EPERM');
  });
  expect(change.apply(['/a b', '/wal'])).toMatch(/\(EPERM\).* chown -R 7:8 '\/a b' \/wal$/);
});
