import { type Term, requestTimeoutMs } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';
import { ClusterVersionSetRequest, FeatureSet, RequestField } from '@conclave/wire';
import { LeaseExpiry } from './lease-expiry.js';
import { proposal } from '../member-proposal.js';
import type { ReplicaContext } from '../context.js';
import { removalChange } from '../raft/conf-entries.js';

/** etcd's interval between lease expiry passes. */
const LEASE_PASS_MS = 500;
const VERSION_RETRY_MS = 1_000;
const FEATURE_RETRY_MS = 1_000;
const LEAVING_RETRY_MS = 1_000;

/**
 * The leader's background work: expiring and checkpointing leases, setting the
 * cluster version, finalizing an upgrade, and removing members that were demoted in order to
 * leave. All of it is proposed through the log.
 */
export class LeaderDuties {
  readonly #context: ReplicaContext;
  readonly #clusterVersion: string;
  readonly #leases: LeaseExpiry;
  #dueMs = 0;
  #featureProposedMs = Number.NEGATIVE_INFINITY;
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
    // Until the raise, the data must remain usable by the release that wrote it.
    if (machine.feature < machine.featureMin) return;
    // During an import, leases expire in the source cluster.
    const isImporting = machine.importPhase !== 'none';
    if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + LEASE_PASS_MS;
      this.#finalize(nowMs);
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
   * Finalizes an upgrade that is due. As for etcd's cluster version, all members but a standby must be
   * connected, because a disconnected one may be downgrading. No member may be leaving, because it
   * might not support the new number.
   */
  #finalize(nowMs: number): void {
    const { replica } = this.#context;
    const { machine } = replica;
    if (nowMs - this.#featureProposedMs < FEATURE_RETRY_MS) return;
    if (!machine.upgrade.isDue || machine.leaving.length > 0) return;
    const feature = machine.featureSupported;
    const isReady = ({ id, feature: supported, isStandby }: MemberRecord): boolean =>
      replica.connectedForMs(id) > 0 ? supported >= feature : isStandby === true;
    if (feature <= machine.feature || !machine.members.every(isReady)) return;
    this.#featureProposedMs = nowMs;
    const entry = proposal(RequestField.FEATURE_SET, FeatureSet.encode({ feature, report: null }));
    // If the proposal were repeated, it could follow a hold.
    replica.proposeInternal({ ...entry, isPerishable: true });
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
   * Proposes this build's version: immediately in a new cluster, and otherwise after the raise.
   */
  #setVersion(nowMs: number): void {
    const { clusterVersion, feature, featureMin } = this.#context.replica.machine;
    const isNew = clusterVersion === '';
    if (!isNew && feature < featureMin) return;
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
