/**
 * Constructors for Raft messages. All messages have the same object shape, which keeps the code
 * that reads them monomorphic. A message is immutable once it is returned.
 */
import type { Index, Term } from '@conclave/base';
import { type Entry, MessageType, type RaftMessage, type SnapshotMeta } from '@conclave/wire';
import type { Held, Slot } from './ready.js';

const NO_ENTRIES: readonly Entry[] = Object.freeze([]);

/** A message that carries only a context. */
export function plainMessage(
  type: MessageType,
  to: Slot,
  from: Slot,
  term: Term,
  context: number,
): RaftMessage {
  return {
    type,
    to,
    from,
    term,
    logTerm: 0,
    index: 0,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context,
    entries: NO_ENTRIES,
    snapshot: null,
  };
}

/** Requests the sender's watermark from a peer. See `rollback-check.ts`. */
export function recallQuestion(to: Slot, from: Slot): RaftMessage {
  return plainMessage(MessageType.HEARTBEAT_RESPONSE, to, from, 0, 0);
}

/**
 * Returns the peer's watermark, our term, and the peer's match index if we lead that term (else 0).
 */
export function recallAnswer(
  to: Slot,
  from: Slot,
  held: Held,
  led: { readonly term: Term; readonly match: Index },
): RaftMessage {
  const question = recallQuestion(to, from);
  const { term: logTerm, index } = held;
  return { ...question, logTerm, index, commit: led.match, context: led.term, reject: true };
}

export function appendMessage(
  to: Slot,
  from: Slot,
  term: Term,
  prevIndex: Index,
  prevTerm: Term,
  commit: Index,
  entries: readonly Entry[],
): RaftMessage {
  return {
    type: MessageType.APPEND,
    to,
    from,
    term,
    logTerm: prevTerm,
    index: prevIndex,
    commit,
    reject: false,
    rejectHint: 0,
    context: 0,
    entries,
    snapshot: null,
  };
}

/** Acknowledges `index`, or rejects it with a hint at where the logs may match. */
export function appendResponse(
  to: Slot,
  from: Slot,
  term: Term,
  index: Index,
  reject: boolean,
  rejectHint: Index,
  hintTerm: Term,
): RaftMessage {
  return {
    type: MessageType.APPEND_RESPONSE,
    to,
    from,
    term,
    logTerm: hintTerm,
    index,
    commit: 0,
    reject,
    rejectHint,
    context: 0,
    entries: NO_ENTRIES,
    snapshot: null,
  };
}

export function heartbeatMessage(
  to: Slot,
  from: Slot,
  term: Term,
  commit: Index,
  context: number,
): RaftMessage {
  return {
    type: MessageType.HEARTBEAT,
    to,
    from,
    term,
    logTerm: 0,
    index: 0,
    commit,
    reject: false,
    rejectHint: 0,
    context,
    entries: NO_ENTRIES,
    snapshot: null,
  };
}

export function voteMessage(
  type: typeof MessageType.VOTE | typeof MessageType.PRE_VOTE,
  to: Slot,
  from: Slot,
  term: Term,
  lastIndex: Index,
  lastTerm: Term,
  forced: boolean,
): RaftMessage {
  return {
    type,
    to,
    from,
    term,
    logTerm: lastTerm,
    index: lastIndex,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context: forced ? 1 : 0,
    entries: NO_ENTRIES,
    snapshot: null,
  };
}

/** A rejection carries the sender's commit index and its term. Both are 0 in a grant. */
export function voteResponse(
  type: typeof MessageType.VOTE_RESPONSE | typeof MessageType.PRE_VOTE_RESPONSE,
  to: Slot,
  from: Slot,
  term: Term,
  reject: boolean,
  commit: Index,
  commitTerm: Term,
): RaftMessage {
  return {
    type,
    to,
    from,
    term,
    logTerm: commitTerm,
    index: 0,
    commit,
    reject,
    rejectHint: 0,
    context: 0,
    entries: NO_ENTRIES,
    snapshot: null,
  };
}

export function readIndexResponse(
  to: Slot,
  from: Slot,
  term: Term,
  index: Index,
  context: number,
): RaftMessage {
  return {
    type: MessageType.READ_INDEX_RESPONSE,
    to,
    from,
    term,
    logTerm: 0,
    index,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context,
    entries: NO_ENTRIES,
    snapshot: null,
  };
}

export function proposeMessage(
  to: Slot,
  from: Slot,
  term: Term,
  entries: readonly Entry[],
): RaftMessage {
  return {
    type: MessageType.PROPOSE,
    to,
    from,
    term,
    logTerm: 0,
    index: 0,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context: 0,
    entries,
    snapshot: null,
  };
}

export function snapshotMessage(
  to: Slot,
  from: Slot,
  term: Term,
  snapshot: SnapshotMeta,
): RaftMessage {
  return {
    type: MessageType.SNAPSHOT,
    to,
    from,
    term,
    logTerm: 0,
    index: 0,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context: 0,
    entries: NO_ENTRIES,
    snapshot,
  };
}
