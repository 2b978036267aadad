/** Restores the backup file that `conclavectl recover restore` has left in the data directory. */
import { type MemberDirectory, RequestFiles } from '@conclave/storage';
import type { ProgressReporter } from '../progress-reporter.js';
import { type NewCluster, type NewMemberReport, fillMember } from './new-member.js';
import { openBackupFile } from './restore-snapshot.js';

/** As JSON, this is the value of a request's restore point. */
export interface StagedPoint extends Pick<NewCluster, 'revisionGap' | 'highestRevision'> {
  /** Identifies the file. It is derived from the contents, so it is the same on every member. */
  readonly staged: string;
}

export async function restoreStagedPoint(
  home: MemberDirectory,
  { staged, ...options }: StagedPoint,
  member: Pick<NewCluster, 'clusterId' | 'memberId' | 'members' | 'incarnation'>,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const file = new RequestFiles(home.path).backup(staged);
  const source = await openBackupFile({ file, skipHashCheck: false }, bar);
  const cluster = { ...options, ...member, bumpRevision: 0 };
  return fillMember(home, source, cluster, bar).finally(() => source.close());
}
