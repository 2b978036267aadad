/**
 * Coalesces watches: all watchers with the same range and credentials share one watch on a member.
 *
 *     WatchCall - SharedSubscriber - Subscription - SharedWatch - SharedWatchStream - member
 *
 * This class bounds the retained events and schedules their delivery. With very many watchers,
 * delivering one event takes several event-loop iterations, and input from the members is paused
 * meanwhile. A slow client blocks no other client: if its events are evicted, it returns to its own
 * watch.
 */
import {
  Fifo,
  type Probe,
  type Scheduler,
  type ServerCall,
  type ServerCallEvents,
} from '@conclave/base';
import { WatchResponseBatch } from '@conclave/wire';
import type { RouterOptions, RouterPorts } from '../options.js';
import type { SharedEvents } from './shared-events.js';
import type { SharedWatch, SharedWatchClient } from './shared-watch.js';

/** The number of watchers that are served in one event-loop iteration. */
const WATCHERS_A_TURN = 10_000;
/** The estimated memory of a `SharedEvents`, excluding its events. */
const KEPT_BYTES = 512;

/** A stream to a member that can be paused while deliveries are pending. */
interface PausableStream {
  resume(): void;
}

export class WatchShares {
  readonly options: RouterOptions;
  /** Opens a watch stream that survives the loss of a member. */
  readonly open: (call: ServerCall) => ServerCallEvents;
  /** Assembles the responses for one client stream at a time. */
  readonly batch = new WatchResponseBatch();
  readonly #scheduler: Scheduler;
  readonly #probe: Probe;
  /** The streams whose input is paused. */
  readonly #paused = new Set<PausableStream>();
  /** Oldest first. */
  readonly #kept = new Fifo<{ readonly watch: SharedWatch; readonly events: SharedEvents }>();
  #keptBytes = 0;
  /** The number of watches that sharing saves the members. */
  #saved = 0;
  readonly #queue = new Fifo<SharedWatchClient>();
  #isWorking = false;
  #isScheduled = false;

  constructor(
    options: RouterOptions,
    { scheduler, probe }: Pick<RouterPorts, 'scheduler' | 'probe'>,
    open: (call: ServerCall) => ServerCallEvents,
  ) {
    this.options = options;
    this.#scheduler = scheduler;
    this.#probe = probe;
    this.open = open;
  }

  /**
   * Returns true if deliveries are pending. `stream` must then pause until its `resume` is called.
   */
  holds(stream: PausableStream): boolean {
    if (this.#queue.length === 0) return false;
    this.#paused.add(stream);
    return true;
  }

  /** Records that a watcher joined or left `watch`. */
  fed(watch: SharedWatch, change: 1 | -1): void {
    const before = Math.max(0, watch.size - 1);
    watch.size += change;
    this.#saved += Math.max(0, watch.size - 1) - before;
  }

  /** Must be called every tick. */
  tick(): void {
    this.#probe.gauge('etcd_grpc_proxy_watchers_coalescing_total', this.#saved);
  }

  add(watch: SharedWatch, events: SharedEvents): void {
    watch.add(events);
    const saved = Math.max(0, watch.size - 1);
    this.#probe.count('etcd_grpc_proxy_events_coalescing_total', saved);
    this.#kept.push({ watch, events });
    this.#keptBytes += KEPT_BYTES + events.bytes;
    while (this.#keptBytes > this.options.sharedBytesMax && this.#kept.length > 1) {
      const oldest = this.#kept.shift() as { watch: SharedWatch; events: SharedEvents };
      this.#keptBytes -= KEPT_BYTES + oldest.events.bytes;
      oldest.watch.forget(oldest.events);
    }
    for (const { side } of watch.listeners) this.queue(side);
    this.work();
  }

  queue(side: SharedWatchClient): void {
    if (side.isQueued) return;
    side.isQueued = true;
    this.#queue.push(side);
  }

  /** Delivers as much as one event-loop iteration allows, and schedules the rest. */
  work(): void {
    if (this.#isWorking || this.#isScheduled) return;
    this.#isWorking = true;
    let left = WATCHERS_A_TURN;
    while (left > 0) {
      const side = this.#queue.shift();
      if (side === undefined) break;
      side.isQueued = false;
      left -= 1 + side.pump(left);
      if (side.hasMore) this.queue(side);
    }
    this.#isWorking = false;
    if (this.#queue.length === 0) {
      const paused = [...this.#paused];
      this.#paused.clear();
      for (const stream of paused) stream.resume();
      return;
    }
    this.#isScheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#isScheduled = false;
      this.work();
    });
  }
}
