/** Damages the files of a real data directory. A file's kind is its relative path, with N for each number. */
import {
  closeSync,
  openSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';

export const HARMS = ['deleted', 'emptied', 'overwritten'] as const;
export type Harm = (typeof HARMS)[number];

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
