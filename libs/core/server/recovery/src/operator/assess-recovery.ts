/**
 * Decides whether `conclavectl recover` may prepare a member, given the copies that it has found (ADR 38).
 *
 * Invariant: unless the operator accepts the risk by name, no action discards a write that a copy is known
 * to have committed, starts a second cluster beside a quorum, or gives up data that a quorum needs.
 */
import { assert, hexId, listOf } from '@conclave/base';
import type { RecoveryAction, Risk } from '../formats/recovery-request.js';
import { sharesUrl } from '../member/join-rule.js';
import { copyAt } from '../model/data-copy.js';
import {
  areForked,
  copiesAhead,
  haveDifferentBackups,
  isSameCluster,
  newestCopy,
  retainedIndex,
} from '../model/timelines.js';
import { formsQuorum, isServing, wouldHaveQuorum } from '../model/quorum.js';
import { lossesOf, uncheckedMembers, unseenLosses, damagedRows } from './losses.js';
import {
  type Situation,
  hasUnusableData,
  isMemberCopy,
  isPeerOf,
  situationOf,
} from './situation.js';
import { memberListConflict, memberListRemedy } from './restored-members.js';
import type { ArchiveCopy, Copy, MemberCopy, NamedMember, Survey } from './survey.js';

export interface RecoveryContext {
  readonly action: RecoveryAction;
  readonly survey: Survey;
  readonly name: string;
  readonly peerURLs: readonly string[];
  /** The member's data directory. */
  readonly own: MemberCopy | 'unreadable' | 'empty';
  /** For `continue`: the member has just carried out the same recovery. */
  readonly hasContinued?: boolean;
  /** For `restore`. */
  readonly source?: RestoreSource;
}

export interface RestoreSource {
  /** True for the latest point of a continuous backup. */
  readonly isLatest: boolean;
  /** Null until the backup has been read. An etcd snapshot has the cluster ID 0 and no log position. */
  readonly point: ArchiveCopy | null;
  /** For the latest point: the ID of the continuous backup. Absent if it is unreadable. */
  readonly archiveId?: bigint | undefined;
  /** Whether the member's cluster was restored from this point. */
  readonly isRepeated: boolean;
  /** The configured members. Absent with automatic joining, whose members compare their lists. */
  readonly members?: readonly NamedMember[] | undefined;
}

export interface Objection {
  readonly risk: Risk;
  readonly text: string;
  /** The action is not only risky: the cluster is already in the state that it would bring about. */
  readonly isNeedless?: boolean;
}

export interface Assessment {
  readonly objections: readonly Objection[];
  /** Empty if the action loses nothing. */
  readonly loses: readonly string[];
  /** A risk that the copies can neither confirm nor rule out. */
  readonly warning?: string | undefined;
  /** The running member whose cluster this one would join. */
  readonly target?: MemberCopy | undefined;
}

export function assessRecovery(context: RecoveryContext): Assessment {
  const situation = situationOf(context.survey);
  const running = situation.copies.filter(isMemberCopy).filter(({ type }) => type === 'running');
  const { action, own, name } = context;
  const view = { ...context, situation, running, others: running.filter((c) => c.name !== name) };
  if (action === 'restore') return assessRestore(view);
  if (action === 'rejoin') {
    const assessment = assessRejoin(view);
    const { objections, target } = assessment;
    if (objections.length > 0 || own === 'empty') return assessment;
    assert(target !== undefined, 'data is given up only to a quorum');
    const isContained = own === 'unreadable' || copiesAhead(target, [own]).length === 0;
    assert(isContained, 'commits are given up only on request');
    return assessment;
  }
  if (typeof own === 'string') throw new Error(`${name} has no data to continue from`);
  const assessment = assessContinue(view, own);
  const isNewest = copiesAhead(own, situation.copies).length === 0;
  assert(isNewest || assessment.objections.length > 0, 'commits are lost only on request');
  return assessment;
}

interface View extends RecoveryContext {
  readonly situation: Situation;
  readonly running: readonly MemberCopy[];
  /** The running members other than this one. */
  readonly others: readonly MemberCopy[];
}

/**
 * Returns `electing` if the running members are a quorum without a leader. The member `name` does not
 * count if the others are a quorum, because it may be the first or the last to report a leader.
 */
export function quorumState(
  { copies }: Pick<Survey, 'copies'>,
  name: string,
): 'serving' | 'electing' | 'none' {
  const running = copies.filter((copy): copy is MemberCopy => copy.type === 'running');
  for (const group of [running.filter((copy) => copy.name !== name), running]) {
    if (group.some((one) => isServing(one, group))) return 'serving';
    if (group.some((one) => formsQuorum(one, group) === 'yes')) return 'electing';
  }
  return 'none';
}

/** Whether `own` is a member of the cluster that `copy` runs in, and can run on its data there. */
function belongsTo(own: MemberCopy, copy: MemberCopy, view: View): boolean {
  // The log of a running member has grown since its directory was read.
  const isRunning = view.running.some(({ name, hasLeader }) => name === view.name && hasLeader);
  return isPeerOf(copy, own) && (isRunning || !hasUnusableData(own, view.situation.copies));
}

function labelsOf(copies: readonly Copy[]): string {
  return listOf(copies.map(({ label }) => label));
}

function lostWrites(holders: readonly Copy[], text: string, advice = ''): Objection[] {
  if (holders.length === 0) return [];
  return [
    { risk: 'lost-writes', text: `committed writes ${text}: see ${labelsOf(holders)}${advice}` },
  ];
}

function otherCluster(what: string, id: bigint, expected: bigint | undefined): Objection[] {
  if (expected === undefined || expected === id || id === 0n) return [];
  const text = `${what} belongs to cluster ${hexId(id)}, but the other copies belong to ${hexId(expected)}`;
  return [{ risk: 'other-cluster', text }];
}

function assessContinue(view: View, own: MemberCopy): Assessment {
  const { situation, running, others, name } = view;
  const ahead = copiesAhead(own, situation.copies);
  const led = running.filter(({ hasLeader }) => hasLeader);
  const newest = newestCopy(situation.copies);
  const isInBackup =
    led.length === 0 && newest?.type === 'archive' && !haveDifferentBackups(own, newest);
  const restore = isInBackup
    ? '. To keep the writes in the backup, stop all members, and run `conclavectl recover restore` on each instead'
    : '';
  const objections = [
    ...otherCluster(`the data of ${name}`, own.clusterId, situation.copies[0]?.clusterId),
    ...lostWrites(ahead, `are missing from the data of ${name}`, restore),
  ];
  if (own.damage?.part === 'log') {
    const text = `the WAL of ${name} is damaged or missing, so any writes after index ${own.lastIndex} are lost; if its volume is not mounted, mount it instead`;
    objections.push({ risk: 'lost-writes', text });
  }
  const voting = own.damage && own.isUnusable ? others : [own, ...others];
  if (led.length > 0) {
    const isNeedless = led.every((one) => isServing(one, running) && belongsTo(own, one, view));
    const advice = others.some((one) => isServing(one, others))
      ? 'run `conclavectl recover rejoin` instead, or permanently stop the running cluster to replace it'
      : 'stop all members first';
    const text = isNeedless
      ? `the cluster has a quorum, and ${name} is one of its members`
      : `a leader is reported by ${labelsOf(led)}, so ${name} would start a second cluster; ${advice}`;
    objections.unshift({ risk: 'live-quorum', text, isNeedless });
  } else if (others.length > 0 && formsQuorum(own, voting) === 'yes') {
    const text = `${name} forms a quorum with ${labelsOf(others)}; start it as usual, or repair the network`;
    objections.unshift({ risk: 'live-quorum', text });
  } else if (findsQuorumAtStart(own, others)) {
    const text = `${name} counts ${labelsOf(others)} toward a quorum when it starts, and would then ignore this recovery; stop all members first`;
    objections.unshift({ risk: 'live-quorum', text });
  }
  const loses = [...lossesOf(own, situation), ...damagedRows(own), ...unseenLosses(situation)];
  const isAlone = own.members.length === 1 && formsQuorum(own, [own]) === 'yes';
  if (!isAlone || own.isUnusable || objections.length > 0)
    return { objections, loses, warning: uncheckedMembers(own, others, situation) };
  // A pending request must be replaced, or the next start would carry it out.
  if (view.hasContinued && !own.isPrepared) {
    const text = `${name} has already continued and is the only member, so it needs another recovery only if its data was reverted since`;
    return { objections: [{ risk: 'needless', text, isNeedless: true }], loses };
  }
  const warning = `${name} is already the only member. Unless its data was reverted or its log advises this recovery, run \`conclavectl recover cancel\` and start it as usual`;
  return { objections, loses, warning };
}

/** A starting member receives no epochs from its peers, so it also counts those that have forked. */
function findsQuorumAtStart(own: MemberCopy, others: readonly MemberCopy[]): boolean {
  const peers = others
    .filter((peer) => isSameCluster(peer, own) !== 'no' && peer.memberId !== own.memberId)
    .map(({ memberId, members, commitIndex }) => {
      const url = members.find(({ id }) => id === memberId)?.peerURLs[0];
      return copyAt(commitIndex, { memberId, members, url });
    });
  const { memberId, lastIndex, damage, isUnusable } = own;
  return wouldHaveQuorum(damage && isUnusable ? null : copyAt(lastIndex, { memberId }), peers);
}

function assessRejoin(view: View): Assessment {
  const { own, running, others, name } = view;
  const target = others.find((one) => isServing(one, others));
  if (own === 'empty') return { objections: [], loses: [], target };
  const objections: Objection[] = [];
  if (target === undefined) {
    const text = `no quorum was found among the other members, so the data of ${name} may still be needed; run \`conclavectl doctor\``;
    objections.push({ risk: 'no-quorum', text });
  }
  const unshared = target === undefined ? [`any writes that only ${name} still has`] : [];
  const usuallyNothing = `nothing, unless the cluster was recovered or reverted after ${name} last served`;
  if (own === 'unreadable') {
    const unknown = `unknown, because the data of ${name} cannot be read; ${usuallyNothing}`;
    return { objections, loses: target === undefined ? unshared : [unknown], target };
  }
  const led = running.filter(({ hasLeader }) => hasLeader);
  const isIntact = (one: MemberCopy): boolean =>
    belongsTo(own, one, view) && !own.damage && !one.corrupt?.includes(own.memberId);
  const isClone = others.some(({ memberId }) => memberId === own.memberId);
  if (led.length > 0 && !isClone && led.every(isIntact)) {
    const scope = own.uncheckedReason === undefined ? '' : ' by an incomplete check';
    const text = `${name} is a member of the running cluster, and no damage to its data was found${scope}`;
    objections.unshift({ risk: 'needless', text, isNeedless: true });
  }
  if (target === undefined) return { objections, loses: unshared };
  if (target.clusterId !== own.clusterId) {
    objections.push(...otherCluster(`the data of ${name}`, own.clusterId, target.clusterId));
    return { objections, loses: [incomparable(name)], target };
  }
  const retained = retainedIndex(target, own);
  // A member that was forced can be ahead of an idle cluster without having forked from it.
  const isAhead = copiesAhead(target, [own]).length > 0;
  const isListed = target.members.some(({ id }) => id === own.memberId);
  // The commit index on disk is a lower bound, so any entry that the cluster lacks may be acknowledged.
  // A follower that only lags has no entry after `retained`.
  const lacksEntries =
    isAhead || retained < Math.min(own.lastIndex, isListed ? target.lastIndex : Infinity);
  if (isAhead || (lacksEntries && !isListed)) {
    const text = `${name} may have the only copy of acknowledged writes that the running cluster lacks`;
    objections.push({ risk: 'lost-writes', text });
  }
  const hasEpochs = own.epochs.length > 0 && target.epochs.length > 0;
  if (lacksEntries ? retained === 0 : !hasEpochs && !isListed)
    return { objections, loses: [incomparable(name)], target };
  const entries = lossesOf(target, { copies: lacksEntries ? [own] : [] });
  const loses = entries.map((text) => `any writes among ${text}`);
  if (own.damage?.part === 'log') {
    loses.push(
      `unknown after index ${own.lastIndex}, because the WAL of ${name} is damaged or missing; ${usuallyNothing}`,
    );
  }
  return { objections, loses, target };
}

function incomparable(name: string): string {
  return `unknown, because the logs cannot be compared; any writes of ${name} that were not in the backup or the survivor from which the running cluster started`;
}

/**
 * A restore starts a new log, so log positions do not show whether a cluster has the data of a backup.
 * Every state in a continuous backup has the backup's ID, and a restore retains it. A cluster that has
 * another ID, or none yet, therefore does not descend from that backup.
 */
function restoreBesideLeader(led: readonly MemberCopy[], { running, source }: View): Objection {
  const risk = 'live-quorum';
  const id = source?.archiveId;
  if (id !== undefined && led.every(({ archiveId = id }) => archiveId !== id)) {
    const text = `the running cluster did not write this backup, and was not restored from it. To replace its data with the backup, stop all members, run the same \`recover restore\` with \`--accept lost-writes\` on each, and start them`;
    return { risk, text };
  }
  if (source?.isLatest && led.some((one) => isServing(one, running))) {
    const text = `the cluster has a quorum. Its data was not compared with the backup; to restore it, stop all members first`;
    return { risk, text, isNeedless: true };
  }
  const text = `a leader is reported by ${labelsOf(led)}; stop all members first. If they were already restored, run \`conclavectl recover rejoin\` instead`;
  return { risk, text };
}

function assessRestore(view: View): Assessment {
  const { situation, running, source, peerURLs, name } = view;
  const { isLatest = false, point = null, isRepeated = false } = source ?? {};
  // Without automatic joining, a restored majority starts before this member is prepared.
  const awaitsThisMember = ({ members }: MemberCopy): boolean =>
    members.some(
      (one) => !one.isLearner && one.clientURLs.length === 0 && sharesUrl(one.peerURLs, peerURLs),
    );
  const replaced = situation.copies.filter(
    (copy) => copy.type !== 'running' || !awaitsThisMember(copy),
  );
  const led = running.filter((one) => one.hasLeader && replaced.includes(one));
  const objections: Objection[] = [];
  if (isRepeated) {
    const text = `the data of ${name} was already restored from this point, and restoring it again discards all writes since then`;
    objections.push({ risk: 'needless', text, isNeedless: true });
  }
  if (led.length > 0) objections.push(restoreBesideLeader(led, view));
  if (point === null) return { objections, loses: [] };
  for (const one of otherCluster('the backup', point.clusterId, situation.copies[0]?.clusterId)) {
    const text = `${one.text}; with discovery, that is expected for a backup from before an earlier restore`;
    objections.push({ ...one, text });
  }
  const recorded = typeof view.own === 'string' ? [] : view.own.members;
  const conflict =
    source?.members && memberListConflict(source.members, recorded, point.members ?? []);
  if (conflict) {
    const remedy = memberListRemedy(recorded, point.members ?? [], peerURLs);
    const text = `the restore could create two clusters, or one without a quorum: ${conflict}. ${remedy}`;
    objections.push({ risk: 'other-members', text });
  }
  // The log positions of an earlier point may be those of an earlier cluster.
  const members = replaced.filter(isMemberCopy);
  const ahead = [
    ...(isLatest ? copiesAhead(point, members) : members),
    ...replaced.filter((copy) => copy.type === 'archive' && copy.revision > point.revision),
  ];
  objections.push(...lostWrites(ahead, `may exist after revision ${point.revision}`));
  // Another timeline also loses its writes at earlier revisions.
  const copies = members.filter((copy) =>
    (isLatest ? areForked : haveDifferentBackups)(point, copy),
  );
  const loses = [...lossesOf(point, { copies }), `all writes after revision ${point.revision}`];
  return { objections, loses };
}
