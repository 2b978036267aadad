/**
 * Detects a mistyped `--data-dir`. A directory that does not exist is also what a lost disk looks like,
 * so it is refused only if the member's data is found next to it.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { sharesUrl } from '@conclave/recovery';
import { lockHolder } from '@conclave/storage';
import { readDirectories } from '../doctor/stored-copies.js';
import type { MemberConfig } from './member-config.js';

const ENTRIES_MAX = 1_000;
const DIRECTORIES_READ_MAX = 8;

/** Throws if the data directory does not exist, and a similar path has the data of this member. */
export async function checkDataIsNotElsewhere(config: MemberConfig): Promise<void> {
  const { name, dataDir, advertisePeerURLs } = config;
  if (fs.existsSync(dataDir)) return;
  const stopped = similarPaths(dataDir).filter(isStoppedMember).slice(0, DIRECTORIES_READ_MAX);
  for (const copy of (await readDirectories(stopped)).copies) {
    if (copy.type === 'archive') continue;
    const owner = copy.members.find(({ id }) => id === copy.memberId);
    if (owner?.name !== name && !sharesUrl(owner?.peerURLs ?? [], advertisePeerURLs)) continue;
    throw new Error(
      `${dataDir} does not exist, but ${copy.dataDir} has the data of ${name}; correct --data-dir, or create ${dataDir} if the member is to start there without that data`,
    );
  }
}

/** Returns the closest existing parent, and the paths in which the first missing component differs. */
function similarPaths(missing: string): string[] {
  let first = missing;
  while (!fs.existsSync(path.dirname(first))) first = path.dirname(first);
  const [parent, rest] = [path.dirname(first), path.relative(first, missing)];
  try {
    const entries = fs.readdirSync(parent).slice(0, ENTRIES_MAX);
    return [parent, ...entries.map((entry) => path.join(parent, entry, rest))];
  } catch {
    // This user may not list the parent.
    return [parent];
  }
}

function isStoppedMember(directory: string): boolean {
  const member = path.join(directory, 'member');
  return fs.existsSync(path.join(member, 'identity')) && lockHolder(member) === null;
}
