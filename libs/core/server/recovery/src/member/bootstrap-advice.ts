/**
 * Explains how to continue a bootstrap that waits for other members. An unreachable
 * member may have data, so only the operator can decide that it is lost.
 */
import { shellWord } from '@conclave/base';
import type { ContactReply } from '../formats/join-messages.js';
import type { ConfiguredMember, ConfiguredMembers, StartFacts } from './facts.js';
import { sharesUrl } from './join-rule.js';

const HAS_DATA = ['member', 'unsupported', 'bootstrapping'];
const JOIN_INSTEAD =
  'to join a running cluster, add this member with `conclavectl member add` unless that is done, and start it with --initial-cluster-state existing';
const RESTORE_ELSEWHERE =
  'To restore on other machines, delete the discovery token and create it again (see "Restore on new machines" in docs/guides/operators/discovery.md)';

/** `hasConsented`: only other members keep this one from bootstrapping. Returns null without advice. */
export function bootstrapAdvice(
  { flags, survivors }: StartFacts,
  { members, source = 'flags', publishedId = null, obstacle }: ConfiguredMembers,
  replies: readonly ContactReply[],
  hasConsented: boolean,
): string | null {
  if (survivors.length > 0) return null;
  if (flags.autoJoin === null && replies.some(({ reply }) => HAS_DATA.includes(reply.type)))
    return JOIN_INSTEAD;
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
  const ifLost = `${start}. If the cluster has run before, follow docs/guides/operators/emergencies.md. Only if it has never run, and ${absent.length === 1 ? 'that machine is' : 'those machines are'} permanently lost`;
  // Only `--auto-join` repeats the discovery.
  const restart = flags.autoJoin === null ? ', and restart the other members' : '';
  if (source === 'dns')
    return `${ifLost}, remove or replace the SRV records that point there${restart}`;
  if (source === 'flags') {
    const rest = members.filter((member) => !isUnreachable(member));
    const list = rest.flatMap(({ name, peerURLs }) => peerURLs.map((url) => `${name}=${url}`));
    return `${ifLost}, restart the other members with \`--initial-cluster ${shellWord(list.join())}\`, and add replacements later`;
  }
  if (publishedId !== null) {
    return `${start}, or a replacement with the same name and peer URL. ${RESTORE_ELSEWHERE}`;
  }
  const commands = absent.map(({ deleteCommand = '' }) => `\`${deleteCommand}\``).join(' and ');
  return `${ifLost}, delete the ${absent.length === 1 ? 'registration' : 'registrations'} with ${commands}${restart}. A waiting or new member then registers instead${areAllAbsent ? `. ${RESTORE_ELSEWHERE}` : ''}`;
}
