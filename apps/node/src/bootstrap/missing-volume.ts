/** Detects a directory that looks empty only because its volume is not mounted. */
import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Returns the evidence that the volume of `directory` is missing, or null. */
export function missingVolume(
  directory: string,
  tables = { configured: '/etc/fstab', mounted: '/proc/self/mounts' },
): string | null {
  const mounted = mountPoints(tables.mounted);
  const configured = mounted.length === 0 ? [] : mountPoints(tables.configured);
  for (let at = directory; at !== dirname(at) && !mounted.includes(at); at = dirname(at)) {
    const isLink = lstatSync(at, { throwIfNoEntry: false })?.isSymbolicLink() === true;
    if (isLink) return existsSync(at) ? null : `${at} is a link to a missing directory`;
    if (configured.includes(at)) return `${at} is in ${tables.configured}, but is not mounted`;
  }
  return null;
}

/** Returns the second field of each line. The system may lack the file. */
function mountPoints(table: string): string[] {
  const text = existsSync(table) ? readFileSync(table, 'utf8') : '';
  return [...text.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\S+?)\/?[ \t]/gm)].map(([, point = '']) =>
    point.replaceAll('\\040', ' '),
  );
}
