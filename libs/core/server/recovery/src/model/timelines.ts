/**
 * Compares the timelines of two copies (ADR 23).
 *
 * Terms and indexes are reused after disks are reverted, wiped or cloned, so only epochs prove that two logs
 * are identical up to an index. Without epochs, the functions here assume that Raft's rules have held unless
 * there is evidence against that, and `relationOf` returns `unknown`.
 */
import type { Index } from '@conclave/base';
import type { Answer, DataCopy } from './data-copy.js';

/** What one copy is to another, by their committed entries. After a `fork`, each has some that the other lacks. */
export type Relation = 'equal' | 'ancestor' | 'descendant' | 'fork' | 'unknown';

/**
 * Cluster IDs are derived from flags, so a cluster that was bootstrapped or restored again can have the same
 * one. Only the origin confirms it.
 */
export function isSameCluster(
  a: Pick<DataCopy, 'clusterId' | 'origin'>,
  b: Pick<DataCopy, 'clusterId' | 'origin'>,
): Answer {
  if (a.clusterId !== b.clusterId) return 'no';
  if (!a.origin || !b.origin) return 'unknown';
  return a.origin === b.origin ? 'yes' : 'no';
}

export function relationOf(copy: DataCopy, other: DataCopy): Relation {
  const [isBehind, isAhead] = [lacksCommitted(copy, other), lacksCommitted(other, copy)];
  if (isBehind && isAhead) return 'fork';
  if (!haveComparableEpochs(copy, other)) return 'unknown';
  return isBehind ? 'ancestor' : isAhead ? 'descendant' : 'equal';
}

export function areForked(a: DataCopy, b: DataCopy): boolean {
  return relationOf(a, b) === 'fork';
}

/** Returns the copies that have committed entries which `choice` lacks. */
export function copiesAhead<T extends DataCopy>(choice: DataCopy, copies: readonly T[]): T[] {
  return copies.filter((other) => lacksCommitted(choice, other));
}

/** Sorts the most up-to-date log first (Raft paper, section 5.4.1). The order means nothing after a fork. */
export function newestFirst(a: DataCopy, b: DataCopy): number {
  return b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;
}

/** Returns the most up-to-date copy that has all committed entries of the others. After a fork, none has. */
export function newestCopy<T extends DataCopy>(copies: readonly T[]): T | undefined {
  return copies.toSorted(newestFirst).find((one) => copiesAhead(one, copies).length === 0);
}

/**
 * Returns the entries of `other` that are lost if the cluster continues from `choice`. It includes those that
 * are not known to be committed. The result is `unknown` if no common entry was found.
 */
export function lostEntries(
  choice: DataCopy,
  other: DataCopy,
): { readonly first: Index; readonly last: Index } | 'none' | 'unknown' {
  const retained = retainedIndex(choice, other);
  if (retained >= other.lastIndex) return 'none';
  return retained === 0 ? 'unknown' : { first: retained + 1, last: other.lastIndex };
}

/** Returns the last index up to which `choice` has every entry of `other` that may be committed. */
export function retainedIndex(choice: DataCopy, other: DataCopy): Index {
  if (contradicts(choice, other) || contradicts(other, choice)) return 0;
  if (haveComparableEpochs(choice, other)) return lastCommonIndex(choice, other);
  // In Raft, a log with a later term has all earlier committed entries.
  const certain = choice.lastTerm >= other.lastTerm ? choice.lastIndex : choice.commitIndex;
  return Math.min(certain, other.lastIndex);
}

/** A cluster that was created again with the same flags has the same cluster ID, and similar terms. */
export function haveDifferentBackups(a: DataCopy, b: DataCopy): boolean {
  return Boolean(a.archiveId && b.archiveId && a.archiveId !== b.archiveId);
}

function lacksCommitted(copy: DataCopy, other: DataCopy): boolean {
  return retainedIndex(copy, other) < other.commitIndex;
}

/** A summary lists only the latest epochs, which may all begin after the end of the other log. */
function haveComparableEpochs(a: DataCopy, b: DataCopy): boolean {
  const end = Math.min(a.lastIndex, b.lastIndex);
  return [a, b].every(
    ({ type, epochs: [first] = [] }) =>
      first !== undefined && (type !== 'summary' || first.index <= end),
  );
}

function lastCommonIndex(a: DataCopy, b: DataCopy): Index {
  const endOf = ({ epochs = [], lastIndex }: DataCopy, i: number): Index =>
    (epochs[i + 1]?.index ?? lastIndex + 1) - 1;
  const ends = new Map(a.epochs?.map(({ id }, i) => [id, endOf(a, i)]));
  const { epochs = [] } = b;
  const shared = epochs.findLastIndex(({ id }) => id > 0 && ends.has(id));
  return Math.min(ends.get(epochs[shared]?.id ?? 0) ?? 0, endOf(b, shared));
}

/** Reports whether `copy` shows that `other` is on another timeline, without showing where they forked. */
function contradicts(copy: DataCopy, other: DataCopy): boolean {
  if (copy.type === 'summary') return isSameCluster(copy, other) === 'no';
  if (other.type === 'archive') return copy.type !== 'archive' && excludesBackup(copy, other);
  if (copy.type === 'archive' || haveComparableEpochs(copy, other)) return false;
  if (copy.forkedPeers?.some((id) => id === other.memberId)) return true;
  // `other` has no epochs, and has committed another entry where `copy` starts one.
  const committed = Math.min(copy.commitIndex, other.commitIndex);
  return copy.epochs?.some(({ index }) => index <= committed) === true;
}

/** Terms never decrease along a log. Only a committed entry is evidence. */
function excludesBackup(member: DataCopy, backup: DataCopy): boolean {
  if (haveDifferentBackups(member, backup)) return true;
  const { lastIndex, lastTerm } = backup;
  return [...(member.epochs ?? []), { index: member.lastIndex, term: member.lastTerm }].some(
    ({ index, term = lastTerm }) =>
      index <= member.commitIndex &&
      ((index <= lastIndex && term > lastTerm) || (index >= lastIndex && term < lastTerm)),
  );
}
