/** The Upgrade service, and the check for features that an upgrade has not yet enabled. */
import { Status, escapeText, hexId } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import { type MemberRecord, needsFinalization } from '@conclave/statemachine';
import {
  FeatureSet,
  FinalizeUpgradeRequest,
  FinalizeUpgradeResponse,
  HoldUpgradeRequest,
  HoldUpgradeResponse,
  RequestField,
  UpgradeReport,
} from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiContext } from '../context.js';
import { pollUntil } from '../forwarding/member-link.js';
import { serveAtMember } from '../forwarding/to-member.js';

const FEATURE_POLL_MS = 50;
/** An existing cluster raises its number within this time of the upgrade of its last member. */
const RAISE_MS = 3_000;

/**
 * Waits for the feature number, which a new cluster sets within a few seconds of its first election. It
 * does not wait if a member of an older release prevents `feature`.
 */
export function awaitFeature(
  { replica, requestTimeoutMs }: ApiContext,
  feature: number,
  done: (isEnabled: boolean) => void,
): Cancel {
  const { machine } = replica;
  const isEnabled = (): boolean => machine.feature >= feature;
  const isOlder = (member: MemberRecord): boolean => member.feature > 0 && member.feature < feature;
  const isDecided = (): boolean => isEnabled() || machine.members.some(isOlder);
  const timeoutMs = machine.feature === 0 ? requestTimeoutMs : RAISE_MS;
  const timing = { intervalMs: FEATURE_POLL_MS, timeoutMs };
  return pollUntil(replica, timing, isDecided, () => done(isEnabled()));
}

/** Calls `next` if the cluster has enabled `feature`, and otherwise fails the call. */
export function requireFeature(
  api: ApiContext,
  call: UnaryCall,
  feature: number,
  next: () => void,
): void {
  const { machine } = api.replica;
  if (machine.feature >= feature) return next();
  const decide = (): void => {
    if (machine.feature >= feature) next();
    else call.fail(needsFinalization(feature) ? 'upgrade-not-finalized' : 'upgrade-incomplete');
  };
  // This member may not have applied the cluster's feature number yet.
  api.linearizable(call, () => {
    if (machine.feature > 0) decide();
    else call.hold(() => awaitFeature(api, feature, decide));
  });
}

export function finalize(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  FinalizeUpgradeRequest.decode(body);
  const { machine } = api.replica;
  api.linearizable(call, () => {
    const previousFeature = machine.feature;
    const feature = machine.upgrade.target;
    const reply = (): void =>
      api.reply(call, FinalizeUpgradeResponse.encode({ header: null, previousFeature, feature }));
    if (previousFeature >= feature) return reply();
    const reasons = [...machine.members, ...machine.leaving].flatMap((member) => {
      const reason = obstacleOf(api, member, feature);
      return reason === null ? [] : `${escapeText(member.name) || hexId(member.id)} ${reason}`;
    });
    if (reasons.length > 0) {
      const text = `conclave: cannot finalize the upgrade: ${reasons.join('; ')}. Upgrade, start or remove these members`;
      return call.end(Status.FAILED_PRECONDITION, text);
    }
    const entry = FeatureSet.encode({ feature, report: null });
    const request = { field: RequestField.FEATURE_SET, body: entry, isPerishable: true };
    call.hold(() =>
      api.proposeAsCaller(call.headers, request, api.requestTimeoutMs, (result) => {
        if (!result.ok && result.code === 'dropped') finalize(api, call, body);
        else api.settle(call, result, reply);
      }),
    );
  });
}

function obstacleOf({ replica }: ApiContext, member: MemberRecord, feature: number): string | null {
  const isConnected = member.id === replica.memberId || replica.connectedForMs(member.id) > 0;
  if (member.isStandby && !isConnected) return null;
  if (member.feature < feature) {
    return member.incarnation === 0n ? 'has never started' : 'runs an older release';
  }
  // The member may be restarting with the old release.
  return isConnected ? null : 'is not connected';
}

/**
 * A successful hold guarantees that no automatic finalization follows. The leader may have proposed one
 * just before it applied the hold, so the hold runs on the leader and is written twice: the second
 * entry follows any such proposal. A leader with release 356e954 never finalizes, and has no such RPC.
 */
export function hold(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  HoldUpgradeRequest.decode(body);
  const { replica } = api;
  const { machine } = replica;
  const write = (next: () => void): void => {
    if (!machine.upgrade.isPending) return call.fail('upgrade-finalized');
    const report = UpgradeReport.create({ feature: machine.upgrade.target, held: true });
    api.write(call, RequestField.FEATURE_SET, FeatureSet.encode({ feature: 0, report }), next);
  };
  api.linearizable(call, () => {
    const { leaderId, term } = replica;
    const reply = (): void => {
      if (!machine.upgrade.isPending) return call.fail('upgrade-finalized');
      if (replica.term !== term) return call.fail('leader-changed');
      api.reply(call, HoldUpgradeResponse.encode({ header: null, feature: machine.feature }));
    };
    if (leaderId === 0n) return call.fail('no-leader');
    const leader = machine.members.find(({ id }) => id === leaderId);
    const servingId = needsFinalization(leader?.feature ?? 0) ? leaderId : replica.memberId;
    serveAtMember(api, call, servingId, body, () => write(() => write(reply)));
  });
}
