/**
 * Handles restore flags on a member that starts without a restore, because the cluster has data.
 *
 * A restore that is attempted host by host looks like a lost disk with leftover flags. The flags with
 * which the cluster was created distinguish the two in most cases. In the others, the member waits for a
 * bounded time, rejoins, and reports that it has restored nothing.
 */
import type { MemberStatus } from '../formats/join-messages.js';
import type { JoinRecord } from '../formats/join-record.js';
import type { StartFacts, StartFlags } from './facts.js';
import { type Decision, type Plan, waitToJoin, warn } from './plan.js';

/** Leaves time to rejoin within systemd's default start timeout of 90 seconds. */
const RESTORE_WAIT_MS = 45_000;
const NO_RESTORE = 'no --restore-from';
const HOW_TO_RESTORE =
  'to restore, stop all members and run `conclavectl recover restore` on each before you start any';

export function restoreFlags({ restore, request }: StartFlags): string {
  if (request?.point) return request.point.label;
  return restore === null ? NO_RESTORE : `--restore-from ${restore.options}`.trim();
}

/** Whether a running member belongs to the cluster that a requested restore replaces. */
export function predatesRestore({ request }: StartFlags, status: MemberStatus): boolean {
  if (!request?.point) return false;
  // That cluster may have been restored from the same point.
  const hadThisMember = status.incarnations.some((one) => one === request.data?.incarnation);
  return hadThisMember || createdWith(status) !== request.point.label;
}

/** A requested restore never gives way to a running cluster. */
export function waitForRestores(urls: readonly string[]): Plan {
  const reason =
    `the members at ${urls.join(', ')} still run on other data. Run the same \`conclavectl recover restore\` ` +
    'on each, with the same --initial-cluster and --initial-cluster-token, and restart them. To join them instead, run `conclavectl recover rejoin` and restart this member';
  return { ...waitToJoin(reason), needsOperator: true };
}

/** Returns the restore flags that created the cluster, or undefined if they are unknown. */
export function createdWith(
  source: Pick<JoinRecord, 'decision' | 'createdWith'> | null,
): string | undefined {
  if (!source?.decision) return source?.createdWith;
  return source.decision.restorePoint === null ? NO_RESTORE : source.decision.restoreFlags;
}

/** Like `createdWith`, for the cluster that this member is about to join. */
export function joinedClusterCreatedWith(
  { contacts = [] }: StartFacts,
  clusterId: bigint,
): string | undefined {
  return contacts
    .map(({ reply }) => (reply.type === 'member' && reply.clusterId === clusterId ? reply : null))
    .map(createdWith)
    .find((flags) => flags !== undefined);
}

export function checkRestoreFlags(facts: StartFacts, plan: Plan): Decision {
  const { restore } = facts.flags;
  if (restore === null) return plan;
  const created =
    'leader' in plan
      ? joinedClusterCreatedWith(facts, plan.leader.clusterId)
      : createdWith(facts.joinRecord);
  const isEmpty = plan.type === 'join';
  // `--restore-from` alone is meant to stay set, and the latest point of the cluster's own backup is its data.
  const isOtherBackup = isEmpty && !restore.isBackupUrl && created === NO_RESTORE;
  if (!restore.hasTarget && !isOtherBackup) return plan;
  const requested = restore.hasTarget ? restore.options : `--restore-from ${restore.url}`;
  const message = `not restoring with ${requested}, because the cluster has data`;
  const isLeftOver = created === restoreFlags(facts.flags);
  if (!isLeftOver && isEmpty && 'leader' in plan && facts.elapsedMs < RESTORE_WAIT_MS) {
    const reason = `${message}; ${HOW_TO_RESTORE}. Otherwise, this member rejoins without a restore after ${RESTORE_WAIT_MS / 1_000} s`;
    return { ...waitToJoin(reason), needsOperator: true };
  }
  const advice = `${HOW_TO_RESTORE}; otherwise, remove these flags`;
  return warn(plan, { message, advice, isSkippedRestore: !isLeftOver });
}
