/**
 * The streams of one connection: those with a call, and what is known of the others.
 *
 * A stream id is idle (above `seenId`), has a call, or is closed. Of closed ones those are remembered that we
 * broke off before the client had finished: for their frames on the way the client is not to blame.
 */
import { NumberMap, assertLt } from '@conclave/base';

import type { GrpcLimits } from '../limits.js';
import type { ServerStream } from './server-stream.js';

const ABANDONED_MAX = 1000;

export class StreamTable {
  readonly calls = new NumberMap<ServerStream>();
  /** The highest stream id seen, and the highest of a call that was taken. */
  seenId = 0;
  takenId = 0;
  /** Metadata of the calls, in bytes. */
  heldBytes = 0;
  readonly #abandoned = new Set<number>();
  /** `seenId` at the last sweep, and at the one before. */
  #sweptId = 0;
  #oldId = 0;

  /** True for ids of the client's that are no longer idle. */
  isKnown(id: number): boolean {
    return (id & 1) === 1 && id <= this.seenId;
  }

  add(call: ServerStream): void {
    assertLt(call.id, this.seenId + 1, 'a call has a stream that was seen');
    this.calls.set(call.id, call);
    this.heldBytes += call.heldBytes;
  }

  remove(call: ServerStream): void {
    if (this.calls.delete(call.id)) this.heldBytes -= call.heldBytes;
  }

  /** We broke the stream off while the client may still send on it. */
  abandon(id: number): void {
    this.#abandoned.add(id);
    if (this.#abandoned.size <= ABANDONED_MAX) return;
    for (const oldest of this.#abandoned) {
      this.#abandoned.delete(oldest);
      return;
    }
  }

  isAbandoned(id: number): boolean {
    return this.#abandoned.has(id);
  }

  /** True for streams that were opened at least one sweep interval ago. */
  isOld(id: number): boolean {
    return id <= this.#oldId;
  }

  /**
   * Called at each sweep: answers the calls whose reader holds memory and has taken nothing for too long.
   * Where much waits on the whole connection, a call that holds little counts too, if it is its own reader
   * that takes nothing: behind a proxy each has another.
   */
  sweep(nowMs: number, queuedBytes: number, limits: GrpcLimits): ServerStream[] {
    this.#oldId = this.#sweptId;
    this.#sweptId = this.seenId;
    const isMuch = queuedBytes > limits.stalledQueueBytes;
    const stalled: ServerStream[] = [];
    for (const call of this.calls.values()) {
      const isHolding =
        call.queuedBytes >= limits.callCreditBytes ||
        (isMuch && call.queuedBytes > 0 && call.outWindow <= 0);
      if (!isHolding || !call.hasStalled()) {
        call.stalledSinceMs = -1;
      } else if (call.stalledSinceMs < 0) {
        call.stalledSinceMs = nowMs;
      } else if (nowMs - call.stalledSinceMs > limits.stalledMs) stalled.push(call);
    }
    return stalled;
  }

  /** Empties the table of calls; answers those that were in it. */
  clear(): ServerStream[] {
    const calls = this.calls.values();
    this.calls.clear();
    this.heldBytes = 0;
    return calls;
  }
}
