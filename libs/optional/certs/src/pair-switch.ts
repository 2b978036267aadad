/**
 * Replaces a key and its certificate in one atomic step. Two renames would leave a mismatched pair after
 * a crash, so both names are briefly symbolic links through a third one, as in a Kubernetes secret:
 *
 *     a.key -> .a.crt.current/pair-0
 *     a.crt -> .a.crt.current/pair-1        .a.crt.current -> .a.crt.old, and then .a.crt.new
 *
 * After a crash, the links remain usable until `settlePair` turns them into files again.
 *
 * Root may write to a directory that a service controls. Contents are therefore written only in that
 * directory itself, and nothing is removed recursively.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type FileAccess,
  ignoreUnsupported,
  renameDurablySync,
  syncParentSync,
  writeFileDurablySync,
} from '@conclave/storage/files';

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface FileContent {
  readonly file: string;
  readonly content: string | Uint8Array;
  readonly access: FileAccess;
}

const SLOTS = ['pair-0', 'pair-1'] as const;

/** Both files must be in one directory. */
export function replacePair(key: FileContent, certificate: FileContent): void {
  const files = { keyFile: key.file, certFile: certificate.file };
  const both = [key, certificate];
  settlePair(files);
  if (both.every(({ file }) => fs.lstatSync(file, { throwIfNoEntry: false })?.isFile())) {
    try {
      return switchPair(files, both);
    } catch (error) {
      // The file system has no links.
      ignoreUnsupported(error);
    } finally {
      settlePair(files);
    }
  }
  for (const { file, content, access } of both) writeFileDurablySync(file, content, access);
}

function switchPair(files: PairFiles, both: readonly FileContent[]): void {
  const { old, next, current, staged } = scratchOf(files);
  const link = (target: string, file: string): void => {
    fs.symlinkSync(target, staged);
    renameDurablySync(staged, file);
  };
  for (const directory of [old, next]) makePublicDirectory(directory);
  both.forEach(({ file, content, access }, i) => {
    const slot = SLOTS[i] as string;
    fs.linkSync(file, path.join(old, slot));
    writeFileDurablySync(path.join(next, slot), content, { ...access, temporary: `${file}.tmp` });
  });
  syncParentSync(path.join(old, SLOTS[0]));
  link(path.basename(old), current);
  both.forEach(({ file }, i) => link(path.join(path.basename(current), SLOTS[i] as string), file));
  link(path.basename(next), current);
}

/** Removes what an interrupted replacement has left, without changing the contents of the pair. */
export function settlePair(files: PairFiles): void {
  const { old, next, current, staged } = scratchOf(files);
  if (!fs.existsSync(old)) return;
  [files.keyFile, files.certFile].forEach((file, i) => {
    const isLink = fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink();
    if (isLink) renameDurablySync(path.join(current, SLOTS[i] as string), file);
  });
  for (const directory of [staged, current, next, old]) {
    const found = fs.lstatSync(directory, { throwIfNoEntry: false });
    // A copy of the directory may have resolved the links.
    if (found?.isDirectory()) {
      for (const slot of SLOTS) fs.rmSync(path.join(directory, slot), { force: true });
      fs.rmdirSync(directory);
    } else if (found !== undefined) fs.unlinkSync(directory);
  }
  syncParentSync(old);
}

function scratchOf({ certFile }: PairFiles): Record<'old' | 'next' | 'current' | 'staged', string> {
  const prefix = path.join(path.dirname(certFile), `.${path.basename(certFile)}`);
  return {
    old: `${prefix}.old`,
    next: `${prefix}.new`,
    current: `${prefix}.current`,
    staged: `${prefix}.link`,
  };
}

/** The files have their own modes, and their owner must reach them whatever the umask is. */
function makePublicDirectory(directory: string): void {
  fs.mkdirSync(directory);
  const fd = fs.openSync(directory, fs.constants.O_DIRECTORY | fs.constants.O_NOFOLLOW);
  try {
    fs.fchmodSync(fd, 0o755);
  } finally {
    fs.closeSync(fd);
  }
}
