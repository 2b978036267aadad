/** Bootstraps a cluster of one member on in-memory storage, with the V2 and Insight services. */
import { NO_PROBE } from '@conclave/base';
import { attachInsight } from '@conclave/insight';
import {
  Member,
  type MemberOptions,
  type MemberPorts,
  newClusterLog,
  openMember,
} from '@conclave/member';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { V2Keys, v2Attachment } from '@conclave/v2-service';
import { LocalNetwork } from './local-network.js';
import { localPorts } from './member-ports.js';
import { MemoryHome } from './memory-home.js';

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
  openMember(
    home,
    { identity, initialLog: newClusterLog(known) },
    { logSegmentBytes: LOG_SEGMENT_BYTES, store: {}, featureSupported: FEATURE_SUPPORTED },
    { ...ports, v2: new V2Keys() },
    (failure, opened) => {
      if (opened === null) return given.fatal(`cannot open the member: ${failure?.message}`);
      const defaults = localPorts(1n, new LocalNetwork(scheduler), ports);
      const member = new Member(opened, options, { ...defaults, ...given });
      member.attach(v2Attachment(member.replica));
      attachInsight(member);
      done(member);
    },
  );
}
