/**
 * Tracks reads that span several event-loop iterations.
 *
 * Physical compaction at a revision above a read's `floor` waits for that read. New reads below the
 * compact revision are rejected, so the wait is bounded. When a snapshot replaces the state, every
 * read restarts on the new state.
 */
import type { Revision } from '@conclave/base';

export interface ActiveRead {
  /** The oldest revision that must remain readable. */
  readonly floor: Revision;
  /** Starts or restarts the read. Earlier results are discarded and earlier callbacks never run. */
  restart(): void;
}

export class ActiveReads {
  readonly #reads = new Set<ActiveRead>();

  add(read: ActiveRead): void {
    this.#reads.add(read);
  }

  remove(read: ActiveRead): void {
    this.#reads.delete(read);
  }

  /** Reports whether physical compaction at `revision` is safe for every active read. */
  allow(revision: Revision): boolean {
    for (const read of this.#reads) if (read.floor < revision) return false;
    return true;
  }

  restartAll(): void {
    const reads = [...this.#reads];
    this.#reads.clear();
    for (const read of reads) read.restart();
  }
}
