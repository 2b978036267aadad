/**
 * Watches that many clients of this router share: one at a member for all who watch the same range
 * with the same credentials, however many they are.
 *
 *     client's stream (WatchCall, SharedSide) --- Listeners --- SharedWatch --- SharedStream --- member
 *
 * Here is what they have in common: how much is kept of what came, and whose turn it is to be sent
 * it. With very many watchers one event is work for several turns of the loop; until it is done no
 * more is taken of the members. A client that does not read holds up nobody: what it has not taken
 * once it is forgotten here it reads by a watch of its own.
 */
import {
  CallerMetadata,
  ExtensionMetadata,
  Fifo,
  type Metadata,
  type Probe,
  type Scheduler,
  type ServerCall,
  type ServerCallEvents,
} from '@conclave/base';
import { WatchResponseBatch } from '@conclave/wire';
import type { RouterOptions, RouterPorts } from '../options.js';
import type { SharedEvents } from './shared-events.js';
import type { SharedSide } from './shared-side.js';
import { SharedStream } from './shared-stream.js';
import type { SharedWatch } from './shared-watch.js';

/** Watchers that are sent something in one turn. */
const WATCHERS_A_TURN = 10_000;
/** What is kept costs so much beside its bytes. */
const KEPT_BYTES = 512;

/** What a member goes by when it says who may see what, and which keys there are for them. */
const CREDENTIALS: readonly string[] = [
  'token',
  'authorization',
  CallerMetadata.COMMON_NAME,
  ExtensionMetadata.KEY_GLOB,
  ExtensionMetadata.KEY_GLOB_BIN,
];

export class WatchShares {
  readonly options: RouterOptions;
  /** Opens a stream of watches that outlives its members. */
  readonly open: (call: ServerCall) => ServerCallEvents;
  /** Where responses are put together, for one client's stream at a time. */
  readonly batch = new WatchResponseBatch();
  readonly #scheduler: Scheduler;
  readonly #probe: Probe;
  /** By credentials. */
  readonly #streams = new Map<string, SharedStream>();
  /** Those told to wait. */
  readonly #paused = new Set<SharedStream>();
  /** From old to new. */
  readonly #kept = new Fifo<{ readonly watch: SharedWatch; readonly events: SharedEvents }>();
  #keptBytes = 0;
  /** Watches that members need not feed. */
  #saved = 0;
  readonly #queue = new Fifo<SharedSide>();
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

  /** For a client's stream, until `closed`. */
  streamFor(metadata: Metadata): SharedStream {
    const credentials = new Map<string, string>();
    for (const name of CREDENTIALS) {
      const value = metadata.get(name);
      if (value !== undefined) credentials.set(name, value);
    }
    const name = JSON.stringify([...credentials]);
    let stream = this.#streams.get(name);
    if (stream === undefined) {
      stream = new SharedStream(this, name, credentials);
      this.#streams.set(name, stream);
    }
    stream.users++;
    return stream;
  }

  closed(stream: SharedStream): void {
    stream.users--;
    if (stream.users === 0) this.#streams.delete(stream.name);
  }

  /** True: clients would take more than they have yet, so `stream` is to wait until `resume`. */
  holds(stream: SharedStream): boolean {
    if (this.#queue.length === 0) return false;
    this.#paused.add(stream);
    return true;
  }

  /** `watch` feeds one watcher more, or one less. */
  fed(watch: SharedWatch, change: 1 | -1): void {
    const before = Math.max(0, watch.size - 1);
    watch.size += change;
    this.#saved += Math.max(0, watch.size - 1) - before;
  }

  /** To be called every tick. */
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

  queue(side: SharedSide): void {
    if (side.isQueued) return;
    side.isQueued = true;
    this.#queue.push(side);
  }

  /** Sends now what one turn has room for, and the rest later. */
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
