import * as fs from 'node:fs';
import * as path from 'node:path';
import { NODE_FS, syncDirectorySync } from './file-system.js';
import { makeDirectory } from './make-directory.js';

/** Durably copies the files of one directory. Those that match `immutable` become hard links if possible. */
export function cloneFiles(
  from: string,
  to: string,
  immutable: RegExp,
  isWanted: (name: string) => boolean = () => true,
): void {
  makeDirectory(to);
  for (const name of fs.readdirSync(from).filter(isWanted)) {
    const [source, target] = [path.join(from, name), path.join(to, name)];
    if (!fs.statSync(source).isFile()) continue;
    if (!immutable.test(name) || !tryLink(source, target)) {
      fs.copyFileSync(source, target, fs.constants.COPYFILE_EXCL);
    }
    // `cp` does not sync the files that it writes.
    const fd = fs.openSync(target, 'r+');
    try {
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
  }
  syncDirectorySync(NODE_FS, to);
  syncDirectorySync(NODE_FS, path.dirname(to));
}

/** Fails across file systems, and on some that have no hard links. */
function tryLink(source: string, target: string): boolean {
  try {
    fs.linkSync(source, target);
    return true;
  } catch {
    return false;
  }
}
