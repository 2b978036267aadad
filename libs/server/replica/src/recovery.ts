import { assert, assertLe } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import { type RaftConfig, type RaftInitialState, RawNode } from '@conclave/raft';
import type { Machine } from '@conclave/statemachine';
import type { ConfState, Entry } from '@conclave/wire';
import type { ReplicaOptions, ReplicaPorts } from './options.js';
import { heldBySlot } from './peers-held.js';
import { raftEvents } from './raft-events.js';
import type { SlotTable } from './slot-table.js';

const MIB = 1024 * 1024;
/** How much of the log is read into memory at start, from the end. */
const LOADED_BYTES_MAX = 64 * MIB;

/** Raft as it goes on from what is on disk. */
export function newRaft(
  options: ReplicaOptions,
  ports: ReplicaPorts,
  slots: SlotTable,
  fatal: (message: string) => void,
): RawNode {
  const initial = {
    ...initialRaftState(ports.log, ports.machine, slots),
    restarted: options.restarted === true,
    held: heldBySlot(ports.held, slots),
  };
  const events = raftEvents(options.memberId, slots, ports.probe, fatal);
  return new RawNode(raftConfig(options, slots), initial, events);
}

/** Raft's bounds. The soft ones may differ between members; none changes bytes or apply. */
function raftConfig(options: ReplicaOptions, slots: SlotTable): RaftConfig {
  return {
    slot: slots.slotOf(options.memberId),
    electionTicks: options.electionTicks,
    heartbeatTicks: 1,
    preVote: options.preVote,
    checkQuorum: true,
    messageBytesMax: MIB,
    inflightMessagesMax: 256,
    inflightBytesMax: 16 * MIB,
    uncommittedBytesMax: 64 * MIB,
    committedBytesMax: 4 * MIB,
    cacheBytesMax: 32 * MIB,
    diskStallTicks: 0,
    disableProposalForwarding: false,
    stepDownOnRemoval: true,
    seed: options.seed,
  };
}

/**
 * Raft's beginning from what log and state hold. The state is as of its last flush, the log goes on
 * behind it.
 *
 * Invariant: cut <= applied <= last; nothing between cut and last is missing.
 */
function initialRaftState(log: DurableLog, machine: Machine, slots: SlotTable): RaftInitialState {
  const applied = machine.appliedIndex;
  assertLe(log.cut.index, applied, 'the log begins at or before what is applied');
  assertLe(applied, log.lastIndex, 'the log reaches what is applied');
  const { hardState } = log;
  return {
    hardState: {
      term: hardState.term,
      vote: slots.slotOf(hardState.vote),
      // A commit index is stored with the next write only; what is applied was committed.
      commit: Math.max(hardState.commit, applied),
    },
    cut: {
      index: log.cut.index,
      term: log.cut.term,
      confState: slots.toSlots(log.cut.confState),
    },
    confState: slots.toSlots(machine.confState),
    applied,
    // Right behind an installed snapshot the log is empty: it ends at its cut.
    entries: loadEntries(log, Math.max(log.firstIndex, Math.min(applied, log.lastIndex))),
  };
}

/**
 * The applied entry, everything behind it, and the last entry in any case, which tells raft where the
 * log ends. The term of the applied one is needed: whoever refuses a vote says how far it knows the log
 * to be committed, and without the term cannot. The rest stays on disk until a follower asks for it.
 */
function loadEntries(log: DurableLog, from: number): Entry[] {
  const entries: Entry[] = [];
  for (let at = from; at <= log.lastIndex;) {
    const part = log.readSync(at, log.lastIndex + 1, LOADED_BYTES_MAX);
    assert(part.length > 0, 'the log gives one entry at least');
    for (const entry of part) entries.push(entry);
    at += part.length;
  }
  return entries;
}

/** The only voter need not wait for an election timeout. Call this only while no leader is known. */
export function campaignIfAlone(raft: RawNode, confState: ConfState, memberId: bigint): void {
  const { voters, votersOutgoing } = confState;
  const isAlone = voters.length === 1 && voters[0] === memberId && votersOutgoing.length === 0;
  // A candidate is already writing its vote; another campaign would only raise the term.
  if (isAlone && raft.role === 'follower') raft.campaign();
}
