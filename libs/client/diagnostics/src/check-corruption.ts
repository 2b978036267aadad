/** Checks that the members have the same data, and whether a member that differs can be replaced. */
import { hexId, quorumOf } from '@conclave/base';
import { AlarmType } from '@conclave/wire';
import { DISARM } from './advice/actions.js';
import { advice } from './advice/advice.js';
import { type ClusterFacts, type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import { isMemberUp } from './member-state.js';

type Remedy = Pick<Finding, 'cure' | 'isBlocked' | 'rejoins'>;

const COMPARE_WITH_BACKUP: Remedy = {
  cure: 'keep every data directory, and compare each member with a backup to find the correct data (see docs/guides/operators/emergencies.md)',
  isBlocked: true,
};

/** A replacement copies the data of the other voters, so they must be correct and form a quorum. */
function replacementAdvice(
  one: MemberFacts,
  suspects: readonly MemberFacts[],
  members: readonly MemberFacts[],
): Remedy {
  const voters = members.filter(({ member }) => !member.isLearner);
  const intact = voters.filter((other) => !suspects.includes(other));
  const quorum = quorumOf(voters.length);
  if (intact.length < quorum) return COMPARE_WITH_BACKUP;
  if (intact.filter((other) => isMemberUp(other, members)).length < quorum) {
    const cure = 'restart the unreachable members first, because the quorum depends on this member';
    return { cure, isBlocked: true };
  }
  const rejoins = memberDisplayName(one);
  return {
    cure: advice`let ${rejoins} rejoin without its data (\`recover rejoin\`); when no member with different data remains, run: ${DISARM}`,
    rejoins,
  };
}

export function checkCorruption({ members, alarms }: ClusterFacts): readonly Finding[] {
  const corrupt = (alarms ?? []).filter(({ alarm }) => alarm === AlarmType.CORRUPT);
  const suspects = members.filter(({ member }) => corrupt.some((a) => a.memberID === member.ID));
  const isUnattributed = corrupt.some(({ memberID }) => memberID === 0n);
  const adviceFor = (one: MemberFacts | undefined): Remedy => {
    if (isUnattributed) return COMPARE_WITH_BACKUP;
    if (one !== undefined) return replacementAdvice(one, suspects, members);
    // The command disarms every alarm.
    if (suspects.length === 0) return { cure: DISARM };
    return { cure: 'resolve the other CORRUPT alarms first', isBlocked: true };
  };
  const alarmFindings = corrupt.map(({ memberID }): Finding => {
    const one = members.find(({ member }) => member.ID === memberID);
    return {
      level: 'trouble',
      code: 'corrupt',
      rejectsWrites: 'cluster',
      what:
        one === undefined
          ? memberID === 0n
            ? 'the CORRUPT alarm is active: the members have different data, and no majority agrees'
            : `the CORRUPT alarm is still active for removed member ${hexId(memberID)}`
          : `the CORRUPT alarm is active: the data on ${memberDisplayName(one)} differs from the other members`,
      why: 'all writes are rejected until the alarm is disarmed, and reads from a corrupt member may be wrong',
      ...adviceFor(one),
    };
  });
  return alarmFindings.length > 0 ? alarmFindings : differentHashes(members);
}

/** Hashes are comparable only between members with the same compaction revision. */
function differentHashes(members: readonly MemberFacts[]): readonly Finding[] {
  const groups = new Map<string, MemberFacts[]>();
  const hashed = members.filter(({ hash }) => hash !== null);
  const [first] = hashed;
  for (const one of hashed) {
    if (one.hash?.compactRevision !== first?.hash?.compactRevision) continue;
    const hash = String(one.hash?.hash);
    groups.set(hash, [...(groups.get(hash) ?? []), one]);
  }
  const [most, ...rest] = [...groups.values()].toSorted((a, b) => b.length - a.length);
  const [odd] = rest;
  if (most === undefined || odd === undefined) return [];
  const isClear = most.length > odd.length;
  const suspects = isClear ? rest.flat() : [...groups.values()].flat();
  return [
    {
      level: 'trouble',
      code: 'hash-differs',
      what: `${suspects.map(memberDisplayName).join(', ')}: data differs ${isClear ? 'from' : 'between'} ${isClear ? 'the other' : 'these'} members at the same revision`,
      why: 'the result of a read depends on which member serves it',
      ...(isClear
        ? replacementAdvice(odd[0] as MemberFacts, suspects, members)
        : COMPARE_WITH_BACKUP),
    },
  ];
}
