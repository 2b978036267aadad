import { type RawNode, isTermBound } from '@conclave/raft';
import { EntryType, MessageType, type RaftMessage } from '@conclave/wire';
import { PROPOSAL_GROUP_MAX } from '../types.js';

/** Limits for one transfer. Further proposals are left to Raft. */
const BYTES_MAX = 16 * 1024 * 1024;
const MESSAGES_MAX = 16_384;

/**
 * Passes on the proposals that followers forward during a leadership transfer.
 *
 * Raft drops them, so their clients would wait for a timeout. This member has not appended them, so
 * proposing them once a leader accepts proposals again is equivalent to a delay in the network. A
 * term-bound proposal is held only in case the transfer fails: in a later term, its origin repeats it.
 */
export class ProposalRelay {
  readonly #raft: RawNode;
  #held: RaftMessage[] = [];
  #bytes = 0;
  /** Null unless a transfer started recently. */
  #endMs: number | null = null;

  constructor(raft: RawNode) {
    this.#raft = raft;
  }

  /** Call this when a transfer starts. Proposals that are still held at `endMs` are dropped. */
  open(endMs: number): void {
    this.#endMs = endMs;
  }

  /** Returns true if the relay took the message, which must then not be passed to Raft. */
  take(message: RaftMessage): boolean {
    const { type, term, entries } = message;
    if (this.#endMs === null || type !== MessageType.PROPOSE || term > this.#raft.term)
      return false;
    if (entries.length === 0 || entries.length > PROPOSAL_GROUP_MAX) return false;
    if (entries.some((entry) => entry.type !== EntryType.NORMAL)) return false;
    const bytes = entries.reduce((sum, entry) => sum + entry.data.length, this.#bytes);
    if (bytes > BYTES_MAX || this.#held.length === MESSAGES_MAX) return false;
    this.#held.push(message);
    this.#bytes = bytes;
    this.#propose();
    return true;
  }

  poll(nowMs: number): void {
    if (this.#endMs === null) return;
    this.#propose();
    if (nowMs < this.#endMs) return;
    this.#endMs = null;
    this.#held = [];
    this.#bytes = 0;
  }

  #propose(): void {
    const raft = this.#raft;
    const isObsolete = (m: RaftMessage): boolean => isTermBound(m) && m.term !== raft.term;
    const refused = this.#held.findIndex(
      (m) => !isObsolete(m) && !raft.propose(m.entries, isTermBound(m)).ok,
    );
    this.#held.splice(0, refused < 0 ? this.#held.length : refused);
    if (refused < 0) this.#bytes = 0;
  }
}
