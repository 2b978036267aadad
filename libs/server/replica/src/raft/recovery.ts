import { assert, assertLe } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import { type RaftConfig, type RaftInitialState, RawNode } from '@conclave/raft';
import type { Machine } from '@conclave/statemachine';
import type { ConfState, Entry } from '@conclave/wire';
import type { ReplicaOptions, ReplicaPorts } from '../options.js';
import { loadWatermarks } from './watermarks.js';
import { raftEvents } from './raft-events.js';
import type { SlotTable } from './slot-table.js';

const MIB = 1024 * 1024;
/** The size of each read when the tail of the log is loaded at startup. */
const LOADED_BYTES_MAX = MIB;

/** Creates the Raft node from the recovered log and state. */
export function newRaft(
  options: ReplicaOptions,
  ports: ReplicaPorts,
  slots: SlotTable,
  rolledBack: (message: string) => void,
): RawNode {
  const initial: RaftInitialState = {
    ...initialRaftState(ports.log, ports.machine, slots),
    restarted: options.restarted === true,
    watermarks: loadWatermarks(ports.watermarks, slots),
  };
  const events = raftEvents(options.memberId, slots, ports.probe, rolledBack);
  return new RawNode(raftConfig(options, slots), initial, events);
}

/**
 * These limits do not affect the stored data or the apply results, so members may differ in them.
 */
function raftConfig(options: ReplicaOptions, slots: SlotTable): RaftConfig {
  // A follower that catches up holds about 14 times this size in entries, and copies of some. With a
  // small memory limit, it therefore shrinks with the cache. Members normally have the same limit.
  const batchBytes = Math.min(4 * MIB, Math.max(MIB, Math.floor(options.raftCacheBytesMax / 2)));
  return {
    slot: slots.slotOf(options.memberId),
    electionTicks: options.electionTicks,
    heartbeatTicks: 1,
    preVote: options.preVote,
    checkQuorum: true,
    messageBytesMax: MIB,
    // Enough for a follower with a slow disk to receive entries while its acknowledgements lag.
    inflightMessagesMax: 2_048,
    inflightBytesMax: 4 * batchBytes,
    uncommittedBytesMax: 64 * MIB,
    committedBytesMax: batchBytes,
    cacheBytesMax: options.raftCacheBytesMax,
    diskStallTicks: 0,
    disableProposalForwarding: false,
    stepDownOnRemoval: true,
    seed: options.seed,
  };
}

/**
 * Builds Raft's initial state. The state machine is as of its last flush, and the log continues
 * from there.
 *
 * Invariant: cut <= applied <= last, and the log has no gaps.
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
      // The stored commit index may lag, but every applied entry is committed.
      commit: Math.max(hardState.commit, applied),
    },
    cut: {
      index: log.cut.index,
      term: log.cut.term,
      confState: slots.toSlots(log.cut.confState),
    },
    confState: slots.toSlots(machine.confState),
    applied,
    // Immediately after a snapshot installation, the log is empty and ends at its cut.
    entries: loadEntries(log, Math.max(log.firstIndex, Math.min(applied, log.lastIndex))),
  };
}

/**
 * Loads the entries from `from` to the end of the log. They include the last applied entry, because
 * a vote rejection needs its term to report the commit index. Earlier entries stay on disk until a
 * follower needs them.
 */
function* loadEntries(log: DurableLog, from: number): Generator<Entry> {
  for (let at = from; at <= log.lastIndex;) {
    const part = log.readSync(at, log.lastIndex + 1, LOADED_BYTES_MAX);
    assert(part.length > 0, 'a read returns at least one entry');
    yield* part;
    at += part.length;
  }
}

/** The only voter need not wait for an election timeout. Call this only while no leader is known. */
export function campaignIfAlone(raft: RawNode, confState: ConfState, memberId: bigint): void {
  const { voters, votersOutgoing } = confState;
  const isAlone = voters.length === 1 && voters[0] === memberId && votersOutgoing.length === 0;
  // A candidate is already writing its vote; another campaign would only raise the term.
  if (isAlone && raft.role === 'follower') raft.campaign();
}
