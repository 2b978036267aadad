/**
 * A member's persistent storage: the log disk, state directories and identity. Operations have
 * random latency. The disk can stall, slow down state operations, fail once, or stay full across
 * restarts.
 */
import type { DiskFailure, Random } from '@conclave/base';
import { type CrashFate, type EngineOperation, MemoryHome } from '@conclave/testkit';
import type { Host } from './host.js';
import { EXPONENTIAL } from '../network/network.js';

export interface DiskLatency {
  /** The latency of one durable write. */
  readonly minMs: number;
  readonly meanMs: number;
}

export interface DiskImage {
  readonly home: MemoryHome;
  readonly joinRecord: Uint8Array | null;
}

const FAILURE: DiskFailure = { code: 'EIO', message: 'simulated I/O error' };
const FULL: DiskFailure = { code: 'ENOSPC', message: 'simulated I/O error: no space left' };

export class MemberDisk {
  readonly host: Host;
  readonly #random: Random;
  readonly #settings: DiskLatency;
  #stallEndMs = 0;
  #slowEndMs = 0;
  #slowByMs = 0;
  #fullEndMs = 0;
  #nowMs: () => number;
  home: MemoryHome;
  /** The file `member/join`, which exists before the member's other data. */
  joinRecord: Uint8Array | null = null;
  /** Added to every log operation. Crashes and `heal` do not change it. */
  slowLogMs = 0;
  /** Called after each completed operation. */
  afterOperation: (() => void) | null = null;

  constructor(host: Host, nowMs: () => number, shape: DiskLatency, random: Random) {
    this.host = host;
    this.#nowMs = nowMs;
    this.#random = random;
    this.#settings = shape;
    this.home = new MemoryHome({
      log: { yieldTo: (task) => this.#later(1, task, this.slowLogMs) },
      state: { yieldTo: (task) => this.#later(0.5, task, this.#slowMs()) },
      random,
    });
  }

  wipe(): void {
    this.home.wipe();
    this.joinRecord = null;
  }

  /** Returns a copy of the durable contents. */
  image(): DiskImage {
    return { home: this.home.copy(), joinRecord: this.joinRecord };
  }

  /** Replaces the contents with a copy of another machine's image. */
  clone(image: DiskImage): void {
    this.restore({ ...image, home: image.home.copy(this.home) });
  }

  /** Replaces the contents with an earlier image. */
  restore(image: DiskImage): void {
    this.home = image.home;
    this.joinRecord = image.joinRecord;
  }

  /** Delays new operations until `forMs` from now. */
  stall(forMs: number): void {
    this.#stallEndMs = Math.max(this.#stallEndMs, this.#nowMs() + forMs);
  }

  /** Fails the next log operation, which must be fatal to the process. */
  failOnce(): void {
    let isDue = true;
    this.home.logDisk.inject = () => {
      if (!isDue) return null;
      isDue = false;
      return FAILURE;
    };
  }

  /** Fails the next operation of this kind on the newest state. */
  failState(operation: EngineOperation): void {
    const engine = this.home.states.engine(Math.max(...this.home.states.numbers));
    if (engine === null) return;
    let isDue = true;
    engine.inject = (one) => {
      if (!isDue || one !== operation) return null;
      isDue = false;
      return FAILURE;
    };
  }

  /** Fails every operation that grows the log for `forMs`, even across restarts. */
  fillUp(forMs: number): void {
    this.#fullEndMs = Math.max(this.#fullEndMs, this.#nowMs() + forMs);
    this.home.logDisk.inject = (operation) => {
      const grows = operation === 'write' || operation === 'create';
      return grows && this.#nowMs() < this.#fullEndMs ? FULL : null;
    };
  }

  /** Adds up to `byMs` to each state operation for `forMs`. */
  slowState(byMs: number, forMs: number): void {
    this.#slowByMs = byMs;
    this.#slowEndMs = this.#nowMs() + forMs;
  }

  /** Clears all faults, except that a stall runs to its end. */
  heal(): void {
    this.#slowEndMs = 0;
    this.#fullEndMs = 0;
    this.home.logDisk.inject = null;
    for (const number of this.home.states.numbers) {
      const engine = this.home.states.engine(number);
      if (engine !== null) engine.inject = null;
    }
  }

  /** Simulates a process crash, or a power loss if `power` is set. See `SimMember.crash`. */
  crash(power: boolean, fate: CrashFate | null): void {
    this.home.crash(power, fate);
    this.#stallEndMs = 0;
    const full = this.#fullEndMs - this.#nowMs();
    if (full > 0) this.fillUp(full);
  }

  #slowMs(): number {
    return this.#nowMs() < this.#slowEndMs ? this.#random.below(this.#slowByMs) : 0;
  }

  #later(factor: number, task: () => void, slowMs = 0): void {
    const { minMs, meanMs } = this.#settings;
    const latency = minMs + meanMs * factor * this.#random.pick(EXPONENTIAL);
    const stall = Math.max(0, this.#stallEndMs - this.#nowMs());
    this.host.after(stall + slowMs + latency, () => {
      task();
      this.afterOperation?.();
    });
  }
}
