/** Factories for configurations, entries, initial states and messages in tests. */
import { encodeUtf8 } from '@conclave/base';
import { type Entry, EntryType, type MessageType, type RaftMessage } from '@conclave/wire';
import { plainMessage } from '../message.js';
import type { RaftConfig, RaftInitialState, Slot } from '../types.js';

export function testConfig(slot: Slot, changes: Partial<RaftConfig> = {}): RaftConfig {
  return {
    slot,
    electionTicks: 10,
    heartbeatTicks: 1,
    preVote: true,
    checkQuorum: true,
    messageBytesMax: 1 << 20,
    inflightMessagesMax: 256,
    inflightBytesMax: 1 << 24,
    uncommittedBytesMax: 1 << 24,
    committedBytesMax: 1 << 20,
    cacheBytesMax: 1 << 20,
    diskStallTicks: 1000,
    disableProposalForwarding: false,
    stepDownOnRemoval: true,
    seed: slot,
    ...changes,
  };
}

/** An entry whose data contains its term and index. */
export function testEntry(term: number, index: number): Entry {
  return { term, index, type: EntryType.NORMAL, data: encodeUtf8(`t${term}i${index}`) };
}

/** `terms` lists the terms of the member's entries, starting at index 1. */
export function testInitial(
  voters: readonly Slot[],
  terms: readonly number[] = [],
  term = 1,
  learners: readonly Slot[] = [],
): RaftInitialState {
  const confState = { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false };
  return {
    hardState: { term, vote: 0, commit: 0 },
    cut: { index: 0, term: 0, confState },
    confState,
    applied: 0,
    entries: terms.map((t, at) => testEntry(t, at + 1)),
  };
}

export function testMessage(
  type: MessageType,
  from: Slot,
  to: Slot,
  term: number,
  fields: Partial<RaftMessage> = {},
): RaftMessage {
  return { ...plainMessage(type, to, from, term, 0), ...fields };
}
