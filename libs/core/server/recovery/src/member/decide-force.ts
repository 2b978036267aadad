/**
 * Decides whether `--force-new-cluster` acts (ADR 24).
 *
 * Invariants: the flag acts at most once while it stays set, and not if the running members can form
 * a quorum. Its outcome is recorded in the data directory before the member runs, so no member can
 * join in between. A start without the flag deletes the record.
 */
import { isCopyOf, ownerRecord } from '@conclave/base';
import type { MemberIdentity } from '../formats/identities.js';
import type { Risk } from '../formats/recovery-request.js';
import { copyAt } from '../model/data-copy.js';
import { copiesAhead, isSameCluster } from '../model/timelines.js';
import { wouldHaveQuorum } from '../model/quorum.js';
import type { Contents } from './contents.js';
import { isProblem } from './backup-facts.js';
import { type PeerCopy, type StartFacts, isUnknown, reportsOf } from './facts.js';
import { sharesUrl } from './join-rule.js';
import { type Decision, type Plan, type Warning, observe, refuse, warn } from './plan.js';

/** The name of the record. Operators delete this file, so it must not change. */
export const FORCE_RECORD = 'force-new-cluster';
/** Members that are restarted together, with the flag in a shared unit file, find each other in this time. */
export const FORCE_WAIT_MS = 2_000;

export const COPY_ADVICE =
  'To run a copy as a separate cluster, start it with --force-new-cluster, another --name and other ' +
  "peer URLs, and without the original's --backup-url and discovery token";

const SPENT = 'refusing --force-new-cluster, which has already taken effect';

/** Returns null if the flag has yet to act. A different `--unsafe-skip-entry` is a new request. */
export function forceOutcome({ flags, forceRecord }: StartFacts): 'done' | 'refused' | null {
  if (forceRecord === null || flags.request !== undefined) return null;
  const [outcome, skipped = ''] = forceRecord.trim().split(' ');
  if (flags.skipEntry !== '' && flags.skipEntry !== skipped) return null;
  return outcome === 'done' ? 'done' : 'refused';
}

/**
 * Returns the entry that an earlier start has skipped, which a crash may have left in the log (ADR 22). The
 * member admits no other until the entry is cut, so data that lists one is from before or after the skip.
 */
export function entryToSkipAgain(
  { flags, joinRecord }: Pick<StartFacts, 'flags' | 'joinRecord'>,
  contents: Contents | undefined,
): string | undefined {
  const isAlone = contents?.members.length === 1;
  return flags.skipEntry === '' && isAlone ? joinRecord?.skippedEntry : undefined;
}

/** Returns null unless the flags describe a copy that shares nothing with the original cluster. */
export function decideCopy(
  facts: StartFacts,
  self: MemberIdentity,
  { members }: Contents,
): Decision | null {
  const { flags, backups } = facts;
  const name = members.find(({ id }) => id === self.memberId)?.name ?? '';
  const started = { id: self.memberId, name: flags.name, peerURLs: flags.advertisePeerURLs };
  const isCopy = name !== '' && isCopyOf([started], ownerRecord(members));
  if (!flags.force || !isCopy || flags.tokenKind === 'discovery') return null;
  if (backups === undefined) return observe('backups');
  if (isUnknown(backups) || backups.isBackupUsed || isProblem(backups.point)) return null;
  if (forceOutcome(facts) === 'done') return checkMoved(facts, self);
  const message = `starting a separate cluster from a copy of member ${name}`;
  const advice = 'it has the same cluster ID, so do not list both in one gateway or client';
  return { type: 'copy', reason: message, warnings: [{ message, advice }] };
}

/** A member that moves with a spent flag looks like a copy. Returns null if its peers confirm the move. */
function checkMoved(facts: StartFacts, self: MemberIdentity): Decision | null {
  if (facts.peers === undefined) return observe('peers');
  const isMoved = reportsOf(facts.peers)
    .flatMap(({ clusterId, members }) => (clusterId === self.clusterId ? members : []))
    .some(
      ({ id, peerURLs }) =>
        id === self.memberId && sharesUrl(peerURLs, facts.flags.advertisePeerURLs),
    );
  if (isMoved) return null;
  const reason =
    'the flag has already taken effect on this data, under another name and other peer URLs. If the ' +
    `member has moved, remove the flag. To start a separate cluster from a copy, delete ${recordPath(facts)}`;
  return { type: 'wait', activity: SPENT, reason, needsOperator: true };
}

/** A copy that uploads to the original's backup would make every restore of it ambiguous. */
export function checkCopyBackup({ flags, joinRecord, backups }: StartFacts): Decision | null {
  if (joinRecord?.isCopy !== true || flags.backupUrl === '') return null;
  if (backups === undefined) return observe('backups');
  if (isUnknown(backups))
    return { type: 'wait', activity: 'waiting for the backup store', reason: backups.unknown };
  if (!backups.isBackupUsed && !isProblem(backups.point)) return null;
  return refuse(
    `this cluster was started from a copy of another, and --backup-url ${flags.backupUrl} is ` +
      'already in use; set it to an unused location, or omit it',
  );
}

export function decideForce(facts: StartFacts, self: MemberIdentity, contents: Contents): Decision {
  const outcome = forceOutcome(facts);
  if (outcome === 'refused') return refusal(facts, 'an earlier start with this flag was refused');
  if (outcome === null && facts.contents?.members.every(({ id }) => id !== self.memberId)) {
    return refuse(
      'refusing --force-new-cluster: this data does not list its own member, which was removed or has ' +
        'not finished joining; run `conclavectl doctor` to find the newest copy',
    );
  }
  if (outcome === 'done') return decideSpent(facts, self, contents);
  // A request has passed this check already.
  const obstacle = facts.flags.request ? null : checkForce(facts, self, contents, []);
  if (obstacle !== null) return typeof obstacle === 'string' ? refusal(facts, obstacle) : obstacle;
  if (facts.backupEnd === undefined) return observe('backupEnd');
  const reason =
    'no quorum is reachable, so this member removes all others, and continues from index ' +
    `${contents.lastIndex}`;
  return warn({ type: 'force', reason }, ...checkBackup(facts, self, contents));
}

/** Returns why the member must not be forced, null if it may be, or what is needed to decide. */
export function checkForce(
  facts: StartFacts,
  self: MemberIdentity,
  own: Contents,
  accepted: readonly Risk[],
): Decision | string | null {
  if (facts.peers === undefined) return observe('peers');
  const running = runningPeers(facts, self);
  const isSettled = own.members.length <= 1 || running.some(({ hasLeader }) => hasLeader);
  if (!isSettled && facts.listenedMs < FORCE_WAIT_MS) {
    const reason = 'checking that the other members are not running';
    return { type: 'wait', activity: 'waiting to force a new cluster', reason };
  }
  const urlsOf = (peers: readonly PeerCopy[]): string =>
    peers
      .map(({ url }) => url)
      .sort()
      .join(', ');
  const forcing = running.filter(({ isForcing }) => isForcing);
  if (forcing.length > 0) {
    const cause = facts.request
      ? 'are about to continue from their own data'
      : 'have the flag too, as if from a shared configuration';
    return `the members at ${urlsOf(forcing)} ${cause}`;
  }
  const copy = copyAt(own.lastIndex, self);
  if (wouldHaveQuorum(own.salvage ? null : copy, running) && !accepted.includes('live-quorum')) {
    return `the cluster can form a quorum with the members that run at ${urlsOf(running)}`;
  }
  const newer = copiesAhead(copy, running);
  if (newer.length === 0 || accepted.includes('lost-writes')) return null;
  return `the members at ${urlsOf(newer)} have writes that this one lacks (run \`conclavectl doctor\`)`;
}

function runningPeers({ peers = [] }: StartFacts, self: MemberIdentity): PeerCopy[] {
  return reportsOf(peers).filter(
    (peer) => isSameCluster(peer, self) !== 'no' && peer.memberId !== self.memberId,
  );
}

/**
 * A flag that was left in the configuration looks exactly like a second loss of quorum, so only the
 * operator can decide. The return of the other members settles it too.
 */
function decideSpent(
  facts: StartFacts,
  self: MemberIdentity,
  { members, lastIndex }: Contents,
): Decision {
  if (facts.peers === undefined) return observe('peers');
  const isAlone = members.every(({ id, isLearner }) => isLearner || id === self.memberId);
  if (isAlone || wouldHaveQuorum(copyAt(lastIndex, self), runningPeers(facts, self)))
    return { type: 'continue', reason: 'the cluster has a quorum' };
  const reason =
    'the flag has already taken effect on this data, and no quorum is reachable. If the other members ' +
    `are lost, delete ${recordPath(facts)}, and this member forces a new cluster. Otherwise, start them and remove the flag`;
  return { type: 'wait', activity: SPENT, reason, needsOperator: true };
}

/** For a member that starts with the flag, but is not forced. */
export function spentWarning(facts: StartFacts): Warning {
  const advice = `remove the flag; to recover from another loss of quorum, delete ${recordPath(facts)}`;
  return { message: SPENT, advice };
}

function checkBackup(
  { flags, backupEnd: end }: StartFacts,
  { clusterId }: MemberIdentity,
  { lastIndex }: Contents,
): Warning[] {
  const advice = `compare the two with \`conclavectl doctor --from ${flags.backupUrl}\`, and --backup-key-file if it is encrypted`;
  if (isUnknown(end)) {
    return [
      { message: `the backup may have later writes, but is unreadable: ${end.unknown}`, advice },
    ];
  }
  if (end?.clusterId !== clusterId || end.index <= lastIndex) return [];
  return [
    {
      message: `the backup has ${end.index - lastIndex} log entries that this member lacks, up to revision ${end.revision}`,
      advice: `to keep those writes, restore ${flags.backupUrl} instead of forcing this member; they remain in the backup`,
    },
  ];
}

function refusal(facts: StartFacts, reason: string): Plan {
  return refuse(
    `refusing --force-new-cluster: ${reason}; start this member without the flag. To discard the ` +
      `other members and their writes anyway, stop them, delete ${recordPath(facts)} and start again`,
    'has-quorum',
  );
}

function recordPath({ flags }: StartFacts): string {
  return `${flags.dataDir}/member/${FORCE_RECORD}`;
}
