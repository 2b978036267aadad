/**
 * Decides whether a member may start in a cluster whose feature number is below `FEATURE_MIN` (ADR 7).
 *
 * A running member makes the same check before the raise. This one precedes every write, so a mistaken
 * rolling upgrade leaves the data as the previous release stored it, and a forced start is covered too.
 */
import { escapeText, hexId } from '@conclave/base';
import { FEATURE_MIN, featureTooLow, refusalToRaise } from '@conclave/statemachine';
import type { MemberIdentity } from '../formats/identities.js';
import type { Contents } from './contents.js';
import { type PeerCopy, type StartFacts, type StartFlags, reportsOf } from './facts.js';
import { type Decision, type Plan, observe, refuse, waitToJoin, warn } from './plan.js';

/** Returns `plan` if the member may run on its data. A copy becomes a separate cluster, which has no peers. */
export function checkUpgrade(
  { flags, peers }: StartFacts,
  { clusterId }: MemberIdentity,
  { upgrade, clusterFeature, members }: Contents,
  plan: Plan,
): Decision {
  if (upgrade === undefined) return plan;
  // A raise in the log may have failed, and a forced start makes no later check.
  const feature = (plan.type !== 'continue' && clusterFeature) || upgrade.feature;
  if (!needsRaise(flags, feature)) return plan;
  const replies = plan.type === 'copy' ? [] : peers;
  if (replies === undefined) return observe('peers');
  const running = reportsOf(replies).filter((peer) => peer.clusterId === clusterId);
  // The cluster was raised while this member was away.
  if (highestFeature(running) >= FEATURE_MIN) return plan;
  const message = `the feature number will be raised from ${feature} to ${FEATURE_MIN}`;
  const advice =
    'this cannot be undone; to return to the earlier release, you need a backup from it';
  const manualMembers = members.flatMap(({ id, name }) => {
    const report = upgrade.reports.get(id);
    const isManual = report?.delayMs === 0 && report.feature > feature;
    return isManual ? `member ${escapeText(name) || hexId(id)}` : [];
  });
  const stored = { isHeld: upgrade.heldFeature > feature, manualMembers };
  return refusal(flags, feature, running, stored) ?? warn(plan, { message, advice });
}

/** Returns null if a member without usable data may join this cluster. */
export function checkJoinedFeature(
  { flags, peers }: StartFacts,
  clusterId: bigint,
): Decision | null {
  if (peers === undefined) return observe('peers');
  const running = reportsOf(peers).filter((peer) => peer.clusterId === clusterId);
  const feature = highestFeature(running);
  if (feature > flags.feature) return refuse(featureTooLow(feature, flags.feature));
  const isOlder = running.some((peer) => peer.isOlderRelease) && needsRaise(flags, feature);
  return isOlder ? refusal(flags, feature, running, { isHeld: false, manualMembers: [] }) : null;
}

/** Like `checkJoinedFeature`, for a leader that runs an older release. Its silence is no evidence. */
export function checkOlderLeader(facts: StartFacts, clusterId: bigint): Decision | null {
  const isKnown = reportsOf(facts.peers ?? []).some(
    (peer) => peer.clusterId === clusterId && peer.isOlderRelease,
  );
  return (
    checkJoinedFeature(facts, clusterId) ??
    (isKnown ? null : waitToJoin('the leader has not reported its feature number'))
  );
}

function highestFeature(running: readonly PeerCopy[]): number {
  return Math.max(0, ...running.flatMap((peer) => [peer.feature ?? 0, peer.clusterFeature ?? 0]));
}

/** The number 0 is that of a new cluster, or of a member that has yet to receive the log. */
function needsRaise(flags: StartFlags, feature: number): boolean {
  return feature > 0 && feature < Math.min(FEATURE_MIN, flags.feature);
}

function refusal(
  { finalizesManually: isManual, approvedFeature }: StartFlags,
  feature: number,
  running: readonly PeerCopy[],
  stored: { readonly isHeld: boolean; readonly manualMembers: readonly string[] },
): Decision | null {
  const olderMembers = running.flatMap(({ url, isOlderRelease }) => (isOlderRelease ? url : []));
  const reason = refusalToRaise(feature, { ...stored, olderMembers, isManual, approvedFeature });
  return reason === null ? null : refuse(reason);
}
