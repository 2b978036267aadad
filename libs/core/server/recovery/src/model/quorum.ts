/** Decides whether copies form a quorum. */
import { quorumOf } from '@conclave/base';
import type { Answer, CopyMember, DataCopy } from './data-copy.js';
import { areForked } from './timelines.js';

export interface QuorumRule {
  /**
   * With `id`, a copy votes under its member ID, or by its URL if it has reported no ID.
   *
   * With `address`, any process at a voter's URL counts as that voter. `--force-new-cluster` uses this, because
   * such a process may be the voter's replacement, which the list does not have yet.
   */
  readonly match: 'id' | 'address';
}

export function votersOf<T extends Pick<CopyMember, 'isLearner'>>(members: readonly T[]): T[] {
  return members.filter(({ isLearner }) => !isLearner);
}

/**
 * Reports whether `copies` include a majority of the voters that `reference` lists. A copy that is known
 * to have forked from it cannot vote there. The result is `unknown` if `reference` has no member list.
 */
export function formsQuorum(
  reference: DataCopy,
  copies: readonly DataCopy[],
  { match }: QuorumRule = { match: 'id' },
): Answer {
  const voters = votersOf(reference.members ?? []);
  if (voters.length === 0) return 'unknown';
  const isVoter = ({ memberId, url }: DataCopy, { id, peerURLs }: CopyMember): boolean =>
    url !== undefined && (match === 'address' || memberId === undefined)
      ? peerURLs.includes(url)
      : memberId === id;
  const present = voters.filter((voter) =>
    copies.some((copy) => isVoter(copy, voter) && !areForked(reference, copy)),
  );
  return present.length >= quorumOf(voters.length) ? 'yes' : 'no';
}

/** A leader that has lost its quorum steps down only after a timeout, so the voters are counted too. */
export function isServing(copy: DataCopy, running: readonly DataCopy[]): boolean {
  return copy.hasLeader === true && formsQuorum(copy, running) === 'yes';
}

/**
 * Reports whether a member that is about to be forced would have a quorum if it started as usual, by the list
 * of any peer. `self` is null if it cannot run on its data.
 */
export function wouldHaveQuorum(self: DataCopy | null, peers: readonly DataCopy[]): boolean {
  const voting = self === null ? peers : [self, ...peers];
  return peers.some(
    (peer) => peer.hasLeader === true || formsQuorum(peer, voting, { match: 'address' }) === 'yes',
  );
}
