import {
  type Index,
  type Probe,
  type Scheduler,
  type Term,
  assert,
  compareBytes,
  hexId,
} from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import {
  Feature,
  type Applied,
  type MemberRecord,
  type StateMachine,
  revisionBound,
} from '@conclave/statemachine';
import {
  ClusterMemberAttrSetRequest,
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type Entry,
  EntryType,
  type HardState,
  MemberChange,
  MembershipMember,
  RequestField,
  encodeConfChange,
} from '@conclave/wire';
import type { PeerTransport, ReplicaOptions } from '../options.js';
import type { SlotTable } from '../raft/slot-table.js';
import { REPLACE_ADVICE } from '../raft/watermarks.js';
import { proposal } from '../proposals/member-proposal.js';
import type { Proposal, ProposalResult } from '../types.js';

export interface MembershipSyncPorts {
  readonly memberId: bigint;
  readonly raft: RawNode;
  readonly machine: StateMachine;
  readonly slots: SlotTable;
  readonly scheduler: Scheduler;
  readonly transport: PeerTransport;
  stopped(): boolean;
  /** See `LogEpochs.forcedIndex`. */
  forcedIndex(): Index;
  /** Called when this member is removed from the cluster. */
  removed(): void;
}

/**
 * Propagates membership changes from the state machine to Raft and to the transport, and stores
 * Raft's resulting configuration in the state machine.
 */
export class MembershipSync {
  readonly #ports: MembershipSyncPorts;
  #isLearner = false;
  /** The member list that the transport last received. */
  #linked: readonly MemberRecord[] = [];
  #isLinking = false;

  constructor(ports: MembershipSyncPorts) {
    this.#ports = ports;
  }

  get isLearner(): boolean {
    return this.#isLearner;
  }

  /** This member's record, or undefined if it is not in the cluster. */
  get self(): MemberRecord | undefined {
    return this.#ports.machine.members.find((m) => m.id === this.#ports.memberId);
  }

  /** Call this after the state was loaded or replaced by a snapshot. */
  loaded(): void {
    this.#changed();
    this.#link();
  }

  /** Call this after a configuration change entry was applied. */
  applied(applied: Applied): void {
    assert(applied.confChange !== null, 'a configuration entry has a change');
    const { raft, machine, slots } = this.#ports;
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

  /** Call this after applying entries, any of which may have changed a member's name or URLs. */
  syncTransport(): void {
    if (this.#ports.machine.members !== this.#linked) this.#linkSoon();
  }

  /**
   * Updates the transport after pending messages are sent, so a removed member receives the commit.
   */
  #linkSoon(): void {
    if (this.#isLinking) return;
    this.#isLinking = true;
    this.#ports.scheduler.yieldTo(() => {
      this.#isLinking = false;
      if (!this.#ports.stopped()) this.#link();
    });
  }

  #changed(): void {
    const { machine, memberId } = this.#ports;
    this.#isLearner = this.self?.isLearner ?? false;
    if (machine.isRemoved(memberId)) this.#ports.removed();
  }

  #link(): void {
    const { machine, transport } = this.#ports;
    const { members, leaving } = machine;
    // The earlier members may be a running cluster, of which this member's data is a copy.
    if (machine.appliedIndex < this.#ports.forcedIndex()) return;
    this.#linked = members;
    transport.membersChanged(leaving.length === 0 ? members : [...members, ...leaving]);
  }
}

/** The change that removes a demoted member. */
export function removalChange(id: bigint, requestID: bigint): ConfChange {
  return {
    transition: ConfChangeTransition.AUTO,
    changes: [{ type: ConfChangeType.REMOVE, id }],
    context: MemberChange.encode(MemberChange.create({ requestID })),
  };
}

/** A member of the initial cluster. */
export interface InitialMember {
  readonly id: bigint;
  readonly peerURLs: readonly string[];
}

/**
 * The initial log of a new cluster, which is identical on every member: one committed configuration
 * entry per member, in term 1, sorted by ID. The first leader therefore has term 2.
 */
export function bootstrapLog(members: readonly InitialMember[]): {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
} {
  const sorted = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const entries = sorted.map((member, i) => ({
    term: 1,
    index: i + 1,
    type: EntryType.CONF_CHANGE,
    data: encodeConfChange({
      transition: ConfChangeTransition.AUTO,
      changes: [{ type: ConfChangeType.ADD_VOTER, id: member.id }],
      context: MemberChange.encode(MemberChange.create({ members: [memberRecord(member)] })),
    }),
  }));
  return { hardState: { term: 1, vote: 0n, commit: entries.length }, entries };
}

/** The entry that --force-new-cluster appends to make this member the only voter. */
export function soleVoterEntry(id: bigint, term: Term, index: Index): Entry {
  const data = encodeConfChange({
    transition: ConfChangeTransition.SOLE,
    changes: [{ type: ConfChangeType.ADD_VOTER, id }],
    context: MemberChange.encode(MemberChange.create()),
  });
  return { term, index, type: EntryType.CONF_CHANGE, data };
}

export function isSoleVoterEntry({ type, data }: Entry, id: bigint): boolean {
  return type === EntryType.CONF_CHANGE && compareBytes(data, soleVoterEntry(id, 0, 0).data) === 0;
}

function memberRecord(member: InitialMember): MembershipMember {
  return MembershipMember.create({
    ID: member.id,
    raftAttributes: { peerUrls: [...member.peerURLs], isLearner: false },
  });
}

const RETRY_MS = 1_000;

export interface MemberPublisherPorts {
  readonly probe: Probe;
  /** The highest feature number that this build supports. */
  readonly feature: number;
  wallMs(): number;
  propose(proposal: Proposal, done: (result: ProposalResult) => void): void;
  published(): void;
  /** Called if the cluster has this member ID under another incarnation. */
  refused(message: string): void;
}

/**
 * Publishes this member's name and client URLs through the log, once per start. When that entry is
 * applied, the member has caught up: it has a leader and a quorum, and has applied everything
 * that was committed before.
 */
export class MemberPublisher {
  readonly #options: ReplicaOptions;
  readonly #ports: MemberPublisherPorts;
  #proposedMs = Number.NEGATIVE_INFINITY;
  #done = false;

  constructor(options: ReplicaOptions, ports: MemberPublisherPorts) {
    this.#options = options;
    this.#ports = ports;
  }

  get done(): boolean {
    return this.#done;
  }

  /** Called while a leader is known and this member is in the configuration. */
  poll(nowMs: number, self: MemberRecord, clusterFeature: number): void {
    const { standby = false } = this.#options;
    // A member that was published before the cluster had the feature is not a standby yet.
    const lacksRole =
      standby && self.isLearner && !self.isStandby && clusterFeature >= Feature.STANDBY;
    // The leader of a new cluster may have published this member as absent just after it started.
    const isStale =
      lacksRole || (self.clientURLs.length === 0 && this.#options.clientURLs.length > 0);
    if ((this.#done && !isStale) || nowMs - this.#proposedMs < RETRY_MS) return;
    this.#proposedMs = nowMs;
    const { memberId, clusterId, name, clientURLs, incarnation } = this.#options;
    const body = ClusterMemberAttrSetRequest.encode(
      ClusterMemberAttrSetRequest.create({
        memberID: memberId,
        memberAttributes: { name, clientUrls: [...clientURLs] },
        incarnation,
        feature: this.#ports.feature,
        revisionBound: revisionBound(this.#ports.wallMs()),
        standby,
      }),
    );
    this.#ports.propose(proposal(RequestField.CLUSTER_MEMBER_ATTR_SET, body), (result) => {
      if (this.#done) return;
      const local = {
        'local-member-id': hexId(memberId),
        'local-member-attributes': `{Name:${name} ClientURLs:[${clientURLs.join(' ')}]}`,
      };
      if (!result.ok) {
        const text = 'failed to publish local member to cluster through raft';
        if (result.code !== 'stopped')
          this.#ports.probe.log('warn', text, { ...local, error: result.code });
        return;
      }
      if (!result.result.ok) {
        const wiped = result.result.code === 'member-exists';
        if (wiped) this.#ports.refused(`this member has a wiped data directory: ${REPLACE_ADVICE}`);
        return;
      }
      this.#done = true;
      this.#ports.probe.log('info', 'published local member to cluster through raft', {
        ...local,
        'cluster-id': hexId(clusterId),
      });
      if (standby && !self.isLearner) {
        const advice = 'remove the flag, or this member rejoins as a learner if it is replaced';
        this.#ports.probe.log('warn', '--standby has no effect on a voting member', { advice });
      }
      this.#ports.published();
    });
  }
}
