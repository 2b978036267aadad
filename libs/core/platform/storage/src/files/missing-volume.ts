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
 */
export function rejectMissingVolume(directory: string, sources = SYSTEM): void {
  rejectBrokenLink(directory);
  if (ifReadable(() => fs.readdirSync(directory), []).length > 0) return;
  const real = canonicalPath(directory);
  const mounted = mountPoints(sources.mounted).filter((point) => contains(point, real));
  // This system does not list its mounts.
  if (mounted.length === 0) return;
  for (const [given, file] of configuredMountPoints(sources)) {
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

/** Returns each mount point with the file that defines it. */
function configuredMountPoints({ fstab, units }: MountSources): [string, string][] {
  const found = mountPoints(fstab).map((point): [string, string] => [point, fstab]);
  for (const name of ifReadable(() => fs.readdirSync(units), [])) {
    if (!name.endsWith('.mount')) continue;
    const file = path.join(units, name);
    const where = /^\s*Where\s*=\s*(\/.*?)\s*$/m.exec(readText(file))?.[1];
    if (where !== undefined) found.push([path.resolve(where), file]);
  }
  return found;
}

/** Reads a file in the format of fstab(5), which escapes white space in octal. */
function mountPoints(file: string): string[] {
  return [...readText(file).matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)/gm)].map(([, point = '']) =>
    path.resolve(
      point.replaceAll(/\\([0-7]{3})/g, (_, code: string) =>
        String.fromCharCode(Number.parseInt(code, 8)),
      ),
    ),
  );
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
