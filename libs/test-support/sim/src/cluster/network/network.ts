/**
 * Models reachability, latency and loss between hosts.
 *
 * Each direction is blocked separately, so a partition can be one-way. A blocked direction drops
 * datagrams (peer frames). A stream (`Pipe`) holds its data until the direction is unblocked or the
 * connection times out.
 */
import type { Random } from '@conclave/base';
import type { Host } from '../processes/host.js';
import type { VirtualTime } from '../virtual-time.js';

export interface NetworkSettings {
  readonly minMs: number;
  readonly meanMs: number;
  /** Probabilities per datagram. */
  readonly lossChance: number;
  readonly duplicateChance: number;
  readonly reorderChance: number;
  /** The probability that a datagram arrives again, up to 10 seconds late. */
  readonly replayChance: number;
}

/**
 * Quantiles of the exponential distribution with mean 1. A table avoids platform-dependent
 * floating-point functions.
 */
export const EXPONENTIAL: readonly number[] = [
  0.03, 0.1, 0.17, 0.25, 0.33, 0.42, 0.52, 0.63, 0.76, 0.9, 1.06, 1.27, 1.52, 1.86, 2.37, 4,
];

const REPLAY_MS = 10_000;

export class Network {
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #blocked = new Set<string>();
  readonly #listeners = new Set<() => void>();
  shape: NetworkSettings;
  /** The Raft message type to drop, or -1 for none. */
  mutedType = -1;
  /** Delays a peer frame, and like a retransmission also the frames after it. */
  extraDelayMs: (from: Host, to: Host) => number = () => 0;
  /** Delays the data of a `Pipe`. */
  streamDelayMs: (from: Host, to: Host) => number = () => 0;

  constructor(time: VirtualTime, random: Random, shape: NetworkSettings) {
    this.#time = time;
    this.#random = random;
    this.shape = shape;
  }

  block(from: Host, to: Host): void {
    this.#blocked.add(`${from.name}>${to.name}`);
  }

  unblock(from: Host, to: Host): void {
    this.#blocked.delete(`${from.name}>${to.name}`);
    this.#changed();
  }

  /** Whether no network fault is active. */
  isHealthy(usual: NetworkSettings): boolean {
    return this.#blocked.size === 0 && this.mutedType < 0 && this.shape === usual;
  }

  heal(): void {
    this.mutedType = -1;
    this.#blocked.clear();
    this.#changed();
  }

  isBlocked(from: Host, to: Host): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(`${from.name}>${to.name}`);
  }

  /** Calls `listener` whenever a direction is unblocked. Returns a function that unsubscribes. */
  onOpen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  latencyMs(): number {
    const { minMs, meanMs } = this.shape;
    return minMs + meanMs * this.#random.pick(EXPONENTIAL);
  }

  /** Sends a datagram. `arrive` runs at most once, unless `mayRepeat` allows duplicates. */
  send(from: Host, to: Host, delayMs: number, mayRepeat: boolean, arrive: () => void): void {
    const { lossChance, duplicateChance, replayChance } = this.shape;
    if (this.isBlocked(from, to) || this.#random.chance(lossChance)) return;
    const generation = to.generation;
    const hop = (): void => {
      if (!this.isBlocked(from, to)) to.deliver(generation, arrive);
    };
    this.#time.after(delayMs, hop);
    if (mayRepeat && this.#random.chance(duplicateChance)) {
      this.#time.after(delayMs + this.latencyMs(), hop);
    }
    if (mayRepeat && this.#random.chance(replayChance)) {
      this.#time.after(delayMs + this.#random.below(REPLAY_MS), hop);
    }
  }

  get reorders(): boolean {
    return this.#random.chance(this.shape.reorderChance);
  }

  #changed(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

/** One direction of a connection. Delivery is reliable and ordered until the connection closes. */
export class Pipe {
  readonly #network: Network;
  readonly #time: VirtualTime;
  readonly #from: Host;
  readonly #to: Host;
  readonly #generation: number;
  #queue: { readonly atMs: number; readonly run: () => void }[] = [];
  #lastMs = 0;
  #closed = false;

  constructor(network: Network, time: VirtualTime, from: Host, to: Host) {
    this.#network = network;
    this.#time = time;
    this.#from = from;
    this.#to = to;
    this.#generation = to.generation;
  }

  send(run: () => void): void {
    if (this.#closed) return;
    const delayMs = this.#network.latencyMs() + this.#network.streamDelayMs(this.#from, this.#to);
    const atMs = Math.max(this.#lastMs, this.#time.nowMs + delayMs);
    this.#lastMs = atMs;
    this.#queue.push({ atMs, run });
    this.#time.after(atMs - this.#time.nowMs, () => this.pump());
  }

  /** Delivers everything that is due. */
  pump(): void {
    while (!this.#closed && this.#queue.length > 0) {
      const first = this.#queue[0] as { atMs: number; run: () => void };
      if (first.atMs > this.#time.nowMs + 0.001) return;
      if (this.#network.isBlocked(this.#from, this.#to)) return;
      this.#queue.shift();
      this.#to.deliver(this.#generation, first.run);
    }
  }

  close(): void {
    this.#closed = true;
    this.#queue = [];
  }
}
