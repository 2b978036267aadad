/**
 * Closes a client's connections once it is idle, without closing the client. Disposing a namespace does
 * this, so that `using app = new Client().namespace('app/')` lets the process exit.
 */
import { startInterval } from './interval.js';

const IDLE_MS = 1_000;

export class IdleDisconnect {
  readonly #disconnect: () => void;
  /** The calls, watch streams and leases that need a connection. */
  #users = 0;
  #wasUsed = false;
  #stop: (() => void) | null = null;

  constructor(disconnect: () => void) {
    this.#disconnect = disconnect;
  }

  retain(): void {
    this.#users++;
    this.#wasUsed = true;
  }

  release(): void {
    this.#users--;
  }

  /** Disconnects once, after the first interval without use. */
  schedule(): void {
    this.#stop ??= startInterval(IDLE_MS, () => {
      const isIdle = !this.#wasUsed && this.#users === 0;
      this.#wasUsed = false;
      if (!isIdle) return;
      this.#stop?.();
      this.#stop = null;
      this.#disconnect();
    });
  }
}
