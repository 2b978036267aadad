/** Describes a member's data directory. It takes no lock and modifies none of the member's files. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { readAcknowledged } from '@conclave/member';
import {
  type DataSummary,
  FORCE_RECORD,
  type MemberIdentity,
  REQUEST_FILE,
  readJoinRecord,
} from '@conclave/recovery';
import { readMemberFilesSync } from '@conclave/storage';
import { readDirectory, findDamagedFiles, verifyRows } from '@conclave/storage/inspect';
import type { Damage, Verdict } from '@conclave/base';

export interface DirectorySummary extends DataSummary, MemberIdentity {
  /** The member cannot run on this data, or has recorded that. */
  readonly isUnusable: boolean;
  /** `conclavectl recover` has left a request for the next start. */
  readonly isPrepared: boolean;
  /** See `MemberCopy`. */
  readonly damage: Damage | undefined;
  readonly uncheckedReason: string | undefined;
}

/** Reading all rows of a large state would delay a recovery. */
const VERIFY_MS_MAX = 10_000;

/** Throws if the state is unreadable, or if the directory is not a member's. */
export async function summarizeDirectory(
  directory: string,
  walDir?: string | null,
): Promise<DirectorySummary> {
  const dataDir = path.resolve(directory);
  const readIdentity = (): MemberIdentity => readMemberFilesSync(dataDir).identity;
  if (!fs.existsSync(path.join(dataDir, 'member'))) readIdentity();
  const { damage, salvage, committed, ...contents } = await readDirectory(dataDir, { walDir });
  const identity = salvage?.identity ?? readIdentity();
  if (damage !== null && salvage === undefined) {
    throw new Error(
      `${damage}; its readable part has committed entries up to index ${committed.index}`,
    );
  }
  const lost =
    committed.index > contents.lastIndex
      ? `; the member had committed entries up to index ${committed.index}`
      : '';
  const verdict: Verdict =
    salvage && damage !== null
      ? { type: 'damaged', part: salvage.part, message: damage + lost }
      : await verifyRowsInTime(dataDir);
  const damagedFiles = await findDamagedFiles(dataDir);
  const hasForceRecord = fs.existsSync(path.join(dataDir, 'member', FORCE_RECORD));
  const read = (name: string): Uint8Array | null => {
    const file = path.join(dataDir, 'member', name);
    return fs.existsSync(file) && !damagedFiles.has(name) ? fs.readFileSync(file) : null;
  };
  const record = readJoinRecord({ read: () => read('join') });
  return {
    ...identity,
    ...contents,
    dataDir,
    commitIndex: Math.min(committed.index, contents.lastIndex),
    damage: verdict.type === 'damaged' ? verdict : undefined,
    uncheckedReason: verdict.type === 'unknown' ? verdict.message : undefined,
    hasForceRecord,
    acknowledged: readAcknowledged((name) => read(`peers/${name}`)),
    isUnusable: Boolean(record?.unusable ?? salvage),
    isPrepared: fs.existsSync(path.join(dataDir, REQUEST_FILE)),
    // A member that has enabled automatic joining since its first start has no record of that.
    autoJoins: record?.decision || record?.promotes ? true : undefined,
  };
}

async function verifyRowsInTime(dataDir: string): Promise<Verdict> {
  const signal = AbortSignal.timeout(VERIFY_MS_MAX);
  const verdict = await verifyRows(dataDir, signal);
  if (verdict.type !== 'unknown' || !signal.aborted) return verdict;
  return { type: 'unknown', message: `the check was stopped after ${VERIFY_MS_MAX / 1_000} s` };
}
