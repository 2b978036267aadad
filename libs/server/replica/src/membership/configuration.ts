import { assert, type Scheduler } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import type { Applied, MemberRecord, StateMachine } from '@conclave/statemachine';
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  MemberChange,
} from '@conclave/wire';
import type { PeerTransport } from '../options.js';
import type { SlotTable } from '../raft/slot-table.js';

export interface MembershipSyncPorts {
  readonly memberId: bigint;
  readonly raft: RawNode;
  readonly machine: StateMachine;
  readonly slots: SlotTable;
  readonly scheduler: Scheduler;
  readonly transport: PeerTransport;
  stopped(): boolean;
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
