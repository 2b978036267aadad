/**
 * Finds evidence that a directory is absent or empty only because its volume is not mounted. Without such
 * evidence, it counts as new. A container sees only its own mounts, so there it finds only broken links.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { storageError } from '../storage-error.js';
import { canonicalPath, rejectBrokenLink } from './make-directory.js';
import { type FstabEntry, parseFstab, parseVolumes } from './mount-tables.js';

export interface MountSources {
  readonly fstab: string;
  /** The directory of the administrator's mount units. */
  readonly units: string;
  /** In the format of `/proc/self/mountinfo`. */
  readonly mounted: string;
}

const SYSTEM: MountSources = {
  fstab: '/etc/fstab',
  units: '/etc/systemd/system',
  mounted: '/proc/self/mountinfo',
};

/**
 * Throws `symlink` or `unmounted`. A directory that has files is accepted, because a leftover entry in
 * `fstab` must not stop a member that has always used it without the volume.
 *
 * cloud-init lists `/mnt` even if the machine has no second disk. That entry counts only for a backup, so that
 * it does not keep a new member from starting.
 */
export function rejectMissingVolume(
  directory: string,
  use: 'data' | 'backup',
  sources = SYSTEM,
): void {
  rejectBrokenLink(directory);
  if (namesIn(directory).length > 0) return;
  const real = canonicalPath(directory);
  const mounted = parseVolumes(readText(sources.mounted)).filter((point) => contains(point, real));
  // This system does not list its mounts.
  if (mounted.length === 0) return;
  for (const { source, point: given, options, file } of systemMounts(sources)) {
    // A bind mount of a directory onto itself changes only its options.
    if (source === given) continue;
    if (use === 'data' && given === '/mnt' && options.includes('comment=cloudconfig')) continue;
    // Other mount points are not resolved, because an unresponsive one would block the process.
    if (!contains(given, directory) && !contains(given, real)) continue;
    const point = canonicalPath(given);
    if (!contains(point, real) || mounted.some((one) => contains(point, one))) continue;
    throw storageError(
      'unmounted',
      `${directory} is on the volume ${given}, which is not mounted; mount it, or remove it from ${file}`,
    );
  }
}

interface SystemMount extends FstabEntry {
  /** The file that defines it. */
  readonly file: string;
}

/** Lists the volumes that the system mounts when it boots, or when they are first used. */
function systemMounts({ fstab, units }: MountSources): SystemMount[] {
  const found = parseFstab(readText(fstab))
    .filter(({ options }) => !options.includes('noauto') || options.includes('x-systemd.automount'))
    .map((entry) => ({ ...entry, file: fstab }));
  // `systemctl enable` links a unit into the `.wants` or `.requires` directory of another.
  for (const links of namesIn(units).filter((name) => /\.(wants|requires)$/.test(name))) {
    for (const name of namesIn(path.join(units, links)).filter((one) =>
      /\.(auto)?mount$/.test(one),
    )) {
      const file = path.join(units, name);
      const text = readText(file);
      const source = /^\s*What\s*=\s*(.*?)\s*$/m.exec(text)?.[1] ?? '';
      const where = /^\s*Where\s*=\s*(\/.*?)\s*$/m.exec(text)?.[1];
      if (where !== undefined)
        found.push({ source, point: path.resolve(where), options: [], file });
    }
  }
  return found;
}

function namesIn(directory: string): string[] {
  return ifReadable(() => fs.readdirSync(directory), []);
}

function contains(parent: string, child: string): boolean {
  return path.join(child, path.sep).startsWith(path.join(parent, path.sep));
}

function readText(file: string): string {
  return ifReadable(() => fs.readFileSync(file, 'utf8'), '');
}

function ifReadable<T>(read: () => T, none: T): T {
  try {
    return read();
  } catch {
    return none;
  }
}
