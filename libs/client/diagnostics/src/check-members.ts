/** Checks quorum, member reachability, leadership and replication lag. */
import { hexId, quorumOf } from '@conclave/base';
import {
  INSTALL_CERTIFICATE,
  LIST_MEMBERS,
  SCALE_DOWN,
  addMember,
  changeFlags,
  promote,
  removeMember,
  replaceLostHost,
  startMember,
} from './advice/actions.js';
import { type Advice, advice } from './advice/advice.js';
import { noQuorumFinding } from './check-quorum.js';
import { type ClusterFacts, type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import type { MetricsText } from './metrics-text.js';
import {
  LAG_MAX,
  isConnectedToPeer,
  isMemberUp,
  applyLag,
  isStandby,
  standbyLag,
} from './member-state.js';
import { exampleUrl } from './url-schemes.js';
import { plural } from './wording.js';

const LEADER_CHANGES = 5;
const STANDBY_LAG_S_MAX = 60;
const HOUR_S = 3_600;

export function checkMembers(facts: ClusterFacts): readonly Finding[] {
  const { members } = facts;
  const voters = members.filter(({ member }) => !member.isLearner);
  const unreachable = voters.filter((one) => !isMemberUp(one, members));
  const alive = voters.length - unreachable.length;
  const reachesQuorum = alive >= quorumOf(voters.length);
  // A successful test request proves a quorum, even if the members cannot be reached from this host.
  const hasQuorum = reachesQuorum || facts.readFault === '' || facts.writeFault === '';
  const isHidden = (one: MemberFacts): boolean =>
    hasQuorum && !reachesQuorum && !isMemberUp(one, members);
  return [
    ...(hasQuorum ? [] : [noQuorumFinding(voters.length, unreachable.map(memberDisplayName))]),
    ...members.flatMap((one) =>
      isHidden(one)
        ? [hidden(one, members)]
        : checkReachability(one, members, { voters: voters.length, alive }),
    ),
    ...(hasQuorum ? checkLeader(facts) : []),
    ...members.flatMap((one) => checkLearner(one, members)),
    ...members.flatMap((one) => checkLag(one, members)),
    ...checkMissingStandbys(members),
    ...checkCount(voters, alive),
  ];
}

function hidden(one: MemberFacts, all: readonly MemberFacts[]): Finding {
  return {
    level: 'warning',
    code: 'not-from-here',
    what: `${memberDisplayName(one)} cannot be checked from this host: ${whyUnreachable(one)}`,
    why: 'the cluster has a quorum, but the state of this member is unknown',
    cure:
      certificateAdvice(one, all) ??
      "run the check on a host that can reach the members' client URLs, such as a member's own host or container",
  };
}

/** Returns null unless the member's certificate failed verification, which shows that it is listening. */
function certificateAdvice({ faults }: MemberFacts, all: readonly MemberFacts[]): Advice | null {
  if (!faults.some((fault) => fault.includes('x509: '))) return null;
  const isCaProven = all.some((one) => one.url?.startsWith('https:') && one.faults.length === 0);
  return advice`${isCaProven ? '' : 'check --cacert; if it is correct, '}install a certificate on that member that is unexpired, is signed by the cluster's CA and lists the member's address${INSTALL_CERTIFICATE}`;
}

function whyUnreachable({ faults }: MemberFacts): string {
  return faults.join('; ') || 'no client URL is advertised';
}

/** A member opens its client port only once it has had a leader, but a gateway reaches it before that. */
function mayBeStarting({ member, status, faults, metrics }: MemberFacts): boolean {
  return metrics === null && status?.leader === 0n && faults.length === member.clientURLs.length;
}

function checkReachability(
  one: MemberFacts,
  all: readonly MemberFacts[],
  { voters, alive }: { readonly voters: number; readonly alive: number },
): readonly Finding[] {
  const { member, faults } = one;
  const id = hexId(member.ID);
  if (one.url !== null) {
    if (faults.length === 0 || mayBeStarting(one)) return [];
    return [
      {
        level: 'warning',
        code: 'dead-url',
        what: `${memberDisplayName(one)} advertises a client URL that does not reach it: ${faults.join('; ')}`,
        why: 'clients that sync their endpoints from the member list cannot reach the member at this URL',
        cure: changeFlags(
          'restart the member with --advertise-client-urls set to an address that clients can reach',
        ),
      },
    ];
  }
  const spare = alive - quorumOf(voters);
  const level = spare > 0 || member.isLearner ? 'warning' : 'trouble';
  if (member.name === '' && !isConnectedToPeer(one, all)) {
    return [
      {
        level,
        code: 'not-started',
        what: `member ${id} (${member.peerURLs.join(',')}) was added but has not started`,
        why: member.isLearner
          ? 'it counts toward --max-learners, which can block adding another member'
          : 'it counts toward the quorum size but cannot vote',
        cure: [
          'start the member with --initial-cluster-state existing',
          spare < 0 ? '' : advice`, or remove it: ${removeMember(id)}`,
        ],
      },
    ];
  }
  const reason = whyUnreachable(one);
  if (isConnectedToPeer(one, all)) {
    return [
      {
        level: 'warning',
        code: 'not-from-here',
        what: `${memberDisplayName(one)} is not responding, although its peers are still connected to it: ${reason}`,
        why: 'clients may be unable to use this member',
        cure:
          certificateAdvice(one, all) ??
          'check that the process is not stalled, then check its --listen-client-urls and any firewall in between',
      },
    ];
  }
  return [
    {
      level,
      code: 'member-down',
      member: memberDisplayName(one),
      ...(spare < 0 && { isBlocked: true }),
      what: `${memberDisplayName(one)} is unreachable: ${reason}`,
      why: member.isLearner ? 'a learner does not affect quorum' : impactOfFailure(spare),
      cure: certificateAdvice(one, all) ?? [
        startMember(memberDisplayName(one)),
        spare < 0
          ? '. It cannot be replaced until the cluster has a quorum'
          : replacementAdvice(one, all),
      ],
    },
  ];
}

function replacementAdvice({ member }: MemberFacts, all: readonly MemberFacts[]): Advice {
  const [id, name] = [hexId(member.ID), memberDisplayName({ member })];
  if (member.isLearner) return replaceLostHost(id, name, null);
  return advice`. If its data is damaged, let it rejoin without that data (\`recover rejoin\`)${replaceLostHost(id, name, examplePeerUrl(all, 'NEW-ADDRESS'))}`;
}

function examplePeerUrl(all: readonly MemberFacts[], host: string): string {
  const members = all.map(({ member }) => member);
  return exampleUrl(members, 'peerURLs', host);
}

function impactOfFailure(spare: number): string {
  if (spare > 0) return `the cluster tolerates ${plural(spare, 'more member failure')}`;
  return spare === 0
    ? 'the cluster loses quorum if one more member fails'
    : 'the cluster has lost quorum';
}

function checkLeader({ members, nowMs }: ClusterFacts): readonly Finding[] {
  const responding = members.filter(({ status }) => status !== null);
  const lost = responding.filter(({ status }) => status?.leader === 0n);
  const findings: Finding[] = [];
  if (lost.length > 0 && lost.length === responding.length) {
    findings.push({
      level: 'trouble',
      code: 'no-leader',
      rejectsWrites: 'cluster',
      what: 'the cluster has no leader, although a majority of members is running',
      why: 'writes and linearizable reads fail until a leader is elected',
      cure: advice`check that the members can reach each other at the peer URLs listed by: ${LIST_MEMBERS}`,
    });
  } else if (lost.length > 0) {
    findings.push({
      level: 'trouble',
      code: 'cut-off',
      rejectsWrites: 'member',
      what: `${lost.map(memberDisplayName).join(', ')}: disconnected from the leader`,
      why: 'a disconnected member cannot serve writes or help to form a quorum',
      cure: `check network connectivity between the peer URLs: ${peerUrls(members)}`,
    });
  }
  return [...findings, ...checkChanges(members, nowMs)];
}

function peerUrls(members: readonly MemberFacts[]): string {
  return members.flatMap(({ member }) => member.peerURLs).join(', ');
}

function checkChanges(members: readonly MemberFacts[], nowMs: number): readonly Finding[] {
  const known = members.map(({ metrics }) => leaderChangesPerHour(metrics, nowMs));
  const [worst] = known.toSorted((a, b) => b.changes - a.changes);
  if (worst === undefined || worst.changes < LEADER_CHANGES) return [];
  return [
    {
      level: 'warning',
      code: 'leader-changes',
      what: `the leader changed ${Math.round(worst.changes)} times ${worst.when}`,
      why: 'writes pause during each leader election',
      cure: 'unless members were restarted, check for a slow disk, a slow network or CPU starvation: search the logs for "transferring leadership", "slow fdatasync" and "event loop"',
    },
  ];
}

interface LeaderChanges {
  readonly changes: number;
  readonly when: string;
}

function leaderChangesPerHour(metrics: MetricsText | null, nowMs: number): LeaderChanges {
  const recent = metrics?.value('conclave_recent_leader_changes') ?? null;
  if (recent !== null) return { changes: recent, when: 'in the last hour' };
  // etcd reports only the total since startup.
  const changes = metrics?.value('etcd_server_leader_changes_seen_total') ?? 0;
  const start = metrics?.value('process_start_time_seconds') ?? null;
  const hours = start === null ? Number.POSITIVE_INFINITY : (nowMs / 1_000 - start) / HOUR_S;
  return { changes: changes / Math.max(1, hours), when: 'per hour on average since startup' };
}

function checkLearner(one: MemberFacts, all: readonly MemberFacts[]): readonly Finding[] {
  if (isStandby(one, all)) return checkStandby(one, all);
  if (!one.member.isLearner || one.status === null) return [];
  const id = hexId(one.member.ID);
  const hasLeader = one.status.leader !== 0n;
  const isReady = hasLeader && applyLag(one, all) < LAG_MAX;
  const state = isReady ? 'has caught up with the leader' : 'is still catching up';
  const voters = all.filter(({ member }) => !member.isLearner).length;
  // A learner beside a complete set of voters may be a permanent replica.
  const condition = voters > 1 && voters % 2 === 1 ? 'if it is meant to vote, ' : '';
  const wait = isReady ? '' : 'wait until it has caught up, then ';
  return [
    {
      level: isReady ? 'warning' : 'note',
      code: 'learner',
      what: `${memberDisplayName(one)} is a learner and ${hasLeader ? state : 'has no leader'}`,
      why: 'a learner does not vote, so it adds no fault tolerance',
      cure: advice`${condition}${wait}${condition + wait && 'run: '}${promote(id)}`,
    },
  ];
}

function checkStandby(one: MemberFacts, all: readonly MemberFacts[]): readonly Finding[] {
  const lag = standbyLag(one.member.ID, all);
  if (lag === null) return [];
  const isBehind = lag.seconds >= STANDBY_LAG_S_MAX;
  return [
    {
      level: isBehind ? 'warning' : 'note',
      code: 'standby',
      what: `standby ${memberDisplayName(one)} is ${plural(lag.entries, 'entry', 'entries')} and ${Math.round(lag.seconds)} s behind the leader`,
      why: 'these writes would be lost if you had to continue from it now',
      cure:
        isBehind || one.status === null
          ? 'check that it is running, and check the network between the sites'
          : 'none is needed; to fail over to it, see docs/guides/operators/membership.md',
    },
  ];
}

function checkMissingStandbys(all: readonly MemberFacts[]): readonly Finding[] {
  const count = Math.max(
    0,
    ...all.map(({ metrics }) => metrics?.value('conclave_standby_missing') ?? 0),
  );
  if (count === 0) return [];
  return [
    {
      level: 'warning',
      code: 'standby-missing',
      what: `${plural(count, 'standby')} did not return after a recovery`,
      why: 'the second site receives no writes',
      cure:
        'start it with --auto-join; if it logs a fork, it may have writes that this cluster lacks, ' +
        'and `recover rejoin` keeps them in a copy; see docs/guides/operators/membership.md',
    },
  ];
}

function checkLag(one: MemberFacts, all: readonly MemberFacts[]): readonly Finding[] {
  const lag = applyLag(one, all);
  if (one.member.isLearner || lag < LAG_MAX) return [];
  const finding: Finding = {
    level: 'warning',
    code: 'behind',
    what: `${memberDisplayName(one)} is ${plural(lag, 'entry', 'entries')} behind the leader`,
    why: 'its serializable reads are stale, and writes may stall if another member fails',
    cure: 'check its log, disk, CPU and network; it catches up automatically once the bottleneck is removed',
  };
  const applyBacklog = (one.status?.raftIndex ?? 0) - (one.status?.raftAppliedIndex ?? 0);
  if (applyBacklog <= LAG_MAX) return [finding];
  const why = 'it rejects writes with "too many requests" until it has applied its backlog';
  return [{ ...finding, level: 'trouble', rejectsWrites: 'member', why }];
}

function checkCount(voting: readonly MemberFacts[], alive: number): readonly Finding[] {
  const voters = voting.length;
  const add = addMember(examplePeerUrl(voting, 'ADDRESS'));
  if (voters === 1) {
    return [
      {
        level: 'note',
        code: 'one-member',
        what: 'the cluster has only one voting member',
        why: 'the cluster tolerates no member failure',
        cure: advice`add a member, and then another: ${add}`,
      },
    ];
  }
  if (voters % 2 === 1) return [];
  // Removing one of two members would leave a single copy of the data.
  const remove = voters > 2 ? advice`; or remove one: ${SCALE_DOWN}` : '';
  return [
    {
      level: 'warning',
      code: 'even-members',
      what: `the cluster has an even number of voting members (${voters})`,
      why: `${voters} voting members tolerate no more failures than ${voters - 1}`,
      cure:
        alive < voters
          ? 'restart or replace the unreachable members first'
          : advice`add a member: ${add}${remove}`,
    },
  ];
}
