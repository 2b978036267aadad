/** Bootstraps a cluster of one member on in-memory storage, with the V2 and Insight services. */
import { NO_PROBE } from '@conclave/base';
import { attachInsight } from '@conclave/insight';
import { type Member, type MemberOptions, type MemberPorts, newClusterLog } from '@conclave/member';
import { MemoryHome } from './memory-home.js';
import { newMemoryMember, openMemoryMember } from './memory-member.js';

/** Segments are allocated in full, so they are smaller than in production. */
const LOG_SEGMENT_BYTES = 4 * 1024 * 1024;

export type SoleMemberPorts = Pick<MemberPorts, 'clock' | 'scheduler' | 'random' | 'fatal'> &
  Partial<MemberPorts>;

/** The caller must start a `PollLoop`. The member serves clients once its replica is published. */
export function openSoleMember(
  options: MemberOptions,
  given: SoleMemberPorts,
  done: (member: Member) => void,
): void {
  const { scheduler, random } = given;
  const known = [{ id: 1n, name: options.name, peerURLs: [...options.peerURLs] }];
  const home = new MemoryHome({ log: scheduler, state: scheduler, random: random.fork() });
  const ports = { probe: NO_PROBE, peerFiles: home.peerFiles, known, ...given };
  const identity = { clusterId: 7n, memberId: 1n, incarnation: 1n };
  const bootstrap = { identity, initialLog: newClusterLog(known) };
  openMemoryMember(home, bootstrap, { logSegmentBytes: LOG_SEGMENT_BYTES }, ports, (opened) => {
    if (opened instanceof Error) return given.fatal(`cannot open the member: ${opened.message}`);
    const member = newMemoryMember(opened, options, ports);
    attachInsight(member);
    done(member);
  });
}
