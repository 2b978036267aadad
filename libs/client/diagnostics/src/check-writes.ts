/** Checks for causes of failing writes other than quorum, leadership and alarms. */
import { escapeText, quorumOf } from '@conclave/base';
import { ABORT_MIGRATION, RESUME_MIGRATION, SWITCH_MIGRATION } from './advice/actions.js';
import { advice } from './advice/advice.js';
import { type ClusterFacts, type Finding, memberDisplayName } from './facts.js';
import { mostCurrent, parseStatusErrors } from './member-state.js';

const MIGRATING: Finding = {
  level: 'trouble',
  code: 'migrating',
  rejectsWrites: 'cluster',
  what: 'this cluster is the target of an unfinished migration',
  why: 'writes and lease renewals are rejected until the switch, and reads are rejected during the initial copy',
  cure: advice`to finish the migration, run: ${SWITCH_MIGRATION}; if it was interrupted, resume it with: ${RESUME_MIGRATION}; to abandon it and delete the copied data, run: ${ABORT_MIGRATION}`,
};

export function checkStatusErrors({ members }: ClusterFacts): readonly Finding[] {
  const current = mostCurrent(members);
  const isMigrating = current !== undefined && parseStatusErrors(current).isMigrating;
  const others = members.flatMap((one) =>
    parseStatusErrors(one).unrecognized.map((error): Finding => ({
      level: 'trouble',
      code: 'status-error',
      what: `${memberDisplayName(one)} reports an error: ${escapeText(error.trim())}`,
      why: 'requests to this member may fail',
      cure: `check the log of ${memberDisplayName(one)}`,
    })),
  );
  const stalled = members.filter((one) => parseStatusErrors(one).isDiskStalled);
  const voters = members.filter(({ member }) => !member.isLearner);
  const unaffected = voters.filter((one) => !stalled.includes(one));
  const scope = unaffected.length < quorumOf(voters.length) ? 'cluster' : 'member';
  const disks = stalled.map((one): Finding => ({
    level: 'trouble',
    code: 'disk-stalled',
    rejectsWrites: scope,
    what: `the disk of ${memberDisplayName(one)} has stalled`,
    why: 'the member cannot append to its WAL, so it cannot serve writes or help to commit them',
    cure: 'check the disk and the kernel log on its host; the member recovers when the disk responds again',
  }));
  return [...(isMigrating ? [MIGRATING] : []), ...disks, ...others];
}

/** Reports a failed test request unless one of the `known` findings already explains it. */
export function checkProbes(
  { readFault, writeFault }: ClusterFacts,
  known: readonly Finding[],
): readonly Finding[] {
  const explaining: readonly Finding['code'][] = [
    'no-quorum',
    'no-leader',
    'cut-off',
    'migrating',
    'disk-stalled',
  ];
  if (known.some(({ code }) => explaining.includes(code))) return [];
  const findings: Finding[] = [];
  if (writeFault) {
    findings.push({
      level: 'trouble',
      code: 'no-writes',
      rejectsWrites: 'member',
      what: `a test write failed: ${writeFault}`,
      why: 'the cluster has a leader, but writes through this endpoint fail or time out',
      cure: "check the members' logs for a stalled disk or overload, and check that the endpoint is not a learner",
    });
  }
  if (readFault) {
    findings.push({
      level: 'trouble',
      code: 'no-reads',
      what: `a linearizable read failed: ${readFault}`,
      why: 'the cluster has a leader, but reads through this endpoint fail or time out',
      cure: "repeat the check; if the read still fails, check the leader's log",
    });
  }
  return findings;
}
