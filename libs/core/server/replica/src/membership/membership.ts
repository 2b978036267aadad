import { type Index, assert, hexId } from '@conclave/base';
import { type Applied, type MemberRecord, revisionBound } from '@conclave/statemachine';
import { ClusterMemberAttrSetRequest, RequestField } from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import { proposal } from '../member-proposal.js';
import { REPLACE_ADVICE } from '../raft/watermarks.js';
import { FeatureRaise } from './feature-raise.js';
import { UpgradeReporter } from './upgrade-reporter.js';

const RETRY_MS = 1_000;

/**
 * This member's place in the cluster. It passes applied membership changes to Raft and to the
 * transport, and publishes the member's own attributes through the log.
 */
export class Membership {
  isLearner = false;
  /** Set once this member has caught up, and the cluster has the feature number that it requires. */
  isPublished = false;
  readonly upgrade: UpgradeReporter;
  readonly #context: ReplicaContext;
  /** See `LogEpochs.forcedIndex`. */
  readonly #log: { readonly forcedIndex: Index };
  /** The member list that the transport last received. */
  #linked: readonly MemberRecord[] = [];
  readonly #raise: FeatureRaise;
  readonly #onPublished: () => void;
  #isLinking = false;
  #hasCaughtUp = false;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(
    context: ReplicaContext,
    log: { readonly forcedIndex: Index },
    onPublished: () => void,
  ) {
    this.#context = context;
    this.#log = log;
    this.#onPublished = onPublished;
    this.#raise = new FeatureRaise(context);
    this.upgrade = new UpgradeReporter(context);
  }

  /** This member's record, or undefined if it is not in the cluster. */
  get #self(): MemberRecord | undefined {
    return this.#context.machine.members.find((m) => m.id === this.#context.options.memberId);
  }

  /** Call this after the state was loaded or replaced by a snapshot. */
  loaded(): void {
    this.#changed();
    this.#link();
  }

  /** Call this after a configuration change entry was applied. */
  applied(applied: Applied): void {
    assert(applied.confChange !== null, 'a configuration entry has a change');
    const { raft, machine, slots } = this.#context;
    const { change } = applied.confChange;
    if (change === null) {
      raft.rejectConfChange();
      return;
    }
    const slotChange = slots.toSlotChange(change);
    const error = raft.checkConfChange(slotChange);
    if (error === 'not-joint') {
      // A previous leader also proposed leaving the joint configuration. This is harmless.
      raft.rejectConfChange();
      machine.confStateChanged(machine.confState);
      return;
    }
    assert(error === null, 'a committed change is valid');
    machine.confStateChanged(slots.toIds(raft.applyConfChange(slotChange)));
    this.#linkSoon();
    this.#changed();
  }

  /** Call this after applying entries, any of which may have changed a member or the feature number. */
  entriesApplied(): void {
    if (this.#context.machine.members !== this.#linked) this.#linkSoon();
    this.#awaitFeature();
  }

  #awaitFeature(): void {
    if (this.isPublished || !this.#hasCaughtUp) return;
    const { machine, replica } = this.#context;
    if (machine.feature < machine.featureMin) return this.#raise.poll(replica.nowMs);
    this.isPublished = true;
    this.#onPublished();
  }

  /**
   * Updates the transport after pending messages are sent, so a removed member receives the commit.
   */
  #linkSoon(): void {
    if (this.#isLinking) return;
    this.#isLinking = true;
    this.#context.scheduler.yieldTo(() => {
      this.#isLinking = false;
      if (!this.#context.replica.isStopped) this.#link();
    });
  }

  #changed(): void {
    const { machine, options } = this.#context;
    this.isLearner = this.#self?.isLearner ?? false;
    if (machine.isRemoved(options.memberId)) this.#context.removed();
  }

  #link(): void {
    const { machine, transport } = this.#context;
    const { members, leaving } = machine;
    // The earlier members may be a running cluster, of which this member's data is a copy.
    if (machine.appliedIndex < this.#log.forcedIndex) return;
    this.#linked = members;
    transport.membersChanged(leaving.length === 0 ? members : [...members, ...leaving]);
  }

  /**
   * Publishes this member's name and client URLs through the log, once per start. When that entry is
   * applied, the member has caught up: it has a leader and a quorum, and has applied everything
   * that was committed before. Call this on every poll, because no client is served until then.
   *
   * It first waits until a skipped entry is cut from the log, because a restart or a new member would
   * apply that entry. Automatic joining, too, uses only a leader that is published.
   */
  publish(nowMs: number): void {
    this.#awaitFeature();
    const { options, replica, machine, log, clock, probe, fatal } = this.#context;
    const self = replica.leaderId === 0n ? undefined : this.#self;
    const { standby = false, skippedIndex = 0 } = options;
    if (self === undefined || log.cut.index < skippedIndex) return;
    // The role is ignored until the raise, for which the leader may also have published this member.
    const lacksRole = standby && self.isLearner && !self.isStandby;
    const isStale = lacksRole || self.clientURLs.join() !== options.clientURLs.join();
    if ((this.#hasCaughtUp && !isStale) || nowMs - this.#proposedMs < RETRY_MS) return;
    this.#proposedMs = nowMs;
    const { memberId, clusterId, name, clientURLs, incarnation } = options;
    const body = ClusterMemberAttrSetRequest.encode(
      ClusterMemberAttrSetRequest.create({
        memberID: memberId,
        memberAttributes: { name, clientUrls: [...clientURLs] },
        incarnation,
        feature: machine.featureSupported,
        revisionBound: revisionBound(clock.wallMs()),
        standby,
      }),
    );
    replica.proposeInternal(proposal(RequestField.CLUSTER_MEMBER_ATTR_SET, body), (result) => {
      if (this.#hasCaughtUp) return;
      const local = {
        'local-member-id': hexId(memberId),
        'local-member-attributes': `{Name:${name} ClientURLs:[${clientURLs.join(' ')}]}`,
      };
      if (!result.ok) {
        const text = 'failed to publish local member to cluster through raft';
        if (result.code !== 'stopped') probe.log('warn', text, { ...local, error: result.code });
        return;
      }
      if (!result.result.ok) {
        const wiped = result.result.code === 'member-exists';
        if (wiped) fatal(`this member has a wiped data directory: ${REPLACE_ADVICE}`);
        return;
      }
      this.#hasCaughtUp = true;
      probe.log('info', 'published local member to cluster through raft', {
        ...local,
        'cluster-id': hexId(clusterId),
      });
      if (standby && !self.isLearner) {
        const advice = 'remove the flag, or this member rejoins as a learner if it is replaced';
        probe.log('warn', '--standby has no effect on a voting member', { advice });
      }
      this.#awaitFeature();
    });
  }
}
