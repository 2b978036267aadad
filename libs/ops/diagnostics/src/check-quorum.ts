/** The findings for a lost quorum and a forked history, and the advice that they rule out. */
import { hexId } from '@conclave/base';
import { type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import { parseStatusErrors, quorumSize } from './member-state.js';
import { listOf } from './wording.js';

/** What to do if restarting the members is not possible. */
export const RECOVERY_ADVICE =
  'if they are permanently lost, keep every data directory, and compare the remaining copies with: ' +
  'conclavectl doctor --data-dir DIR --from BACKUP-URL';

export function noQuorumFinding(voters: number, unreachable: readonly string[]): Finding {
  return {
    level: 'trouble',
    code: 'no-quorum',
    rejectsWrites: 'cluster',
    what: `quorum is lost: ${voters - unreachable.length} of ${voters} voting members available, ${quorumSize(voters)} required`,
    why: 'writes, linearizable reads and membership changes fail',
    cure: `restart the unreachable members (${unreachable.join(', ')}) with their existing data directories; ${RECOVERY_ADVICE}`,
  };
}

/** `names` are the members of one side: the one without a leader, if the other has one. */
export function forkFinding(names: readonly string[]): Finding {
  const side = listOf(names);
  return {
    level: 'trouble',
    code: 'forked',
    what: `the history of ${side} has forked from that of the other members`,
    why: 'each side may have acknowledged writes that the other lacks, and the two cannot be merged',
    cure:
      `do not delete any data directory. Either keep the other members' history and save the data of ${side} first, ` +
      `or continue from ${side} and save the other members' data first; for what each choice loses and its commands, run: conclavectl doctor (with --peer-urls for members that it does not find)`,
  };
}

export function checkForks(members: readonly MemberFacts[]): readonly Finding[] {
  const reporting = members.filter((one) => parseStatusErrors(one).forkedPeers.length > 0);
  const [first] = reporting;
  if (first === undefined) return [];
  const led = reporting.filter(({ status }) => status?.leader !== 0n);
  if (led.length === 0) return [forkFinding([memberDisplayName(first)])];
  const ids = new Set(led.flatMap((one) => parseStatusErrors(one).forkedPeers));
  const nameOf = (id: bigint): string => {
    const found = members.find(({ member }) => member.ID === id);
    return found === undefined ? `member ${hexId(id)}` : memberDisplayName(found);
  };
  return [forkFinding([...ids].map(nameOf))];
}

/** Commands that go through the Raft log, or wait for a linearizable read. */
const NEEDS_QUORUM = /conclavectl (?!doctor|member list|certs|backup list|top|upgrade status)[a-z]/;
const DISCARDS_DATA = /conclavectl (member (remove|replace)|snapshot restore|compaction)/;

const FORK_SYMPTOMS: readonly Finding['code'][] = ['not-from-here', 'cut-off', 'behind'];

/** Reports whether the findings show that no request can be committed. */
export function lacksQuorum(findings: readonly Finding[]): boolean {
  return findings.some(
    ({ code, rejectsWrites }) =>
      code === 'no-quorum' || (code === 'no-leader' && rejectsWrites === 'cluster'),
  );
}

/** Withholds advice that cannot work without a quorum, or that would discard one side of a fork. */
export function withholdUnsafeAdvice(findings: readonly Finding[]): readonly Finding[] {
  const isForked = findings.some(({ code }) => code === 'forked');
  const isStopped = lacksQuorum(findings);
  const first = isForked ? 'resolve the fork first' : 'restore the quorum first';
  return findings.map((one) => {
    const isBlocked =
      (isStopped && NEEDS_QUORUM.test(one.cure)) ||
      (isForked && (DISCARDS_DATA.test(one.cure) || FORK_SYMPTOMS.includes(one.code)));
    if (!isBlocked) return one;
    const cure =
      one.code === 'member-down' && !isForked
        ? 'check the end of its log, then restart it with its existing data directory'
        : `${first}, then repeat the check`;
    return { ...one, cure, isBlocked };
  });
}
