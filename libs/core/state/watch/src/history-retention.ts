/**
 * Keeps a compaction from canceling a watcher that is behind only because this member is.
 *
 * A synced watcher falls back to history if a revision is large, or if its outbox is full. etcd
 * holds such events in memory. Here they stay in the store instead: physical compaction waits until
 * they have been sent. A client that stops reading, or reads too slowly, loses that protection. So
 * does a watcher that waits too long for the memory that such clients hold.
 */
import type { Revision } from '@conclave/base';
import type { MvccStore } from '@conclave/mvcc';

/** How long a client may take no bytes at all. */
const STALLED_MS = 5_000;
/** How long a compaction may wait for one client in total. */
const COMPACTION_DELAY_MS = 30_000;
/** A longer gap between ticks means that this process stalled, not the client. */
const TICK_MS_MAX = 500;

/** An unsynced watcher, or a queued response whose events may have to be read again. */
export interface HistoryReader {
  /** The lowest revision whose events it still needs. It never decreases. */
  readonly next: Revision;
  readonly outbox: {
    /** True while the client has not taken the bytes that are ready for it. */
    readonly awaitsClient: boolean;
    readonly takenBytes: number;
  };
}

interface Hold {
  takenBytes: number;
  stalledMs: number;
  delayMs: number;
}

export class HistoryRetention {
  readonly #store: MvccStore;
  readonly #holds = new Map<HistoryReader, Hold>();
  #floor: Revision = Infinity;
  #tickMs: number | null = null;

  constructor(store: MvccStore) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#holds.size === 0;
  }

  has(reader: HistoryReader): boolean {
    return this.#holds.has(reader);
  }

  add(reader: HistoryReader): void {
    if (this.#holds.has(reader)) return;
    this.#holds.set(reader, { takenBytes: reader.outbox.takenBytes, stalledMs: 0, delayMs: 0 });
    // The previous values of its first events are one revision older.
    this.#retain(Math.min(this.#floor, reader.next - 1));
  }

  remove(reader: HistoryReader): void {
    if (this.#holds.delete(reader) && this.isEmpty) this.#retain(Infinity);
  }

  /** The store was replaced, and with it the history that was retained. */
  clear(): void {
    this.#holds.clear();
    this.#retain(Infinity);
  }

  /** Releases the history that has been sent, and that of slow clients. `starved` wait for memory. */
  tick(nowMs: number, starved: ReadonlySet<HistoryReader>): void {
    const elapsedMs = Math.min(nowMs - (this.#tickMs ?? nowMs), TICK_MS_MAX);
    this.#tickMs = nowMs;
    let floor = Infinity;
    for (const [reader, hold] of this.#holds) {
      const { awaitsClient, takenBytes } = reader.outbox;
      const isStalled = awaitsClient && takenBytes === hold.takenBytes;
      hold.takenBytes = takenBytes;
      hold.stalledMs = isStalled ? hold.stalledMs + elapsedMs : 0;
      const isWaiting = awaitsClient || starved.has(reader);
      if (isWaiting && reader.next <= this.#store.compactRevision) hold.delayMs += elapsedMs;
      if (hold.stalledMs > STALLED_MS || hold.delayMs > COMPACTION_DELAY_MS) {
        this.#holds.delete(reader);
      } else floor = Math.min(floor, reader.next - 1);
    }
    this.#retain(floor);
  }

  #retain(floor: Revision): void {
    if (floor === this.#floor) return;
    this.#floor = floor;
    this.#store.retainHistory(floor);
  }
}
