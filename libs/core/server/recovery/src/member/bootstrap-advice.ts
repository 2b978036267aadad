/**
 * Explains how to continue a bootstrap with `--auto-join` that waits for other members. An unreachable
 * member may have data, so only the operator can decide that it is lost.
 */
import { shellWord } from '@conclave/base';
import type { ContactReply } from '../formats/join-messages.js';
import type { ConfiguredMember, ConfiguredMembers } from './facts.js';
import { sharesUrl } from './join-rule.js';

const RESTORE_ELSEWHERE =
  'To restore on other machines, delete the discovery token and create it again (see "Restore on new machines" in docs/guides/operators/discovery.md)';

/** `hasConsented`: only other members keep this one from bootstrapping. Returns null without advice. */
export function bootstrapAdvice(
  { members, source = 'flags', publishedId = null, obstacle }: ConfiguredMembers,
  replies: readonly ContactReply[],
  hasConsented: boolean,
): string | null {
  const isUnreachable = ({ peerURLs }: ConfiguredMember): boolean =>
    replies.some((one) => one.reply.type === 'unreachable' && sharesUrl(one.peerURLs, peerURLs));
  const absent = members.filter(isUnreachable);
  const areAllAbsent = absent.length > 0 && absent.length === members.length;
  if (areAllAbsent && publishedId !== null && !hasConsented) {
    return `start the members that the discovery token lists. ${RESTORE_ELSEWHERE}`;
  }
  if (absent.length === 0 || !(hasConsented || obstacle)) return obstacle?.advice ?? null;
  const label = ({ name, peerURLs }: ConfiguredMember): string =>
    source === 'dns' ? peerURLs.join() : `"${name}" at ${peerURLs.join()}`;
  const start = `start ${absent.map(label).join(' and ')}`;
  const ifLost = `${start}. If this is a new cluster and ${absent.length === 1 ? 'that machine is' : 'those machines are'} permanently lost`;
  if (source === 'dns') return `${ifLost}, remove or replace the SRV records that point there`;
  if (source === 'flags') {
    const rest = members.filter((member) => !isUnreachable(member));
    const list = rest.flatMap(({ name, peerURLs }) => peerURLs.map((url) => `${name}=${url}`));
    return `${ifLost}, restart the other members with \`--initial-cluster ${shellWord(list.join())}\`, and add replacements later`;
  }
  if (publishedId !== null) {
    return `${start}, or a replacement with the same name and peer URL. ${RESTORE_ELSEWHERE}`;
  }
  const commands = absent.map(({ deleteCommand = '' }) => `\`${deleteCommand}\``).join(' and ');
  return `${ifLost}, delete the ${absent.length === 1 ? 'registration' : 'registrations'} with ${commands}. A waiting or new member then registers instead${areAllAbsent ? `. ${RESTORE_ELSEWHERE}` : ''}`;
}
