/**
 * The version of a data directory, which is the format number of `member/identity`. Version 2 has new
 * names for the log's files. The number changes before the first rename, so a build that lacks
 * version 2 rejects the directory, and does not replace the member because its log seems to be lost.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { decodeChecksummed } from '../files/checksummed-text.js';

export const DirectoryFormat = { LEGACY: 1, CURRENT: 2 } as const;

/** Returns false if the identity cannot be read. */
export function hasCurrentNames(member: string): boolean {
  try {
    const file = path.join(member, 'identity');
    decodeChecksummed(fs.readFileSync(file), DirectoryFormat.CURRENT, file);
    return true;
  } catch {
    return false;
  }
}
