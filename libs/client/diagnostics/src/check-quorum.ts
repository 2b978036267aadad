/** The findings for a lost quorum and a fork, and the advice that they rule out. */
import { hexId, quorumOf } from '@conclave/base';
import { COMPARE_COPIES, runDoctor, startMember } from './advice/actions.js';
import { type Advice, actionsOf, advice } from './advice/advice.js';
import { type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import { parseStatusErrors } from './member-state.js';
import { listOf } from './wording.js';

/** What to do if restarting the members is not possible. */
export const RECOVERY_ADVICE = advice`if they are permanently lost, keep every data directory, and compare the remaining copies on each surviving member: ${COMPARE_COPIES}`;

export function noQuorumFinding(voters: number, unreachable: readonly string[]): Finding {
  return {
    level: 'trouble',
    code: 'no-quorum',
    rejectsWrites: 'cluster',
    what: `quorum is lost: ${voters - unreachable.length} of ${voters} voting members available, ${quorumOf(voters)} required`,
    why: 'writes, linearizable reads and membership changes fail',
    cure: advice`restart the unreachable members (${unreachable.join(', ')}) with their existing data directories; ${RECOVERY_ADVICE}`,
  };
}

/** `names` are the members of one side: the one without a leader, if the other has one. */
export function forkFinding(names: readonly string[]): Finding {
  const side = listOf(names);
  return {
    level: 'trouble',
    code: 'forked',
    what: `${side} ${names.length === 1 ? 'has' : 'have'} forked from the other members`,
    why: 'each side may have acknowledged writes that the other lacks, and the two cannot be merged',
    cure: advice`do not delete any data directory. Either keep the other members' timeline and save the data of ${side} first, or continue from ${side} and save the other members' data first. The report of ${runDoctor()} ends with the losses and commands of each choice, if it reaches both sides; otherwise, add --peer-urls URLS (with TLS, also --peer-cert and --peer-key)`,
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
  const finding = forkFinding([...ids].map(nameOf));
  if (members.some(({ member }) => ids.has(member.ID))) return [finding];
  const cure =
    'these members were removed, but still run on their old data. If they have a leader, they may serve clients, so add them to --peer-urls, and choose a side. ' +
    'Otherwise, stop them. To use one again, let it rejoin (`recover rejoin`). ' +
    'To read the writes that only they have, start a copy as described in docs/reference/membership.md';
  return [{ ...finding, cure }];
}

type Codes = readonly Finding['code'][];
const FORK_SYMPTOMS: Codes = [
  'not-from-here',
  'cut-off',
  'behind',
  'even-members',
  'gateway-forked',
];
const ADDS_MEMBER: Codes = ['one-member', 'not-started'];

/** Reports whether the findings show that no request can be committed. */
export function lacksQuorum(findings: readonly Finding[]): boolean {
  return findings.some(
    ({ code, rejectsWrites }) =>
      code === 'no-quorum' || (code === 'no-leader' && rejectsWrites === 'cluster'),
  );
}

export function hasCorruption(findings: readonly Finding[]): boolean {
  return findings.some(({ code }) => code === 'corrupt' || code === 'hash-differs');
}

/** Returns why no change to the membership or the history can work or is safe, or null. */
export function changeBlocker(findings: readonly Finding[]): string | null {
  if (findings.some(({ code }) => code === 'forked')) return 'The members have forked.';
  return lacksQuorum(findings) ? 'The cluster has no quorum.' : null;
}

/** Withholds advice that cannot work, or is harmful, until another of the findings is resolved. */
export function withholdUnsafeAdvice(findings: readonly Finding[]): readonly Finding[] {
  return findings.map((one) => {
    const cure = saferAdvice(one, findings);
    const { rejoins: _rejoins, ...rest } = one;
    return cure === null ? one : { ...rest, cure, isBlocked: true };
  });
}

function saferAdvice(
  { code, cure, rejoins, member = '' }: Finding,
  findings: readonly Finding[],
): Advice | null {
  const after = (first: string): string => `${first} first, then repeat the check`;
  const has = (wanted: Finding['code']): boolean => findings.some((one) => one.code === wanted);
  if (code === 'tls-changed') return null;
  if (code === 'no-quorum' && has('tls-changed')) return after('correct the TLS settings');
  if (code === 'no-leader' && has('address-changed')) return after('restore the peer addresses');
  const actions = actionsOf(cure);
  const restarts = actions.some(({ requires }) => requires === 'restart');
  const needsQuorum =
    rejoins !== undefined || actions.some(({ requires }) => requires === 'quorum');
  const discarded = actions.flatMap(({ discards }) => discards ?? []);
  // A member that restarts without a quorum does not open its client port.
  const isImpossible =
    lacksQuorum(findings) &&
    (needsQuorum || (restarts && code !== 'few-files') || code === 'even-members');
  if (has('forked')) {
    const discards = rejoins !== undefined || discarded.length > 0;
    const isUnsafe = isImpossible || discards || FORK_SYMPTOMS.includes(code);
    if (isUnsafe) return after('resolve the fork');
  }
  if (isImpossible && code === 'member-down') return startMember(member);
  // The quorum may depend on a new member that cannot join until the registered URL works.
  if (isImpossible && code === 'peer-url-mismatch' && has('not-started')) {
    return 'restart the member at its registered peer URL, which cannot be changed without a quorum';
  }
  if (isImpossible) return after('restore the quorum');
  if (ADDS_MEMBER.includes(code) && has('peer-url-mismatch')) {
    return advice`${cure}; this may fail until the peer URL mismatch is corrected`;
  }
  // `alarm disarm` also disarms the CORRUPT alarm, and the history shows which member is correct.
  if (
    hasCorruption(findings) &&
    (code === 'no-space' || discarded.some((one) => one !== 'membership'))
  ) {
    return after('resolve the difference between the members');
  }
  const hasNoSpare = findings.some(
    (one) => one.level === 'trouble' && ['member-down', 'not-started'].includes(one.code),
  );
  if (!restarts || !hasNoSpare || lacksQuorum(findings)) return null;
  return advice`restarting a running member would lose the quorum, so bring back the unreachable members first; then ${cure}`;
}
