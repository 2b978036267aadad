/** The columns of a member, in a table or separated by commas. */
import { hexId } from '@conclave/base';
import type { Member } from '@conclave/wire';

export const MEMBER_HEADERS = ['ID', 'STATUS', 'NAME', 'PEER ADDRS', 'CLIENT ADDRS', 'IS LEARNER'];

export function memberCells(member: Member): readonly string[] {
  return [
    hexId(member.ID),
    member.name === '' ? 'unstarted' : 'started',
    member.name,
    member.peerURLs.join(','),
    member.clientURLs.join(','),
    String(member.isLearner),
  ];
}
