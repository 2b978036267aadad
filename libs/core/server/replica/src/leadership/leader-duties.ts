import { type Term, requestTimeoutMs } from '@conclave/base';
import { Feature, type MemberRecord, needsFinalization } from '@conclave/statemachine';
import {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  FeatureSet,
  RequestField,
} from '@conclave/wire';
import { LeaseExpiry } from './lease-expiry.js';
import { proposal } from '../member-proposal.js';
import type { ReplicaContext } from '../context.js';
import { removalChange } from '../raft/conf-entries.js';

/** etcd's interval between lease expiry passes. */
const LEASE_PASS_MS = 500;
const VERSION_RETRY_MS = 1_000;
const FEATURE_RETRY_MS = 1_000;
/** Members that are started together get this long to connect, in case one runs an older release. */
const ABSENT_MS = 2_000;
const LEAVING_RETRY_MS = 1_000;

/**
 * The leader's background work: expiring and checkpointing leases, setting the
 * cluster version, raising the feature number, and removing members that were demoted in order to
 * leave. All of it is proposed through the log.
 */
export class LeaderDuties {
  readonly #context: ReplicaContext;
  readonly #clusterVersion: string;
  readonly #leases: LeaseExpiry;
  #dueMs = 0;
  #featureProposedMs = Number.NEGATIVE_INFINITY;
  #firstPassMs: number | null = null;
  #versionProposedMs = Number.NEGATIVE_INFINITY;
  #removalProposedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext) {
    this.#context = context;
    this.#clusterVersion = context.options.clusterVersion;
    this.#leases = new LeaseExpiry(context);
  }

  /** The time of the next pass over the leases. */
  get dueMs(): number {
    return this.#dueMs;
  }

  /** Call this periodically once the leader has applied the first entry of its term. */
  poll(nowMs: number, term: Term): void {
    const { replica, machine, hooks } = this.#context;
    this.#leases.term = term;
    this.#setVersion(nowMs);
    this.#removeLeaving(nowMs);
    // During an import, leases expire in the source cluster.
    const isImporting = machine.importPhase !== 'none';
    if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + LEASE_PASS_MS;
      this.#raiseFeature(nowMs);
      if (!isImporting) this.#leases.proposeCheckpoints(nowMs);
      for (const task of hooks.leaderTasks) task((p, done) => replica.proposeInternal(p, done));
      this.#leases.startPass();
    }
    if (!isImporting) this.#leases.proposeExpiries(nowMs);
  }

  /** Call this when the member stops leading. */
  stop(): void {
    this.#removalProposedMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Raises the feature number as far as the members support and the upgrade allows. As for etcd's
   * cluster version, all members must be connected, because a disconnected one may be downgrading.
   * Only a standby may be away, or any member of a new cluster, which has no release to return to.
   * No member may be leaving, because it might not support the new number.
   */
  #raiseFeature(nowMs: number): void {
    const { replica } = this.#context;
    const { machine } = replica;
    if (nowMs - this.#featureProposedMs < FEATURE_RETRY_MS) return;
    if (machine.leaving.length > 0) return;
    const absent = this.#absentMembers(nowMs);
    const feature = machine.upgrade.automaticFeature(absent);
    if (feature <= machine.feature) return;
    // A simulated older build does not record whether an earlier release has run.
    const isNew = needsFinalization(machine.featureSupported) && !machine.upgrade.isPending;
    const isReady = ({ id, feature: supported, isStandby }: MemberRecord): boolean =>
      isNew || replica.connectedForMs(id) > 0 ? supported >= feature : isStandby === true;
    if (!machine.members.every((member) => absent.includes(member) || isReady(member))) return;
    this.#featureProposedMs = nowMs;
    // If a proposal were repeated, it could follow a hold, or the start of an absent member.
    const propose = (field: number, body: Uint8Array): void =>
      void replica.proposeInternal({ ...proposal(field, body), isPerishable: true });
    // Every release raises the number only if all members have published their support.
    for (const { id, name } of absent) {
      const memberAttributes = { name, clientUrls: [] };
      const support = ClusterMemberAttrSetRequest.create({
        memberID: id,
        memberAttributes,
        feature,
      });
      propose(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest.encode(support));
    }
    propose(RequestField.FEATURE_SET, FeatureSet.encode({ feature, report: null }));
  }

  /**
   * The members that a new cluster no longer waits for, because they have never started (ADR 7). Like
   * any member that joins later, they must support the cluster's feature number.
   */
  #absentMembers(nowMs: number): readonly MemberRecord[] {
    const { replica } = this.#context;
    if (replica.machine.feature > 0) return [];
    this.#firstPassMs ??= nowMs;
    if (nowMs - this.#firstPassMs < ABSENT_MS) return [];
    return replica.machine.members.filter(
      ({ id, incarnation }) => incarnation === 0n && !replica.isConnected(id),
    );
  }

  /** Removes one member at a time, and only after the joint configuration has been left. */
  #removeLeaving(nowMs: number): void {
    const { machine, replica } = this.#context;
    const [leaving] = machine.leaving;
    if (leaving === undefined) return;
    if (machine.confState.votersOutgoing.length > 0) return;
    if (nowMs - this.#removalProposedMs < LEAVING_RETRY_MS) return;
    this.#removalProposedMs = nowMs;
    const id = replica.nextRequestId();
    const timeoutMs = requestTimeoutMs(replica.electionMs);
    replica.proposeConfChange(removalChange(leaving.id, id), id, timeoutMs, () => {
      this.#removalProposedMs = Number.NEGATIVE_INFINITY;
    });
  }

  /**
   * Proposes this build's version: immediately in a new cluster, otherwise once all members support
   * it.
   */
  #setVersion(nowMs: number): void {
    const { clusterVersion, feature } = this.#context.replica.machine;
    const isNew = clusterVersion === '';
    if (!isNew && feature < Feature.ETCD_3_7) return;
    if (!isNew && !isLater(this.#clusterVersion, clusterVersion)) return;
    if (nowMs - this.#versionProposedMs < VERSION_RETRY_MS) return;
    this.#versionProposedMs = nowMs;
    const body = ClusterVersionSetRequest.encode(
      ClusterVersionSetRequest.create({ ver: this.#clusterVersion }),
    );
    this.#context.replica.proposeInternal(proposal(RequestField.CLUSTER_VERSION_SET, body));
  }
}

/** Compares two versions of the form `major.minor.0`. */
function isLater(a: string, b: string): boolean {
  const [major = 0, minor = 0] = a.split('.').map(Number);
  const [otherMajor = 0, otherMinor = 0] = b.split('.').map(Number);
  return major > otherMajor || (major === otherMajor && minor > otherMinor);
}
