/** Compares copies of a cluster's data by their Raft logs. */
import { type Index, hexId, type Damage } from '@conclave/base';
import type { DataSummary } from '@conclave/member';
import { lastCommonIndex } from '@conclave/statemachine';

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
  /** In RFC 3339 format. */
  readonly time: string;
}

export type Copy = MemberCopy | ArchiveCopy;

export interface Survey {
  /** After `selectCluster`, all are of one cluster. Running members come first, and the backup last. */
  readonly copies: readonly Copy[];
  /** Running members that do not report their log position, such as those of an earlier release. */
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
  const others = survey.copies.filter((copy) => copy.clusterId !== clusterId);
  const notes = others.map(
    (copy) => `${copy.label} belongs to another cluster, ${hexId(copy.clusterId)}`,
  );
  return {
    ...survey,
    copies: survey.copies.filter((copy) => copy.clusterId === clusterId),
    unreadable: [...survey.unreadable, ...others.map(({ label }) => label)],
    notes: [...survey.notes, ...notes],
  };
}

/** Sorts the most up-to-date log first (Raft paper, section 5.4.1). */
export function newestFirst(a: Copy, b: Copy): number {
  return b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;
}

/** Returns the last index up to which `choice` has every entry of `other` that may be committed. */
export function retainedIndex(choice: Copy, other: Copy): Index {
  if (choice.type === 'archive' || other.type === 'archive') {
    return fits(choice, other) && fits(other, choice) ? retainedByTerm(choice, other) : 0;
  }
  const hasEpochs = choice.epochs.length > 0 && other.epochs.length > 0;
  if (hasEpochs) return lastCommonIndex(choice, other);
  // The point at which they forked is then unknown.
  return provesFork(choice, other) || provesFork(other, choice) ? 0 : retainedByTerm(choice, other);
}

/**
 * For copies of which one has no epochs. `copy` proves a fork if it has found one, or if it starts an
 * epoch where `other` has committed another entry.
 */
function provesFork(copy: MemberCopy, other: MemberCopy): boolean {
  if (copy.forkedPeers?.includes(other.memberId)) return true;
  return copy.epochs.some(({ index }) => index <= Math.min(copy.commitIndex, other.commitIndex));
}

/** Without epochs, this relies on Raft: a log with a later term has all earlier committed entries. */
function retainedByTerm(choice: Copy, other: Copy): Index {
  const certain = choice.lastTerm >= other.lastTerm ? choice.lastIndex : choice.commitIndex;
  return Math.min(certain, other.lastIndex);
}

/** A cluster that was created again with the same flags has the same cluster ID, and similar terms. */
export function haveDifferentBackups(a: Copy, b: Copy): boolean {
  return Boolean(a.archiveId && b.archiveId && a.archiveId !== b.archiveId);
}

/** False if `copy` is the backup, and its last entry cannot belong to the timeline of `member`. */
function fits(copy: Copy, member: Copy): boolean {
  if (copy.type !== 'archive' || member.type === 'archive') return true;
  if (haveDifferentBackups(copy, member)) return false;
  const { lastIndex: index, lastTerm: term } = copy;
  const known = [...member.epochs, { index: member.lastIndex, term: member.lastTerm }];
  // Terms never decrease along a log. Only a committed entry is evidence.
  return known
    .filter((entry) => entry.index <= member.commitIndex)
    .every(
      (entry) =>
        (entry.index > index || entry.term <= term) && (entry.index < index || entry.term >= term),
    );
}

/** Reports whether each copy has committed entries that the other lacks. */
export function areForked(a: Copy, b: Copy): boolean {
  return retainedIndex(a, b) < b.commitIndex && retainedIndex(b, a) < a.commitIndex;
}

/** Returns the copies that have committed entries which `choice` lacks. */
export function copiesAhead(choice: Copy, copies: readonly Copy[]): Copy[] {
  return copies.filter((other) => retainedIndex(choice, other) < other.commitIndex);
}

export function damagedPart(copy: Copy): Damage['part'] | undefined {
  return copy.type === 'archive' ? undefined : copy.damage?.part;
}
