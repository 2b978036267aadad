/** The rules for an admission that the applicant and the leader share. */
import { hexId } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';
import type { KnownPeer } from '../formats/identities.js';

type Applicant = Pick<KnownPeer, 'name' | 'peerURLs'>;

export function sharesUrl(a: readonly string[], b: readonly string[]): boolean {
  return a.some((url) => b.includes(url));
}

/**
 * Returns the member that `applicant` would replace, null if there is none, or the reason why it
 * cannot join. A member that has never started has no name, and is identified by its peer URLs.
 */
export function findPredecessor<T extends KnownPeer>(
  members: readonly T[],
  { name, peerURLs }: Applicant,
): T | null | string {
  const atUrls = members.filter((member) => sharesUrl(member.peerURLs, peerURLs));
  const other = atUrls.find((member) => member.name !== '' && member.name !== name);
  if (other !== undefined) {
    return `member ${hexId(other.id)} has the same peer URL but the name "${other.name}"; use that name, or remove the member`;
  }
  const matches = atUrls.length > 0 ? atUrls : members.filter((member) => member.name === name);
  if (matches.length <= 1) return matches[0] ?? null;
  const ids = matches.map((member) => hexId(member.id)).join(', ');
  return `members ${ids} all match the name "${name}" or its peer URLs; remove the dead one`;
}

/**
 * A learner that promotes itself is added with its name, and its incarnation is its ID. Any other was
 * added by an operator, or replaces one that was.
 */
export function isPermanentLearner({ id, name, isLearner, incarnation }: MemberRecord): boolean {
  return isLearner && (incarnation === 0n ? name === '' : incarnation !== id);
}

export function stillRunning({ id, peerURLs }: KnownPeer): string {
  return `member ${hexId(id)} at ${peerURLs.join()} has the same name and is running; use another --name, or remove that member`;
}
