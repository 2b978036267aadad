/**
 * Root usually runs a restore, but a service user runs the member. The restored files therefore get the
 * owner of the directory in which they are created.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Returns `directory` and its parents as far as they do not exist, outermost first. */
export function missingDirectories(directory: string): string[] {
  const missing: string[] = [];
  for (let at = directory; !fs.existsSync(at); at = path.dirname(at)) missing.unshift(at);
  return missing;
}

/** Returns the owner of `directory` or its nearest existing parent, or null if no change is needed. */
export function inheritedOwner(directory: string): Owner | null {
  if (process.getuid?.() !== 0) return null;
  const [outermost] = missingDirectories(directory);
  const { uid, gid } = fs.statSync(outermost === undefined ? directory : path.dirname(outermost));
  return uid === 0 ? null : { uid, gid };
}

/** A directory is changed after its contents, so that its new owner cannot replace them meanwhile. */
export function changeOwner(file: string, owner: Owner): void {
  if (fs.lstatSync(file).isDirectory()) {
    for (const name of fs.readdirSync(file)) changeOwner(path.join(file, name), owner);
  }
  try {
    fs.lchownSync(file, owner.uid, owner.gid);
  } catch (error) {
    // A container without CAP_CHOWN and some network file systems forbid it. The data is still valid.
    if (!['EPERM', 'EINVAL', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) {
      throw error;
    }
  }
}
