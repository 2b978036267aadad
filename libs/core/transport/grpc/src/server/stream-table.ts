/**
 * The streams of one server connection. A stream is idle (above `seenId`), has a call, or is
 * closed.
 *
 * Streams that the server closed before the client finished are recorded as abandoned, so that
 * frames still in flight on them are not errors.
 */
import { NumberMap, assertLt } from '@conclave/base';

import type { GrpcLimits } from '../limits.js';
import type { ServerStream } from './server-stream.js';

const ABANDONED_MAX = 1000;

export class StreamTable {
  readonly calls = new NumberMap<ServerStream>();
  /** The highest stream ID received, and the highest that may have been processed. */
  seenId = 0;
  takenId = 0;
  /** The memory used by the metadata of all calls. */
  heldBytes = 0;
  readonly #abandoned = new Set<number>();
  /** `seenId` at the last two sweeps. */
  #sweptId = 0;
  #oldId = 0;

  /** Reports whether `id` is a client stream that is no longer idle. */
  isKnown(id: number): boolean {
    return (id & 1) === 1 && id <= this.seenId;
  }

  add(call: ServerStream): void {
    assertLt(call.id, this.seenId + 1, 'a call has a stream that was seen');
    this.calls.set(call.id, call);
    this.heldBytes += call.heldBytes;
  }

  remove(call: ServerStream): void {
    call.ticket.release();
    if (this.calls.delete(call.id)) this.heldBytes -= call.heldBytes;
  }

  /** Records that the server closed a stream on which the client may still send. */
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
   * Returns the calls that hold memory and have been stalled for `stalledMs`. If the connection has
   * much data queued, small calls count too, provided that their own window is closed: behind a
   * proxy, each call has a different reader.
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

  /** Removes and returns all calls. */
  clear(): ServerStream[] {
    const calls = this.calls.values();
    for (const call of calls) call.ticket.release();
    this.calls.clear();
    this.heldBytes = 0;
    return calls;
  }
}
