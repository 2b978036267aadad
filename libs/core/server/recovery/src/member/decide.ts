/**
 * Decides how a member starts (ADR 25). This is a pure function from facts to a plan:
 *
 *     observe (I/O)  ->  facts  ->  decideStart  ->  plan  ->  execute (I/O)
 *
 * If it lacks a fact, it returns a request for that fact, so an ordinary restart reads no backup and
 * waits for no peer. `Startup` runs the loop. `decide.slow.spec.ts` enumerates the facts, and checks:
 *
 * 1. No cluster is created while a peer, a backup or a token shows that one exists, or may exist.
 * 2. Unless an operator requests it, data is replaced only if it is unusable, and by a leader that
 *    has its committed entries.
 * 3. A recovery flag takes effect, or the plan states why it does not.
 * 4. No process starts under the identity of one that is running.
 */
import { REPLACE_MEMBER_ADVICE, assert, hexId } from '@conclave/base';
import type { MemberIdentity } from '../formats/identities.js';
import type { UnusableData } from '../formats/join-record.js';
import type { Contents } from './contents.js';
import { decideAutoJoin } from './decide-auto-join.js';
import { decideFirstStart } from './decide-first-start.js';
import {
  COPY_ADVICE,
  checkCopyBackup,
  decideCopy,
  decideForce,
  forceOutcome,
  spentWarning,
} from './decide-force.js';
import { decideRequest } from './decide-request.js';
import { checkRestoreFlags } from './decide-restore.js';
import { checkUpgrade } from './decide-upgrade.js';
import { type MixedData, type StartFacts, isUnknown, reportsOf } from './facts.js';
import { sharesUrl } from './join-rule.js';
import { type Decision, type Warning, observe, refuse, warn } from './plan.js';

export function decideStart(facts: StartFacts): Decision {
  const preparation = decideRequest(facts);
  if (preparation !== null) return preparation;
  const { force } = facts.flags;
  const plan = decideByData(facts);
  assertKeepsData(facts, plan);
  const isUnforced = plan.type === 'continue' || plan.type === 'replace';
  const decision = force && isUnforced ? warn(plan, spentWarning(facts)) : plan;
  const hasData = isUnforced || ['force', 'copy', 'convert', 'join'].includes(plan.type);
  return hasData && decision.type !== 'observe' ? checkRestoreFlags(facts, decision) : decision;
}

function assertKeepsData({ flags, data }: StartFacts, plan: Decision): void {
  if (plan.type === 'bootstrap' || plan.type === 'restore' || plan.type === 'join')
    assert(data.type === 'empty', 'only an empty directory gets new data');
  if (plan.type === 'force' || plan.type === 'copy')
    assert(flags.force, 'only an operator removes the other members');
  if (plan.type !== 'replace') return;
  assert(flags.autoJoin !== null, 'only automatic joining replaces data');
  assert(plan.replaced !== null, 'only unusable data is replaced');
  const { cause, committed } = plan.replaced;
  assert(cause === 'removed' || committed !== undefined, 'the leader verifies the last commit');
}

function decideByData(facts: StartFacts): Decision {
  const { flags, data } = facts;
  const problem = problemOf(facts);
  if (problem !== null) return decideUnusable(facts, problem);
  switch (data.type) {
    case 'unavailable':
      return refuse(data.message, data.code);
    case 'etcd':
      if (data.refusal !== null) return refuse(data.refusal, 'foreign');
      return { type: 'convert', reason: `etcdutl restored a snapshot into ${flags.dataDir}` };
    case 'member':
      return decideRestart(facts, data.identity, data.mixed);
    default:
      if (!flags.force)
        return flags.autoJoin ? decideAutoJoin(facts, null) : decideFirstStart(facts);
      return refuse(
        `--force-new-cluster requires existing member data, but ${flags.dataDir} has none; set ` +
          '--data-dir to the directory of a surviving member, or remove the flag from this member',
        'missing',
      );
  }
}

/** With `--force-new-cluster`, or without `--auto-join`, the operator has chosen to use the data. */
function mayReplace(facts: StartFacts): boolean {
  return facts.flags.autoJoin !== null && !isForcing(facts);
}

function isForcing(facts: StartFacts): boolean {
  return facts.flags.force && forceOutcome(facts) !== 'done';
}

/** Returns why the member cannot run on the data that it has, or null. */
export function problemOf(facts: StartFacts): UnusableData | null {
  const { data, contents, joinRecord } = facts;
  if (data.type !== 'member') return data.type === 'unusable' ? data.problem : null;
  if (mayReplace(facts) && joinRecord?.unusable) return joinRecord.unusable;
  if (data.mixed !== null) return mixedProblem(facts, data.mixed);
  if (!contents?.damage) return null;
  return { cause: 'corrupt', message: contents.damage, committed: contents.committed };
}

function decideUnusable(facts: StartFacts, problem: UnusableData): Decision {
  if (!mayReplace(facts)) return refuse(problem.message, problem.code ?? problem.cause);
  if (problem.cause === 'removed' || problem.committed) return decideAutoJoin(facts, problem);
  const { remains } = facts;
  if (remains === undefined) return observe('remains');
  if (isUnknown(remains)) return refuse(`${problem.message}; ${remains.unknown}`, problem.cause);
  return decideAutoJoin(facts, { ...problem, committed: remains.committed });
}

function decideRestart(facts: StartFacts, self: MemberIdentity, mixed: MixedData | null): Decision {
  const contents = mixed?.point?.contents ?? facts.contents;
  if (contents === undefined) return observe('contents');
  const reason = `${facts.flags.dataDir} holds member ${hexId(self.memberId)} of cluster ${hexId(self.clusterId)}`;
  const plan: Decision =
    checkCopyBackup(facts) ??
    decideCopy(facts, self, contents) ??
    checkOwner(facts, self, contents) ??
    checkTwins(facts, self, contents) ??
    (facts.flags.force ? decideForce(facts, self, contents) : { type: 'continue', reason });
  const runs = plan.type === 'continue' || plan.type === 'force' || plan.type === 'copy';
  const decision = runs ? checkUpgrade(facts, self, contents, plan) : plan;
  return mixed === null ? decision : warn(decision, mixedWarning(mixed, contents));
}

function mixedProblem(facts: StartFacts, mixed: MixedData): UnusableData | null {
  const { evidence, problems, point } = mixed;
  if (point !== null && (point.loss !== 'certain' || !point.hasPeers || isForcing(facts)))
    return null;
  const outcome =
    point === null
      ? `neither is complete (${problems.join('; ')}); ${REPLACE_MEMBER_ADVICE}; if it is the only ` +
        'member, move the directory aside, then restore a backup or put the copy into an empty directory'
      : 'this member may have lost votes and acknowledged entries, so it cannot safely rejoin; ' +
        `${REPLACE_MEMBER_ADVICE}; if it is the newest copy, run \`conclavectl recover continue\``;
  const message =
    `data directory ${facts.flags.dataDir} mixes two points in time, because an older copy was ` +
    `written over it (${evidence}); ${outcome}`;
  return { cause: 'rolled-back', message, committed: point?.contents.committed };
}

function mixedWarning({ evidence, problems, point }: MixedData, { lastIndex }: Contents): Warning {
  const outcome =
    point?.loss === 'none'
      ? 'continuing from the later one, which is complete'
      : `continuing from index ${lastIndex}, and any later writes are lost`;
  return {
    message: `the data directory mixes two points in time; ${outcome}`,
    advice:
      `an older copy was written over the directory (${[evidence, ...problems].join('; ')}); ` +
      'its files are preserved in member.mixed-TIME until you delete them',
  };
}

/**
 * The bootstrap flags may be stale after the first start. They indicate a swapped directory only if
 * it belongs to another member that they list, and that member has not moved to the advertised URLs.
 */
function checkOwner(
  { flags, listed }: StartFacts,
  { clusterId, memberId }: MemberIdentity,
  { members }: Contents,
): Decision | null {
  const recorded = members.find(({ id }) => id === memberId)?.peerURLs ?? [];
  const expected = listed.findLast(({ name }) => name === flags.name)?.id ?? memberId;
  const isOther = expected !== memberId && listed.some(({ id }) => id === memberId);
  if (!isOther || sharesUrl(recorded, flags.advertisePeerURLs)) return null;
  return refuse(
    `data directory ${flags.dataDir} belongs to member ${hexId(memberId)} of cluster ` +
      `${hexId(clusterId)}, not to member ${hexId(expected)} of cluster ${hexId(clusterId)}`,
    'other-member',
  );
}

/** A copy of the only member has no peers to disturb, and starts as in etcd. */
function checkTwins(
  facts: StartFacts,
  self: MemberIdentity,
  { members }: Contents,
): Decision | null {
  if (members.length <= 1 || ('isInUse' in facts.data && facts.data.isInUse)) return null;
  if (facts.twins === undefined) return observe('twins');
  const twin = reportsOf(facts.twins).find(({ clusterId, memberId, url }) => {
    // A report may lack the ID, and a shared address can lead to another member.
    const assumed = facts.flags.advertisePeerURLs.includes(url) ? null : self.memberId;
    return clusterId === self.clusterId && (memberId ?? assumed) === self.memberId;
  });
  if (twin === undefined) return null;
  return refuse(
    `member ${hexId(self.memberId)} is already running at ${twin.url}, so this process has a copy ` +
      `of its data directory. ${COPY_ADVICE}`,
    'running',
  );
}
