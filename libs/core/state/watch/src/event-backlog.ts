/**
 * The memory for the events that all streams of a member hold for their clients. An event counts once,
 * however many streams hold it.
 *
 * The store has every event, so a watcher that gets no memory loses nothing: it reads history later. Above
 * half of the allowance, that applies to the streams whose clients are behind. Above all of it, it applies
 * to large events too. Only while a watcher waits for one are stalled streams ended.
 *
 * Small batches alone can keep the backlog full. One large revision at a time may therefore exceed the
 * allowance: the overdraft. Its clients either read it or are evicted, so every wait ends.
 */
import { STALLED_READER } from '@conclave/memory';
import type { EncodedEvent } from './encoded-event.js';
import { EventBlock, type QueuedEvent } from './event-block.js';

/** The objects of an event and of its encoding. */
const EVENT_BYTES = 1_024;
/** What each stream needs to refer to an event. */
const REFERENCE_BYTES = 64;
/** A stream whose client keeps up may always take this much. */
export const SMALL_BATCH_BYTES = 64 * 1024;
/** A longer gap between ticks means that this process stalled, not the clients. */
const TICK_MS_MAX = 500;

export interface BacklogHolder {
  readonly awaitsClient: boolean;
  readonly takenBytes: number;
  /** Includes the events that it shares. */
  readonly heldBytes: number;
  /** Ends the stream, and releases its events. */
  evict(): void;
}

export class EventBacklog {
  bytes = 0;
  /** The ledger sets it. */
  bytesMax = Infinity;
  /** The unread events of the revision that was admitted although the backlog was full. */
  readonly #overdraft = new Set<EncodedEvent>();
  #resume: (() => void) | null = null;
  /** What each client had taken when the current period of waiting began. */
  #taken: Map<BacklogHolder, number> | null = null;
  #waitedMs = 0;
  #tickMs = 0;

  get isShort(): boolean {
    return this.bytes > this.bytesMax / 2;
  }

  get isFull(): boolean {
    return this.bytes > this.bytesMax;
  }

  /** True if a large revision fits, either into the allowance or as the overdraft. */
  get hasRoom(): boolean {
    return !this.isFull || this.#overdraft.size === 0;
  }

  allow(bytes: number): void {
    this.bytesMax = bytes;
    this.#resumeIfRoom();
  }

  /** Returns how many of the events, in whole revisions, a stream whose client keeps up may take. */
  admitted(events: readonly EncodedEvent[], withPrevious: boolean): number {
    if (!this.isFull) return events.length;
    let bytes = 0;
    for (const event of events) {
      if (event.holders === 0) bytes += event.estimateSize(withPrevious);
      if (bytes > SMALL_BATCH_BYTES)
        return events.findIndex((one) => one.revision === event.revision);
    }
    return events.length;
  }

  /** Returns the size of the events. Blocks are left out, because their cache has its own bound. */
  hold(events: readonly QueuedEvent[], withPrevious: boolean): number {
    let heldBytes = 0;
    for (const event of events) {
      if (event instanceof EventBlock) continue;
      const bytes = Math.max(event.heldBytes, EVENT_BYTES + event.estimateSize(withPrevious));
      this.bytes += REFERENCE_BYTES + bytes - event.heldBytes;
      event.heldBytes = bytes;
      event.holders++;
      heldBytes += bytes;
    }
    return heldBytes;
  }

  /** Call after sending a revision that `admitted` refused. */
  overdraw(events: readonly EncodedEvent[]): void {
    for (const event of events) if (event.holders > 0) this.#overdraft.add(event);
  }

  release(events: readonly QueuedEvent[]): void {
    for (const event of events) {
      if (event instanceof EventBlock) continue;
      this.bytes -= REFERENCE_BYTES;
      if (--event.holders > 0) continue;
      this.bytes -= event.heldBytes;
      event.heldBytes = 0;
      if (this.#overdraft.size > 0) this.#overdraft.delete(event);
    }
    this.#resumeIfRoom();
  }

  /** Calls `resume` once the backlog has room. It replaces an earlier one. */
  wait(resume: () => void): void {
    this.#resume = resume;
  }

  /** Ends the streams that have stalled for a whole period of waiting, the largest first. */
  tick(
    nowMs: number,
    streams: Iterable<{ readonly outbox: BacklogHolder }>,
    hasWaiters: boolean,
  ): void {
    this.#waitedMs += Math.min(nowMs - this.#tickMs, TICK_MS_MAX);
    this.#tickMs = nowMs;
    if (!hasWaiters) this.#taken = null;
    const before = this.#taken;
    if (!hasWaiters || (before !== null && this.#waitedMs < STALLED_READER.ms)) return;
    const waiting = [...streams].map(({ outbox }) => outbox).filter((one) => one.awaitsClient);
    this.#taken = new Map(waiting.map((one) => [one, one.takenBytes]));
    this.#waitedMs = 0;
    const stalled = waiting.filter(
      (one) => one.takenBytes - (before?.get(one) ?? -Infinity) < STALLED_READER.bytes,
    );
    for (const holder of stalled.sort((a, b) => b.heldBytes - a.heldBytes)) {
      if (this.isShort && holder.heldBytes > 0) holder.evict();
    }
  }

  #resumeIfRoom(): void {
    const resume = this.#resume;
    if (resume === null || !this.hasRoom) return;
    this.#resume = null;
    resume();
  }
}
