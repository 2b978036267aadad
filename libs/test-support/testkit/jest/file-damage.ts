/** Damages the files of a real data directory. A file's kind is its relative path, with N for each number. */
import { createHash } from 'node:crypto';
import {
  closeSync,
  cpSync,
  openSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

export const HARMS = ['deleted', 'emptied', 'overwritten'] as const;
export type Harm = (typeof HARMS)[number];

export const DISPLACEMENTS = ['renamed', 'swapped', 'deleted and replaced'] as const;
export type Displacement = (typeof DISPLACEMENTS)[number];

const BLOCK_BYTES = 512;

const kindOf = (file: string): string => file.replaceAll(/[\da-f]{16}|\d+/g, 'N');

function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) =>
    statSync(join(directory, file), { throwIfNoEntry: false })?.isFile(),
  );
}

export function listFileKinds(directory: string): string[] {
  return [...new Set(listFiles(directory).map(kindOf))].sort();
}

export function damageFile(file: string, harm: Harm): void {
  const damage = { deleted: rmSync, emptied: truncateSync, overwritten: overwriteBlock }[harm];
  damage(file);
}

/** Returns the relative paths of `directory` and of the directories with files below it. */
export function listDirectories(directory: string): string[] {
  return [...new Set(['.', ...listFiles(directory).map(dirname)])].sort();
}

/** Moves `directory` to `aside`, or deletes it. Unless `renamed`, a copy of `replacement` takes its place. */
export function displaceDirectory(
  directory: string,
  how: Displacement,
  { aside, replacement }: { readonly aside: string; readonly replacement: string },
): void {
  const staged = `${aside}.staged`;
  rmSync(aside, { recursive: true, force: true });
  if (how !== 'renamed') cpSync(replacement, staged, { recursive: true });
  renameSync(directory, aside);
  if (how !== 'renamed') renameSync(staged, directory);
  if (how === 'deleted and replaced') rmSync(aside, { recursive: true });
}

/** Returns the name and a digest of each file. */
export function digestFiles(directory: string): string[] {
  const digest = (file: string): string =>
    createHash('sha256')
      .update(readFileSync(join(directory, file)))
      .digest('hex');
  return listFiles(directory)
    .sort()
    .map((file) => `${file} ${digest(file)}`);
}

/** Damages all files of one kind. */
export function damageFiles(directory: string, kind: string, harm: Harm): void {
  for (const file of listFiles(directory).filter((one) => kindOf(one) === kind)) {
    try {
      damageFile(join(directory, file), harm);
    } catch (error) {
      // A running member may have deleted it.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}

/** Chooses the middle of the written part, because a segment ends in preallocated zeros. */
function overwriteBlock(file: string): void {
  const bytes = readFileSync(file);
  const middle = (bytes.findLastIndex((byte) => byte !== 0) + 1) >> 1;
  const start = middle - (middle % BLOCK_BYTES);
  const block = Buffer.alloc(Math.min(BLOCK_BYTES, bytes.length - start), 0xa5);
  const fd = openSync(file, 'r+');
  writeSync(fd, block, 0, block.length, start);
  closeSync(fd);
}
