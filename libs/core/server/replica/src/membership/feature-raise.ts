/**
 * Raises the feature number of a new cluster, or of older data, before any member serves clients (ADR 7).
 *
 * Invariant: a leader does not propose the raise of older data while an older release responds to it,
 * or against a hold. The raise cannot be undone, so a member that finds either one exits.
 */
import { escapeText, hexId } from '@conclave/base';
import { type MemberRecord, refusalToRaise } from '@conclave/statemachine';
import { ClusterMemberAttrSetRequest, FeatureSet, RequestField } from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import { proposal } from '../member-proposal.js';

const RETRY_MS = 1_000;
/** Longer than the delay between connection attempts, so a member that is running shows its release. */
const ABSENT_MS = 3_000;

export class FeatureRaise {
  readonly #context: ReplicaContext;
  #startMs: number | null = null;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  /** Call this while the number is too low, but only once this member has caught up with the cluster. */
  poll(nowMs: number): void {
    const { machine, replica, raft, fatal } = this.#context;
    const refusal = machine.upgrade.isPending ? this.#refusal() : null;
    if (refusal !== null) return fatal(refusal);
    this.#startMs ??= nowMs;
    // A new leader may have yet to apply a hold. A leaving member might not support the number.
    if (!raft.isLeader || machine.appliedTerm !== raft.term || machine.leaving.length > 0) return;
    if (nowMs - this.#proposedMs < RETRY_MS) return;
    // A new cluster has no release to return to, so it gets all features, and ignores absent members.
    const { isPending } = machine.upgrade;
    const feature = isPending ? machine.featureMin : machine.featureSupported;
    const lacksSupport = (member: MemberRecord): boolean =>
      member.feature < feature && !member.isStandby;
    const isAwaited = (member: MemberRecord): boolean =>
      replica.isConnected(member.id) ? lacksSupport(member) : isPending;
    if (nowMs - this.#startMs < ABSENT_MS && machine.members.some(isAwaited)) return;
    this.#proposedMs = nowMs;
    for (const member of machine.members.filter(lacksSupport)) this.#publishFor(member, feature);
    this.#propose(RequestField.FEATURE_SET, FeatureSet.encode({ feature, report: null }));
  }

  #refusal(): string | null {
    const { machine, options, transport } = this.#context;
    const names = (matches: (id: bigint) => boolean): string[] =>
      machine.members
        .filter(({ id }) => matches(id))
        .map(({ id, name }) => `member ${escapeText(name) || hexId(id)}`);
    return refusalToRaise(machine.feature, {
      olderMembers: names((id) => transport.runsOlderRelease(id)),
      isHeld: machine.upgrade.isHeld,
      isManual: options.autoFinalizeMs === Number.POSITIVE_INFINITY,
      manualMembers: names((id) => machine.upgrade.reportOf(id)?.delayMs === 0),
      approvedFeature: options.approvedFeature,
    });
  }

  /** The raise applies only if all members have published their support. Each must have it to return. */
  #publishFor({ id, name, clientURLs }: MemberRecord, feature: number): void {
    const memberAttributes = { name, clientUrls: [...clientURLs] };
    const support = ClusterMemberAttrSetRequest.create({ memberID: id, memberAttributes, feature });
    this.#propose(
      RequestField.CLUSTER_MEMBER_ATTR_SET,
      ClusterMemberAttrSetRequest.encode(support),
    );
  }

  /** If a proposal were repeated, it could follow a hold, or the start of an absent member. */
  #propose(field: number, body: Uint8Array): void {
    this.#context.replica.proposeInternal({ ...proposal(field, body), isPerishable: true });
  }
}
