/**
 * The bookkeeping for ReadIndex (thesis 6.4).
 *
 * The leader numbers its heartbeat rounds with a counter that never repeats, and sends the latest
 * number as the heartbeat's context. A response confirms that round and all earlier ones of the
 * term. A read completes when a quorum has confirmed its round. That round starts after the read
 * arrives, so a late response to an earlier heartbeat cannot confirm it. All reads that arrive
 * between two rounds share one round.
 *
 * Invariants: the rounds in `#pending` never decrease. Requests have no index until the leader has
 * committed an entry in its own term.
 */
import { assertLe, BoundedQueue, type Index } from '@conclave/base';
import { READS_WAITING_MAX } from '../config.js';
import type { Slot } from '../types.js';

export interface ReadRequest {
  /** The requesting member, which is this node for a local read. */
  readonly from: Slot;
  /** The requester's number for this read. */
  readonly context: number;
  /**
   * The commit index when the request arrived, or -1 until the leader has committed in its term.
   */
  index: Index;
  /** The heartbeat round that confirms this request, or 0 until that round starts. */
  round: number;
}

export class ReadOnly {
  /** The latest round. It is never reset, so it is unique across the terms of this process. */
  round = 0;
  readonly #pending = new BoundedQueue<ReadRequest>(READS_WAITING_MAX);
  /** Requests with an index that wait for the next round. */
  #fresh: ReadRequest[] = [];
  /** Requests that wait for the first commit of this term. */
  #waiting: ReadRequest[] = [];

  get length(): number {
    return this.#pending.length + this.#fresh.length + this.#waiting.length;
  }

  /** Returns false if too many reads are pending. `index` is -1 before the term's first commit. */
  add(from: Slot, context: number, index: Index): boolean {
    if (this.length >= READS_WAITING_MAX) return false;
    const request = { from, context, index, round: 0 };
    if (index < 0) this.#waiting.push(request);
    else this.#fresh.push(request);
    return true;
  }

  /** Assigns `commit` to the requests that were waiting for the first commit of this term. */
  committed(commit: Index): void {
    for (const request of this.#waiting) {
      request.index = commit;
      this.#fresh.push(request);
    }
    if (this.#waiting.length > 0) this.#waiting = [];
  }

  get needsRound(): boolean {
    return this.#fresh.length > 0;
  }

  /** Starts a round for all fresh requests, and returns its number. */
  startRound(): number {
    this.round++;
    for (const request of this.#fresh) {
      request.round = this.round;
      this.#pending.push(request);
    }
    this.#fresh = [];
    return this.round;
  }

  /** Removes and returns the oldest request if its round is at most `confirmed`. */
  takeConfirmed(confirmed: number): ReadRequest | undefined {
    const oldest = this.#pending.peek();
    if (oldest === undefined || oldest.round > confirmed) return undefined;
    assertLe(oldest.round, this.round, 'ReadOnly: a round that was sent');
    return this.#pending.shift();
  }

  /** Drops all requests, and returns the contexts of those made by `self`. */
  drop(self: Slot): readonly number[] {
    const dropped: number[] = [];
    let request = this.#pending.shift();
    while (request !== undefined) {
      if (request.from === self) dropped.push(request.context);
      request = this.#pending.shift();
    }
    for (const r of this.#fresh) if (r.from === self) dropped.push(r.context);
    for (const r of this.#waiting) if (r.from === self) dropped.push(r.context);
    this.#fresh = [];
    this.#waiting = [];
    return dropped;
  }
}

interface ForwardedRead {
  readonly context: number;
  readonly tick: number;
}

/**
 * The reads that a follower has forwarded to the leader. Each is sent with a request number that
 * starts at a random value, so that a response to a request from before a restart matches none.
 */
export class ForwardedReads {
  #next: number;
  /** In request order, so the oldest is first. */
  readonly #byNumber = new Map<number, ForwardedRead>();

  constructor(start: number) {
    this.#next = start;
  }

  /** Returns the request number to send, or 0 if too many reads are pending. */
  add(context: number, tick: number): number {
    if (this.#byNumber.size >= READS_WAITING_MAX) return 0;
    const number = ++this.#next;
    this.#byNumber.set(number, { context, tick });
    return number;
  }

  /** Removes the request and returns its context, or -1 if the number is unknown. */
  take(number: number): number {
    const found = this.#byNumber.get(number);
    if (found === undefined) return -1;
    this.#byNumber.delete(number);
    return found.context;
  }

  /** Removes the requests made at or before `tick`, and adds their contexts to `dropped`. */
  expire(tick: number, dropped: number[]): void {
    for (const [number, read] of this.#byNumber) {
      if (read.tick > tick) return;
      this.#byNumber.delete(number);
      dropped.push(read.context);
    }
  }
}
