import * as fs from 'node:fs';
import * as path from 'node:path';
import { temporaryDirectory } from '../testing/temporary.js';
import { rejectMissingVolume } from './missing-volume.js';

const ROOT_MOUNT = '/dev/a / ext4 rw 0 0\n';
const entry = (point: string, options = 'rw'): string =>
  `host:/share\t@/${point}  nfs ${options} 0 0\n`;
const UNIT = { 'x.mount': '[Mount]\nWhat=host:/share\nWhere=@/volume\n' };

/** In the files, `@` stands for a directory that has `volume`, and `link`, which points to it. */
function check(
  directory: string,
  files: Record<string, string>,
  use: 'data' | 'backup' = 'backup',
): void {
  const root = fs.realpathSync(temporaryDirectory());
  const at = (name: string): string => path.join(root, name);
  fs.mkdirSync(at('volume'));
  fs.symlinkSync(at('volume'), at('link'));
  for (const [name, text] of Object.entries({ mounted: ROOT_MOUNT, ...files })) {
    fs.mkdirSync(path.dirname(at(name)), { recursive: true });
    fs.writeFileSync(at(name), text.replaceAll('@', root));
  }
  rejectMissingVolume(at(directory), use, {
    fstab: at('fstab'),
    units: root,
    mounted: at('mounted'),
  });
}

test.each<[string, Record<string, string>]>([
  ['volume', { fstab: entry('volume') }],
  ['volume/a/b', { fstab: entry('volume/') }],
  ['link/a', { fstab: entry('volume') }],
  ['link/a', { fstab: entry('link') }],
  ['a b/c', { fstab: entry('a\\040b') }],
  ['volume/a', { ...UNIT, 'a.target.requires/x.mount': '' }],
  ['volume/a/b', { fstab: entry('volume/a'), mounted: ROOT_MOUNT + entry('volume') }],
])('rejects %s with %j', (directory, files) => {
  for (const use of ['data', 'backup'] as const)
    expect(() => check(directory, files, use)).toThrow(
      /which is not mounted; mount it, or remove it/,
    );
});

test.each<[string, Record<string, string>]>([
  ['volume/a/b', {}],
  ['volume/a', { fstab: entry('volume', 'rw,noauto') }],
  ['volume/a', { ...UNIT, 'a.target.wants/y.mount': '' }],
  [
    'volume/a',
    { fstab: `${ROOT_MOUNT}/swap none swap sw 0 0\n # ${entry('volume')}#${entry('volume')}` },
  ],
  ['.', { fstab: entry('') }],
  ['volume2/a', { fstab: entry('volume') }],
  ['volume', { fstab: entry('volume/a') }],
  ['volume/a', { fstab: entry('volume'), mounted: ROOT_MOUNT + entry('volume') }],
  ['link/a', { fstab: entry('link'), mounted: ROOT_MOUNT + entry('volume') }],
  ['volume/a/b', { fstab: entry('volume'), mounted: ROOT_MOUNT + entry('volume/a') }],
  ['volume/a', { fstab: entry('volume'), mounted: '' }],
])('accepts %s with %j', (directory, files) => {
  expect(() => check(directory, files)).not.toThrow();
});

test.each<Record<string, string>>([
  { fstab: entry('volume', 'defaults,nofail,comment=cloudconfig') },
  { ...UNIT, 'a.target.wants/x.mount': '' },
])('the optional volume of %j stops only a backup', (files) => {
  expect(() => check('volume/a', files, 'backup')).toThrow('which is not mounted');
  expect(() => check('volume/a', files, 'data')).not.toThrow();
});
