/** Derives the membership, the quorum and any fork from the copies of a cluster's data. */
import { escapeText, hexId, quorumOf } from '@conclave/base';
import type { ListedMember } from '../formats/recovery-status.js';
import { areForked, newestFirst } from '../model/timelines.js';
import { votersOf } from '../model/quorum.js';
import { type Copy, type MemberCopy, type Survey, damagedPart } from './survey.js';

export interface Situation {
  /** Newest first. */
  readonly copies: readonly Copy[];
  readonly members: readonly ListedMember[];
  readonly voters: readonly ListedMember[];
  /** The voters of which no copy was found. */
  readonly missing: readonly ListedMember[];
  /** The voters that are not running. */
  readonly stopped: readonly ListedMember[];
  /** The stopped voters that cannot run on their data, so restarting them changes nothing. */
  readonly unusable: readonly ListedMember[];
  /** The stopped voters whose process waits with an empty data directory. */
  readonly empty: readonly ListedMember[];
  /** The newest running member that has a leader. */
  readonly serving: MemberCopy | undefined;
  /** Sources that have data, which may be newer than every copy. */
  readonly unknown: readonly string[];
}

export const nameOf = ({ id, name }: ListedMember): string => escapeText(name) || hexId(id);
export const isMemberCopy = (copy: Copy): copy is MemberCopy => copy.type !== 'archive';

export function situationOf(survey: Survey): Situation {
  // A member that has lost its data creates an empty log when it tries to join.
  const copies = survey.copies
    .filter(({ lastIndex }) => lastIndex > 0)
    .toSorted((a, b) => newestFirst(a, b) || damageRank(a) - damageRank(b));
  const held = copies.filter(isMemberCopy);
  const serving = held.find(({ hasLeader }) => hasLeader);
  const reference = serving ?? held.find((copy) => copy.members.length > 0);
  const members = reference === undefined ? [] : membersOf(reference, copies);
  const voters = votersOf(members);
  const without = (found: readonly MemberCopy[]): ListedMember[] =>
    voters.filter(({ id }) => !found.some(({ memberId }) => memberId === id));
  const stopped = without(held.filter(({ type }) => type === 'running')).filter(
    (one) => !survey.uncompared.includes(nameOf(one)),
  );
  const unknown = [...survey.uncompared, ...survey.unreadable];
  const waits = (member: ListedMember, withData: boolean): boolean =>
    survey.waiting?.some((one) => one.name === nameOf(member) && one.hasData === withData) ?? false;
  const empty = stopped.filter((one) => waits(one, false));
  const unusable = stopped.filter(
    (one) => waits(one, true) || (!empty.includes(one) && hasOnlyUnusableData(one, held)),
  );
  const missing = without(held);
  return { copies, members, voters, missing, stopped, unusable, empty, serving, unknown };
}

/** Of equally new copies, a recovery uses the least damaged one. */
function damageRank(copy: Copy): number {
  return [undefined, 'files', 'log', 'state'].indexOf(damagedPart(copy));
}

function hasOnlyUnusableData({ id }: ListedMember, held: readonly MemberCopy[]): boolean {
  const own = held.filter(({ memberId }) => memberId === id);
  return own.length > 0 && own.every((copy) => hasUnusableData(copy, held));
}

/** Whether `copy` is of the same cluster and timeline as `own`, and lists it as a member. */
export function isPeerOf(copy: MemberCopy, own: MemberCopy): boolean {
  return (
    copy.clusterId === own.clusterId &&
    copy.members.some(({ id }) => id === own.memberId) &&
    !areForked(copy, own)
  );
}

/** A peer stops a member whose log lacks entries that it has acknowledged. */
export function hasUnusableData(copy: MemberCopy, copies: readonly Copy[]): boolean {
  const isReverted = ({ acknowledged = [] }: MemberCopy): boolean =>
    acknowledged.some(({ id, index }) => id === copy.memberId && index > copy.lastIndex);
  // A restored cluster can have the member IDs of the old one.
  const peers = copies.filter(isMemberCopy).filter((peer) => !areForked(peer, copy));
  return copy.isUnusable === true || peers.some(isReverted);
}

/** A stopped member's state may predate the names, and a client port may withhold the URLs. */
export function membersOf(copy: MemberCopy, copies: readonly Copy[]): ListedMember[] {
  const listed = [copy, ...copies.filter(isMemberCopy)].flatMap(({ members }) => members);
  return copy.members.map((one) => {
    const known = (field: 'name' | 'peerURLs' | 'clientURLs'): ListedMember =>
      listed.find((other) => other.id === one.id && other[field].length > 0) ?? one;
    const { name } = known('name');
    return {
      ...one,
      name,
      peerURLs: known('peerURLs').peerURLs,
      clientURLs: known('clientURLs').clientURLs,
    };
  });
}

/**
 * Returns the copies that have forked from the serving or newest running member. A
 * directory counts only if it belongs to a stopped voter of a cluster that serves.
 */
export function forkedMembers({ copies, serving, stopped }: Situation): MemberCopy[] {
  const candidates = copies
    .filter(isMemberCopy)
    .filter(
      ({ type, memberId }) =>
        type === 'running' || (serving && stopped.some(({ id }) => id === memberId)),
    );
  const reference = serving ?? candidates[0];
  return candidates.filter((copy) => reference !== undefined && areForked(reference, copy));
}

/**
 * Returns the other forked directories, if a voter is missing. One of them may be on that
 * voter's host, under the identity of another member, so no step can name its place.
 */
export function strayDirectories(situation: Situation): MemberCopy[] {
  const { copies, serving, missing } = situation;
  if (serving === undefined || missing.length === 0) return [];
  const forked = forkedMembers(situation);
  return copies
    .filter(isMemberCopy)
    .filter((copy) => !forked.includes(copy) && areForked(serving, copy));
}

export function hasQuorumWithout({ voters }: Situation, absent: readonly ListedMember[]): boolean {
  return voters.length - absent.length >= quorumOf(voters.length);
}
