/**
 * Reads a watch into a `ChangeLog`. Pausing freezes the rows without losing changes: the feed
 * buffers as many as the log can hold, and then applies backpressure to the watch.
 */
import type { WatchBatch } from '@conclave/sdk';
import type { Moment } from '../components/timeline.js';
import { ChangeLog, type LogMark, type LoggedChange, ROWS_MAX } from './change-log.js';

export interface ChangeSource {
  readonly batches: AsyncIterable<WatchBatch>;
  /**
   * Returns the times of the existing revisions after `revision`, or from the start of the watch if
   * 0.
   */
  times(revision: number): Promise<RevisionTimes>;
}

export interface ChangeFeedEvents {
  /** The rows or the state have changed. */
  changed(): void;
  /** The watch has ended with an error. */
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

  /** The number of changes received during the current pause. */
  get bufferedCount(): number {
    return this.#pause === null ? 0 : this.log.count - this.#pause.since.count;
  }

  /** The buffer is full, so the feed has stopped reading the watch. */
  get isFull(): boolean {
    return this.#pause !== null && this.log.isFullSince(this.#pause.since);
  }

  /** Returns the rows to display, newest first. */
  rows(limit: number): readonly LoggedChange[] {
    return this.#pause?.rows.slice(0, limit) ?? this.log.newest(limit);
  }

  /** Reads until the source ends. Never rejects. */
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
        // Changes that were held back are older than their arrival time.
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

/** Estimates the times of past revisions from the samples that members record. */
export class RevisionTimes {
  readonly #moments: readonly Moment[];
  readonly #newest: number;

  /** `moments` are in ascending order. `newest` is the store's revision when they were read. */
  constructor(moments: readonly Moment[], newest: number) {
    this.#moments = moments;
    this.#newest = newest;
  }

  /**
   * Returns the Unix time in milliseconds, 0 if it is unknown, or null for a revision after
   * `newest`.
   */
  at(revision: number): number | null {
    if (revision > this.#newest) return null;
    const after = this.#moments.findIndex((moment) => moment.revision >= revision);
    const next = this.#moments[after];
    if (next === undefined) return this.#moments.at(-1)?.timeMs ?? 0;
    if (next.revision === revision) return next.timeMs;
    const last = this.#moments[after - 1];
    if (last === undefined) return 0;
    // Interpolate linearly. Across a revision gap, this gives the sample on the same side.
    const fraction = (revision - last.revision) / (next.revision - last.revision);
    return last.timeMs + fraction * (next.timeMs - last.timeMs);
  }
}
