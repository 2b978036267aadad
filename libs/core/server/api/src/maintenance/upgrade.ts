/** The Upgrade service. */
import { Status, escapeText, hexId } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';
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
import { serveAtMember } from '../forwarding/to-member.js';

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
 * entry follows any such proposal.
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
    serveAtMember(api, call, leaderId, body, () => write(() => write(reply)));
  });
}
