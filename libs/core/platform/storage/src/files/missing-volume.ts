/**
 * Finds evidence that a directory is absent or empty only because its volume is not mounted. Without such
 * evidence, it counts as new. A container sees only its own mounts, so there it finds only broken links.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { storageError } from '../storage-error.js';
import { canonicalPath, rejectBrokenLink } from './make-directory.js';

export interface MountSources {
  readonly fstab: string;
  /** The directory of the administrator's mount units. */
  readonly units: string;
  readonly mounted: string;
}

const SYSTEM: MountSources = {
  fstab: '/etc/fstab',
  units: '/etc/systemd/system',
  mounted: '/proc/self/mounts',
};

/**
 * Throws `symlink` or `unmounted`. A directory that has files is accepted, because a leftover entry in
 * `fstab` must not stop a member that has always used it without the volume.
 *
 * A volume without which the system still boots counts only for a backup. Cloud images have such an entry
 * for `/mnt` even if the machine has no second disk, and that must not keep a new member from starting.
 */
export function rejectMissingVolume(
  directory: string,
  use: 'data' | 'backup',
  sources = SYSTEM,
): void {
  rejectBrokenLink(directory);
  if (namesIn(directory).length > 0) return;
  const real = canonicalPath(directory);
  const mounted = readTable(sources.mounted)
    .map(({ point }) => point)
    .filter((point) => contains(point, real));
  // This system does not list its mounts.
  if (mounted.length === 0) return;
  for (const { point: given, file, isOptional } of bootMounts(sources)) {
    if (isOptional && use === 'data') continue;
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

interface BootMount {
  readonly point: string;
  /** The file that defines it. */
  readonly file: string;
  readonly isOptional: boolean;
}

/** Lists the volumes that the system mounts when it boots. */
function bootMounts({ fstab, units }: MountSources): BootMount[] {
  const found = readTable(fstab)
    .filter(({ options }) => !options.includes('noauto'))
    .map(({ point, options }) => ({ point, file: fstab, isOptional: options.includes('nofail') }));
  // `systemctl enable` links a unit into the `.wants` or `.requires` directory of another.
  for (const links of namesIn(units).filter((name) => /\.(wants|requires)$/.test(name))) {
    for (const name of namesIn(path.join(units, links)).filter((one) => one.endsWith('.mount'))) {
      const file = path.join(units, name);
      const where = /^\s*Where\s*=\s*(\/.*?)\s*$/m.exec(readText(file))?.[1];
      if (where !== undefined)
        found.push({ point: path.resolve(where), file, isOptional: links.endsWith('.wants') });
    }
  }
  return found;
}

/** Reads a file in the format of fstab(5), which escapes white space in octal. */
function readTable(file: string): { point: string; options: string[] }[] {
  const entries = readText(file).matchAll(
    /^[ \t]*[^#\s]\S*[ \t]+(\/\S*)(?:[ \t]+\S+[ \t]+(\S+))?/gm,
  );
  return [...entries].map(([, point = '', options = '']) => ({
    point: path.resolve(
      point.replaceAll(/\\([0-7]{3})/g, (_, code: string) =>
        String.fromCharCode(Number.parseInt(code, 8)),
      ),
    ),
    options: options.split(','),
  }));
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
