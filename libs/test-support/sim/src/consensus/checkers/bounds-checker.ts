/**
 * Checks bounds (I25) on the apply queue, a leader's uncommitted bytes, the size of an append, and
 * the in-flight window of each peer. Windows are computed from sent and delivered messages, not
 * from the leader's own state.
 */
import type { RaftConfig, SlotConfState } from '@conclave/raft';
import { MessageType, type RaftMessage } from '@conclave/wire';
import { failSafety } from '../../failure.js';
import { isMember } from './member-model.js';

/** The unacknowledged, non-empty appends from one leader to one peer. */
class Window {
  term = 0;
  last = 0;
  /** The highest index that the peer acknowledged in the term. */
  acknowledged = 0;
  readonly lasts: number[] = [];
  readonly sizes: number[] = [];
  bytes = 0;

  clear(term: number): void {
    if (term !== this.term) this.acknowledged = 0;
    this.term = term;
    this.lasts.length = 0;
    this.sizes.length = 0;
    this.bytes = 0;
  }
}

export class BoundsChecker {
  readonly #size: number;
  /** By sender and receiver. */
  readonly #windows: (Window | undefined)[] = [];

  constructor(members: number) {
    this.#size = members + 1;
  }

  #window(from: number, to: number): Window {
    const at = from * this.#size + to;
    return (this.#windows[at] ??= new Window());
  }

  /** Raft emits at most two batches, and each may exceed its limit by one entry. */
  toApply(slot: number, bytes: number, batchMax: number, largest: number): void {
    if (bytes > 3 * (batchMax + largest)) {
      failSafety('I25', `member ${slot}: ${bytes} bytes are waiting to be applied`);
    }
  }

  /**
   * Allows one proposal beyond the limit, plus the uncommitted entries inherited at the election.
   */
  uncommitted(slot: number, bytes: number, bytesMax: number, largest: number): void {
    if (bytes > 2 * bytesMax + 4 * largest) {
      failSafety('I25', `leader ${slot} holds ${bytes} uncommitted bytes`);
    }
  }

  /** Checks a sent message. A single entry may exceed any limit, or it could never be sent. */
  sent(config: RaftConfig, m: RaftMessage): void {
    if (m.type === MessageType.SNAPSHOT) this.#window(m.from, m.to).clear(m.term);
    if (m.type !== MessageType.APPEND || m.entries.length === 0) return;
    let bytes = 0;
    for (const { data } of m.entries) bytes += data.length;
    if (m.entries.length > 1 && bytes > config.messageBytesMax) {
      failSafety('I25', `leader ${m.from} sends ${bytes} bytes in one append to ${m.to}`);
    }
    const w = this.#window(m.from, m.to);
    // An append that does not continue the previous one starts a new window.
    if (m.term !== w.term || m.index !== w.last) w.clear(m.term);
    const last = m.index + m.entries.length;
    // The peer acknowledged these entries while the message was waiting to be sent.
    const isAcknowledged = last <= w.acknowledged;
    const count = w.lasts.length;
    const isFull = count >= config.inflightMessagesMax || w.bytes >= config.inflightBytesMax;
    if (isFull && !isAcknowledged) {
      failSafety(
        'I25',
        `leader ${m.from} has ${count} appends, ${w.bytes} bytes, in flight to ${m.to}`,
      );
    }
    w.last = last;
    if (isAcknowledged) return;
    w.lasts.push(last);
    w.sizes.push(bytes);
    w.bytes += bytes;
  }

  /** Clears the windows of peers that a configuration change has removed. */
  confChanged(slot: number, after: SlotConfState): void {
    for (let to = 1; to < this.#size; to++) {
      if (!isMember(after, to)) this.#window(slot, to).clear(0);
    }
  }

  /** Frees window space when an acknowledgement is delivered. */
  delivered(m: RaftMessage): void {
    if (m.type !== MessageType.APPEND_RESPONSE || m.reject) return;
    const w = this.#window(m.to, m.from);
    if (m.term !== w.term) return;
    if (m.index > w.acknowledged) w.acknowledged = m.index;
    let n = 0;
    while (n < w.lasts.length && (w.lasts[n] as number) <= m.index) {
      w.bytes -= w.sizes[n] as number;
      n++;
    }
    if (n === 0) return;
    w.lasts.splice(0, n);
    w.sizes.splice(0, n);
  }
}
