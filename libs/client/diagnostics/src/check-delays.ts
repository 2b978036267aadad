/** Finds the members that leaders and gateways regard as slow. */
import {
  type CommitDelay,
  type DelayCause,
  isMuchSlower,
  mainCause,
  totalDelayMs,
} from '@conclave/base';
import { MOVE_LEADER } from './advice/actions.js';
import { advice } from './advice/advice.js';
import { type Finding, type MemberFacts, memberDisplayName } from './facts.js';

const CAUSES: Readonly<Record<DelayCause, readonly [what: string, cure: string]>> = {
  disk: [
    'a slow disk',
    'check its disk for errors and for other load, or move the WAL to a dedicated disk with --wal-dir',
  ],
  cpu: [
    'a lack of CPU time',
    'raise its CPU limit, and check its host for other load, for swapping and for steal time',
  ],
  network: [
    'network delay or packet loss',
    'check the network between its host and the other members, for example with ping or mtr',
  ],
};

export function checkDelays(members: readonly MemberFacts[]): readonly Finding[] {
  const voters = members.flatMap((one) => {
    const delay = one.member.isLearner ? null : commitDelayOf(one);
    return delay === null ? [] : [{ one, delay, ms: totalDelayMs(delay) }];
  });
  const fastestMs = Math.min(...voters.map(({ ms }) => ms));
  return voters
    .filter(({ ms }) => isMuchSlower(ms, fastestMs))
    .map(({ one, delay, ms }) => {
      const [cause, cure] = CAUSES[mainCause(delay)];
      return {
        level: 'warning',
        code: 'slow-member',
        what: `${memberDisplayName(one)} is about ${ms - fastestMs} ms slower than the fastest member, mainly because of ${cause}`,
        why: 'all writes are delayed while this member is the leader or is needed for a quorum',
        cure:
          one.status?.leader === one.member.ID
            ? advice`${cure}; if it remains the leader, choose another: ${MOVE_LEADER}`
            : cure,
      };
    });
}

/** A process that does not run also sees its writes complete late, however fast its disk is. */
export function lacksCpu(one: MemberFacts): boolean {
  const delay = commitDelayOf(one);
  return delay !== null && isMuchSlower(delay.cpu, delay.disk);
}

function commitDelayOf({ metrics }: MemberFacts): CommitDelay | null {
  const name = 'conclave_commit_delay_seconds';
  if (metrics?.value(name) == null) return null;
  const ms = (cause: DelayCause) => Math.round(1_000 * (metrics.value(name, { cause }) ?? 0));
  return { disk: ms('disk'), cpu: ms('cpu'), network: ms('network') };
}
