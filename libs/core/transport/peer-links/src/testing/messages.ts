/** Raft messages from slot 1 to slot 2, for tests. */
import { MessageType, type RaftMessage } from '@conclave/wire';

export function heartbeat(commit: number): RaftMessage {
  return {
    type: MessageType.HEARTBEAT,
    to: 2,
    from: 1,
    term: 5,
    logTerm: 0,
    index: 0,
    commit,
    reject: false,
    rejectHint: 0,
    context: 0,
    entries: [],
    snapshot: null,
  };
}

export function append(index: number, bytes: number): RaftMessage {
  const entry = { term: 5, index, type: 0 as const, data: new Uint8Array(bytes).fill(index) };
  return { ...heartbeat(0), type: MessageType.APPEND, index: index - 1, entries: [entry] };
}
