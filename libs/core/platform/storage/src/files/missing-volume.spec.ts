import * as fs from 'node:fs';
import * as path from 'node:path';
import { temporaryDirectory } from '../testing/temporary.js';
import { rejectMissingVolume } from './missing-volume.js';

const ROOT_MOUNT = '1 0 8:1 / / rw shared:1 - ext4 /dev/a rw\n';
/** These return a line in the format of `mountinfo`. */
const mount = (point: string, type = 'nfs', ids = '2 1'): string =>
  `${ids} 0:${ids[0]} / @/${point} rw - ${type} host:/share rw\n`;
const bind = (source: string, point: string, ids = '3 1 8:1', rest = 'ext4 /dev/a rw'): string =>
  `${ids} ${source} @/${point} rw shared:1 master:2 - ${rest}\n`;
const entry = (point: string, options = 'rw'): string =>
  `host:/share\t@/${point}  nfs ${options} 0 0\n`;
const BTRFS_ROOT = '1 0 0:9 /root / rw - btrfs /dev/a subvol=/root\n';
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
  ['volume/a/b', { fstab: entry('volume/a'), mounted: ROOT_MOUNT + mount('volume') }],
  ['volume/a', { fstab: entry('volume', 'rw,nofail') }],
  ['volume/a', { ...UNIT, 'a.target.wants/x.mount': '' }],
  // Automounts, after systemd has given up and while the trigger is in place.
  ['volume/a', { fstab: entry('volume', 'noauto,x-systemd.automount') }],
  [
    'volume/a',
    { 'x.automount': '[Automount]\nWhere=@/volume\n', 'a.target.wants/x.automount': '' },
  ],
  ['volume/a', { fstab: entry('volume'), mounted: ROOT_MOUNT + mount('volume', 'autofs') }],
  // `ReadWritePaths=` with the mount point, with a directory below it, and twice.
  ['volume/a', { fstab: entry('volume'), mounted: ROOT_MOUNT + bind('@/volume', 'volume') }],
  ['volume/a', { fstab: entry('volume'), mounted: ROOT_MOUNT + bind('@/volume/a', 'volume/a') }],
  [
    'volume/a',
    {
      fstab: entry('volume'),
      mounted: ROOT_MOUNT + bind('@/volume', 'volume') + bind('@/volume/a', 'volume/a', '4 3 8:1'),
    },
  ],
  [
    'volume/a',
    {
      fstab: entry('volume'),
      mounted: BTRFS_ROOT + bind('/root@/volume', 'volume', '3 1 0:9', 'btrfs /dev/a subvol=/root'),
    },
  ],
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
    {
      fstab: `/dev/a / ext4 rw 0 0\n/swap none swap sw 0 0\n # ${entry('volume')}#${entry('volume')}`,
    },
  ],
  ['.', { fstab: entry('') }],
  ['volume2/a', { fstab: entry('volume') }],
  ['volume', { fstab: entry('volume/a') }],
  ['volume/a', { fstab: entry('volume'), mounted: ROOT_MOUNT + mount('volume') }],
  ['link/a', { fstab: entry('link'), mounted: ROOT_MOUNT + mount('volume') }],
  ['volume/a/b', { fstab: entry('volume'), mounted: ROOT_MOUNT + mount('volume/a') }],
  ['volume/a', { fstab: entry('volume'), mounted: '' }],
  // An automount that has succeeded, and `ReadWritePaths=` on a mounted volume.
  [
    'volume/a',
    {
      fstab: entry('volume', 'noauto,x-systemd.automount'),
      mounted: ROOT_MOUNT + mount('volume', 'autofs') + mount('volume', 'nfs', '3 2'),
    },
  ],
  [
    'volume/a',
    {
      fstab: entry('volume'),
      mounted: ROOT_MOUNT + mount('volume') + bind('/', 'volume', '3 2 0:2'),
    },
  ],
  // Bind mounts of another directory, of the same path on another disk, and those that the system defines.
  ['volume/a', { fstab: entry('volume'), mounted: ROOT_MOUNT + bind('/srv', 'volume') }],
  [
    'volume/a',
    { fstab: entry('volume'), mounted: ROOT_MOUNT + bind('@/volume', 'volume', '3 1 8:2') },
  ],
  [
    'volume/a',
    {
      fstab: '@/volume @/volume none bind,noexec',
      mounted: ROOT_MOUNT + bind('@/volume', 'volume'),
    },
  ],
  [
    'volume/a',
    {
      'x.mount': '[Mount]\nWhat=@/volume\nWhere=@/volume\n',
      'a.target.wants/x.mount': '',
      mounted: ROOT_MOUNT + bind('@/volume', 'volume'),
    },
  ],
  // A subvolume that is mounted at its own path.
  [
    'volume/a',
    {
      fstab: entry('volume'),
      mounted:
        BTRFS_ROOT +
        bind('/root@/volume', 'volume', '3 1 0:9', 'btrfs /dev/a subvol=/root@/volume'),
    },
  ],
  // A container, which has the host's directory but not its fstab.
  ['volume/a', { mounted: `1 0 0:5 / / rw - overlay overlay rw\n${bind('@/volume', 'volume')}` }],
])('accepts %s with %j', (directory, files) => {
  expect(() => check(directory, files)).not.toThrow();
});

test("cloud-init's entry for a second disk stops only a backup", () => {
  const cloudInit = '/dev/b /mnt auto defaults,nofail,comment=cloudconfig 0 2\n';
  const root = temporaryDirectory();
  const sources = {
    fstab: path.join(root, 'fstab'),
    units: root,
    mounted: path.join(root, 'mounted'),
  };
  fs.writeFileSync(sources.fstab, cloudInit);
  fs.writeFileSync(sources.mounted, ROOT_MOUNT);
  const directory = `/mnt/${path.basename(root)}`;
  expect(() => rejectMissingVolume(directory, 'backup', sources)).toThrow('which is not mounted');
  expect(() => rejectMissingVolume(directory, 'data', sources)).not.toThrow();
  const fstab = entry('volume', 'defaults,nofail,comment=cloudconfig');
  expect(() => check('volume/a', { fstab }, 'data')).toThrow('which is not mounted');
});
