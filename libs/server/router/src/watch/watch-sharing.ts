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
const WATCHERS_PER_ITERATION = 10_000;
/** The estimated memory of a `SharedEvents`, excluding its events. */
const OVERHEAD_BYTES = 512;

/** A stream to a member that can be paused while deliveries are pending. */
interface PausableStream {
  resume(): void;
}

export class WatchSharing {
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
  readonly #retained = new Fifo<{ readonly watch: SharedWatch; readonly events: SharedEvents }>();
  #retainedBytes = 0;
  /** The newest events that need over half of the limit. They do not count against it. */
  #oversized: SharedEvents | null = null;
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
  mustPause(stream: PausableStream): boolean {
    if (this.#queue.length === 0) return false;
    this.#paused.add(stream);
    return true;
  }

  /** Records that a watcher joined or left `watch`. */
  countWatcher(watch: SharedWatch, change: 1 | -1): void {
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
    this.#retained.push({ watch, events });
    this.#retainedBytes += OVERHEAD_BYTES + events.bytes;
    const { sharedBytesMax } = this.options;
    // Otherwise the next event would evict a large revision while it is still being delivered.
    if (events.bytes > sharedBytesMax / 2) this.#oversized = events;
    while (
      this.#retainedBytes - (this.#oversized?.bytes ?? 0) > sharedBytesMax &&
      this.#retained.length > 1
    ) {
      const oldest = this.#retained.shift() as { watch: SharedWatch; events: SharedEvents };
      this.#retainedBytes -= OVERHEAD_BYTES + oldest.events.bytes;
      oldest.watch.evict(oldest.events);
    }
    for (const { client } of watch.subscriptions) this.queue(client);
    this.work();
  }

  queue(client: SharedWatchClient): void {
    if (client.isQueued) return;
    client.isQueued = true;
    this.#queue.push(client);
  }

  /** Delivers as much as one event-loop iteration allows, and schedules the rest. */
  work(): void {
    if (this.#isWorking || this.#isScheduled) return;
    this.#isWorking = true;
    let left = WATCHERS_PER_ITERATION;
    while (left > 0) {
      const client = this.#queue.shift();
      if (client === undefined) break;
      client.isQueued = false;
      left -= 1 + client.pump(left);
      if (client.hasMore) this.queue(client);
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
