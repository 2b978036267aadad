/**
 * Sends progress notifications after a compaction. A client resumes a watch after the last revision that
 * it has received, so an idle watcher could otherwise not move to another member.
 *
 * Only watchers that accept notifications get one. The work runs in slices, and waits for a stream whose
 * outbox is full.
 */
import type { Revision, Scheduler } from '@conclave/base';
import type { ServerWatchStream } from './server-watch-stream.js';
import type { Watcher } from './watcher.js';

const WATCHERS_PER_SLICE = 2_000;

export class CompactionProgress {
  readonly #scheduler: Scheduler;
  readonly #host: { readonly published: Revision };
  /** The watchers of each stream that have not been visited. */
  readonly #pending = new Map<ServerWatchStream, Iterator<Watcher>>();
  #compactRevision: Revision = 0;
  #isScheduled = false;

  constructor(scheduler: Scheduler, host: { readonly published: Revision }) {
    this.#scheduler = scheduler;
    this.#host = host;
  }

  compacted(revision: Revision, streams: Iterable<ServerWatchStream>): void {
    this.#compactRevision = revision;
    for (const stream of streams) {
      if (stream.notifies || stream.isResumable) this.#pending.set(stream, stream.watchers);
    }
    this.resume();
  }

  closed(stream: ServerWatchStream): void {
    this.#pending.delete(stream);
  }

  /** Must be called every tick. */
  resume(): void {
    if (this.#isScheduled || this.#pending.size === 0) return;
    this.#isScheduled = true;
    this.#scheduler.yieldTo(() => this.#runSlice());
  }

  #runSlice(): void {
    this.#isScheduled = false;
    if (this.#host.published < this.#compactRevision) return;
    let left = WATCHERS_PER_SLICE;
    for (const [stream, watchers] of this.#pending) {
      while (stream.accepting) {
        if (left-- === 0) return this.resume();
        const { done, value: watcher } = watchers.next();
        if (done === true) {
          this.#pending.delete(stream);
          break;
        }
        if (watcher.progressNotify || stream.isResumable) stream.sendProgress(watcher);
      }
    }
  }
}
