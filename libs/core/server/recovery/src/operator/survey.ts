/** The copies of a cluster's data that `conclavectl recover` and `conclavectl doctor` have found. */
import { hexId, type Damage } from '@conclave/base';
import type { DataSummary } from '../formats/recovery-status.js';
import { isSameCluster } from '../model/timelines.js';

export interface MemberCopy extends DataSummary {
  readonly type: 'running' | 'directory';
  readonly label: string;
  /** The `--name` of a running member. Empty for a directory. */
  readonly name: string;
  readonly hasLeader: boolean;
  /** Of a directory. It comes from the log if the identity file is damaged. */
  readonly incarnation?: bigint;
  /**
   * Damage that does not prevent `conclavectl recover continue`. If it is in the log, `lastIndex` is the last
   * entry that remains. If it is in the state, some rows cannot be read.
   */
  readonly damage?: Damage | undefined;
  /** Why not all rows of a directory were verified. They may be damaged although `damage` is not set. */
  readonly uncheckedReason?: string | undefined;
  /** The member cannot run on this directory, or has recorded that. */
  readonly isUnusable?: boolean;
  /** The directory has a request of `conclavectl recover`, which the next start carries out. */
  readonly isPrepared?: boolean;
}

export interface NamedMember {
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

export interface ArchiveCopy extends Pick<
  DataSummary,
  'clusterId' | 'archiveId' | 'lastIndex' | 'lastTerm' | 'commitIndex'
> {
  readonly type: 'archive';
  readonly label: string;
  readonly url: string;
  readonly keyFile: string | null;
  readonly timeline: number;
  readonly revision: number;
  /** The members at this point. Absent until the backup has been read, and for an etcd snapshot. */
  readonly members?: readonly NamedMember[];
  /** Absent unless a continuous backup has been replayed, because its listing has only terms. */
  readonly epochs?: DataSummary['epochs'];
  /** In RFC 3339 format. */
  readonly time: string;
}

export type Copy = MemberCopy | ArchiveCopy;

export interface Survey {
  /** After `selectCluster`, all are of one cluster. Running members come first, and the backup last. */
  readonly copies: readonly Copy[];
  /** Running members whose log position could not be read. */
  readonly uncompared: readonly string[];
  /** Directories and waiting processes that have data, but no comparable log position. */
  readonly unreadable: readonly string[];
  /** The processes that wait to join. With `hasData`, they cannot use their data. */
  readonly waiting?: readonly { readonly name: string; readonly hasData: boolean }[];
  /** The waiting processes for which `recover restore` has been run. */
  readonly restoring?: readonly string[];
  /** Sources that were not usable, and processes that are waiting to join. */
  readonly notes: readonly string[];
}

/**
 * Keeps the copies of one cluster, by default that of the first copy. Another cluster may have been
 * restored from this one, or be the one that it has replaced, so its data may be newer.
 */
export function selectCluster(survey: Survey, clusterId = survey.copies[0]?.clusterId): Survey {
  const others = survey.copies.filter((copy) => isSameCluster(copy, { clusterId }) === 'no');
  const notes = others.map(
    (copy) => `${copy.label} belongs to another cluster, ${hexId(copy.clusterId)}`,
  );
  return {
    ...survey,
    copies: survey.copies.filter((copy) => !others.includes(copy)),
    unreadable: [...survey.unreadable, ...others.map(({ label }) => label)],
    notes: [...survey.notes, ...notes],
  };
}

export function damagedPart(copy: Copy): Damage['part'] | undefined {
  return copy.type === 'archive' ? undefined : copy.damage?.part;
}
