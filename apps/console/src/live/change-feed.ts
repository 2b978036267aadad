/**
 * Reads a watch into a log of changes, for a page that looks at it now and then. During a pause the page
 * stands still, and nothing is lost: as many changes are taken as the log can hold, the others wait at the
 * cluster.
 */
import type { WatchBatch } from '@conclave/sdk';
import { type LoggedChange, ChangeLog, type LogMark, ROWS_MAX } from './change-log.js';
import type { RevisionTimes } from './revision-times.js';

export interface ChangeSource {
  readonly batches: AsyncIterable<WatchBatch>;
  /** When the revisions behind this one came to be that are there already; 0: behind its beginning. */
  times(revision: number): Promise<RevisionTimes>;
}

export interface ChangeFeedEvents {
  /** There is something new to look at. */
  changed(): void;
  /** It has ended by this fault. */
  failed(error: unknown): void;
}

interface Pause {
  readonly rows: readonly LoggedChange[];
  readonly since: LogMark;
}

export class ChangeFeed {
  readonly log = new ChangeLog();
  readonly #events: ChangeFeedEvents;
  readonly #now: () => number;
  #pause: Pause | null = null;
  #resume: (() => void) | null = null;

  constructor(events: ChangeFeedEvents, now: () => number = Date.now) {
    this.#events = events;
    this.#now = now;
  }

  get isPaused(): boolean {
    return this.#pause !== null;
  }

  /** Changes that came during this pause. */
  get bufferedCount(): number {
    return this.#pause === null ? 0 : this.log.count - this.#pause.since.count;
  }

  /** There may be others, which wait at the cluster. */
  get isFull(): boolean {
    return this.#pause !== null && this.log.isFullSince(this.#pause.since);
  }

  /** What is to be seen, the newest first. */
  rows(limit: number): readonly LoggedChange[] {
    return this.#pause?.rows.slice(0, limit) ?? this.log.newest(limit);
  }

  /** Until the source ends. Never rejects. */
  async read(source: ChangeSource): Promise<void> {
    try {
      let times = await source.times(0);
      for await (const { revision, events } of source.batches) {
        const nowMs = this.#now();
        const timeMs = times.at(revision) ?? nowMs;
        for (const event of events) this.log.add(event, timeMs, nowMs);
        this.#events.changed();
        if (!this.isFull) continue;
        await new Promise<void>((resolve) => (this.#resume = resolve));
        // What has waited is older than its arrival says.
        times = await source.times(revision);
      }
    } catch (error) {
      this.#events.failed(error);
    }
  }

  pause(): void {
    this.#pause ??= { rows: this.log.newest(ROWS_MAX), since: this.log.mark() };
    this.#events.changed();
  }

  resume(): void {
    this.#pause = null;
    this.#resume?.();
    this.#resume = null;
    this.#events.changed();
  }
}
