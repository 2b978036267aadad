/**
 * Decides whether a member may start in a cluster whose feature number is below `FEATURE_MIN` (ADR 7).
 *
 * A running member makes the same check before the raise. This one precedes every write, so a mistaken
 * rolling upgrade leaves the data as the previous release stored it, and a forced start is covered too.
 */
import { FEATURE_MIN, featureTooLow, refusalToRaise } from '@conclave/statemachine';
import type { MemberIdentity } from '../formats/identities.js';
import type { Contents } from './contents.js';
import { type PeerCopy, type StartFacts, type StartFlags, reportsOf } from './facts.js';
import { type Decision, observe, refuse } from './plan.js';

/** Returns null if the member may run on its data. A copy becomes a separate cluster, which has no peers. */
export function checkUpgrade(
  { flags, peers }: StartFacts,
  { clusterId }: MemberIdentity,
  { upgrade }: Contents,
  isCopy = false,
): Decision | null {
  if (upgrade === undefined || !needsRaise(flags, upgrade.feature)) return null;
  if (peers === undefined && !isCopy) return observe('peers');
  const running = reportsOf(isCopy ? [] : (peers ?? [])).filter((p) => p.clusterId === clusterId);
  // The cluster was raised while this member was away.
  if (running.some(({ feature = 0 }) => feature >= FEATURE_MIN)) return null;
  return refusal(flags, upgrade.feature, running, upgrade.heldFeature > upgrade.feature);
}

/** Returns null if a member without data may join the cluster of `peer`. */
export function checkJoinedFeature(flags: StartFlags, peer: PeerCopy): Decision | null {
  const { feature = 0, isOlderRelease, hasLeader } = peer;
  if (feature > flags.feature) return refuse(featureTooLow(feature, flags.feature));
  const isOlder = isOlderRelease && hasLeader && needsRaise(flags, feature);
  return isOlder ? refusal(flags, feature, [peer], false) : null;
}

/** The number 0 is that of a new cluster, or of a member that has yet to receive the log. */
function needsRaise(flags: StartFlags, feature: number): boolean {
  return feature > 0 && feature < Math.min(FEATURE_MIN, flags.feature);
}

function refusal(
  { finalizesManually: isManual, approvedFeature }: StartFlags,
  feature: number,
  running: readonly PeerCopy[],
  isHeld: boolean,
): Decision | null {
  const olderMembers = running.flatMap(({ url, isOlderRelease }) => (isOlderRelease ? url : []));
  const reason = refusalToRaise(feature, { olderMembers, isHeld, isManual, approvedFeature });
  return reason === null ? null : refuse(reason);
}
