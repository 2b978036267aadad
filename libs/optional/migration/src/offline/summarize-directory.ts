/** Describes a member's data directory. It takes no lock and modifies none of the member's files. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type DataSummary,
  FORCE_RECORD,
  REQUEST_FILE,
  readAcknowledged,
  readJoinRecord,
} from '@conclave/member';
import { readMemberFilesSync } from '@conclave/storage';
import { readDirectory } from '@conclave/storage/inspect';

export interface DirectorySummary extends DataSummary {
  /** The member has recorded that it cannot run on this data. */
  readonly isUnusable: boolean;
  /** `conclavectl recover` has left a request for the next start. */
  readonly isPrepared: boolean;
}

/** Throws if the directory is damaged or is not a member's. */
export async function summarizeDirectory(directory: string): Promise<DirectorySummary> {
  const dataDir = path.resolve(directory);
  const { identity } = readMemberFilesSync(dataDir);
  const { damage, committed, ...contents } = await readDirectory(dataDir);
  if (damage !== null) {
    throw new Error(
      `${damage}; its readable part has committed entries up to index ${committed.index}`,
    );
  }
  const hasForceRecord = fs.existsSync(path.join(dataDir, 'member', FORCE_RECORD));
  const read = (name: string): Uint8Array | null => {
    const file = path.join(dataDir, 'member', name);
    return fs.existsSync(file) ? fs.readFileSync(file) : null;
  };
  const record = readJoinRecord({ read: () => read('join') });
  return {
    ...identity,
    ...contents,
    dataDir,
    commitIndex: committed.index,
    hasForceRecord,
    acknowledged: readAcknowledged((name) => read(`peers/${name}`)),
    isUnusable: Boolean(record?.unusable),
    isPrepared: fs.existsSync(path.join(dataDir, REQUEST_FILE)),
    // A member that has enabled automatic joining since its first start has no record of that.
    autoJoins: record?.decision || record?.promotes ? true : undefined,
  };
}
