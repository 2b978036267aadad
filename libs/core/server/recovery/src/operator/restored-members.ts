/**
 * Compares the members that a restore would start with those that the cluster has had. `--initial-cluster`
 * is ignored after the first start, so it is outdated after every membership change.
 *
 * All hosts read the same backup. If each one's list equals the backup's, they form one cluster. Lists
 * with the same names cannot form two, because their quorums would share a member.
 */
import { escapeText } from '@conclave/base';
import { sharesUrl } from '../member/join-rule.js';
import { votersOf } from '../model/quorum.js';
import type { NamedMember } from './survey.js';

type Members = readonly NamedMember[];

const urlsOf = (members: Members): string[] =>
  votersOf(members).flatMap(({ peerURLs }) => peerURLs);
const covers = (a: Members, b: Members): boolean =>
  urlsOf(b).every((url) => urlsOf(a).includes(url));
const namesOf = (members: Members): string =>
  votersOf(members)
    .map(({ name }) => name)
    .sort()
    .join();

/** Describes the lists if they disagree. An empty list is unknown. */
export function memberListConflict(
  configured: Members,
  data: Members,
  backup: Members,
): string | null {
  const all = [configured, data, backup];
  if (all.every((list) => votersOf(list).length <= 1)) return null;
  // A backup from other addresses is being restored on new hosts.
  const isRelated = sharesUrl(urlsOf(backup), urlsOf(configured));
  // The data confirms the addresses to which members have moved since the backup.
  const hasMoved = namesOf(configured) === namesOf(backup) && covers(data, configured);
  const reference = isRelated && !hasMoved ? backup : data;
  if (reference.length === 0) return null;
  if (covers(configured, [...data, ...reference]) && covers(reference, configured)) return null;
  const nameAt = (url: string): string =>
    all.flat().find(({ name, peerURLs }) => name !== '' && peerURLs.includes(url))?.name ?? 'NAME';
  return Object.entries({ configuration: configured, data, backup })
    .filter(([, list]) => list.length > 0)
    .map(([source, list]) => {
      const entries = urlsOf(list).map((url) => escapeText(`${nameAt(url)}=${url}`));
      return `the ${source} lists ${entries.sort().join()}`;
    })
    .join('; ');
}

/** Returns how to resolve a conflict. It advises a list only if `memberListConflict` accepts that list. */
export function memberListRemedy(
  data: Members,
  backup: Members,
  peerURLs: readonly string[],
): string {
  const [source] =
    Object.entries({ backup, data }).find(
      ([, list]) =>
        sharesUrl(urlsOf(list), peerURLs) && memberListConflict(list, data, backup) === null,
    ) ?? [];
  const everywhere = 'on every member, including those that are already prepared';
  return source === undefined
    ? `The members have changed, so no list can be verified. Set --initial-cluster to the intended members ${everywhere}, and add --accept other-members`
    : `Set --initial-cluster to the list of the ${source} ${everywhere}. To restore with other members, set the same list on all of them, and add --accept other-members`;
}
