import type { Index } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import type { Applied } from '@conclave/statemachine';
import { publishEntry } from '@conclave/watch';
import { type Entry, EntryType } from '@conclave/wire';
import { AppliedWaiters } from '../time/timers.js';
import type { ApplyEvents } from './apply-loop.js';
import { MembershipSync } from '../membership/configuration.js';
import { PhysicalCompaction } from '../maintenance/physical-compaction.js';
import { Proposer } from '../proposals/proposer.js';
import { ReadQueue } from '../reads/read-queue.js';
import { campaignIfAlone } from '../raft/recovery.js';
import type { ReplicaView } from '../types.js';
import type { ReplicaHooks } from '../options.js';
import { LeaderRole } from '../leadership/leader-role.js';

export interface ApplyEffectsParts {
  readonly replica: ReplicaView;
  readonly raft: RawNode;
  readonly configuration: MembershipSync;
  readonly proposer: Proposer;
  readonly reads: ReadQueue;
  readonly waiters: AppliedWaiters;
  readonly compaction: PhysicalCompaction;
  readonly role: LeaderRole;
  readonly hooks: ReplicaHooks;
  /** Schedules a drain of Raft's output. */
  wake(): void;
}

/** Notifies the other parts of the replica when entries are applied or a snapshot is installed. */
export class ApplyEffects implements ApplyEvents {
  readonly #parts: ApplyEffectsParts;

  constructor(parts: ApplyEffectsParts) {
    this.#parts = parts;
  }

  applied(entry: Entry, applied: Applied): void {
    const { replica, role, configuration, compaction, proposer, hooks } = this.#parts;
    const { watches } = replica;
    if (replica.isLeader && entry.term === replica.term) role.appliedOwn(entry.term);
    if (entry.type === EntryType.CONF_CHANGE) configuration.applied(applied);
    if (applied.restored) watches.restored();
    else if (applied.crossedGap !== null) watches.crossedGap(applied.crossedGap);
    if (applied.large === null) publishEntry(watches, applied.events);
    else watches.publishLarge(applied.large);
    if (applied.compacted !== null) {
      watches.compacted(applied.compacted);
      compaction.start();
    }
    // Before the response, so that a write's recorded time precedes its acknowledgement.
    for (const archiver of hooks.archivers) archiver.applied(applied);
    const origin = proposer.applied(entry, applied, replica.term);
    for (const observer of hooks.observers) observer.applied(applied, origin);
  }

  sliceDone(index: Index): void {
    const { replica, raft, configuration, reads, waiters } = this.#parts;
    raft.appliedTo(index);
    configuration.syncTransport();
    reads.applied(index);
    waiters.applied(index);
    if (replica.leaderId === 0n) campaignIfAlone(raft, replica.machine.confState, replica.memberId);
    this.#parts.wake();
  }

  snapshotInstalled(): void {
    const { replica, compaction, configuration, proposer, reads, waiters } = this.#parts;
    proposer.snapshotInstalled(replica.machine.appliedTerm);
    replica.watches.restored();
    compaction.resume();
    configuration.loaded();
    reads.applied(replica.appliedIndex);
    waiters.applied(replica.appliedIndex);
  }
}
